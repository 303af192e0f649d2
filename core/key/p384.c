/* p384: ECDSA with SHA-384 (FIPS 186-5). */
#include "key/internal.h"

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    uint8_t pub[PL_P384_PUB_BYTES];
    if (raw.n != PL_P384_PRIV_BYTES) {
        PL_TRY(pl_material_from_spki(out, raw));
        return pl_p384_check_point(c, out->pub);
    }
    PL_TRY(pl_p384_public(c, pub, raw.p));
    pl_material_set(out, raw, PL_ARR(pub));
    return PL_OK;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    out->secret_n = PL_P384_PRIV_BYTES;
    out->pub_n = PL_P384_PUB_BYTES;
    PL_TRY(pl_p384_private(c, out->secret, entropy));
    return pl_p384_public(c, out->pub, out->secret);
}

static pl_err sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    uint8_t digest[PL_SHA384_BYTES];
    PL_ASSERT(k->secret.n == PL_P384_PRIV_BYTES);
    PL_TRY(pl_signed_digest(k->crypto, digest, sizeof(digest), in));
    return pl_p384_sign_digest(k->crypto, out, k->secret.p, digest);
}

static pl_err verify(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig)
{
    uint8_t digest[PL_SHA384_BYTES];
    PL_ASSERT(k->pub.n == PL_P384_PUB_BYTES);
    PL_TRY(pl_signed_digest(k->crypto, digest, sizeof(digest), in));
    return pl_p384_verify(k->crypto, k->pub.p, digest, sig);
}

const struct pl_type_functions pl_functions_P384 = {
    .generate = generate,
    .import = import,
    .export = pl_export_secret,
    .sign = sign,
    .verify = verify,
};
