/* Voiding the approvals of a request that is declined or withdrawn. */
#include "client/holds/revocation.h"
#include "client/admin/overtaken.h"
#include "client/approvals/approval.h"
#include "client/hsm/round.h"
#include "client/vault_list/team.h"
#include "private/revocation.h"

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
