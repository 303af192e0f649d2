/* The encoding is
 *
 *     i64 begun, a u64 cursor for each vault, and for each content {vec content, vec slots}
 *
 * A slot is {32 address, u8 vault, u8 flags}. A content begins with a u8 for its kind:
 *
 *     0, a value: vec name, 16 id, u64 serial, u64 round, u8 (1: removed, 2: vouched, 4: abridged),
 *        u32 hold, 16 maker, 32 digest, vec policy, vec sets, vec payload, and with a policy
 *        u32 body bytes
 *     1, an inherited record: vec name, 16 id, u64 serial, u64 round,
 *        u8 (1: removed, 2: vouched, 8: claim), 16 maker, 32 address, 32 predecessor
 *     2, a promise: 32 address
 */
#include "client/records/register/kept_slots.h"
#include "client/records/register/abridged.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

enum kind { VALUE, INHERITED, PROMISE };
enum { REMOVED = 1, VOUCHED = 2, ABRIDGED = 4, CLAIM = 8 };
enum { SLOT_BYTES = 34, VALUE_BYTES = 2 * PL_LIMIT_RECORD_BYTES };

struct pl_kept_slot {
    uint8_t address[32];
    uint8_t vault, flags;
    struct pl_kept_value *value; /* NULL: it only hides an old slot */
    LIST_ENTRY(pl_kept_slot) sibling;
};

struct pl_kept_value {
    struct pl_span bytes; /* its encoding, which follows this struct */
    LIST_HEAD(, pl_kept_slot) slots;
};

static int by_place(const void *a, const void *b)
{
    const struct pl_kept_slot *x = a, *y = b;
    return memcmp(x->address, y->address, sizeof(x->address)) ?: x->vault - y->vault;
}

/* The name comes first, because a listing is much faster if it gets its names in order. */
static int by_bytes(const void *a, const void *b)
{
    const struct pl_span x = ((const struct pl_kept_value *)a)->bytes;
    const struct pl_span y = ((const struct pl_kept_value *)b)->bytes;
    return memcmp(x.p, y.p, x.n < y.n ? x.n : y.n) ?: (x.n > y.n) - (x.n < y.n);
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
    pl_wr_u8(w, VALUE);
    pl_wr_vec(w, pl_span_str(v->name));
    pl_wr_bytes(w, PL_ARR(v->id));
    pl_wr_be64(w, v->ballot.serial);
    pl_wr_be64(w, v->ballot.round);
    pl_wr_u8(w, (uint8_t)((v->removed ? REMOVED : 0) | (v->vouched ? VOUCHED : 0) |
                          (v->abridged ? ABRIDGED : 0)));
    pl_wr_be32(w, v->hold_s);
    pl_wr_bytes(w, PL_ARR(v->maker));
    pl_wr_bytes(w, PL_ARR(facts->digest));
    pl_wr_vec(w, pl_span_str(v->policy));
    pl_wr_vec(w, v->sets);
    pl_wr_vec(w, v->payload);
    if (*v->policy)
        pl_wr_be32(w, facts->body_bytes);
}

static void write_inherited(struct pl_wr *w, const struct pl_inherited *record)
{
    pl_wr_u8(w, INHERITED);
    pl_wr_vec(w, pl_span_str(record->name));
    pl_wr_bytes(w, PL_ARR(record->id));
    pl_wr_be64(w, record->ballot.serial);
    pl_wr_be64(w, record->ballot.round);
    pl_wr_u8(w, (uint8_t)((record->removed ? REMOVED : 0) | (record->admin ? VOUCHED : 0) |
                          (record->claim ? CLAIM : 0)));
    pl_wr_bytes(w, PL_ARR(record->maker));
    pl_wr_bytes(w, PL_ARR(record->address));
    pl_wr_bytes(w, PL_ARR(record->from));
}

static void write_content(struct pl_wr *w, const uint8_t address[static 32],
                          const struct pl_slot_facts *facts)
{
    if (facts->value) {
        write_value(w, facts);
    } else if (facts->inherited) {
        write_inherited(w, facts->inherited);
    } else {
        pl_wr_u8(w, PROMISE);
        pl_wr_bytes(w, pl_span(address, 32));
    }
}

static void read_text(char *out, size_t size, struct pl_rd *r)
{
    const struct pl_span text = pl_rd_vec(r, size - 1);
    if (text.n)
        memcpy(out, text.p, text.n);
}

static bool read_value(struct pl_slot_facts *out, struct pl_value *v, struct pl_rd *r)
{
    *v = (struct pl_value){0};
    out->value = v;
    read_text(v->name, sizeof(v->name), r);
    pl_rd_copy(r, v->id, sizeof(v->id));
    v->ballot.serial = pl_rd_be64(r);
    v->ballot.round = pl_rd_be64(r);
    const uint8_t flags = pl_rd_u8(r);
    v->removed = flags & REMOVED;
    v->vouched = flags & VOUCHED;
    v->abridged = flags & ABRIDGED;
    v->hold_s = pl_rd_be32(r);
    pl_rd_copy(r, v->maker, sizeof(v->maker));
    pl_rd_copy(r, out->digest, sizeof(out->digest));
    read_text(v->policy, sizeof(v->policy), r);
    v->sets = pl_rd_vec(r, PL_SETS_BYTES);
    v->payload = pl_rd_vec(r, PL_LIMIT_RECORD_BYTES);
    if (*v->policy)
        out->body_bytes = pl_rd_be32(r);
    return pl_hsm_check_name(v->name) == PL_OK && (!v->sets.n || pl_sets_are_valid(v->sets));
}

static bool read_inherited(struct pl_inherited *out, struct pl_rd *r)
{
    *out = (struct pl_inherited){0};
    read_text(out->name, sizeof(out->name), r);
    pl_rd_copy(r, out->id, sizeof(out->id));
    out->ballot.serial = pl_rd_be64(r);
    out->ballot.round = pl_rd_be64(r);
    const uint8_t flags = pl_rd_u8(r);
    out->removed = flags & REMOVED;
    out->admin = flags & VOUCHED;
    out->claim = flags & CLAIM;
    pl_rd_copy(r, out->maker, sizeof(out->maker));
    pl_rd_copy(r, out->address, sizeof(out->address));
    pl_rd_copy(r, out->from, sizeof(out->from));
    return pl_hsm_check_name(out->name) == PL_OK;
}

/* *out borrows from the bytes. */
static bool read_content(struct pl_kept_content *out, struct pl_span bytes)
{
    struct pl_rd r = pl_rd(bytes);
    bool is_valid = false;
    out->facts = (struct pl_slot_facts){0};
    switch (pl_rd_u8(&r)) {
    case VALUE:
        is_valid = read_value(&out->facts, &out->value, &r);
        break;
    case INHERITED:
        is_valid = read_inherited(&out->inherited, &r);
        out->facts.inherited = &out->inherited;
        memcpy(out->address, out->inherited.address, sizeof(out->address));
        break;
    case PROMISE:
        is_valid = true;
        pl_rd_copy(&r, out->address, sizeof(out->address));
        break;
    default:
        break;
    }
    return is_valid && !r.bad && !pl_rd_left(&r);
}

/* A value stays in the tree when its last slot is removed, but is not written. */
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

/* ---- Fresh slots ----------------------------------------------------------------------------- */

static void empty(struct pl_kept_slot *slot)
{
    if (slot->value)
        LIST_REMOVE(slot, sibling);
    slot->value = NULL;
}

static pl_err find_or_add_slot(struct pl_kept_slot **out, struct pl_kept_slots *k, size_t vault,
                               const uint8_t address[static 32])
{
    struct pl_kept_slot *slot = calloc(1, sizeof(*slot));
    PL_REQUIRE(slot, NO_MEMORY);
    slot->vault = (uint8_t)vault;
    memcpy(slot->address, address, sizeof(slot->address));
    void **node = (void **)tsearch(slot, &k->slots, by_place);
    *out = node ? *node : NULL;
    if (*out != slot)
        free(slot);
    PL_REQUIRE(*out, NO_MEMORY);
    return PL_OK;
}

pl_err pl_kept_slots_put(struct pl_kept_slots *k, size_t vault, const uint8_t address[static 32],
                         const struct pl_slot_facts *facts, unsigned flags)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(VALUE_BYTES);
    struct pl_kept_slot *slot;
    struct pl_kept_value *value;
    PL_TRY(find_or_add_slot(&slot, k, vault, address));
    empty(slot);
    if (!facts)
        return PL_OK;
    write_content(&bytes, address, facts);
    PL_TRY(pl_wr_end(&bytes));
    PL_TRY(find_or_add(&value, k, pl_wr_span(&bytes)));
    slot->value = value;
    slot->flags = (uint8_t)(flags | (facts->pinned ? PL_KEPT_PINNED : 0) |
                            (facts->doubted ? PL_KEPT_DOUBTED : 0));
    LIST_INSERT_HEAD(&value->slots, slot, sibling);
    return PL_OK;
}

static void clear_slot(const void *node, VISIT when, void *vaults)
{
    struct pl_kept_slot *slot = *(struct pl_kept_slot *const *)node;
    (void)when;
    if (*(const uint64_t *)vaults >> slot->vault & 1)
        empty(slot);
}

void pl_kept_slots_clear(struct pl_kept_slots *k, uint64_t vaults)
{
    if (vaults)
        twalk_r(k->slots, clear_slot, &vaults);
    k->cleared |= vaults;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        k->cursor[i] = vaults >> i & 1 ? 0 : k->cursor[i];
}

/* ---- Old slots ------------------------------------------------------------------------------- */

static struct pl_span next_value(struct pl_rd *out_slots, struct pl_rd *r)
{
    const struct pl_span bytes = pl_rd_vec(r, VALUE_BYTES);
    *out_slots = pl_rd(pl_rd_vec(r, (size_t)PL_VAULTS_MAX * SLOT_BYTES));
    return bytes;
}

static struct pl_kept_slot next_slot(struct pl_rd *slots)
{
    struct pl_kept_slot slot = {0};
    pl_rd_copy(slots, slot.address, sizeof(slot.address));
    slot.vault = pl_rd_u8(slots);
    slot.flags = pl_rd_u8(slots);
    return slot;
}

static bool still_counts(const struct pl_kept_slots *k, const struct pl_kept_slot *old)
{
    return !(k->cleared >> old->vault & 1) && !tfind(old, &k->slots, by_place);
}

pl_err pl_kept_slots_each(const struct pl_kept_slots *k, unsigned flags, pl_kept_value_fn *visit,
                          void *arg)
{
    for (struct pl_rd r = pl_rd(k->old), slots; pl_rd_left(&r);) {
        const struct pl_span bytes = next_value(&slots, &r);
        uint64_t vaults[PL_KEPT_FLAGS] = {0};
        struct pl_kept_content content;
        bool is_wanted = false;
        while (pl_rd_left(&slots)) {
            const struct pl_kept_slot slot = next_slot(&slots);
            if ((flags && !(slot.flags & flags)) || !still_counts(k, &slot))
                continue;
            vaults[slot.flags] |= UINT64_C(1) << slot.vault;
            is_wanted = true;
        }
        if (!is_wanted)
            continue;
        PL_REQUIRE(read_content(&content, bytes), RECORD_ALTERED);
        PL_TRY(visit(arg, vaults, &content));
    }
    return PL_OK;
}

/* ---- The encoding ---------------------------------------------------------------------------- */

static void write_slot(struct pl_wr *w, const struct pl_kept_slot *slot)
{
    pl_wr_bytes(w, PL_ARR(slot->address));
    pl_wr_u8(w, slot->vault);
    pl_wr_u8(w, slot->flags);
}

static pl_err write_with_slots(struct pl_wr *out, struct pl_span value, const struct pl_wr *slots)
{
    PL_TRY(pl_wr_end(slots));
    if (slots->n) {
        pl_wr_vec(out, value);
        pl_wr_vec(out, pl_wr_span(slots));
    }
    return pl_wr_end(out);
}

static pl_err write_old(struct pl_wr *out, const struct pl_kept_slots *k)
{
    uint8_t bytes[PL_VAULTS_MAX * SLOT_BYTES];
    for (struct pl_rd r = pl_rd(k->old), slots; pl_rd_left(&r);) {
        const struct pl_span value = next_value(&slots, &r);
        struct pl_wr remaining = pl_wr_fixed(bytes, sizeof(bytes));
        while (pl_rd_left(&slots)) {
            const struct pl_kept_slot slot = next_slot(&slots);
            if (still_counts(k, &slot))
                write_slot(&remaining, &slot);
        }
        PL_TRY(write_with_slots(out, value, &remaining));
    }
    return PL_OK;
}

static pl_err write_fresh(struct pl_wr *out, struct pl_crypto *c, const struct pl_kept_value *kept)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(VALUE_BYTES);
    struct pl_wr slots PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)PL_VAULTS_MAX * SLOT_BYTES);
    const struct pl_kept_slot *slot;
    struct pl_kept_content content;
    struct pl_value *value = &content.value;
    PL_REQUIRE(read_content(&content, kept->bytes), RECORD_ALTERED);
    if (content.facts.value && !*value->policy && pl_abridge(&payload, c, value) == PL_OK) {
        value->abridged = true;
        value->payload = pl_wr_span(&payload);
    }
    write_content(&bytes, content.address, &content.facts);
    PL_TRY(pl_wr_end(&bytes));
    LIST_FOREACH(slot, &kept->slots, sibling)
        write_slot(&slots, slot);
    return write_with_slots(out, pl_wr_span(&bytes), &slots);
}

struct walk {
    struct pl_wr *out;
    struct pl_crypto *crypto;
    pl_err error;
};

static void write_node(const void *node, VISIT when, void *arg)
{
    struct walk *w = arg;
    if ((when == postorder || when == leaf) && w->error == PL_OK)
        w->error = write_fresh(w->out, w->crypto, *(const struct pl_kept_value *const *)node);
}

pl_err pl_kept_slots_write(struct pl_wr *out, const struct pl_kept_slots *k, struct pl_crypto *c,
                           size_t vaults)
{
    struct walk w = {out, c, PL_OK};
    pl_wr_be64(out, (uint64_t)k->begun_s);
    for (size_t i = 0; i < vaults; i++)
        pl_wr_be64(out, k->cursor[i]);
    PL_TRY(pl_wr_end(out));
    PL_TRY(write_old(out, k));
    twalk_r(k->values, write_node, &w);
    return w.error;
}

static pl_err check_next(struct pl_rd *r, size_t vaults)
{
    struct pl_kept_content content;
    struct pl_rd slots;
    PL_REQUIRE(read_content(&content, next_value(&slots, r)) && !r->bad, RECORD_ALTERED);
    while (pl_rd_left(&slots)) {
        const struct pl_kept_slot slot = next_slot(&slots);
        PL_REQUIRE(!slots.bad && slot.vault < vaults && slot.flags < PL_KEPT_FLAGS, RECORD_ALTERED);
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
    const struct pl_span values = pl_rd_bytes(&r, pl_rd_left(&r));
    for (r = pl_rd(values); pl_rd_left(&r);)
        PL_TRY(check_next(&r, vaults));
    out->old = values;
    return PL_OK;
}
