/* What the files behind private/access.h share. */
#ifndef PL_CLIENT_ADMIN_ACCESS_H
#define PL_CLIENT_ADMIN_ACCESS_H

#include "client/admin/admin.h"
#include "client/vault_list/team.h"
#include "private/access.h"
#include "policy/rights.h"

/* Whom a spec names, under one policy. */
struct pl_grantee {
    /* KEY, MEMBER or TEAM_GROUP; NONE if only the policy knows the name. */
    enum pl_kind kind;
    const char *name; /* in the roster */
    uint64_t own;     /* the principal that stands for exactly them; 0 if there is none */
    uint64_t all;     /* with the groups that they are in */
    uint64_t jointly; /* the quorums that they count towards */
};
/* `roster` may be NULL. POLICY_NAME, with the app's detail. */
PL_CHECKED pl_err pl_grantee_find(struct pl_grantee *out, struct pl_app *app,
                                  const struct pl_policy *p, const struct pl_roster *roster,
                                  const struct pl_access_spec *spec);

/* Appends "sign, describe and list". */
void pl_put_operations(struct pl_wr *w, uint64_t ops);

/* ---- access_edit.c --------------------------------------------------------------------------- */

/* One change of one policy. */
struct pl_access_edit {
    struct pl_app *app;
    const struct pl_roster *roster;
    const struct pl_anchor *anchor;
    const struct pl_access_spec *spec; /* NULL if the edit is about no grantee */
    uint64_t ops;
    struct pl_policy *policy; /* replaced by each step */
    struct pl_grantee who;
    struct pl_wr summary;
    bool remains; /* a right could not be removed */
};
typedef pl_err pl_access_edit_fn(struct pl_access_edit *e);
/* Plans the edit of the policy that all vaults have, and counts the approvals that it needs. Call
 * it between pl_admin_begin() and pl_admin_leave(). */
PL_CHECKED pl_err pl_admin_plan_edit(struct pl_admin *a, struct pl_access_edit order,
                                     pl_access_edit_fn *edit);
/* The operations that some rule gives one of these principals, and that none always denies. */
uint64_t pl_allowed_to(const struct pl_policy *p, uint64_t who);
/* Whether one of these principals may approve, stage a build, or change the key or its policy. */
bool pl_has_a_say(const struct pl_policy *p, uint64_t who);
PL_CHECKED pl_err pl_access_allow(struct pl_access_edit *e);
PL_CHECKED pl_err pl_access_disallow(struct pl_access_edit *e);

#endif
