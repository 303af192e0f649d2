/* Where the custody loop meets the record of a team's key. */
#include "client/custody/custody.h"
#include "client/records/kinds/followed.h"
#include "client/shares/tracking.h"

#include <string.h>

bool pl_run_is_administrator(const struct pl_run *run)
{
    const struct pl_roster_member *member = pl_anchor_member(run->anchor, run->hsm->app);
    return member && member->admin_bit;
}

/* What cannot be read now is read from the files as they are. */
static pl_err only_pull(struct pl_custody *c)
{
    struct pl_sync *r PL_CLEANUP(pl_sync_close) = NULL;
    if (c->run->synced || pl_sync_open(&r, c->run->hsm, c->path, 0) != PL_OK)
        return PL_OK;
    pl_sync_hurry(r, c->order.urgent ? PL_SYNC_URGENT_MS : c->order.deadline_ms);
    const pl_err e = pl_sync_pull(r);
    c->leased = c->order.urgent && pl_sync_is_leased(r);
    c->has_own_lease = r && e == PL_OK && pl_sync_has_own_lease(r);
    return pl_err_code(e) == PL_E_RECORD_OTHER_KEY && !c->order.urgent ? e : PL_OK;
}

static pl_err pull_and_take(struct pl_custody *c, unsigned patience_ms)
{
    const struct pl_custody_order *o = &c->order;
    const pl_err e = pl_sync_await(c->record, patience_ms);
    const enum pl_code code = pl_err_code(e);
    /* The caller may be a principal of the key and no member. */
    if (e != PL_OK && code != PL_E_DESCRIPTOR_BUSY && (o->urgent || code == PL_E_DENIED))
        return PL_OK;
    PL_TRY(e);
    if (o->lazy || !pl_sync_is_writable(c->record) ||
        (o->urgent && !(o->restricts && pl_run_is_administrator(c->run))))
        return PL_OK;
    const pl_err taken = pl_sync_take(c->record, patience_ms);
    return o->urgent && pl_err_code(taken) != PL_E_DESCRIPTOR_BUSY ? PL_OK : taken;
}

/* Whether the run's synchronisation makes a read of this record unnecessary. */
static bool is_synced(const struct pl_custody *c)
{
    return c->run->synced && !c->order.rereads && !pl_sync_is_leased(c->record) &&
           !pl_sync_has_abandoned_lease(c->record);
}

pl_err pl_custody_open_record(struct pl_custody *c)
{
    const struct pl_custody_order *o = &c->order;
    const unsigned patience_ms = o->mode == PL_CUSTODY_PATIENT ? PL_CUSTODY_PATIENCE_MS : 0;
    if (!*c->path || o->slot)
        return PL_OK;
    if (o->mode == PL_CUSTODY_READING)
        return only_pull(c);
    PL_TRY(pl_sync_open(&c->record, c->run->hsm, c->path, patience_ms));
    if (!c->record)
        return PL_OK;
    pl_sync_hurry(c->record, o->urgent ? PL_SYNC_URGENT_MS : o->deadline_ms);
    if (o->restricts)
        pl_sync_restrict(c->record);
    if (o->displaces)
        pl_sync_displace(c->record);
    if (pl_custody_seeks_formers(c))
        PL_TRY(pl_store_leftovers(&c->run->files, c->path, pl_sync_note_leftover, c->record));
    const bool fresh = o->unread || (o->lazy && is_synced(c));
    return fresh ? PL_OK : pull_and_take(c, patience_ms);
}

/* An urgent freeze does not wait for the records, and searches for further copies instead. */
pl_err pl_custody_follow_tracked(struct pl_custody *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const struct pl_custody_order *o = &c->order;
    char folder[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    if (c->record || !*c->path || o->slot || o->pending || o->urgent ||
        pl_store_locate(folder, name, c->path) || pl_store_former_kind(c->path) != PL_STORE_OTHER)
        return PL_OK;
    const pl_err e = pl_followed_fetch(&text, c->run->hsm, pl_wr_span(&c->stored.text));
    if (pl_err_may_pass(e) && c->stored.locked)
        return e;
    const bool is_newer = e == PL_OK &&
                          !pl_span_eq(pl_wr_span(&text), pl_wr_span(&c->stored.d.copy)) &&
                          pl_custody_verify(c, pl_wr_span(&text)) == PL_OK;
    pl_hsm_enter();
    if (!is_newer)
        return PL_OK;
    c->moved = o->text.n > 0;
    if (!c->stored.locked)
        return pl_stored_set(&c->stored, pl_wr_span(&text));
    return pl_hsm_explain(pl_stored_replace(&c->stored, pl_wr_span(&text), PL_FILE_REPLACE), "%s",
                          c->file);
}

pl_err pl_custody_hold(struct pl_custody *c, bool moves)
{
    if (c->record)
        return moves || pl_sync_is_writable(c->record) ? pl_sync_keep(c->record) : PL_OK;
    if (!moves || c->outside || c->order.slot || !pl_register_exists(c->run->hsm))
        return PL_OK;
    PL_TRY(pl_sync_check_absent(c->run->hsm, &c->stored.d, pl_wr_span(&c->stored.text)));
    c->outside = true;
    return PL_OK;
}

/* A frozen one calls for no action, and may stay for good. */
static bool has_unrecorded_copy(const struct pl_plan *p)
{
    PL_EACH_COPY(copy, p)
        if (copy->role == PL_ROLE_UNRECORDED &&
            (copy->state == PL_COPY_ACTIVE || (pl_copy_is_live(copy) && pl_plan_next(p).kind)))
            return true;
    return false;
}

pl_err pl_custody_survey_current(struct pl_custody *c)
{
    struct pl_run *run = c->run;
    struct pl_custody_order order = c->order;
    char name[sizeof(c->name)];
    PL_TRY(pl_custody_survey(c));
    if (!c->record || !c->records || !has_unrecorded_copy(&c->plan))
        return PL_OK;
    memcpy(name, c->name, sizeof(name));
    order.name = name;
    order.lazy = false;
    pl_custody_close(c);
    PL_TRY(pl_custody_open(c, run, &order));
    return pl_custody_survey(c);
}

pl_err pl_custody_replace(struct pl_custody *c, struct pl_span text)
{
    PL_TRY(pl_custody_hold(c, true));
    if (!c->record && !c->order.pending) /* first, since a typed key's file follows the record */
        PL_TRY(pl_tracking_update(c->run->hsm, text));
    PL_TRY(pl_hsm_explain(pl_stored_replace(&c->stored, text, PL_FILE_REPLACE), "%s", c->file));
    return pl_sync_keep(c->record);
}

pl_err pl_custody_forget(bool *out_removed, struct pl_custody *c)
{
    const struct pl_plan *p = &c->plan;
    *out_removed = c->record && c->records && !c->order.dry_run && pl_is_removal(p->state) &&
                   !pl_custody_unsearched(c);
    PL_EACH_COPY(copy, p) {
        const bool destroyed = p->state == PL_HSM_DESTROY && !copy->state_due &&
                               copy->role == PL_ROLE_HOLDER && !pl_copy_exists(copy);
        *out_removed &= destroyed || copy->gone || copy->state == PL_COPY_ABSENT ||
                        (copy->role == PL_ROLE_UNRECORDED && !pl_copy_exists(copy));
    }
    return *out_removed ? pl_sync_remove(c->record) : PL_OK;
}
