/* Secrets that no Diffie-Hellman of COCKTAIL-DKG carries: subkeys, imported shares, and those of a
 * P-256 key. */
#include "crypto/hpke.h"
#include "vault/member/ceremony.h"

/* Secret. */
struct pair {
    uint8_t seed[PL_HPKE_SEED_BYTES];
    struct pl_hpke_private priv;
    struct pl_hpke_public pub;
};

/* *out lies in the arena. */
static pl_err derive(struct pair **out, const struct ceremony *c, const struct pl_env *env,
                     enum pl_hpke_kem kem)
{
    struct pair *k = *out = (void *)pl_arena_take(env->secrets, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    PL_TRY(pl_round_secret(k->seed, sizeof(k->seed), env, &c->round,
                           kem == PL_HPKE_HYBRID ? PL_LIT("hybrid key") : PL_LIT("x25519 key")));
    return pl_hpke_keypair(env->crypto, &k->priv, &k->pub, kem, k->seed);
}

pl_err pl_channel_offer(struct pl_wr *out, const struct ceremony *c, const struct pl_env *env)
{
    struct pair *k = NULL;
    PL_TRY(derive(&k, c, env, PL_HPKE_X25519));
    pl_wr_bytes(out, pl_span(k->pub.key, PL_X25519_BYTES));
    if (pl_has_post_quantum(env->crypto)) {
        PL_TRY(derive(&k, c, env, PL_HPKE_HYBRID));
        pl_wr_bytes(out, PL_ARR(k->pub.key));
    }
    return pl_wr_end(out);
}

static pl_err check_kem(const struct pl_turn *t, enum pl_hpke_kem kem)
{
    PL_REQUIRE(kem == PL_HPKE_HYBRID || !t->config->post_quantum, HYBRID_REQUIRED);
    return PL_OK;
}

pl_err pl_channel_seal(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                       unsigned member, struct pl_span plain)
{
    const struct ceremony *c = t->ceremony;
    const struct pl_span key = c->offer[c->terms.member_at[member - 1]].key;
    uint8_t info[PL_DEALING_INFO_BYTES];
    struct pl_hpke_public to;
    const struct pl_hpke_binding binding = {
        .info = pl_dealing_info(info, &c->terms, c->session, (unsigned)c->self->dealer, member)};
    pl_hpke_choose(env->crypto, &to, key.p,
                   pl_span_sub(key, PL_X25519_BYTES, key.n - PL_X25519_BYTES));
    PL_TRY(check_kem(t, to.kem));
    pl_wr_u8(out, (uint8_t)to.kem);
    uint8_t *entropy = pl_arena_take(env->secrets, PL_HPKE_ENTROPY_BYTES);
    uint8_t *sealed = pl_wr_take(out, plain.n + pl_hpke_overhead(to.kem));
    PL_REQUIRE(entropy && sealed, NO_MEMORY);
    PL_TRY(pl_round_secret(entropy, PL_HPKE_ENTROPY_BYTES, env, &c->round, binding.info));
    return pl_hpke_seal(env->crypto, sealed, &to, entropy, &binding, plain);
}

pl_err pl_channel_seal_vec(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                           unsigned member, struct pl_span plain)
{
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    PL_TRY(pl_channel_seal(&sealed, t, env, member, plain));
    pl_wr_vec(out, pl_wr_span(&sealed));
    return PL_OK;
}

struct pl_span pl_channel_own_vec(struct pl_rd *in, const struct ceremony *c)
{
    struct pl_span own = {0};
    for (unsigned member = 1; member <= c->terms.present; member++) {
        const struct pl_span sealed = pl_rd_vec(in, PL_LIMIT_BODY_BYTES);
        if (member == c->self->member)
            own = sealed;
    }
    return own;
}

pl_err pl_channel_open(struct pl_span *out, const struct pl_turn *t, const struct pl_env *env,
                       unsigned dealer, struct pl_span sealed)
{
    const struct ceremony *c = t->ceremony;
    uint8_t info[PL_DEALING_INFO_BYTES];
    struct pair *k = NULL;
    const struct pl_hpke_binding binding = {
        .info = pl_dealing_info(info, &c->terms, c->session, dealer, (unsigned)c->self->member)};
    PL_REQUIRE(sealed.n > 0 && sealed.p[0] <= PL_HPKE_HYBRID, DKG_SHARE);
    const enum pl_hpke_kem kem = sealed.p[0];
    PL_REQUIRE(sealed.n > 1 + pl_hpke_overhead(kem), DKG_SHARE);
    PL_TRY(check_kem(t, kem));
    PL_TRY(derive(&k, c, env, kem));
    const size_t n = sealed.n - 1 - pl_hpke_overhead(kem);
    uint8_t *plain = pl_arena_take(env->secrets, n);
    PL_REQUIRE(plain, NO_MEMORY);
    *out = pl_span(plain, n);
    PL_REQUIRE(pl_hpke_open(env->crypto, plain, &k->priv, &binding,
                            pl_span_sub(sealed, 1, sealed.n - 1)) == PL_OK,
               DKG_SHARE);
    return PL_OK;
}
