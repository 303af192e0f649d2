/* A holder's offer, which its voucher signs:
 *
 *     PL_SHARE_OFFER, u8 position, its card, 32 digest of the terms, be64 expiry, u8 frozen,
 *     2 * be64 time of creation, 32 provenance, 32 nonce, and for each position a vec that is empty
 *     or has a sealed seed
 *
 * A vault without the share signs instead:
 *
 *     NO_SHARE, 16 handle, be64 serial of the roster, be64 expiry */
#include "policy/data_owner.h"
#include "policy/transfer.h"
#include "vault/customer.h"
#include "vault/rebuild/run.h"

#include <string.h>

/* A contribution has at least 64 bytes. */
#define NO_SHARE "pleiad statement of an absent share 1"

pl_err pl_share_holder_claims(struct pl_claims *out, const struct pl_turn *t,
                              const struct pl_env *env, unsigned position,
                              const uint8_t vault[static HOLDER_BYTES])
{
    const struct pl_policy *p = t->policy->policy;
    const struct pl_spans all = t->rebuild->m.evidence;
    struct pl_api_import_offer offer;
    PL_REQUIRE(position < all.n, TRANSFER_TARGET);
    struct pl_api_in in = {.body = all.v[position], .scratch = env->secrets};
    PL_REQUIRE(pl_api_read_import_offer(&offer, &in) == PL_OK, TRANSFER_TARGET);
    PL_TRY(pl_offer_claims(out, env, vault, &offer));
    if (!pl_policy_customer(p))
        return pl_roster_accepts_vault(t->roster, out, env->now);
    const pl_err e = pl_data_owner_accepts_vault(env->crypto, p, NULL, out, env->now);
    return pl_err_code(e) == PL_E_GRANT_VAULT ? PL_FAIL(TRANSFER_PROFILE) : e;
}

bool pl_share_is_barred(const struct pl_turn *t, const struct pl_env *env, unsigned position)
{
    const struct rebuild *b = t->rebuild;
    const uint8_t *vault = pl_cards_vault(&b->cards, t->roster, position);
    struct pl_claims claims;
    if (!pl_policy_customer(t->policy->policy) || !b->had_cards || !vault ||
        memcmp(vault, b->cards.holder[position], HOLDER_BYTES) == 0)
        return false;
    if (pl_rebuild_helps(b, position) || (b->m.has_lost && position == b->m.lost))
        return false;
    const size_t mark = pl_arena_mark(env->secrets);
    const pl_err e = pl_share_holder_claims(&claims, t, env, position, vault);
    pl_arena_release(env->secrets, mark);
    return pl_err_code(e) == PL_E_TRANSFER_PROFILE;
}

/* Everybody has checked that the request's `split` is exactly one encoding of terms, so the number
 * of bytes that follow it tells the three forms apart. */
pl_err pl_share_terms_digest(struct pl_turn *t, const struct pl_env *env)
{
    struct rebuild *b = t->rebuild;
    uint8_t cards[32], policy[32], numbers[24];
    struct pl_wr w = pl_wr_fixed(numbers, sizeof(numbers));
    const struct pl_span parts[] = {b->m.split, PL_ARR(cards), PL_ARR(policy), PL_ARR(numbers)};
    if (!b->m.has_lost && !b->cards.descriptor.n)
        return pl_sha256_one(env->crypto, b->terms, b->m.split);
    if (!b->m.has_lost) {
        PL_TRY(pl_sha256_one(env->crypto, cards, b->cards.descriptor));
        return pl_sha256(env->crypto, b->terms, parts, 2);
    }
    pl_wr_be64(&w, t->roster->m.serial);
    pl_wr_be64(&w, b->m.lost);
    pl_wr_be64(&w, b->m.helpers);
    PL_TRY(pl_cards_sha256(env->crypto, cards, &b->cards));
    PL_TRY(pl_policy_shared_sha256(env->crypto, policy, t->policy->policy, NULL));
    return pl_sha256(env->crypto, b->terms, parts, 4);
}

static struct pl_hpke_binding binding_of(const uint8_t digest[static 32])
{
    return (struct pl_hpke_binding){PL_LIT("pleiad share mask 1"), pl_span(digest, 32)};
}

pl_err pl_rebuild_seal(struct pl_wr *out, const struct pl_env *env, struct recipient to,
                       struct pl_span plain)
{
    const struct pl_hpke_binding binding = binding_of(to.binding);
    const size_t n = plain.n + pl_hpke_overhead(to.key->kem);
    char label[32] = "";
    struct pl_wr name = pl_wr_fixed(label, sizeof(label) - 1);
    pl_wr_str(&name, "sealed mask ");
    pl_wr_decimal(&name, to.position);
    pl_wr_be32(out, (uint32_t)(1 + 8 + n));
    pl_wr_u8(out, (uint8_t)to.key->kem);
    pl_wr_be64(out, (uint64_t)to.not_after_s);
    uint8_t *sealed = pl_wr_take(out, n);
    uint8_t *entropy = pl_arena_take(env->secrets, PL_HPKE_ENTROPY_BYTES);
    PL_REQUIRE(sealed && entropy, NO_MEMORY);
    PL_TRY(pl_random_secret(entropy, PL_HPKE_ENTROPY_BYTES, env, label));
    return pl_hpke_seal(env->crypto, sealed, to.key, entropy, &binding, plain);
}

pl_err pl_rebuild_open(struct pl_span *out, const struct pl_turn *t, const struct pl_env *env,
                       const uint8_t binding[static 32], struct pl_span sealed)
{
    struct pl_rd in = pl_rd(sealed);
    struct sealed_import import = {.kem = pl_rd_u8(&in), .binding = binding_of(binding)};
    import.not_after_s = (int64_t)pl_rd_be64(&in);
    PL_REQUIRE(!in.bad && import.kem <= PL_HPKE_HYBRID, HPKE_OPEN);
    import.sealed = pl_rd_bytes(&in, pl_rd_left(&in));
    return pl_import_unseal(out, t, env, &import);
}

pl_err pl_share_offer_seed(uint8_t out[static MASK_KEY_BYTES], const struct pl_env *env,
                           const uint8_t nonce[static 32], unsigned position)
{
    const uint8_t to = (uint8_t)position;
    const struct pl_span parts[] = {PL_LIT("pleiad share seed 1"), pl_span(nonce, 32),
                                    pl_span(&to, 1)};
    return pl_hmac(env->crypto, out,
                   pl_generation_secret(env->keys, pl_generation_newest(env->keys)), parts, 3);
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* The helper's build was verified when the step was prepared. */
static pl_err put_seed(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                       const uint8_t nonce[static 32], unsigned position)
{
    const struct rebuild *b = t->rebuild;
    const uint8_t *vault = pl_cards_vault(&b->cards, t->roster, position);
    struct pl_api_import_key key;
    struct pl_hpke_public to;
    struct pl_claims claims;
    uint8_t *seed = pl_arena_take(env->secrets, MASK_KEY_BYTES);
    PL_REQUIRE(seed, NO_MEMORY);
    PL_REQUIRE(vault, CEREMONY_TERMS);
    PL_TRY(pl_import_offer_read(&key, &claims, env, vault, b->m.evidence.v[position]));
    PL_TRY(pl_generation_check_target(env, t->roster, &claims, &key));
    pl_hpke_choose(env->crypto, &to, key.public_key, key.hybrid_key);
    PL_REQUIRE(to.kem == PL_HPKE_HYBRID || !t->config->post_quantum, HYBRID_REQUIRED);
    PL_TRY(pl_share_offer_seed(seed, env, nonce, position));
    return pl_rebuild_seal(out, env, (struct recipient){&to, key.not_after, position, b->terms},
                           pl_span(seed, MASK_KEY_BYTES));
}

static pl_err write_absence(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    pl_wr_str(out, NO_SHARE);
    pl_wr_bytes(out, PL_ARR(t->call.handle));
    pl_wr_be64(out, t->roster->m.serial);
    pl_wr_be64(out, (uint64_t)pl_ends_after(env->now, PL_LIMIT_CEREMONY_S));
    return pl_wr_end(out);
}

pl_err pl_share_offer_write(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    const struct rebuild *b = t->rebuild;
    uint8_t nonce[32];
    if (!t->record)
        return write_absence(out, t, env);
    PL_TRY(pl_random_secret(nonce, sizeof(nonce), env, "offer nonce"));
    pl_wr_str(out, PL_SHARE_OFFER);
    pl_wr_u8(out, b->cards.own);
    pl_wr_bytes(out, pl_span(&b->cards.card[b->cards.own], sizeof(struct card)));
    pl_wr_bytes(out, PL_ARR(b->terms));
    pl_wr_be64(out, (uint64_t)pl_ends_after(env->now, PL_LIMIT_CEREMONY_S));
    pl_wr_u8(out, b->frozen);
    pl_wr_be64(out, (uint64_t)t->record->created.earliest_s);
    pl_wr_be64(out, (uint64_t)t->record->created.latest_s);
    pl_wr_bytes(out, pl_span(&t->record->birth.provenance, sizeof(struct provenance)));
    pl_wr_bytes(out, PL_ARR(nonce));
    for (unsigned i = 0; i < b->cards.split.n; i++) {
        const size_t mark = pl_arena_mark(env->secrets);
        if (pl_rebuild_pairs_with(b, i))
            PL_TRY(put_seed(out, t, env, nonce, i));
        else
            pl_wr_be32(out, 0);
        pl_arena_release(env->secrets, mark);
    }
    return pl_wr_end(out);
}

/* ---- Reading --------------------------------------------------------------------------------- */

/* The quorum decides whose keys this vault follows, so a customer's share takes them from evidence.
 */
static pl_err verify(struct pl_span *out, const struct pl_turn *t, const struct pl_env *env,
                     unsigned position, const uint8_t *vault)
{
    struct pl_api_in in = {.body = t->rebuild->m.offers.v[position], .scratch = env->secrets};
    const bool attested = pl_policy_customer(t->policy->policy) != NULL;
    struct pl_claims claims;
    struct pl_api_contribution m;
    struct pl_api_voucher voucher;
    PL_REQUIRE(vault && pl_api_read_contribution(&m, &in) == PL_OK && m.has_data && m.has_voucher,
               CEREMONY_SIGNATURE);
    in.body = m.voucher;
    PL_TRY(pl_api_read_voucher(&voucher, &in));
    PL_REQUIRE(!voucher.has_provenance && memcmp(voucher.vault_id, vault, HOLDER_BYTES) == 0,
               CEREMONY_SIGNATURE);
    *out = m.data;
    if (attested)
        PL_TRY(pl_share_holder_claims(&claims, t, env, position, vault));
    const pl_err e = pl_voucher_verify(t, env, &voucher, m.data, attested ? &claims : NULL);
    return pl_err_code(e) == PL_E_PARCEL ? PL_FAIL(CEREMONY_SIGNATURE) : e;
}

static pl_err take_card(struct cards *c, unsigned position, struct pl_rd *in)
{
    struct card card, *known = &c->card[position];
    pl_rd_copy(in, (uint8_t *)&card, sizeof(card));
    PL_REQUIRE(!in->bad && card.x != 0, SHARE_POINT);
    PL_REQUIRE(!known->x || memcmp(known, &card, sizeof(card)) == 0, SHARE_SPLIT);
    for (unsigned i = 0; i < c->split.n; i++)
        PL_REQUIRE(i == position || c->card[i].x != card.x, SHARE_POINT);
    *known = card;
    return PL_OK;
}

static pl_err take_seed(struct pl_turn *t, const struct pl_env *env, unsigned position,
                        struct pl_rd *in)
{
    struct rebuild *b = t->rebuild;
    const struct pl_span nonce = pl_rd_bytes(in, sizeof(b->nonce));
    struct pl_span sealed = {0}, seed;
    for (unsigned i = 0; i < b->cards.split.n; i++) {
        const struct pl_span one = pl_rd_vec(in, pl_rd_left(in));
        sealed = i == b->cards.own ? one : sealed;
    }
    PL_REQUIRE(pl_rd_end(in) == PL_OK, CEREMONY_SIGNATURE);
    if (position == b->cards.own)
        memcpy(b->nonce, nonce.p, nonce.n);
    if (!pl_rebuild_pairs_with(b, position))
        return PL_OK;
    PL_REQUIRE(pl_rebuild_open(&seed, t, env, b->terms, sealed) == PL_OK &&
                   seed.n == MASK_KEY_BYTES,
               SHARE_TAG);
    memcpy(b->seed[position], seed.p, seed.n);
    return PL_OK;
}

static void take_state(struct rebuild *b, struct pl_rd *in)
{
    b->frozen |= pl_rd_u8(in) != 0;
    b->created[b->holders].earliest_s = (int64_t)pl_rd_be64(in);
    b->created[b->holders].latest_s = (int64_t)pl_rd_be64(in);
    pl_rd_copy(in, (uint8_t *)&b->provenance[b->holders++], sizeof(struct provenance));
}

/* A vault that is known to have had the share has destroyed it, which stops the run. */
static pl_err take_absence(const struct pl_turn *t, const struct pl_env *env, unsigned position,
                           struct pl_rd *in)
{
    const struct rebuild *b = t->rebuild;
    PL_REQUIRE(b->m.has_lost && !pl_rebuild_helps(b, position) &&
                   !pl_roster_vault(t->roster, b->cards.holder[position]),
               CEREMONY_TERMS);
    PL_REQUIRE(
        pl_span_eq(pl_rd_bytes(in, PL_HANDLE_BYTES), PL_ARR(b->cards.card[position].handle)) &&
            pl_rd_be64(in) == t->roster->m.serial,
        CEREMONY_TERMS);
    PL_REQUIRE(env->now.earliest_s <= (int64_t)pl_rd_be64(in), CEREMONY_CLOSED);
    return pl_rd_end(in);
}

static pl_err take_offer(struct pl_turn *t, const struct pl_env *env, unsigned position,
                         const uint8_t *vault)
{
    struct rebuild *b = t->rebuild;
    struct pl_span offer;
    PL_TRY(verify(&offer, t, env, position, vault));
    struct pl_rd in = pl_rd(offer), absence = in;
    if (pl_span_is(pl_rd_bytes(&absence, strlen(NO_SHARE)), NO_SHARE))
        return take_absence(t, env, position, &absence);
    PL_REQUIRE(pl_span_is(pl_rd_bytes(&in, strlen(PL_SHARE_OFFER)), PL_SHARE_OFFER) &&
                   pl_rd_u8(&in) == position,
               CEREMONY_SIGNATURE);
    PL_TRY(take_card(&b->cards, position, &in));
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(&in, sizeof(b->terms)), PL_ARR(b->terms)), CEREMONY_TERMS);
    PL_REQUIRE(env->now.earliest_s <= (int64_t)pl_rd_be64(&in), CEREMONY_CLOSED);
    take_state(b, &in);
    PL_TRY(take_seed(t, env, position, &in));
    memcpy(b->cards.holder[position], vault, HOLDER_BYTES);
    const struct pl_span parts[] = {PL_ARR(b->session), offer};
    return pl_sha256(env->crypto, b->session, parts, 2);
}

/* A relay must not leave out a holder that knows of a freeze, a deletion or another machine. Any
 * successor may have a share that the cards do not show yet. */
static bool is_required(const struct pl_turn *t, unsigned position)
{
    const struct rebuild *b = t->rebuild;
    return !b->had_cards || pl_rebuild_helps(b, position) ||
           (b->m.has_lost && position != b->m.lost &&
            (pl_cards_vault(&b->cards, t->roster, position) ||
             pl_roster_vault(t->roster, b->cards.holder[position])));
}

pl_err pl_share_offers_take(struct pl_turn *t, const struct pl_env *env)
{
    const struct rebuild *b = t->rebuild;
    PL_REQUIRE(b->m.offers.n == b->cards.split.n, CEREMONY_TERMS);
    for (unsigned i = 0; i < b->cards.split.n; i++) {
        const uint8_t *vault = pl_cards_vault(&b->cards, t->roster, i);
        if (pl_span_is(b->m.offers.v[i], "{}") && !is_required(t, i))
            continue;
        if (pl_share_is_barred(t, env, i))
            continue;
        const size_t mark = pl_arena_mark(env->secrets);
        const pl_err e = take_offer(t, env, i, vault);
        pl_arena_release(env->secrets, mark);
        if (e != PL_OK)
            return pl_rebuild_refuse(t, e, vault ? vault : b->cards.split.origin[i],
                                     "has made no valid offer for this secret, roster and policy");
    }
    return PL_OK;
}
