/* Planning to replace a key's literal builds by a reference to its application's list. */
#include "client/admin/admin.h"
#include "client/records/kinds/template.h"
#include "private/templates.h"

#include <string.h>

static pl_err edit(struct pl_policy **out, struct pl_admin *a, const struct pl_policy *was,
                   const char *application)
{
    const pl_err e = pl_policy_with_reference(out, was, application);
    if (pl_err_code(e) == PL_E_POLICY_UNUSABLE)
        pl_app_say(a->app, pl_hsm_detail(), "");
    return e;
}

/* The policy is replaced whole, so every vault's must lead to the same result. */
static pl_err plan_reference(struct pl_admin *a, const char *application)
{
    struct pl_policy *result PL_CLEANUP(pl_policy_cleanup) = NULL;
    char first[65], other[65];
    const char *owner;
    unsigned answered = 0;
    PL_TRY(pl_admin_lock(a));
    PL_TRY(pl_admin_read(a));
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++) {
        struct pl_policy *next PL_CLEANUP(pl_policy_cleanup) = NULL;
        if (!s->was)
            continue;
        PL_TRY(edit(answered ? &next : &result, a, s->was, application));
        PL_TRY(pl_admin_digest(answered ? other : first, a->app->crypto, answered ? next : result));
        if (answered++ && strcmp(first, other) != 0)
            return pl_admin_refuse(a->app, PL_FAIL(CHANGE_ALONE),
                                   "the vaults have different policies; run `pleiad repair`");
    }
    PL_REQUIRE(answered > 0 && answered >= a->update.k, RECOVER_FEW);
    PL_TRY(pl_update_owner(&owner, &a->update, a->app, result));
    PL_TRY(pl_admin_plan_derived(a, owner, pl_policy_text(result)));
    a->widens = true; /* so that a copy which misses it goes on serving the application */
    return PL_OK;
}

pl_err pl_admin_plan_reference(struct pl_admin *admin, const char *application)
{
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, plan_reference(admin, application));
}
