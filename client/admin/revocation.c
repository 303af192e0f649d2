#include "client/admin/revocation.h"
#include "client/approvals/approval.h"
#include "client/admin/overtaken.h"
#include "client/hsm/round.h"
#include "client/hsm/verdict.h"
#include "client/vault_list/team.h"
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

/* ---- Declined requests ----------------------------------------------------------------------- */

static pl_err revoke_item(bool *out_missed, const struct pl_approval *item, struct pl_hsm *hsm)
{
    const struct pl_approval_file *f = &item->content->file;
    struct pl_replica copy[PL_STATEMENT_TARGETS] = {};
    struct pl_round r PL_CLEANUP(pl_round_free) = {
        .replica = copy, .method = "DELETE", .path = PL_APPROVALS_ROUTE};
    (void)pl_hsm_lock(hsm);
    for (size_t i = 0; i < f->vaults; i++) {
        const struct pl_api_team_vault *v =
            pl_roster_vault(pl_anchor_roster(hsm->anchor), f->at[i].act.vault_id);
        if (!v)
            continue;
        copy[i].place = pl_roster_place(v);
        pl_key_prefix(copy[i].prefix, f->at[i].act.handle, NULL);
        r.vaults |= UINT64_C(1) << i;
    }
    (void)pl_hsm_unlock(hsm, PL_OK);
    PL_TRY(r.vaults ? pl_round_run(&r, hsm) : PL_OK);
    for (size_t i = 0; i < f->vaults; i++)
        *out_missed |= r.answer[i] && r.answer[i]->error != PL_OK;
    return PL_OK;
}

pl_err pl_waiting_revoke(bool *out_is_void, struct pl_waiting *w, struct pl_hsm *hsm,
                         const struct pl_team *team)
{
    size_t n;
    *out_is_void = false;
    const pl_err loaded = pl_waiting_load_overtaken(w, hsm, team);
    if (loaded != PL_OK) /* a request that is refused for good can still be removed */
        return pl_err_may_pass(loaded) ? loaded : PL_OK;
    struct pl_approval *const *item = pl_waiting_items(w, &n);
    bool missed = n == 0;
    for (size_t i = 0; i < n; i++) {
        if (pl_approval_names_restrictions(item[i]))
            PL_TRY(revoke_item(&missed, item[i], hsm));
        else
            missed = true;
    }
    *out_is_void = !missed;
    return PL_OK;
}
