/* Keys as JSON Web Keys (RFC 7517, RFC 7518 section 6.2, RFC 8037). */
#include "client/import/material.h"

static bool read_exactly(uint8_t *out, size_t n, struct pl_span jwk, const char *name)
{
    struct pl_json j;
    pl_json_init(&j, pl_json_member(jwk, name));
    return pl_json_b64u_exact(&j, out, n);
}

static pl_err damaged(void)
{
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "the JSON Web Key is incomplete or damaged");
}

static pl_err read_public(struct pl_import_key *key, struct pl_span jwk)
{
    uint8_t pub[PL_KEY_PUBLIC_MAX] = {0};
    const bool ec = key->row->family == PL_FAMILY_EC;
    const size_t n = ec ? key->row->public_n / 2 : key->row->public_n;
    if (!read_exactly(pub, n, jwk, "x") || (ec && !read_exactly(pub + n, n, jwk, "y")))
        return damaged();
    return pl_material_store_public(key, PL_ARR(pub));
}

pl_err pl_jwk_read(struct pl_import_key *key, struct pl_span jwk)
{
    const struct pl_span crv = pl_json_member(jwk, "crv");
    struct pl_span curve = crv.n > 2 ? pl_span_sub(crv, 1, crv.n - 2) : PL_LIT("");
    if (pl_span_is(pl_json_member(jwk, "kty"), "\"RSA\""))
        return pl_material_expect(key, "RSA");
    if (pl_span_is(curve, "P-256K")) /* its name in the drafts of RFC 8812 */
        curve = PL_LIT("secp256k1");
    PL_TRY(pl_material_expect_curve(key, curve, PL_LIT(""), "an unsupported type"));
    if (!pl_json_member(jwk, "d").n)
        return read_public(key, jwk);
    key->n = key->row->raw_max;
    key->source = "a JSON Web Key";
    return read_exactly(key->raw, key->n, jwk, "d") ? PL_OK : damaged();
}
