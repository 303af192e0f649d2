#include "client/records/kinds/tracked.h"
#include "private/deletions.h"
#include "client/records/kinds/wanted.h"

#include <stdio.h>
#include <string.h>

#define KIND "tracked"

enum { HEAD_BYTES = 32 };

void pl_memo_begin(struct pl_wr *out, const char *kind)
{
    static const uint8_t head[HEAD_BYTES];
    pl_wr_bytes(out, PL_ARR(head));
    pl_wr_vec(out, pl_span_str(kind));
}

bool pl_memo_begins(struct pl_rd *r, const char *kind)
{
    return pl_span_zero(pl_rd_bytes(r, HEAD_BYTES)) && pl_span_is(pl_rd_vec(r, strlen(kind)), kind);
}

pl_err pl_memo_store_for(struct pl_register *reg, struct pl_cell *cell, struct pl_span contents,
                         uint32_t hold_s)
{
    struct pl_value next = {.removed = !contents.n,
                            .vouched = true,
                            .hold_s = contents.n ? hold_s : 0,
                            .payload = contents};
    if (cell->committed && pl_span_eq(cell->value.payload, contents))
        return PL_OK;
    memcpy(next.maker, reg->by.maker, sizeof(next.maker));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    return pl_register_swap_until(reg, cell, &next, 0);
}

pl_err pl_memo_store(struct pl_register *reg, struct pl_cell *cell, struct pl_span contents)
{
    return pl_memo_store_for(reg, cell, contents, PL_HOLD_FOREVER);
}

bool pl_tracked_is_label(struct pl_span label)
{
    return label.n && label.n <= PL_TRACKED_LABEL_MAX && !memchr(label.p, 0, label.n) &&
           pl_utf8_ok(label);
}

void pl_tracked_name(char out[static PL_HSM_NAME_MAX + 1], const struct pl_descriptor *d)
{
    char id[2 * PL_TRACKED_ID + 1];
    pl_hex(id, pl_span(pl_wanted_id(d), PL_TRACKED_ID));
    if (d->of_customer) /* who could choose the id of another's split */
        (void)snprintf(out, PL_HSM_NAME_MAX + 1, KIND "-%s-%.32s", id, pl_hex32(d->customer).text);
    else
        (void)snprintf(out, PL_HSM_NAME_MAX + 1, KIND "-%s", id);
}

bool pl_tracked_parse(struct pl_tracked *out, struct pl_span text)
{
    struct pl_rd r = pl_rd(text);
    struct pl_split_history *h = &out->history;
    const bool marked = pl_memo_begins(&r, KIND);
    *out = (struct pl_tracked){.label = pl_rd_vec(&r, PL_TRACKED_LABEL_MAX)};
    out->descriptor = pl_rd_vec(&r, PL_DESCRIPTOR_MAX);
    if (pl_rd_left(&r)) {
        h->stage = (enum pl_split_stage)pl_rd_u8(&r);
        pl_rd_copy(&r, h->origin, sizeof(h->origin));
        pl_rd_copy(&r, h->replaces, sizeof(h->replaces));
        h->recorded_s = (int64_t)(pl_rd_be64(&r) & PL_U53_MAX);
    }
    return marked && pl_rd_end(&r) == PL_OK && pl_tracked_is_label(out->label) &&
           h->stage <= PL_SPLIT_ABANDONED;
}

/* A clone of its machine may have discarded a first split that is in use after all. */
bool pl_tracked_may_become(const struct pl_tracked *t, enum pl_split_stage stage)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (t->history.stage != PL_SPLIT_ABANDONED)
        return t->history.stage == PL_SPLIT_UNFINISHED;
    return stage == PL_SPLIT_IN_USE && pl_descriptor_read(&d, NULL, t->descriptor) == PL_OK &&
           (d.type != PL_KEY_RAW_SHARE || !d.m.generation);
}

bool pl_tracked_is_abandoned_key(const struct pl_tracked *t)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    return t->history.stage == PL_SPLIT_ABANDONED &&
           pl_descriptor_read(&d, NULL, t->descriptor) == PL_OK && d.type != PL_KEY_RAW_SHARE;
}

bool pl_tracked_is_followed(const struct pl_tracked *t, const struct pl_descriptor *d)
{
    return d->type != PL_KEY_RAW_SHARE && t->history.recorded_s &&
           t->history.stage == PL_SPLIT_IN_USE;
}

void pl_tracked_deleted_label(struct pl_wr *out, const char *name,
                              const uint8_t id[static PL_TRACKED_ID])
{
    char digits[9];
    pl_hex(digits, pl_span(id, 4));
    pl_wr_str(out, name);
    pl_wr_str(out, PL_DELETED_INFIX);
    pl_wr_str(out, digits);
}

bool pl_tracked_has_lost_name(struct pl_span label, const struct pl_descriptor *d)
{
    char room[PL_TRACKED_LABEL_MAX];
    struct pl_wr deleted = pl_wr_fixed(room, sizeof(room));
    const size_t n = strlen(d->m.name);
    if (label.n <= n || memcmp(label.p, d->m.name, n) != 0)
        return false;
    const struct pl_span suffix = pl_span_sub(label, n, label.n - n);
    pl_tracked_deleted_label(&deleted, d->m.name, pl_wanted_id(d));
    return pl_span_is(suffix, PL_RENAMED_SUFFIX) || pl_span_is(suffix, PL_DISPLACED_SUFFIX) ||
           pl_span_eq(label, pl_wr_span(&deleted));
}

pl_err pl_tracked_format(struct pl_wr *out, const struct pl_tracked *t)
{
    pl_memo_begin(out, KIND);
    pl_wr_vec(out, t->label);
    pl_wr_vec(out, t->descriptor);
    if (t->history.recorded_s) {
        pl_wr_u8(out, (uint8_t)t->history.stage);
        pl_wr_bytes(out, PL_ARR(t->history.origin));
        pl_wr_bytes(out, PL_ARR(t->history.replaces));
        pl_wr_be64(out, (uint64_t)t->history.recorded_s);
    }
    return pl_wr_end(out);
}

pl_err pl_tracked_read(struct pl_tracked *out, struct pl_register *reg, struct pl_cell *cell)
{
    const struct pl_value *v = &cell->value;
    *out = (struct pl_tracked){0};
    PL_TRY(pl_register_read_until(reg, cell, 0));
    if (!v->removed && v->payload.n && !pl_tracked_parse(out, v->payload))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", cell->name);
    return PL_OK;
}

pl_err pl_tracked_write(struct pl_register *reg, struct pl_cell *cell, const struct pl_tracked *t)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(t ? pl_tracked_format(&contents, t) : PL_OK);
    return pl_memo_store(reg, cell, pl_wr_span(&contents));
}
