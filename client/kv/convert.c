/* Putting all values of one path under a KV key. They are encrypted first, and then replace the old
 * ones in one swap. If a write has added a value meanwhile, only that one is still to be done. */
#include "client/keys/keys.h"
#include "client/kv/wrapped.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ATTEMPTS = 64 };

struct converted {
    struct converted *next;
    uint8_t from[PL_KV_ID_BYTES];
    struct pl_kv_boxing to;
};

struct conversion {
    const struct pl_kv_writer *writer;
    struct pl_hsm_key *key;
    struct pl_kv_entry *entry, *written;
    struct converted *done;
    size_t inline_bytes;
};

static void conversion_free(struct conversion *c)
{
    for (struct converted *v; (v = c->done); free(v)) {
        c->done = v->next;
        pl_kv_boxing_free(&v->to);
    }
    pl_kv_entry_free(c->entry);
    pl_kv_entry_free(c->written);
}

static bool is_due(const struct conversion *c, const struct pl_kv_entry *entry,
                   const struct pl_kv_slot *slot)
{
    const bool lacks_lock = !slot->lock.n && pl_guarded_takes_locks(&entry->reg);
    return slot->version && (lacks_lock || !pl_span_is(slot->key, c->key->name) ||
                             slot->key_version < pl_hsm_key_newest_version(c->key));
}

static const struct pl_kv_slot *replacement(const struct conversion *c,
                                            const struct pl_kv_slot *slot)
{
    for (const struct converted *v = c->done; v; v = v->next)
        if (memcmp(v->from, slot->sealed.id, sizeof(v->from)) == 0)
            return &v->to.slot;
    return NULL;
}

/* ---- One value ------------------------------------------------------------------------------- */

static pl_err announce(void *slot, struct pl_kv_entry *entry)
{
    PL_REQUIRE(*entry->policy, NAME_UNKNOWN);
    return pl_kv_entry_announce(entry, &((const struct pl_kv_slot *)slot)->sealed);
}

static pl_err move_to_parts(struct conversion *c, struct pl_kv_boxing *b)
{
    pl_kv_box_use_parts(b);
    if (*c->entry->policy)
        PL_TRY(pl_kv_update(c->writer, c->written,
                            (struct pl_kv_update){.step = announce, .arg = &b->slot}));
    PL_TRY(pl_kv_parts_write(c->writer, c->written, &b->slot.sealed, pl_wr_span(&b->box)));
    pl_wr_free(&b->box);
    return PL_OK;
}

static pl_err convert_value(struct conversion *c, const struct pl_kv_slot *slot)
{
    struct pl_hsm_result *old PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KV_VALUE_MAX);
    PL_TRY(pl_kv_value(&old, c->entry, slot->version));
    if (slot->sealed.method == PL_KV_SPLIT)
        PL_TRY(pl_kv_unless_dropped(
            pl_sealed_check_policy(c->entry, &slot->sealed, c->writer->as.name), c->entry,
            &slot->sealed));
    struct converted *v = calloc(1, sizeof(*v));
    PL_REQUIRE(v, NO_MEMORY);
    v->next = c->done;
    c->done = v;
    PL_TRY(pl_entropy(v->to.slot.sealed.id, PL_KV_ID_BYTES));
    memcpy(v->to.slot.sealed.id, slot->sealed.id, PL_KV_KEPT_ID_BYTES);
    PL_TRY(pl_kv_box_start(&v->to, c->entry, c->key, pl_result_span(old)));
    PL_TRY(pl_kv_box_finish(&v->to));
    PL_TRY(pl_kv_unbox(&again, c->entry, &v->to.slot, c->writer->as.name));
    PL_REQUIRE(again.n == old->n && pl_ct_eq(again.p, old->bytes, old->n), VAULT_ANSWER);
    if (c->inline_bytes + v->to.box.n > PL_KV_INLINE_BYTES)
        PL_TRY(move_to_parts(c, &v->to));
    c->inline_bytes += v->to.slot.box.n;
    memcpy(v->from, slot->sealed.id, sizeof(v->from));
    return PL_OK;
}

/* ---- The swap -------------------------------------------------------------------------------- */

/* Split values, announced ones included, stay in the entry until their shares are deleted. */
static pl_err replace_values(void *arg, struct pl_kv_entry *entry)
{
    struct conversion *c = arg;
    for (size_t i = entry->slots.n; i-- > 0;) {
        struct pl_kv_slot *slot = &entry->slots.at[i];
        if (slot->sealed.method == PL_KV_SPLIT)
            slot->until_s = 0;
        if (!is_due(c, entry, slot))
            continue;
        const struct pl_kv_slot *made = replacement(c, slot);
        PL_REQUIRE(made, NAME_UNKNOWN);
        struct pl_kv_slot next = *made,
                          *announced = pl_kv_slots_find(&entry->slots, next.sealed.id);
        if (next.sealed.parts && *entry->policy && !announced)
            return pl_hsm_explain(PL_FAIL(RECORD_FEW), "it took too long; repeat the command");
        next.version = slot->version;
        entry->added_s = time(NULL);
        *slot = (struct pl_kv_slot){.sealed = slot->sealed};
        if (announced)
            *announced = next;
        else
            PL_TRY(pl_kv_slots_add(&entry->slots, next));
    }
    pl_kv_entry_expire_parts(entry);
    return PL_OK;
}

static int newest_first(const void *a, const void *b)
{
    const struct pl_kv_slot *x = a, *y = b;
    return (x->version < y->version) - (x->version > y->version);
}

/* NAME_UNKNOWN if a write was in the way. */
static pl_err attempt(bool *out_changed, struct conversion *c)
{
    struct pl_kv_entry *e = c->entry;
    PL_TRY(pl_kv_entry_read(e));
    if (e->cell.value.removed || (*e->policy && strcmp(e->policy, c->writer->as.name) != 0))
        return PL_OK;
    bool due = !*e->policy || pl_kv_entry_awaits_locks(e);
    if (e->slots.n)
        qsort(e->slots.at, e->slots.n, sizeof(*e->slots.at), newest_first);
    PL_EACH_SLOT(slot, &e->slots) {
        if (!is_due(c, e, slot))
            continue;
        due = true;
        if (!replacement(c, slot))
            PL_TRY(convert_value(c, slot));
    }
    if (due)
        PL_TRY(pl_kv_update(c->writer, e, (struct pl_kv_update){.step = replace_values, .arg = c}));
    *out_changed = due;
    (void)!pl_kv_tidy_entry(c->writer, e); /* an agent repeats what fails here */
    return PL_OK;
}

pl_err pl_kv_convert(bool *out_changed, const struct pl_kv_writer *w, struct pl_hsm_key *key,
                     const char *path)
{
    struct conversion c PL_CLEANUP(conversion_free) = {.writer = w, .key = key};
    *out_changed = false;
    PL_TRY(pl_kv_entry_open(&c.entry, w->kv, path, NULL));
    PL_TRY(pl_kv_entry_open(&c.written, w->kv, path, NULL));
    for (unsigned i = 0; i < ATTEMPTS; i++) {
        const pl_err e = attempt(out_changed, &c);
        if (pl_err_code(e) == PL_E_RECORD_DENIED)
            return pl_hsm_explain(e, "another member first wrote it; run the command as them too, "
                                     "or as a new member with their name if they have left");
        if (pl_err_code(e) != PL_E_NAME_UNKNOWN && pl_err_code(e) != PL_E_RECORD_OUTCOME)
            return e;
    }
    return pl_hsm_explain(PL_FAIL(RECORD_FEW), "other writers were always in the way");
}
