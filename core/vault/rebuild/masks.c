/* A helper's masked term, and the target's removal of the masks.
 *
 * Each helper's note opens only with the same cards, position and policy, whose salt names the run.
 * The share is wrong without it, so the last helper cannot replace a note. A note has
 *
 *     vec key of a mask, flag frozen, vec lines, vec quota and passkey counts, i64 expiry */
#include "vault/rebuild/run.h"

#include <string.h>

enum { NOTE_BYTES = 32 * 1024 };

struct note {
    struct pl_span key;
    bool frozen;
    struct pl_span lines, uses;
    int64_t ends_s; /* only the last helper confirms the parcel, so the others' word expires */
};

static void code_note(struct coder *k, struct note *n)
{
    pl_code_vec(k, &n->key, MASK_KEY_BYTES);
    pl_code_flag(k, &n->frozen);
    pl_code_vec(k, &n->lines, CARD_LINES_BYTES);
    pl_code_vec(k, &n->uses, NOTE_BYTES);
    pl_code_i64(k, &n->ends_s);
    pl_code_need(k, n->key.n == MASK_KEY_BYTES && n->lines.n % PL_LINE_BYTES == 0);
}

static pl_err bind_note(uint8_t out[static 32], struct pl_crypto *crypto, const struct cards *c,
                        uint8_t position, struct pl_span policy)
{
    uint8_t cards[32];
    const struct pl_span parts[] = {PL_LIT("pleiad share note 1"), PL_ARR(cards),
                                    pl_span(&position, 1), policy};
    PL_TRY(pl_cards_sha256(crypto, cards, c));
    return pl_sha256(crypto, out, parts, 4);
}

/* x and y of a share under masks, in the arena. Room for a GCM tag follows its n bytes. */
struct masked {
    uint8_t *xy;
    size_t n;
};

static pl_err masked_new(struct masked *out, const struct pl_env *env, size_t n)
{
    *out = (struct masked){pl_arena_take(env->secrets, n + PL_GCM_TAG_BYTES), n};
    PL_REQUIRE(out->xy, NO_MEMORY);
    pl_wipe(out->xy, n);
    return PL_OK;
}

/* A mask is GCM's key stream, so applying it twice removes it. The tag is discarded. */
static pl_err apply_mask(struct masked m, struct pl_crypto *c,
                         const uint8_t key[static MASK_KEY_BYTES])
{
    static const uint8_t zero_iv[PL_GCM_IV_BYTES];
    return pl_gcm_seal(c, m.xy + 1, key, zero_iv, PL_LIT(""), pl_span(m.xy + 1, m.n - 1));
}

/* ---- A helper -------------------------------------------------------------------------------- */

/* All points come from the stored cards. A relay that chose one could ask for the secret itself. */
static pl_err add_term(struct masked *out, const struct rebuild *b, const struct pl_env *env,
                       const struct record *r)
{
    uint8_t x[PL_CARDS_MAX];
    struct pl_wr points = pl_wr_fixed(x, sizeof(x));
    struct pl_span share;
    PL_TRY(pl_record_share(&share, env, r));
    PL_REQUIRE(!b->m.has_sum || b->m.sum.n == share.n - 1, SHARE_TAG);
    PL_TRY(masked_new(out, env, share.n));
    out->xy[0] = b->cards.card[b->m.lost].x;
    if (b->m.has_sum)
        memcpy(out->xy + 1, b->m.sum.p, b->m.sum.n);
    for (unsigned i = 0; i < b->cards.split.n; i++)
        if (pl_rebuild_helps(b, i))
            pl_wr_u8(&points, b->cards.card[i].x);
    const struct pl_share own = {share.p[0], pl_span_sub(share, 1, share.n - 1)};
    return pl_shamir_add_term(out->xy + 1, out->xy[0], own, pl_wr_span(&points), env->secrets);
}

/* Both helpers of a pair derive one mask from the session and from both seeds, in order. */
static pl_err apply_mutual_masks(struct masked sum, const struct rebuild *b,
                                 const struct pl_env *env)
{
    uint8_t *sent = pl_arena_take(env->secrets, MASK_KEY_BYTES);
    uint8_t *key = pl_arena_take(env->secrets, MASK_KEY_BYTES);
    PL_REQUIRE(sent && key, NO_MEMORY);
    for (unsigned i = 0; i < b->cards.split.n; i++) {
        struct pl_span seeds[2];
        if (!pl_rebuild_pairs_with(b, i))
            continue;
        PL_TRY(pl_share_offer_seed(sent, env, b->nonce, i));
        seeds[i < b->cards.own] = pl_span(sent, MASK_KEY_BYTES);
        seeds[i > b->cards.own] = PL_ARR(b->seed[i]);
        PL_TRY(pl_hmac(env->crypto, key, PL_ARR(b->session), seeds, 2));
        PL_TRY(apply_mask(sum, env->crypto, key));
    }
    return PL_OK;
}

/* Applies the target's mask, and appends the note with its key. */
static pl_err put_note(struct pl_wr *out, struct masked sum, const struct pl_turn *t,
                       const struct pl_env *env)
{
    const struct rebuild *b = t->rebuild;
    const size_t mark = pl_arena_mark(env->secrets);
    uint8_t binding[32];
    uint8_t *key = pl_arena_take(env->secrets, MASK_KEY_BYTES);
    uint8_t *plain = pl_arena_take(env->secrets, NOTE_BYTES);
    PL_REQUIRE(key && plain, NO_MEMORY);
    PL_TRY(pl_wr_end(&t->transfer.uses));
    PL_TRY(pl_random_secret(key, MASK_KEY_BYTES, env, "target's mask"));
    PL_TRY(apply_mask(sum, env->crypto, key));
    struct pl_wr w = pl_wr_fixed(plain, NOTE_BYTES);
    struct note note = {pl_span(key, MASK_KEY_BYTES), b->frozen,
                        pl_span(b->cards.lines, b->cards.lines_n), pl_wr_span(&t->transfer.uses),
                        pl_ends_after(env->now, PL_LIMIT_CEREMONY_S)};
    code_note(&(struct coder){.w = &w}, &note);
    PL_REQUIRE(!w.bad, TRANSFER_SIZE);
    PL_TRY(
        bind_note(binding, env->crypto, &b->cards, (uint8_t)b->m.lost, pl_wr_span(&t->document)));
    const struct recipient to = {&t->transfer.public_key, t->transfer.not_after_s,
                                 (unsigned)b->m.lost, binding};
    PL_TRY(pl_rebuild_seal(out, env, to, pl_wr_span(&w)));
    pl_arena_release(env->secrets, mark);
    return PL_OK;
}

static pl_err send_parcel(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                          struct masked sum, struct pl_span note, struct pl_wr *body)
{
    const struct rebuild *b = t->rebuild;
    const size_t room = PARCEL_HEAD_BYTES + PL_STAMP_BYTES + PARCEL_SECRET_BYTES + sum.n +
                        CARDS_BYTES + b->cards.descriptor.n + note.n + b->m.notes.n;
    struct parcel head = {.birth = t->transfer.birth, .created = p->record->created};
    struct parcel_version item = {.number = 1, .material = pl_span(sum.xy, sum.n)};
    struct cards there = b->cards;
    uint8_t *plain = pl_arena_take(env->secrets, room);
    PL_REQUIRE(plain, TRANSFER_SIZE);
    struct pl_wr w = pl_wr_fixed(plain, room);
    there.own = (uint8_t)b->m.lost;
    memcpy(head.id, b->session, sizeof(head.id));
    PL_TRY(pl_parcel_stamp(&head, t, env, p->record));
    pl_code_parcel(&(struct coder){.w = &w}, &head);
    pl_code_parcel_version(&(struct coder){.w = &w}, &item);
    PL_TRY(pl_cards_put(&w, &there));
    pl_wr_bytes(&w, note);
    pl_wr_bytes(&w, b->m.notes);
    PL_TRY(pl_wr_end(&w));
    return pl_parcel_send(t, env, p, pl_wr_span(&w), body);
}

pl_err pl_rebuild_deal(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                       struct pl_wr *body)
{
    struct pl_wr data PL_CLEANUP(pl_wr_free) = pl_wr_heap(PARCEL_BYTES);
    struct masked sum;
    PL_TRY(add_term(&sum, t->rebuild, env, p->record));
    PL_TRY(apply_mutual_masks(sum, t->rebuild, env));
    PL_TRY(put_note(&data, sum, t, env));
    if (t->rebuild->m.has_sum)
        return send_parcel(t, env, p, sum, pl_wr_span(&data), body);
    pl_wr_bytes(&data, pl_span(sum.xy + 1, sum.n - 1));
    PL_TRY(pl_wr_end(&data));
    return pl_api_write_contribution(body, &(struct pl_api_contribution){.has_data = true,
                                                                         .data = pl_wr_span(&data),
                                                                         .index = p->index});
}

/* ---- The target ------------------------------------------------------------------------------ */

/* The share gets the most restrictive state that any helper reports. */
static pl_err take_state(struct pl_turn *t, struct cards *c, const struct note *note)
{
    struct pl_wr before PL_CLEANUP(pl_wr_free) = t->transfer.uses;
    t->transfer.uses = pl_wr_heap(USES_BYTES);
    t->change.uses = (struct pl_span){0};
    PL_TRY(pl_uses_merge(&t->transfer.uses, pl_wr_span(&before), note->uses));
    t->change.uses = pl_wr_span(&t->transfer.uses);
    t->change.frozen |= note->frozen;
    for (size_t at = 0; at < note->lines.n; at += PL_LINE_BYTES)
        PL_TRY(pl_cards_add_line(c, note->lines.p[at], note->lines.p + at + 1));
    return PL_OK;
}

static pl_err take_notes(struct masked share, struct cards *c, struct pl_turn *t,
                         const struct pl_env *env, struct pl_rd *in)
{
    uint8_t binding[32];
    PL_TRY(bind_note(binding, env->crypto, c, c->own, pl_policy_text(t->policy->policy)));
    for (unsigned i = 0; i < c->split.k; i++) {
        const size_t mark = pl_arena_mark(env->secrets);
        struct note note = {.frozen = false};
        struct pl_span plain;
        PL_REQUIRE(pl_rebuild_open(&plain, t, env, binding, pl_rd_vec(in, PARCEL_BYTES)) == PL_OK,
                   SHARE_TAG);
        struct coder k = {.r = pl_rd(plain)};
        code_note(&k, &note);
        PL_REQUIRE(pl_rd_end(&k.r) == PL_OK, SHARE_TAG);
        PL_REQUIRE(env->now.earliest_s <= note.ends_s, PARCEL);
        PL_TRY(apply_mask(share, env->crypto, note.key.p));
        PL_TRY(take_state(t, c, &note));
        pl_arena_release(env->secrets, mark);
    }
    PL_REQUIRE(pl_rd_end(in) == PL_OK, SHARE_TAG);
    return PL_OK;
}

pl_err pl_rebuild_unmask(struct pl_span *share, struct cards *c, struct pl_turn *t,
                         const struct pl_env *env, struct pl_rd *in)
{
    struct masked m;
    PL_TRY(masked_new(&m, env, share->n));
    memcpy(m.xy, share->p, share->n);
    *share = pl_span(m.xy, m.n);
    return take_notes(m, c, t, env, in);
}
