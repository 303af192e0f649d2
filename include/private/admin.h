/* Administering one key, split or typed, at all of its vaults.
 *
 * A pl_admin is the handle that private/policy.h, private/approval.h and private/audit.h work on.
 * It remembers what the vaults answered to its last call, also when that call failed. One thread at
 * a time may use it. Its calls block. Handles that share a pl_hsm work concurrently. The other
 * conventions of pleiad/sdk.h apply.
 *
 * A call that reads succeeds if at least one vault answered, and otherwise fails with RECOVER_FEW.
 * A call that changes something fails with KEYS_SOME unless every vault has the change or is
 * PL_ADMIN_HELD. What a vault did stays done, and the same call does what is left.
 * pl_admin_report() has the error of each vault, such as DENIED or NET_CONNECT, and
 * pl_hsm_detail() describes the first.
 *
 * The owner has a different key at each vault, while an approval names one client key. An owner
 * who presents approvals therefore sets both `as_owner` and `app->client_key`: calls with approvals
 * then connect with the client key and carry the owner's signed request, and all others connect as
 * the owner. */
#ifndef PL_PRIVATE_ADMIN_H
#define PL_PRIVATE_ADMIN_H

#include "private/key.h"

struct pl_admin;

/* Opens a key by its name in the folder, or else by the path of its descriptor, and verifies the
 * descriptor against the anchor. No vault is contacted. `hsm` must outlive the handle. Errors:
 * NAME_UNKNOWN, DESCRIPTOR_FORM, ANCHOR_*. */
[[nodiscard]] pl_err pl_admin_open(struct pl_admin **out, struct pl_hsm *hsm,
                                   const char *name_or_path);
/* Opens a key from the bytes of its descriptor; `name` is as for pl_hsm_key_load(). */
[[nodiscard]] pl_err pl_admin_load(struct pl_admin **out, struct pl_hsm *hsm,
                                   const void *descriptor, size_t n, const char *name);
/* Opens a key for a program that uses private/app.h and has no pl_hsm. `app` and what `key`
 * points to must outlive the handle; the approvals of `key` are ignored. The descriptor is verified
 * by each call. `path` is the descriptor's file, beside which the key's wanted state is kept, or
 * NULL. pl_app_detail() is set as well as pl_hsm_detail(). */
[[nodiscard]] pl_err pl_admin_attach(struct pl_admin **out, struct pl_app *app,
                                     const struct pl_recover_order *key, const char *path);
/* Frees a handle. NULL is allowed. */
void pl_admin_close(struct pl_admin *admin);
/* The key's name, threshold and vaults, valid until the handle is closed. */
const struct pl_descriptor_info *pl_admin_key(const struct pl_admin *admin);

/* ---- What the last call found ---------------------------------------------------------------- */

/* One row for each vault, in the order of the descriptor. It changes with the next call. */
const struct pl_report *pl_admin_report(const struct pl_admin *admin);
/* The `state` of a row whose read was denied only because that vault has replaced a holder and has
 * no copy yet. A change by a team's administrator succeeds without it, and a repair adds the copy.
 */
#define PL_ADMIN_VACANT "vacant"
/* The `state` of a vault that has not confirmed a restriction, in a call that has succeeded. The
 * other vaults pass the restriction on, and that copy does not serve until it has the change. */
#define PL_ADMIN_HELD "held"

enum pl_admin_outcome {
    PL_ADMIN_UNCHANGED = 0,
    PL_ADMIN_CHANGED, /* it has the new policy */
    PL_ADMIN_STAGED,
    PL_ADMIN_PROMOTED,
    PL_ADMIN_DROPPED,
    PL_ADMIN_RETIRED,
    PL_ADMIN_ALREADY, /* it had the change before */
    PL_ADMIN_ABSENT,  /* it does not have the profile that was to be removed, or is vacant */
};

/* The key at one vault. Bytes that were not read are empty. */
struct pl_admin_vault {
    uint64_t version;       /* of the policy; 0: not read */
    struct pl_bytes policy; /* the canonical document that was read */
    char seen[65];          /* its digest without salt and owner keys, in hex */
    struct pl_bytes next;   /* the policy that the plan gives it */
    bool due;               /* `next` differs from `policy`, and is not applied yet */
    bool in_force;          /* the profile that the plan drops is already promoted here */
    struct pl_bytes staged; /* JSON array of `pending_profile`, see docs/openapi.json */
    struct pl_bytes answer; /* JSON, from pl_admin_explain() */
    enum pl_admin_outcome outcome;
    bool approvable; /* it has denied the last call, which approvals alone would allow */
};
/* Vault i, valid until the next call that contacts vaults; NULL when i is out of range. */
const struct pl_admin_vault *pl_admin_vault_at(const struct pl_admin *admin, size_t i);

/* All of the above, and the plan of private/policy.h, as one JSON document; libpleiad-sdk(3)
 * lists its members. No vault is contacted. Its strings come from other parties: show them as text.
 */
[[nodiscard]] pl_err pl_admin_describe(const struct pl_admin *admin, struct pl_hsm_result **out);

/* ---- State ----------------------------------------------------------------------------------- */

struct pl_admin_options {
    const struct pl_bytes *approval; /* signed approval files for exactly this call */
    size_t approvals;
    bool client_key;      /* an owner connects with the client key, even without approvals */
    bool retire_promoted; /* applying a drop: retire the profile where it is already promoted */
    bool resume; /* a change of state: a vault that has made it before does not count as failed */
};

/* Reads the key's state and policy version at each vault into the report. */
[[nodiscard]] pl_err pl_admin_status(struct pl_admin *admin);
/* Freezes, unfreezes, deletes, restores or destroys the key. `options` may be NULL. If some vault
 * has missed the owner's change and its record could not be written, this is the error's detail. */
#define PL_ADMIN_NOT_RECORDED                                                                      \
    "the change could not be recorded beside the descriptor, so no repair will finish it"
[[nodiscard]] pl_err pl_admin_change(struct pl_admin *admin, enum pl_hsm_change change,
                                     const struct pl_admin_options *options);

/* ---- Vaults ---------------------------------------------------------------------------------- */

/* Vault i of the constellation's list, valid until `hsm` is closed; NULL after the last. */
const struct pl_place *pl_hsm_vault_at(const struct pl_hsm *hsm, size_t i);
/* Verifies a vault's evidence and reads its status. The result is the JSON of pl_vault_health()
 * with two more members: `trusted` tells whether it is the vault with that id and satisfies the
 * anchor, and `error` names the reason if not. A refused connection fails at once with NET_CONNECT,
 * a silent vault after five seconds with NET_DEADLINE. */
[[nodiscard]] pl_err pl_hsm_vault_status(struct pl_hsm *hsm, const struct pl_place *vault,
                                         struct pl_hsm_result **out);
/* Whether calls to one vault, such as pl_vault_health(), wait until their deadline for a vault that
 * refuses the connection. They do by default. */
void pl_app_redial(struct pl_app *app, bool redial);
/* Lists the vaults that do not answer, without contacting any; each row has only `endpoint` and
 * `why`. A silent vault (NET_DEADLINE) is waited for once. Later calls go on without it at once,
 * and it is probed in the background until it answers, or for ten minutes after the last call. With
 * `patience_ms`, vaults that refuse connections (NET_CONNECT) are listed and probed too. */
void pl_hsm_unreachable(struct pl_hsm *hsm, struct pl_report *out);

#endif
