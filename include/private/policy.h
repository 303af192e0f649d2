/* Reading and changing a key's policy, and the upgrade of an application: stage, review,
 * promote, drop, retire. The conventions of private/admin.h apply.
 *
 * A change has three steps. A pl_admin_plan_*() function reads the vaults and computes the change.
 * The caller reviews it with pl_admin_describe(), and collects approvals if the policy asks for
 * them. pl_admin_apply() then makes that change and no other: a vault whose policy has changed in
 * between refuses with POLICY_VERSION.
 *
 *     pl_err e = pl_admin_plan_promote(admin, "billing-v2");
 *     if (pl_ok(e))
 *         e = pl_admin_describe(admin, &review);
 *     if (pl_ok(e) && owner_agrees(review))
 *         e = pl_admin_apply(admin, NULL);
 *
 * A plan lasts until it is applied, or until another call on the handle reads or changes the key.
 */
#ifndef PL_PRIVATE_POLICY_H
#define PL_PRIVATE_POLICY_H

#include "private/admin.h"

/* ---- Reading --------------------------------------------------------------------------------- */

/* Reads the policy at each vault. */
[[nodiscard]] pl_err pl_admin_read_policy(struct pl_admin *admin);
/* Reads the policy and the staged profiles at each vault. */
[[nodiscard]] pl_err pl_admin_read_staged(struct pl_admin *admin);
/* Tells whether DESCRIPTOR.wanted records a policy change that has not reached every vault. No
 * vault is contacted. JOURNAL_FORM, FILE_*. */
[[nodiscard]] pl_err pl_admin_unfinished(struct pl_admin *admin, bool *out);

struct pl_admin_question {
    const char *op;           /* such as "export" or "promote" */
    struct pl_bytes document; /* of a plan or an approval; empty: any such request */
    const char *refused;      /* instead of both: the number that came with a refusal */
};
/* Asks each vault how it would decide a request of this caller, and why; see `answer` in struct
 * pl_admin_vault. Nothing changes and no approval is used up. KEYS_SOME unless all answered. */
[[nodiscard]] pl_err pl_admin_explain(struct pl_admin *admin,
                                      const struct pl_admin_question *question,
                                      const struct pl_admin_options *options);

/* ---- Staging --------------------------------------------------------------------------------- */

struct pl_stage_spec {
    const char *app;          /* the member of principals.apps; NULL for a profile of vaults */
    const char *name;         /* the name that the profile will have in the policy */
    struct pl_bytes profile;  /* JSON, as in the `profiles` of a policy */
    const char *const *claim; /* provenance for the reviewer, each NAME=VALUE; not verified */
    size_t claims;
    const char *note;
};
/* Proposes a profile, which gives it no access. The caller need not be allowed to read the policy.
 * out_id, which may be NULL, receives the proposal's id in hex. Errors: JSON_*, POLICY_PLACEHOLDER
 * for an all-zero measurement, KEYS_SOME. */
[[nodiscard]] pl_err pl_admin_stage(struct pl_admin *admin, const struct pl_stage_spec *spec,
                                    char out_id[65]);

/* ---- Plans ----------------------------------------------------------------------------------- */

struct pl_policy_spec {
    /* The new policy. Each vault keeps its salt and the key of principals.owner.OWNER_NAME. Empty:
     * continue the unfinished change in DESCRIPTOR.wanted (FILE_MISSING if there is none). */
    struct pl_bytes policy;
    const char *owner_name; /* default "me" */
    const char *seen;       /* POLICY_VERSION unless it replaces the policy with this `seen` */
    bool auto_migrate;      /* allow it to let new builds in without the owner (POLICY_MIGRATES) */
};
/* Plans to replace the policy. The descriptor's file is locked while the plan lasts. Errors:
 * POLICY_*, with the place in the detail; DESCRIPTOR_BUSY; CHANGE_OVERTAKEN. */
[[nodiscard]] pl_err pl_admin_plan_policy(struct pl_admin *admin,
                                          const struct pl_policy_spec *spec);
/* Plans to promote a staged profile, given by its name or by 8 or more digits of its id. Errors:
 * STAGED_NONE; POLICY_TWICE if several match; CHANGE_ALONE if fewer than k vaults know it. */
[[nodiscard]] pl_err pl_admin_plan_promote(struct pl_admin *admin, const char *name_or_id);
/* Plans to drop a staged profile; policies call this operation `revoke`. STAGED_NONE. */
[[nodiscard]] pl_err pl_admin_plan_drop(struct pl_admin *admin, const char *name_or_id);
/* Plans to remove a promoted profile, which ends the access of that build, or else the vault
 * profile of that name. */
[[nodiscard]] pl_err pl_admin_plan_retire(struct pl_admin *admin, const char *name);
/* Tells a repeated retirement from a mistyped one: POLICY_NAME if the team has no record of
 * retiring this profile. It succeeds for anybody but an upgraded team's administrator. Blocks.
 * RECORD_*. */
[[nodiscard]] pl_err pl_admin_check_retired(struct pl_admin *admin, const char *name);
/* For a planned or applied promotion or retirement: if a team's application created the key, and
 * its template lacks that change, gives the application's name and the changed template for
 * pl_team_change(). Otherwise *out is NULL. Blocks. RECORD_*. */
[[nodiscard]] pl_err pl_admin_next_template(struct pl_admin *admin, char out_name[32],
                                            struct pl_hsm_result **out);

struct pl_admin_plan {
    const char *op;           /* "update_policy", "promote", "revoke" or "retire" */
    struct pl_bytes document; /* what approvals of it cover */
    char id[65];              /* promote, revoke: the proposal's id in hex */
    char becomes[65];         /* promote: the `seen` of the resulting policy */
    bool resumable;           /* update_policy, after it was applied in part: it is recorded */
    /* Set by the functions of private/access.h; otherwise NULL and 0. */
    const char *summary; /* the result in one sentence */
    unsigned approvals;  /* how many others must sign, as far as the caller's key shows */
};
/* The last plan, also after it was applied; NULL if there is none. */
const struct pl_admin_plan *pl_admin_planned(const struct pl_admin *admin);
/* Applies the plan, once; to try again, plan again. `options` may be NULL. Errors: CALL_ARGUMENT
 * without a plan, KEYS_SOME, FILE_* of DESCRIPTOR.wanted. */
[[nodiscard]] pl_err pl_admin_apply(struct pl_admin *admin, const struct pl_admin_options *options);

/* ---- Without a vault ------------------------------------------------------------------------- */

/* The policy that a key of this type, "raw_share" for a split key, gets by default: its owner,
 * "me", may do everything, and nobody else anything. */
[[nodiscard]] pl_err pl_hsm_default_policy(struct pl_hsm_result **out, const char *type,
                                           bool exportable);
/* Verifies the signatures of a grant, and returns JSON with `name`, `owner_spki_sha256`,
 * `instance_id` and `vaults`, each with `vault_id`, `expires` and the owner's key there. Errors:
 * GRANT_FILE, JSON_*, SIGNATURE. */
[[nodiscard]] pl_err pl_grant_describe(struct pl_hsm_result **out, const void *grant, size_t n);

#endif
