/* p256: ECDSA with SHA-256 (FIPS 186-5). */
#include "crypto/signer.h"
#include "key/internal.h"

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    uint8_t pub[PL_P256_PUB_BYTES];
    if (raw.n != PL_P256_PRIV_BYTES) {
        PL_TRY(pl_material_from_spki(out, raw));
        PL_REQUIRE(pl_p256_on_curve(c, out->pub), KEY_VALUE);
        return PL_OK;
    }
    pl_err e = pl_p256_public(c, pub, raw.p);
    PL_REQUIRE(pl_err_code(e) != PL_E_KEY_FORMAT, KEY_VALUE);
    PL_TRY(e);
    pl_material_set(out, raw, PL_ARR(pub));
    return PL_OK;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    out->secret_n = PL_P256_PRIV_BYTES;
    out->pub_n = PL_P256_PUB_BYTES;
    return pl_p256_make(c, out->secret, out->pub, entropy);
}

static pl_err sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_ASSERT(k->secret.n == PL_P256_PRIV_BYTES);
    PL_TRY(pl_signed_digest(k->crypto, digest, sizeof(digest), in));
    if (!k->p256)
        PL_TRY(pl_p256_signer_new(k->crypto, &k->p256, k->secret.p));
    return pl_p256_signer_sign(k->p256, out, digest);
}

static pl_err verify(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_ASSERT(k->pub.n == PL_P256_PUB_BYTES);
    PL_TRY(pl_signed_digest(k->crypto, digest, sizeof(digest), in));
    return pl_p256_verify(k->crypto, k->pub.p, digest, sig);
}

static void close_signer(struct pl_open_key *k) { pl_p256_signer_free(k->crypto, k->p256); }

const struct pl_type_functions pl_functions_P256 = {
    .generate = generate,
    .import = import,
    .export = pl_export_secret,
    .sign = sign,
    .verify = verify,
    .close = close_signer,
};
