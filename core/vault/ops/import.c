/* Imports sealed with HPKE. An import key is derived from the vault's root and its own expiry, so
 * the vault stores nothing for it, and it survives restarts. */
#include "crypto/hpke.h"
#include "policy/params.h"
#include "vault/ops/ops.h"

#include <string.h>

struct import_pair {
    uint8_t seed[PL_HPKE_SEED_BYTES], priv[PL_HPKE_PRIV_BYTES], pub[PL_HPKE_PUB_BYTES];
};

/* *out lies in the arena. */
static pl_err derive_pair(struct import_pair **out, const struct pl_env *env, int64_t not_after_s)
{
    uint8_t time[8];
    struct pl_wr w = pl_wr_fixed(time, sizeof(time));
    struct import_pair *k = *out = (void *)pl_arena_take(env->secrets, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    pl_wr_be64(&w, (uint64_t)not_after_s);
    const struct pl_span parts[] = {PL_LIT("pleiad import key 1"), PL_ARR(time)};
    PL_TRY(pl_hmac(env->crypto, k->seed, PL_ARR(env->keys->record), parts, 2));
    return pl_hpke_keypair(env->crypto, k->priv, k->pub, k->seed);
}

pl_err pl_import_key(struct pl_wr *out, const struct pl_env *env)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct import_pair *k = NULL;
    PL_REQUIRE(env->now.earliest_s > 0 && env->now.latest_s < INT64_MAX, TIME_UNKNOWN);
    struct pl_api_import_key m = {.not_after = pl_ends_after(env->now, IMPORT_KEY_S)};
    const size_t mark = pl_arena_mark(env->secrets);
    pl_err e = derive_pair(&k, env, m.not_after);
    if (e == PL_OK)
        memcpy(m.public_key, k->pub, sizeof(m.public_key));
    pl_arena_release(env->secrets, mark);
    PL_TRY(e);
    memcpy(m.vault_id, env->self->vault_id, sizeof(m.vault_id));
    PL_TRY(pl_api_write_import_key(&text, &m));
    return pl_signed_make(env->crypto, out, &env->keys->use[PL_USE_ATTESTATION],
                          "pleiad-import-key-1", pl_wr_span(&text));
}

pl_err pl_import_private_key(const uint8_t **out, const struct pl_env *env, int64_t not_after_s)
{
    struct import_pair *k = NULL;
    PL_REQUIRE(pl_time_before(env->now, not_after_s) == PL_TRUE, IMPORT_EXPIRED);
    PL_TRY(derive_pair(&k, env, not_after_s));
    *out = k->priv;
    return PL_OK;
}

pl_err pl_import_open(struct pl_key_material *out, struct spent *out_spent, const struct pl_turn *t,
                      const struct pl_env *env, const struct pl_api_create *m)
{
    struct pl_api_in in = {.body = m->import, .scratch = env->secrets};
    struct pl_api_sealed_key sealed;
    struct pl_import_binding bound;
    const uint8_t *priv = NULL;
    PL_TRY(pl_api_read_sealed_key(&sealed, &in));
    PL_TRY(pl_import_private_key(&priv, env, sealed.not_after));
    pl_import_bind(&bound, env->self->vault_id, &sealed, m, pl_policy_sha256(t->policy->policy));
    const struct pl_hpke_binding binding = {PL_ARR(bound.info), pl_span(bound.aad, bound.aad_n)};
    const size_t n = sealed.ciphertext.n - PL_HPKE_OVERHEAD;
    uint8_t *raw = pl_arena_take(env->secrets, n + 1);
    PL_REQUIRE(raw, NO_MEMORY);
    PL_TRY(pl_hpke_open(env->crypto, raw, priv, &binding, sealed.ciphertext));
    PL_TRY(pl_type_import(env->crypto, out, t->change.birth.type, pl_span(raw, n)));
    const struct pl_span parts[] = {PL_LIT("pleiad import id 1"), PL_ARR(sealed.import_id)};
    out_spent->exp_s = sealed.not_after;
    return pl_sha256(env->crypto, out_spent->sha256, parts, 2);
}
