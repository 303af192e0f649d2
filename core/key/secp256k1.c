/* secp256k1: ECDSA with SHA-256, and Schnorr signatures (BIP-340). */
#include "key/internal.h"

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    uint8_t pub[PL_SECP256K1_PUB_BYTES];
    if (raw.n != PL_SECP256K1_PRIV_BYTES) {
        PL_TRY(pl_material_from_spki(out, raw));
        PL_REQUIRE(pl_secp256k1_on_curve(out->pub), KEY_VALUE);
        return PL_OK;
    }
    PL_TRY(pl_secp256k1_public(c, pub, raw.p));
    pl_material_set(out, raw, PL_ARR(pub));
    return PL_OK;
}

/* 32 random bytes are out of range with a probability below 2^-127. */
static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    return import(c, out, pl_span(entropy, PL_SECP256K1_PRIV_BYTES));
}

pl_err pl_secp256k1_sign_input(struct pl_crypto *c, uint8_t *out, const uint8_t *priv,
                               struct pl_bip340_cache *cache, const struct pl_sign_input *in)
{
    if (in->scheme != PL_SCHEME_BIP340) {
        uint8_t digest[PL_SHA256_BYTES];
        PL_TRY(pl_signed_digest(c, digest, sizeof(digest), in));
        return in->scheme == PL_SCHEME_ECDSA_RECOVERABLE
                   ? pl_secp256k1_sign_recoverable(c, out, priv, digest, in->entropy)
                   : pl_secp256k1_sign(c, out, priv, digest, in->entropy);
    }
    if (!cache->ready) {
        PL_TRY(pl_bip340_pair(c, cache->pair, priv));
        cache->ready = 1;
    }
    return pl_bip340_sign(c, out, cache->pair, in->data, in->entropy);
}

pl_err pl_secp256k1_verify_input(struct pl_crypto *c, const uint8_t *pub,
                                 const struct pl_sign_input *in, const uint8_t *sig)
{
    uint8_t digest[PL_SHA256_BYTES];
    if (in->scheme == PL_SCHEME_BIP340)
        return pl_bip340_verify(pub, in->data, sig);
    PL_TRY(pl_signed_digest(c, digest, sizeof(digest), in));
    return in->scheme == PL_SCHEME_ECDSA_RECOVERABLE
               ? pl_secp256k1_verify_recoverable(pub, digest, sig)
               : pl_secp256k1_verify(pub, digest, sig);
}

static pl_err sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    PL_ASSERT(k->secret.n == PL_SECP256K1_PRIV_BYTES);
    return pl_secp256k1_sign_input(k->crypto, out, k->secret.p,
                                   PL_KEY_CACHE(struct pl_bip340_cache, k), in);
}

static pl_err verify(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig)
{
    PL_ASSERT(k->pub.n == PL_SECP256K1_PUB_BYTES);
    return pl_secp256k1_verify_input(k->crypto, k->pub.p, in, sig);
}

const struct pl_type_functions pl_functions_SECP256K1 = {
    .generate = generate,
    .import = import,
    .export = pl_export_secret,
    .sign = sign,
    .verify = verify,
};
