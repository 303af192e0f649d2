/* Who may use a key, and giving or taking away one right. These functions read and plan
 * as those of private/policy.h do, and pl_admin_apply() makes the change.
 *
 *     pl_err e = pl_admin_plan_allow(admin, &(struct pl_access_spec){.who = "ci", .operations =
 * "sign"}); if (pl_ok(e) && pl_admin_planned(admin)->approvals == 0) e = pl_admin_apply(admin,
 * NULL);
 */
#ifndef PL_PRIVATE_ACCESS_H
#define PL_PRIVATE_ACCESS_H

#include "private/approval.h"
#include "private/policy.h"

struct pl_access_spec {
    /* A member or group of the team, or a principal of the policy: "ci" or "clients/ci". With
     * `key_sha256`, the name that a new principal gets; it may then be NULL. */
    const char *who;
    /* The 32-byte SPKI hash of a client's key. For a team's key it must be a member's. */
    const uint8_t *key_sha256;
    /* Separated by commas: "sign,verify". Those that the key's type lacks are left out. */
    const char *operations;
};

/* Plans to allow the operations, together with `describe` and `list`, and changes nothing else. No
 * vault is `due` if they are allowed already. Errors: POLICY_NAME for an unknown name or operation;
 * KEY_TYPE if the key has none of the operations; POLICY_UNUSABLE if the policy cannot be changed
 * so, or denies them; POLICY_WEAK if a wildcard would give a new principal more; CHANGE_ALONE if
 * the vaults' policies differ. */
[[nodiscard]] pl_err pl_admin_plan_allow(struct pl_admin *admin, const struct pl_access_spec *spec);
/* Plans the opposite, always as a change that only removes rights. If a right also comes through a
 * group or a shared rule, the plan's `summary` says so, and pl_admin_apply() removes what it can
 * and fails with ACCESS_REMAINS. */
[[nodiscard]] pl_err pl_admin_plan_disallow(struct pl_admin *admin,
                                            const struct pl_access_spec *spec);

/* Reads the policy, and returns a JSON array of rights; pleiad-key-access(1) lists their members.
 * If `spec` is not NULL and names somebody, these are their rights only. Errors: POLICY_NAME,
 * CHANGE_ALONE. */
[[nodiscard]] pl_err pl_admin_access(struct pl_admin *admin, const struct pl_access_spec *spec,
                                     struct pl_hsm_result **out);

/* pl_approval_find_key() for a signer who can reach the vaults. Any member of a team can invent a
 * descriptor, so a name counts only if the vaults confirm it for each handle. Blocks. */
[[nodiscard]] pl_err pl_approval_confirm_key(struct pl_approval *a, struct pl_app *app,
                                             const struct pl_anchor *anchor, const char *folder);
/* The same with the folder of `hsm`. It fetches the team's records if the folder lacks the key. */
[[nodiscard]] pl_err pl_approval_resolve_key(struct pl_approval *a, struct pl_hsm *hsm);

struct pl_health;
/* Whether a signer should call pl_approval_check_pins(): the request removes a vault or deletes
 * copies, whose pins of names end with them, or it destroys a key or retires versions. */
bool pl_approval_ends_pins(const struct pl_approval *a);
/* APPROVAL_REFUSED if, according to this inventory, the request could end the pins that keep a name
 * with its key while that key stays, or deletes, destroys or retires a version of a KV key that a
 * secret needs. NULL stands for the removal of any vault. */
[[nodiscard]] pl_err pl_approval_check_pins(const struct pl_approval *a,
                                            const struct pl_health *inventory);

/* Whether the team is upgraded, but no roster that `hsm` knows has approved this policy. It
 * contacts no vault. */
bool pl_hsm_policy_is_unapproved(struct pl_hsm *hsm, struct pl_bytes policy);

/* For a program that keeps a team's key open, after pl_hsm_sync(). The handle then requires the
 * recorded version, and copies that have missed a rotation or retirement get it. While some copy
 * may lack a retirement, *out_oldest is the oldest version that the caller should use; otherwise it
 * may be 0. It is set after an error too. Contacts vaults only if a copy lags, and blocks. */
[[nodiscard]] pl_err pl_hsm_key_catch_up(struct pl_hsm_key *key, uint32_t *out_oldest);

/* For a program that may be idle for a long time. From now on, `hsm` asks its vaults for a newer
 * roster or vault list every few seconds, so that it finds them even if all are replaced. */
void pl_hsm_watch_vaults(struct pl_hsm *hsm);

/* What a creation or rotation of a key with replicas has learned, or has left to do. */
struct pl_hsm_change_report {
    struct pl_hsm_result *description; /* as from pl_hsm_describe(); may be NULL */
    bool rotated;                      /* a version was added, although the call may have failed */
    void *unfinished;                  /* private */
};
/* For a server that answers its own client after a change. Until this is called with NULL, the
 * creations and rotations of this thread fill the zeroed *report, and pl_hsm_key_check_provenance()
 * uses its description. A creation that finds another member's key fails with NAME_TAKEN. A
 * rotation that every replica has confirmed then returns before the last write of the team's
 * record, and keeps its lease. */
void pl_hsm_report_changes(struct pl_hsm_change_report *report);
/* Makes that write, and empties *report. Call it soon, in the same thread, and before closing the
 * pl_hsm. It blocks. */
void pl_hsm_change_finish(struct pl_hsm_change_report *report);

#endif
