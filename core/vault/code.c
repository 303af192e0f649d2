#include "vault/internal.h"

#include <string.h>

void pl_code_bytes(struct coder *k, void *p, size_t n)
{
    if (k->w)
        pl_wr_bytes(k->w, pl_span(p, n));
    else
        pl_rd_copy(&k->r, p, n);
}

void pl_code_u8(struct coder *k, uint8_t *v) { pl_code_bytes(k, v, 1); }

void pl_code_u32(struct coder *k, uint32_t *v)
{
    if (k->w)
        pl_wr_be32(k->w, *v);
    else
        *v = pl_rd_be32(&k->r);
}

void pl_code_u64(struct coder *k, uint64_t *v)
{
    if (k->w)
        pl_wr_be64(k->w, *v);
    else
        *v = pl_rd_be64(&k->r);
}

void pl_code_i64(struct coder *k, int64_t *v)
{
    uint64_t u = (uint64_t)*v;
    pl_code_u64(k, &u);
    if (!k->w)
        *v = (int64_t)u;
}

void pl_code_interval(struct coder *k, struct pl_interval *t)
{
    pl_code_i64(k, &t->earliest_s);
    pl_code_i64(k, &t->latest_s);
}

void pl_code_archived(struct coder *k, struct pl_archived *a)
{
    pl_code_u64(k, &a->epoch);
    pl_code_u64(k, &a->index);
    pl_code_i64(k, &a->since_s);
}

void pl_code_backup(struct coder *k, struct pl_backup *b)
{
    pl_code_bytes(k, b->vault_id, sizeof(b->vault_id));
    pl_code_u64(k, &b->size);
    pl_code_u64(k, &b->left);
    if (!k->w)
        b->online = pl_rd_left(&k->r) > 0;
    if (!b->online)
        return;
    pl_code_bytes(k, b->parts, sizeof(b->parts));
    pl_code_i64(k, &b->date_s);
    pl_code_u64(k, &b->pages);
    pl_code_bytes(k, b->page, sizeof(b->page));
    pl_code_u64(k, &b->keys);
    pl_code_flag(k, &b->complete);
    pl_code_flag(k, &b->confirmed);
}

bool pl_code_flag(struct coder *k, bool *v)
{
    uint8_t byte = *v;
    pl_code_u8(k, &byte);
    pl_code_need(k, byte <= 1);
    if (!k->w)
        *v = byte == 1;
    return byte == 1;
}

void pl_code_vec(struct coder *k, struct pl_span *s, size_t max)
{
    if (k->w)
        pl_wr_vec(k->w, *s);
    else
        *s = pl_rd_vec(&k->r, max);
}

unsigned pl_code_word(struct coder *k, unsigned v, unsigned n, const char *(*word)(unsigned v))
{
    if (k->w) {
        struct pl_span s = pl_span_str(word(v));
        pl_wr_u8(k->w, (uint8_t)s.n);
        pl_wr_bytes(k->w, s);
        return v;
    }
    struct pl_span s = pl_rd_bytes(&k->r, pl_rd_u8(&k->r));
    for (v = 0; v < n && !pl_span_is(s, word(v));)
        v++;
    return v;
}

void pl_code_need(struct coder *k, bool good)
{
    if (!good && !k->w)
        k->r.bad = true;
}

static const char *type_word(unsigned v) { return pl_key_type_word((enum pl_key_type)v); }

static const char *origin_word(unsigned v)
{
    return v ? pl_api_origin_word((enum pl_api_origin)v) : "";
}

static void code_typed(struct coder *k, struct typed *t)
{
    pl_code_flag(k, &t->exportable);
    pl_code_flag(k, &t->fault_check);
    uint8_t custody = t->threshold ? 2 : t->replicated;
    pl_code_u8(k, &custody);
    pl_code_need(k, custody <= 2);
    const unsigned origin = pl_code_word(k, t->origin, PL_API_origin_end, origin_word);
    pl_code_need(k, origin > 0 && origin < PL_API_origin_end);
    pl_code_u32(k, &t->versions);
    pl_code_u32(k, &t->min_version);
    pl_code_need(k, t->min_version >= 1 && t->min_version <= t->versions &&
                        t->versions <= VERSIONS_MAX);
    uint64_t wraps = __atomic_load_n(&t->wraps, __ATOMIC_RELAXED);
    pl_code_u64(k, &wraps);
    if (!k->w) {
        t->replicated = custody == 1;
        t->threshold = custody == 2;
        t->origin = (enum pl_api_origin)origin;
        t->wraps = wraps;
    }
}

void pl_code_birth(struct coder *k, struct birth *b)
{
    unsigned type = pl_code_word(k, b->type, PL_KEY_TYPE_COUNT, type_word);
    pl_code_need(k, type != PL_KEY_NONE && type < PL_KEY_TYPE_COUNT);
    if (!k->w)
        b->type = (enum pl_key_type)type;
    pl_code_u64(k, &b->generation);
    pl_code_bytes(k, b->commitment, 32);
    pl_code_bytes(k, b->tag, 32);
    uint8_t by = (uint8_t)((b->has_sponsor ? 2 : b->by_anyone) | (b->received_share ? 4 : 0) |
                           (b->awaits_confirmation ? 8 : 0) | (b->provenance.by ? 16 : 0) |
                           (b->deleted_frozen ? 32 : 0) | (b->superseded ? 64 : 0) |
 (b->counts_strictly ? 128 : 0));
    pl_code_u8(k, &by);
    pl_code_need(k, (by & 3) != 3);
    if (!k->w) {
        b->by_anyone = (by & 1) != 0;
        b->has_sponsor = (by & 2) != 0;
        b->received_share = (by & 4) != 0;
        b->awaits_confirmation = (by & 8) != 0;
        b->deleted_frozen = (by & 32) != 0;
        b->superseded = (by & 64) != 0;
        b->counts_strictly = (by & 128) != 0;
    }
    if (b->has_sponsor)
        pl_code_bytes(k, b->sponsor, 32);
    if (by & 16)
        pl_code_bytes(k, &b->provenance, sizeof(b->provenance));
    if (pl_code_flag(k, &b->has_subject)) {
        pl_code_flag(k, &b->subject_is_profile);
        pl_code_bytes(k, b->subject, 32);
    }
    pl_code_u64(k, &b->consents);
    if (type != PL_KEY_RAW_SHARE)
        code_typed(k, &b->typed);
}

void pl_code_ids(struct coder *k, struct pl_span *ids, size_t max)
{
    pl_code_vec(k, ids, max * HOLDER_BYTES);
    pl_code_need(k, ids->n % HOLDER_BYTES == 0);
}

static bool has_predecessor(const struct copies *c)
{
    return !pl_span_zero(PL_ARR(c->predecessor.vault_id));
}

bool pl_copies_known(const struct copies *c)
{
    return c->holders.n > 0 || c->kept || has_predecessor(c);
}

void pl_code_copies(struct coder *k, struct copies *c)
{
    enum { KEPT = 1, PREDECESSOR = 2 };
    uint8_t flags = (c->kept ? KEPT : 0) | (has_predecessor(c) ? PREDECESSOR : 0);
    pl_code_ids(k, &c->holders, HOLDERS_MAX);
    pl_code_u8(k, &flags);
    pl_code_need(k, flags <= (KEPT | PREDECESSOR));
    if (!k->w)
        c->kept = flags & KEPT;
    if (flags & PREDECESSOR) {
        pl_code_bytes(k, c->predecessor.vault_id, sizeof(c->predecessor.vault_id));
        pl_code_u64(k, &c->predecessor.born);
        pl_code_need(k, has_predecessor(c) && c->predecessor.born <= PL_U53_MAX);
    }
    pl_code_need(k, pl_copies_known(c));
}

enum {
    ANNEX_COPIES = 1,
    ANNEX_HEAD_BYTES = 16 + HOLDERS_MAX * HOLDER_BYTES + sizeof(struct predecessor),
};

static void write_annex(struct pl_wr *w, struct copies *c, struct pl_span uses)
{
    uint8_t bytes[ANNEX_HEAD_BYTES];
    struct pl_wr head = pl_wr_fixed(bytes, sizeof(bytes));
    if (pl_copies_known(c)) {
        pl_wr_u8(&head, ANNEX_COPIES);
        pl_code_copies(&(struct coder){.w = &head}, c);
    }
    pl_wr_be32(w, (uint32_t)(head.n + uses.n));
    pl_wr_bytes(w, pl_wr_span(&head));
    pl_wr_bytes(w, uses);
}

void pl_code_annex(struct coder *k, struct copies *c, struct pl_span *uses)
{
    if (k->w) {
        write_annex(k->w, c, *uses);
        return;
    }
    *uses = pl_rd_vec(&k->r, ANNEX_HEAD_BYTES + USES_BYTES);
    if (uses->n == 0 || uses->p[0] != ANNEX_COPIES)
        return;
    struct coder rest = {.r = pl_rd(pl_span_sub(*uses, 1, uses->n - 1))};
    pl_code_copies(&rest, c);
    *uses = pl_rd_bytes(&rest.r, pl_rd_left(&rest.r));
    pl_code_need(k, !rest.r.bad);
}

/* 32 id, i64 earliest, i64 latest, 32 caller, vec proposer, vec document */
void pl_code_staged(struct coder *k, struct staged *s)
{
    pl_code_bytes(k, s->id, sizeof(s->id));
    pl_code_interval(k, &s->at);
    pl_code_bytes(k, s->caller, sizeof(s->caller));
    pl_code_vec(k, &s->by, STAGED_BY);
    pl_code_vec(k, &s->document, PL_STAGED_BYTES);
}
