/* Changing a path of an old mount. A write has four steps:
 *
 *  1. Announce the value in the path's record.
 *  2. Split it. The descriptor goes into its own record before any share is activated, so no
 *     journal is needed.
 *  3. Swap the announcement for a version, and drop the oldest versions. The write fails if the
 *     announcement is gone.
 *  4. Destroy the dropped values through the custody loop. */
#include "client/kv/wrapped.h"

#include <string.h>

enum { PAUSES = 5 };

struct change {
    const struct pl_kv_request *request;
    struct pl_kv_entry *entry;
    struct pl_sealed sealed;
    bool once;       /* the step cannot recognise its own effect, so it must not be repeated */
    bool created;    /* the path was unused */
    bool proposed;   /* the edit may have reached a vault */
    uint32_t number; /* that it has given the value */
    bool stored;     /* the entry is as this call has just written it */
    /* What that edit found: the metadata, and the highest version, if there was one. */
    struct pl_wr metadata;
    struct pl_kv_slot highest;
    bool changes_metadata;
    /* The values that the entry had when it was edited. Those that it lacks in the end are garbage,
     * also if it is unknown whose write has dropped them. */
    struct pl_kv_slots dropped;
};

static void change_free(struct change *c)
{
    pl_kv_entry_free(c->entry);
    pl_wr_free(&c->metadata);
    pl_kv_slots_free(&c->dropped);
}

static pl_err note_dropped(struct change *c, struct pl_sealed sealed)
{
    if (pl_kv_slots_find(&c->dropped, sealed.id))
        return PL_OK;
    return pl_kv_slots_add(&c->dropped, (struct pl_kv_slot){.sealed = sealed});
}

typedef pl_err step_fn(struct change *c);

static pl_err apply(struct change *c, step_fn *step)
{
    struct pl_kv_slots before PL_CLEANUP(pl_kv_slots_free) = {0};
    const struct pl_kv_slots *now = &c->entry->slots;
    PL_EACH_SLOT(slot, now)
        PL_TRY(pl_kv_slots_add(&before, *slot));
    c->created |= !c->entry->metadata.n;
    PL_TRY(step(c));
    const struct pl_kv_slot *own = pl_kv_slots_find(now, c->sealed.id);
    c->number = own && own->version ? own->version : c->number;
    for (size_t i = 0; i < before.n; i++)
        if (!pl_kv_slots_find(now, before.at[i].sealed.id))
            PL_TRY(note_dropped(c, before.at[i].sealed));
    return PL_OK;
}

static pl_err swap_locked(struct change *c, step_fn *step)
{
    const struct pl_register *reg = &c->entry->reg;
    const int64_t until_ms = pl_now_ms() + c->entry->hsm->deadline_ms;
    for (unsigned attempt = 0;; attempt++) {
        const bool current = c->stored;
        c->stored = false;
        PL_TRY(current ? PL_OK : pl_kv_entry_load(c->entry));
        PL_TRY(apply(c, step));
        const pl_err e = pl_kv_entry_store(c->entry);
        c->stored = e == PL_OK;
        c->proposed |= c->entry->cell.offered && (c->once || c->number);
        PL_REQUIRE(c->stored || !c->once || !c->entry->cell.offered, RECORD_OUTCOME);
        /* A swap that was outbid too often also ends with RECORD_FEW. If vaults are the cause, the
         * next load says so. */
        const bool busy = pl_err_code(e) == PL_E_DESCRIPTOR_BUSY, late = pl_now_ms() >= until_ms;
        if (!busy && (late || pl_err_code(e) != PL_E_RECORD_FEW))
            return e;
        if (late)
            return pl_hsm_explain(PL_FAIL(RECORD_FEW), "other writers were always in the way");
        if (!current)
            reg->pause(reg, attempt < PAUSES ? attempt : PAUSES);
    }
}

/* Applies a step to the newest entry and writes that, until no other writer is in between. */
static pl_err swap(struct change *c, step_fn *step)
{
    pthread_mutex_t *lock = pl_kv_lock_of(c->entry);
    pthread_mutex_lock(lock);
    const pl_err e = swap_locked(c, step);
    pthread_mutex_unlock(lock);
    return e;
}

static pl_err only_edit(struct change *c)
{
    pl_kv_entry_expire(c->entry);
    return c->request->edit(c->request->arg, c->entry);
}

static pl_err edit_with_value(struct change *c)
{
    c->entry->adding = &c->sealed;
    PL_TRY(only_edit(c));
    PL_REQUIRE(!c->entry->adding, CALL_ARGUMENT);
    return PL_OK;
}

/* The edit is tried first, so that a write that it refuses costs no shares. */
static pl_err announce(struct change *c)
{
    struct pl_kv_entry *e = c->entry;
    PL_TRY(edit_with_value(c));
    PL_TRY(pl_kv_entry_parse(e, &e->cell.value));
    if (pl_kv_slots_find(&e->slots, c->sealed.id))
        return PL_OK;
    return pl_kv_entry_announce(e, &c->sealed);
}

static pl_err note_base(struct change *c)
{
    c->changes_metadata = false;
    c->highest = (struct pl_kv_slot){0};
    PL_EACH_SLOT(slot, &c->entry->slots)
        if (slot->version > c->highest.version)
            c->highest = *slot;
    pl_wr_free(&c->metadata);
    c->metadata = pl_wr_heap(c->entry->metadata.n);
    pl_wr_bytes(&c->metadata, pl_wr_span(&c->entry->metadata));
    return pl_wr_end(&c->metadata);
}

static bool has_base_metadata(const struct change *c)
{
    return pl_span_eq(pl_wr_span(&c->metadata), pl_wr_span(&c->entry->metadata));
}

static pl_err commit(struct change *c)
{
    struct pl_kv_slot *slot = pl_kv_slots_find(&c->entry->slots, c->sealed.id);
    if (!slot)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW),
                              "the write took too long, or was replaced before it was confirmed");
    if (slot->version) /* the previous attempt has succeeded after all */
        return PL_OK;
    pl_kv_slots_remove(&c->entry->slots, slot);
    PL_TRY(note_base(c));
    PL_TRY(edit_with_value(c));
    c->changes_metadata = !has_base_metadata(c);
    return PL_OK;
}

static pl_err withdraw(struct change *c)
{
    struct pl_kv_slot *slot = pl_kv_slots_find(&c->entry->slots, c->sealed.id);
    pl_kv_slots_remove(&c->entry->slots, slot && !slot->version ? slot : NULL);
    return PL_OK;
}

/* Tries each value, and returns the first failure. */
static pl_err discard_dropped(const struct change *c)
{
    pl_err first = PL_OK;
    PL_EACH_SLOT(slot, &c->dropped) {
        const pl_err e = pl_kv_slots_find(&c->entry->slots, slot->sealed.id)
                             ? PL_OK
                             : pl_sealed_discard(c->entry->hsm, c->entry->cell.name, &slot->sealed);
        first = first == PL_OK ? e : first;
    }
    return first;
}

static pl_err give_up(struct change *c, pl_err error)
{
    struct pl_hsm_result *failure PL_CLEANUP(pl_result_cleanup) = pl_result_of_failure(error);
    c->stored = false;
    if (note_dropped(c, c->sealed) == PL_OK && swap(c, withdraw) == PL_OK)
        (void)!discard_dropped(c);
    return pl_failure_set(error, pl_hsm_result_detail(failure), failure->diagnosis);
}

static pl_err write_value(struct change *c, struct pl_span value)
{
    if (!c->request->kv->policy.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "no policy for new values is given");
    PL_TRY(pl_sealed_new(&c->sealed, value.n));
    PL_TRY(swap(c, announce));
    pl_err e = pl_seal(c->entry->hsm, c->entry->cell.name, &c->sealed,
                       pl_wr_span(&c->request->kv->policy), value);
    if (e == PL_OK)
        e = swap(c, commit);
    return e == PL_OK ? PL_OK : give_up(c, e);
}

static bool has_converted(const struct pl_kv_entry *e, const struct pl_sealed *sealed)
{
    PL_EACH_SLOT(slot, &e->slots)
        if (slot->version && sealed->method &&
            memcmp(slot->sealed.id, sealed->id, PL_KV_KEPT_ID_BYTES) == 0)
            return true;
    return false;
}

/* For a converted entry that lacks the value, which may also have been added and destroyed. It was
 * not if the edit has left no trace, or if another value has its number. Neither holds for a path
 * that may have been removed since. */
static bool was_never_added(const struct change *c)
{
    return (c->changes_metadata && c->metadata.n && has_base_metadata(c)) ||
           (c->number && pl_kv_slot_of(c->entry, c->number) &&
            has_converted(c->entry, &c->highest.sealed));
}

/* A failure may mean that a migration has converted the record, with or without the new value. */
static pl_err unless_converted(struct change *c, pl_err error)
{
    struct pl_hsm_result *failure PL_CLEANUP(pl_result_cleanup) = pl_result_of_failure(error);
    if (pl_kv_entry_read(c->entry) != PL_OK || !*c->entry->policy)
        return pl_failure_set(error, pl_hsm_result_detail(failure), failure->diagnosis);
    pl_hsm_enter();
    if (has_converted(c->entry, &c->sealed))
        return PL_OK;
    (void)!pl_sealed_discard(c->entry->hsm, c->entry->cell.name, &c->sealed);
    pl_hsm_enter();
    return !c->proposed || was_never_added(c) ? PL_FAIL(RECORD_GUARDED) : PL_FAIL(RECORD_OUTCOME);
}

pl_err pl_kv_change_split(struct pl_kv_request *r)
{
    struct change c PL_CLEANUP(change_free) = {.request = r};
    PL_TRY(pl_kv_entry_open(&c.entry, r->kv, r->path, NULL));
    c.entry->beside = r->beside;
    c.once = r->value.n == 0;
    const pl_err e = r->value.n ? write_value(&c, r->value) : swap(&c, only_edit);
    if (e != PL_OK)
        return unless_converted(&c, e);
    r->created = c.created;
    const pl_err remains = discard_dropped(&c);
    if (remains != PL_OK)
        pl_warning_add(&r->warning, PL_CAVEAT_NONE,
                       "shares of a dropped value remain until `pleiad repair --all` [%s]",
                       pl_error_name(remains));
    pl_hsm_enter();
    return PL_OK;
}
