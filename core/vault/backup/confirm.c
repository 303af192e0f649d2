/* Unfreezing restored copies once a roster confirms them: see backup.h. */
#include "vault/backup/internal.h"
#include "vault/holds/numbered.h"
#include "vault/ops/ops.h"

#include <string.h>

bool pl_record_awaits_roster(const struct pl_vault *v, const struct record *r)
{
    const struct pl_policy *p = r->policy->policy;
    if (r->accepted != 0)
        return false;
    if (pl_record_grant(r)) /* it returns to the state of its grant */
        return true;
    const uint64_t team = pl_policy_team_owner(p, pl_chain_head(&v->rosters)->team);
    return r->birth.awaits_confirmation && r->state == PL_STATE_FROZEN &&
           team == pl_policy_group(p, PL_GROUP_OWNER) && (r->birth.consents & team);
}

pl_err pl_restored_change(struct pl_vault *v, const struct pl_log *log, struct pl_interval now,
                          const uint8_t *handle, enum pl_op op)
{
    struct change ch = {.kind = pl_change_kind(op),
                        .op = op,
                        .now = now,
                        .rule = PL_LIT("roster.restored"),
                        .has_handle = true};
    memcpy(ch.handle, handle, sizeof(ch.handle));
    return pl_vault_make(v, log, &ch, false);
}

/* The size of the log below which the roster confirms restored copies; 0 if it confirms none. For a
 * whole backup, administrators sign the date that the roster shows them, so it must be the
 * backup's. An entry for listed copies covers only those that the log had then. */
static uint64_t confirmed_size(const struct pl_vault *v)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const struct pl_api_team_restore *said = pl_roster_restored(roster, v->self.vault_id);
    const uint64_t listed_size = pl_roster_listed_size(roster, v->self.vault_id);
    if (!pl_restore_is_unconfirmed(v))
        return listed_size <= v->applied ? listed_size : 0;
    const bool is_same = said && said->date == v->backup.date_s && said->log_size == v->backup.size;
    return is_same && v->backup.complete ? UINT64_MAX : 0;
}

static pl_err finish(uint64_t *wait, struct pl_vault *v, const struct pl_log *log,
                     struct pl_interval now)
{
    struct pl_backup b = v->backup;
    b.confirmed = true;
    if (pl_restore_is_unconfirmed(v)) {
        PL_TRY(pl_restore_log_progress(v, log, now, &b));
        *wait = v->applied;
    }
    v->confirm_order = UINT64_MAX;
    return PL_OK;
}

/* A freeze ends the copy's wait for a confirmation. */
static pl_err confirm(struct pl_vault *v, const struct pl_log *log, struct pl_interval now,
                      const struct record *r)
{
    if (pl_restored_copy_is_behind(v, r))
        return pl_restored_change(v, log, now, r->handle, PL_OP_FREEZE);
    if (!pl_restore_is_unconfirmed(v))
        PL_TRY(pl_numbered_note_revival(v, log, now, r));
    return pl_restored_change(v, log, now, r->handle, PL_OP_UNFREEZE);
}

pl_err pl_restore_confirm(bool *out_more, uint64_t *wait, struct pl_vault *v,
                          const struct pl_log *log, struct pl_interval now)
{
    struct record *r[SWEEP_STEP];
    const uint64_t size = confirmed_size(v);
    *out_more = false;
    if (size != v->confirm_size)
        v->confirm_order = 0;
    v->confirm_size = size;
    if (v->confirm_order >= size)
        return PL_OK;
    const size_t n = pl_order_from(&v->order, r, SWEEP_STEP, v->confirm_order);
    for (size_t i = 0; i < n; i++) {
        const uint64_t born = r[i]->born;
        if (born < size && pl_record_awaits_roster(v, r[i]))
            PL_TRY(confirm(v, log, now, r[i]));
        v->confirm_order = born + 1;
    }
    *out_more = n > 0;
    return *out_more ? PL_OK : finish(wait, v, log, now);
}

/* Whether a revived copy has waited in vain for a confirmation. */
static bool is_abandoned(const struct pl_vault *v, const struct record *r, struct pl_interval now)
{
    if (r->state != PL_STATE_FROZEN || r->accepted != 0 || now.earliest_s <= r->ends_s)
        return false;
    return r->born >= confirmed_size(v) || !pl_record_awaits_roster(v, r);
}

pl_err pl_restore_lapse(struct pl_vault *v, const struct pl_log *log, struct pl_interval now)
{
    struct record *r[SWEEP_STEP];
    uint8_t handle[PL_HANDLE_BYTES];
    const size_t n = pl_order_from(&v->order, r, SWEEP_STEP, v->revived_order);
    v->revived_order = n == SWEEP_STEP ? r[n - 1]->born + 1 : 0;
    for (size_t i = 0; i < n; i++) {
        memcpy(handle, r[i]->handle, sizeof(handle));
        if (is_abandoned(v, r[i], now))
            PL_TRY(pl_restore_drop(v, log, now, handle));
    }
    return PL_OK;
}
