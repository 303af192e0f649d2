/* The encoding is
 *
 *     i64 begun, a u64 cursor for each vault, and for each value {vec value, vec slots}
 *
 * A slot is {32 address, u8 vault, u8 flags}, and a value is
 *
 *     16 id, u64 serial, u64 round, u8 (1: removed, 2: vouched), u32 hold, 16 maker, 32 digest,
 *     vec name, vec policy, vec sets, vec payload
 */
#include "client/records/register/kept_slots.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

enum { REMOVED = 1, VOUCHED = 2, SLOT_BYTES = 34, VALUE_BYTES = 2 * PL_LIMIT_RECORD_BYTES };

static int by_place(const void *a, const void *b)
{
    const struct pl_kept_slot *x = a, *y = b;
    return memcmp(x->address, y->address, sizeof(x->address)) ?: x->vault - y->vault;
}

static int by_bytes(const void *a, const void *b)
{
    const struct pl_span x = ((const struct pl_kept_value *)a)->bytes;
    const struct pl_span y = ((const struct pl_kept_value *)b)->bytes;
    return x.n == y.n ? memcmp(x.p, y.p, x.n) : (x.n > y.n) - (x.n < y.n);
}

void pl_kept_slots_free(struct pl_kept_slots *k)
{
    tdestroy(k->slots, free);
    tdestroy(k->values, free);
    *k = (struct pl_kept_slots){0};
}

/* ---- Values ---------------------------------------------------------------------------------- */

static void write_value(struct pl_wr *w, const struct pl_slot_facts *facts)
{
    const struct pl_value *v = facts->value;
    pl_wr_bytes(w, PL_ARR(v->id));
    pl_wr_be64(w, v->ballot.serial);
    pl_wr_be64(w, v->ballot.round);
    pl_wr_u8(w, (uint8_t)((v->removed ? REMOVED : 0) | (v->vouched ? VOUCHED : 0)));
    pl_wr_be32(w, v->hold_s);
    pl_wr_bytes(w, PL_ARR(v->maker));
    pl_wr_bytes(w, PL_ARR(facts->digest));
    pl_wr_vec(w, pl_span_str(v->name));
    pl_wr_vec(w, pl_span_str(v->policy));
    pl_wr_vec(w, v->sets);
    pl_wr_vec(w, v->payload);
}

static void read_text(char *out, size_t size, struct pl_rd *r)
{
    const struct pl_span text = pl_rd_vec(r, size - 1);
    if (text.n)
        memcpy(out, text.p, text.n);
}

/* *v borrows from the bytes. */
static bool read_value(struct pl_slot_facts *out, struct pl_value *v, struct pl_span bytes)
{
    struct pl_rd r = pl_rd(bytes);
    *v = (struct pl_value){0};
    *out = (struct pl_slot_facts){.value = v};
    pl_rd_copy(&r, v->id, sizeof(v->id));
    v->ballot.serial = pl_rd_be64(&r);
    v->ballot.round = pl_rd_be64(&r);
    const uint8_t flags = pl_rd_u8(&r);
    v->removed = flags & REMOVED;
    v->vouched = flags & VOUCHED;
    v->hold_s = pl_rd_be32(&r);
    pl_rd_copy(&r, v->maker, sizeof(v->maker));
    pl_rd_copy(&r, out->digest, sizeof(out->digest));
    read_text(v->name, sizeof(v->name), &r);
    read_text(v->policy, sizeof(v->policy), &r);
    v->sets = pl_rd_vec(&r, PL_SETS_BYTES);
    v->payload = pl_rd_vec(&r, PL_LIMIT_RECORD_BYTES);
    return !r.bad && !pl_rd_left(&r) && pl_hsm_check_name(v->name) == PL_OK &&
           pl_sets_are_valid(v->sets);
}

/* A value stays in the tree when its last slot is removed, but is no longer visited. */
static pl_err find_or_add(struct pl_kept_value **out, struct pl_kept_slots *k, struct pl_span bytes)
{
    void **node = (void **)tfind(&(struct pl_kept_value){.bytes = bytes}, &k->values, by_bytes);
    *out = node ? *node : malloc(sizeof(**out) + bytes.n);
    PL_REQUIRE(*out, NO_MEMORY);
    if (node)
        return PL_OK;
    **out = (struct pl_kept_value){.bytes = {memcpy(*out + 1, bytes.p, bytes.n), bytes.n}};
    if (tsearch(*out, &k->values, by_bytes))
        return PL_OK;
    free(*out);
    return PL_FAIL(NO_MEMORY);
}

/* ---- Slots ----------------------------------------------------------------------------------- */

static void drop(struct pl_kept_slots *k, struct pl_kept_slot *slot)
{
    (void)tdelete(slot, &k->slots, by_place);
    LIST_REMOVE(slot, sibling);
    free(slot);
}

void pl_kept_slots_remove(struct pl_kept_slots *k, size_t vault, const uint8_t address[static 32])
{
    struct pl_kept_slot place = {.vault = (uint8_t)vault};
    memcpy(place.address, address, sizeof(place.address));
    void **node = (void **)tfind(&place, &k->slots, by_place);
    if (node)
        drop(k, *node);
}

static pl_err add_slot(struct pl_kept_slots *k, const struct pl_kept_slot *given)
{
    pl_kept_slots_remove(k, given->vault, given->address);
    struct pl_kept_slot *slot = malloc(sizeof(*slot));
    PL_REQUIRE(slot, NO_MEMORY);
    *slot = *given;
    if (!tsearch(slot, &k->slots, by_place)) {
        free(slot);
        return PL_FAIL(NO_MEMORY);
    }
    LIST_INSERT_HEAD(&slot->value->slots, slot, sibling);
    return PL_OK;
}

pl_err pl_kept_slots_put(struct pl_kept_slots *k, size_t vault, const uint8_t address[static 32],
                         const struct pl_slot_facts *facts, bool is_dormant)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(VALUE_BYTES);
    struct pl_kept_slot slot = {.vault = (uint8_t)vault,
                                .flags = (uint8_t)((facts->pinned ? PL_KEPT_PINNED : 0) |
                                                   (facts->doubted ? PL_KEPT_DOUBTED : 0) |
                                                   (is_dormant ? PL_KEPT_DORMANT : 0)),
                                .is_fresh = true};
    memcpy(slot.address, address, sizeof(slot.address));
    write_value(&bytes, facts);
    PL_TRY(pl_wr_end(&bytes));
    PL_TRY(find_or_add(&slot.value, k, pl_wr_span(&bytes)));
    return add_slot(k, &slot);
}

/* ---- All of them ----------------------------------------------------------------------------- */

struct walk {
    pl_err (*step)(struct walk *w, const struct pl_kept_value *kept);
    pl_err error;
    union {
        struct {
            struct pl_kept_slots *from;
            uint64_t vaults;
        } clear;
        struct {
            pl_kept_value_fn *visit;
            void *arg;
        } each;
        struct pl_wr *out;
    };
};

static void on_node(const void *node, VISIT when, void *arg)
{
    const struct pl_kept_value *kept = *(const struct pl_kept_value *const *)node;
    struct walk *w = arg;
    if ((when == postorder || when == leaf) && w->error == PL_OK && !LIST_EMPTY(&kept->slots))
        w->error = w->step(w, kept);
}

static pl_err walk(const struct pl_kept_slots *k, struct walk w)
{
    w.error = PL_OK;
    twalk_r(k->values, on_node, &w);
    return w.error;
}

static pl_err clear_one(struct walk *w, const struct pl_kept_value *kept)
{
    for (struct pl_kept_slot *slot = LIST_FIRST(&kept->slots), *next; slot; slot = next) {
        next = LIST_NEXT(slot, sibling);
        if (w->clear.vaults >> slot->vault & 1)
            drop(w->clear.from, slot);
    }
    return PL_OK;
}

void pl_kept_slots_clear(struct pl_kept_slots *k, uint64_t vaults)
{
    if (vaults)
        (void)!walk(k, (struct walk){.step = clear_one, .clear = {k, vaults}});
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        k->cursor[i] = vaults >> i & 1 ? 0 : k->cursor[i];
}

static pl_err visit_one(struct walk *w, const struct pl_kept_value *kept)
{
    struct pl_slot_facts facts;
    struct pl_value value;
    PL_REQUIRE(read_value(&facts, &value, kept->bytes), RECORD_ALTERED);
    return w->each.visit(w->each.arg, kept, &facts);
}

pl_err pl_kept_slots_each(const struct pl_kept_slots *k, pl_kept_value_fn *visit, void *arg)
{
    return walk(k, (struct walk){.step = visit_one, .each = {visit, arg}});
}

/* ---- The encoding ---------------------------------------------------------------------------- */

static pl_err write_one(struct walk *w, const struct pl_kept_value *kept)
{
    const struct pl_kept_slot *slot;
    uint32_t slots = 0;
    LIST_FOREACH(slot, &kept->slots, sibling)
        slots++;
    pl_wr_vec(w->out, kept->bytes);
    pl_wr_be32(w->out, slots * SLOT_BYTES);
    LIST_FOREACH(slot, &kept->slots, sibling) {
        pl_wr_bytes(w->out, PL_ARR(slot->address));
        pl_wr_u8(w->out, slot->vault);
        pl_wr_u8(w->out, slot->flags);
    }
    return pl_wr_end(w->out);
}

pl_err pl_kept_slots_write(struct pl_wr *out, const struct pl_kept_slots *k, size_t vaults)
{
    pl_wr_be64(out, (uint64_t)k->begun_s);
    for (size_t i = 0; i < vaults; i++)
        pl_wr_be64(out, k->cursor[i]);
    PL_TRY(pl_wr_end(out));
    return walk(k, (struct walk){.step = write_one, .out = out});
}

static pl_err read_one(struct pl_kept_slots *k, struct pl_rd *r, size_t vaults)
{
    const struct pl_span bytes = pl_rd_vec(r, VALUE_BYTES);
    struct pl_rd slots = pl_rd(pl_rd_vec(r, pl_rd_left(r)));
    struct pl_kept_slot slot = {0};
    struct pl_slot_facts facts;
    struct pl_value value;
    PL_REQUIRE(!r->bad && read_value(&facts, &value, bytes), RECORD_ALTERED);
    PL_TRY(find_or_add(&slot.value, k, bytes));
    while (pl_rd_left(&slots)) {
        pl_rd_copy(&slots, slot.address, sizeof(slot.address));
        slot.vault = pl_rd_u8(&slots);
        slot.flags = pl_rd_u8(&slots);
        PL_REQUIRE(!slots.bad && slot.vault < vaults, RECORD_ALTERED);
        PL_TRY(add_slot(k, &slot));
    }
    return PL_OK;
}

pl_err pl_kept_slots_read(struct pl_kept_slots *out, struct pl_span text, size_t vaults)
{
    struct pl_rd r = pl_rd(text);
    out->begun_s = (int64_t)pl_rd_be64(&r);
    for (size_t i = 0; i < vaults; i++) {
        out->cursor[i] = pl_rd_be64(&r);
        PL_REQUIRE(!r.bad && out->cursor[i] <= PL_U53_MAX, RECORD_ALTERED);
    }
    while (pl_rd_left(&r))
        PL_TRY(read_one(out, &r, vaults));
    return PL_OK;
}
