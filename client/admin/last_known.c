/* The operator can keep a request from the vaults. A retirement or a freeze is therefore saved even
 * if it has failed, and any other change once a vault has confirmed it. */
#include "client/admin/last_known.h"
#include "client/customers/last_known.h"

static pl_err save(const struct pl_admin *a, const struct pl_update_seat *seat,
                   enum pl_last_state state, pl_err result)
{
    const struct pl_span descriptor = pl_span(a->key.descriptor, a->key.descriptor_bytes);
    const struct pl_failure before = *pl_failure_last();
    if (!a->key.anchor->customer)
        return result;
    const struct pl_span none = {};
    const pl_err saved =
        pl_last_known_note(a->app, descriptor, seat ? pl_policy_text(seat->was) : none,
                           seat ? pl_policy_text(seat->next) : none, state);
    if (result == PL_OK && saved != PL_OK)
        return saved;
    pl_failure_restore(&before);
    return result;
}

pl_err pl_admin_save_policy(const struct pl_admin *a, pl_err result)
{
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++)
        if (s->next && (s->changed || (a->update.op == PL_OP_RETIRE && pl_update_due(s))))
            return save(a, s, PL_LAST_UNKNOWN, result);
    return result;
}

static bool is_confirmed(const struct pl_admin *a, pl_err result)
{
    for (size_t i = 0; i < a->report.vaults; i++)
        if (!a->report.vault[i].why && *a->report.vault[i].state)
            return true;
    return result == PL_OK;
}

pl_err pl_admin_save_state(const struct pl_admin *a, enum pl_hsm_change change, pl_err result)
{
    static const enum pl_last_state after[] = {[PL_HSM_FREEZE] = PL_LAST_FROZEN,
                                               [PL_HSM_UNFREEZE] = PL_LAST_ACTIVE,
                                               [PL_HSM_DELETE] = PL_LAST_DELETED,
                                               [PL_HSM_RESTORE] = PL_LAST_FROZEN,
                                               [PL_HSM_DESTROY] = PL_LAST_DELETED};
    if (change != PL_HSM_FREEZE && !is_confirmed(a, result))
        return result;
    return save(a, NULL, after[change], result);
}
