/* What the actions of pl_hsm_manage() share. */
#ifndef PL_CLIENT_SDK_MANAGE_H
#define PL_CLIENT_SDK_MANAGE_H

#include "client/admin/admin.h"
#include "private/key.h"

enum { PL_MANAGE_LIST_MAX = 16 };

struct pl_manage_list {
    const char *text[PL_MANAGE_LIST_MAX];
    size_t n;
};

/* The arguments of all actions. One that is absent is zero. */
struct pl_manage_arguments {
    const char *app, *approval, *identity, *key, *label, *measurement, *method, *name, *note, *op,
        *path, *reason, *requester, *seen, *state, *tee, *type, *url, *vault;
    struct pl_bytes assertion, body, descriptor, document, grant, owner, policy, previous, profile;
    struct pl_manage_list approvals, claims;
    uint64_t deadline_ms, life_s, limit;
    struct pl_wr memory; /* of the strings */
};

/* `takes` has the names of the arguments, separated by spaces; an optional one ends with "?".
 * *out borrows from `json`. Free out->memory in any case. JSON_*, explained. */
PL_CHECKED pl_err pl_manage_read(struct pl_manage_arguments *out, struct pl_span json,
                                 const char *takes);

struct pl_manage_call {
    struct pl_hsm *hsm;
    struct pl_manage_arguments in;
    struct pl_admin *admin;          /* of in.key, if the action has that argument */
    struct pl_signing_key *named;    /* in.identity, once it is open */
    const struct pl_manage_row *row; /* of the action */
    struct pl_jw json;               /* an open object, which becomes the result */
    struct pl_hsm_result *result;    /* if an action sets this, it is the result instead */
};

typedef pl_err pl_manage_action(struct pl_manage_call *c);

struct pl_manage_row {
    const char *name, *takes;
    pl_manage_action *perform;
    pl_err (*read)(struct pl_admin *admin); /* for pl_manage_key_read() */
    enum pl_hsm_change change;              /* for pl_manage_key_change() */
    const char *op;                         /* for pl_manage_key_apply() */
};

/* vaults.c */
pl_manage_action pl_manage_status, pl_manage_registry_list, pl_manage_vault_list,
    pl_manage_vault_status, pl_manage_vault_call;
/* keys.c */
pl_manage_action pl_manage_key_list, pl_manage_key_descriptor, pl_manage_key_read,
    pl_manage_key_change, pl_manage_key_apply, pl_manage_profile_stage, pl_manage_profile_review;
/* Plans the operation with the call's arguments, if it is one that changes the policy or the staged
 * profiles. POLICY_VERSION if in.seen is given and outdated. */
PL_CHECKED pl_err pl_manage_plan(struct pl_manage_call *c, const char *op);
struct pl_stage_spec pl_manage_stage_spec(const struct pl_manage_arguments *in);
/* builds.c */
pl_manage_action pl_manage_build_list, pl_manage_build_stage, pl_manage_build_promote,
    pl_manage_build_retire;
/* audit.c */
pl_manage_action pl_manage_audit_read;
/* approvals.c */
pl_manage_action pl_manage_approval_request, pl_manage_approval_show, pl_manage_approval_sign;
/* The key of in.identity, or else the caller's own; it is valid until the call ends. */
PL_CHECKED pl_err pl_manage_signer(const struct pl_signing_key **out, struct pl_manage_call *c);
/* grants.c */
pl_manage_action pl_manage_grant_draft, pl_manage_grant_show, pl_manage_grant_sign,
    pl_manage_grant_apply;

#endif
