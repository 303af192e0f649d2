#include "client/admin/revocation.h"
#include "client/holds/revocation.h"
#include "client/hsm/round.h"
#include "client/hsm/verdict.h"
#include "private/revocation.h"

#include <string.h>

pl_err pl_admin_revoke_approvals(struct pl_admin *a, uint64_t vaults,
                                 const struct pl_admin_options *o)
{
    bool skip[PL_VAULTS_MAX];
    pl_err e = PL_OK;
    if (!vaults || (o && o->approvals)) /* presenting an approval again decides nothing new */
        return PL_OK;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        skip[i] = !(vaults >> i & 1);
    const struct pl_ask ask = {
        .method = "DELETE", .rest = PL_APPROVALS_ROUTE, .passed_over = skip, .needs_all = true};
    PL_TRY(pl_admin_ask(a, &ask, o));
    for (size_t i = 0; i < a->step.vaults; i++) {
        if (skip[i] || !pl_revocation_has_failed(a->step.vault[i].why))
            continue;
        a->report.vault[i] = a->step.vault[i];
        e = PL_FAIL(KEYS_SOME);
    }
    return e;
}

pl_err pl_admin_revoke_if_deleted(struct pl_admin *a, const struct pl_admin_options *o)
{
    uint64_t refusing = 0, deleted = 0;
    for (size_t i = 0; i < a->report.vaults; i++)
        refusing |= (uint64_t)pl_row_is_refusal(&a->report.vault[i]) << i;
    if (!refusing || (o && o->approvals))
        return PL_OK;
    const struct pl_recover_order order = pl_admin_order(a, o);
    (void)!pl_keys_status(a->app, &order, &a->step); /* the rows have its errors */
    for (size_t i = 0; i < a->step.vaults; i++)
        deleted |= (uint64_t)(strcmp(a->step.vault[i].state, "deleted") == 0) << i;
    return pl_admin_revoke_approvals(a, deleted & refusing, o);
}

pl_err pl_admin_repeat_deletion(struct pl_admin *admin, const struct pl_admin_options *options)
{
    PL_TRY(pl_admin_enter(admin));
    const uint64_t all = pl_first_vaults(admin->info.vaults);
    return pl_admin_leave(admin, pl_admin_revoke_approvals(admin, all, options));
}
