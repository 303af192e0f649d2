/* Imports sealed with HPKE. An import key is derived from the vault's generation, or else its root,
 * and from its own expiry. So the vault stores nothing for it, and it survives restarts. */
#include "crypto/hpke.h"
#include "crypto/verified.h"
#include "policy/params.h"
#include "vault/ops/ops.h"

#include <string.h>

struct import_pair {
    uint8_t seed[PL_HPKE_SEED_BYTES];
    struct pl_hpke_private priv;
    struct pl_hpke_public pub;
};

/* *out lies in the arena. */
static pl_err derive_pair(struct import_pair **out, const struct pl_env *env, enum pl_hpke_kem kem,
                          struct pl_offered of)
{
    uint8_t time[8];
    struct pl_wr w = pl_wr_fixed(time, sizeof(time));
    struct import_pair *k = *out = (void *)pl_arena_take(env->secrets, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    pl_wr_be64(&w, (uint64_t)of.not_after_s);
    const char *label =
        kem == PL_HPKE_HYBRID ? "pleiad hybrid import key 1" : "pleiad import key 1";
    const struct pl_span parts[] = {pl_span_str(label), PL_ARR(time)};
    PL_TRY(pl_hmac(env->crypto, k->seed, pl_generation_secret(env->keys, of.generation), parts, 2));
    return pl_hpke_keypair(env->crypto, &k->priv, &k->pub, kem, k->seed);
}

static pl_err derive_public(struct pl_hpke_public *out, const struct pl_env *env,
                            enum pl_hpke_kem kem, struct pl_offered of)
{
    struct import_pair *k = NULL;
    const size_t mark = pl_arena_mark(env->secrets);
    const pl_err e = derive_pair(&k, env, kem, of);
    if (e == PL_OK)
        *out = k->pub;
    pl_arena_release(env->secrets, mark);
    return e;
}

pl_err pl_import_private(const struct pl_hpke_private **out, const struct pl_env *env, bool hybrid,
                         struct pl_offered of)
{
    struct import_pair *k = NULL;
    PL_TRY(derive_pair(&k, env, hybrid ? PL_HPKE_HYBRID : PL_HPKE_X25519, of));
    *out = &k->priv;
    return PL_OK;
}

/* The evidence names the vault, the vault's identity signs its key list, and a key on that list
 * signs the import key. */
pl_err pl_offer_claims(struct pl_claims *out, const struct pl_env *env,
                       const uint8_t vault_id[static 32], const struct pl_api_import_offer *offer)
{
    PL_REQUIRE(env->vault_claims, TRANSFER_TARGET);
    PL_TRY(env->vault_claims(env->vault_claims_arg, out, offer->certificate));
    PL_REQUIRE(pl_claims_are_of_open_vault(out) && memcmp(out->pleiad.vault_id, vault_id, 32) == 0,
               TRANSFER_TARGET);
    return PL_OK;
}

pl_err pl_import_offer_read(struct pl_api_import_key *out, struct pl_claims *out_claims,
                            const struct pl_env *env, const uint8_t vault_id[static 32],
                            struct pl_span text)
{
    struct pl_api_in in = {.body = text, .scratch = env->secrets};
    struct pl_api_import_offer offer;
    struct pl_vault_self target;
    struct pl_pub signer;
    struct pl_crypto *c;
    PL_TRY(pl_api_read_import_offer(&offer, &in));
    PL_TRY(pl_offer_claims(out_claims, env, vault_id, &offer));
    PL_REQUIRE(memcmp(vault_id, env->self->vault_id, 32) != 0, TRANSFER_TARGET);
    PL_TRY(pl_crypto_remembering(env->crypto, &c));
    PL_TRY(pl_key_list_read(c, &target, vault_id, offer.key_list));
    PL_TRY(pl_signed_read(c, &in.body, &signer, "pleiad-import-key-1", offer.import_key));
    const struct pl_pub *attestation = &target.use[PL_USE_ATTESTATION];
    PL_REQUIRE(signer.type == attestation->type &&
                   memcmp(signer.raw, attestation->raw, sizeof(signer.raw)) == 0,
               TRANSFER_TARGET);
    PL_TRY(pl_api_read_import_key(out, &in));
    PL_REQUIRE(memcmp(out->vault_id, vault_id, 32) == 0, TRANSFER_TARGET);
    return PL_OK;
}

/* m->hybrid_key borrows from *pub. */
static pl_err offer_keys(struct pl_api_import_key *m, struct pl_hpke_public *pub,
                         const struct pl_env *env, enum pl_offer offer, struct pl_offered keys)
{
    *m = (struct pl_api_import_key){.not_after = keys.not_after_s,
                                    .has_hybrid_only = offer == PL_OFFER_HYBRID_ONLY,
                                    .hybrid_only = offer == PL_OFFER_HYBRID_ONLY};
    PL_TRY(derive_public(pub, env, PL_HPKE_X25519, keys));
    memcpy(m->public_key, pub->key, sizeof(m->public_key));
    if (pl_has_post_quantum(env->crypto)) {
        pl_hpke_mark(m->public_key);
        m->has_hybrid_key = offer != PL_OFFER_X25519;
    }
    if (m->has_hybrid_key) {
        PL_TRY(derive_public(pub, env, PL_HPKE_HYBRID, keys));
        m->hybrid_key = PL_ARR(pub->key);
    }
    return PL_OK;
}

/* Under a configuration that the roster does not accept, forged roots of trust could be in force.
 * The evidence then names no import key, so no vault sends a secret here. */
pl_err pl_generation_claim(struct pl_generation_claim *out, struct pl_offered *out_keys,
                           const struct pl_env *env, int64_t now_s)
{
    const struct pl_own_generation *g = pl_generation_newest(env->keys);
    struct pl_api_import_key m;
    struct pl_hpke_public pub;
    *out = g ? g->claim : (struct pl_generation_claim){0};
    *out_keys = (struct pl_offered){g, now_s + IMPORT_KEY_S};
    if (!g || !g->accepted)
        return PL_OK;
    PL_TRY(offer_keys(&m, &pub, env, PL_OFFER_HYBRID, *out_keys));
    PL_TRY(pl_offer_digest(env->crypto, out->offer[0], PL_ARR(m.public_key), m.not_after));
    return m.has_hybrid_key ? pl_offer_digest(env->crypto, out->offer[1], m.hybrid_key, m.not_after)
                            : PL_OK;
}

pl_err pl_import_key(struct pl_wr *out, const struct pl_env *env, enum pl_offer offer)
{
    PL_REQUIRE(env->now.earliest_s > 0 && env->now.latest_s < INT64_MAX, TIME_UNKNOWN);
    const struct pl_offered keys = {pl_generation_newest(env->keys),
                                    pl_ends_after(env->now, IMPORT_KEY_S)};
    return pl_import_key_of(out, env, offer, keys);
}

pl_err pl_import_key_of(struct pl_wr *out, const struct pl_env *env, enum pl_offer offer,
                        struct pl_offered keys)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_api_import_key m;
    struct pl_hpke_public pub;
    PL_TRY(offer_keys(&m, &pub, env, offer, keys));
    memcpy(m.vault_id, env->self->vault_id, sizeof(m.vault_id));
    PL_TRY(pl_api_write_import_key(&text, &m));
    return pl_signed_make(env->crypto, out, &env->keys->use[PL_USE_ATTESTATION],
                          "pleiad-import-key-1", pl_wr_span(&text));
}

pl_err pl_import_unseal(struct pl_span *out, const struct pl_turn *t, const struct pl_env *env,
                        const struct sealed_import *in)
{
    struct import_pair *k = NULL;
    PL_REQUIRE(in->kem == PL_HPKE_HYBRID || !t->config || !t->config->post_quantum,
               HYBRID_REQUIRED);
    PL_REQUIRE(pl_time_before(env->now, in->not_after_s) == PL_TRUE, IMPORT_EXPIRED);
    PL_REQUIRE(in->sealed.n >= pl_hpke_overhead(in->kem), HPKE_OPEN);
    const size_t n = in->sealed.n - pl_hpke_overhead(in->kem);
    uint8_t *plain = pl_arena_take(env->secrets, n + 1);
    PL_REQUIRE(plain, NO_MEMORY);
    *out = pl_span(plain, n);
    /* The key may have been offered before an update or a change of administrators. */
    struct pl_offered of = {pl_generation_newest(env->keys), in->not_after_s};
    for (;; of.generation = pl_generation_before(env->keys, of.generation)) {
        const size_t mark = pl_arena_mark(env->secrets);
        PL_TRY(derive_pair(&k, env, in->kem, of));
        const pl_err e = pl_hpke_open(env->crypto, plain, &k->priv, &in->binding, in->sealed);
        pl_arena_release(env->secrets, mark);
        if (pl_err_code(e) != PL_E_HPKE_OPEN || !of.generation)
            return e;
    }
}

pl_err pl_import_open(struct pl_key_material *out, struct spent *out_spent, const struct pl_turn *t,
                      const struct pl_env *env, const struct pl_api_create *m)
{
    struct pl_api_in in = {.body = m->import, .scratch = env->secrets};
    struct pl_api_sealed_key sealed;
    struct pl_import_binding bound;
    struct pl_span raw;
    PL_TRY(pl_api_read_sealed_key(&sealed, &in));
    pl_import_bind(&bound, env->self->vault_id, &sealed, m, pl_policy_sha256(t->policy->policy));
    const struct sealed_import import = {
        .kem = sealed.hybrid ? PL_HPKE_HYBRID : PL_HPKE_X25519,
        .not_after_s = sealed.not_after,
        .binding = {PL_ARR(bound.info), pl_span(bound.aad, bound.aad_n)},
        .sealed = sealed.ciphertext};
    PL_TRY(pl_import_unseal(&raw, t, env, &import));
    PL_TRY(pl_type_import(env->crypto, out, t->change.birth.type, raw));
    const struct pl_span parts[] = {PL_LIT("pleiad import id 1"), PL_ARR(sealed.import_id)};
    out_spent->exp_s = sealed.not_after;
    return pl_sha256(env->crypto, out_spent->sha256, parts, 2);
}
