/* Keys as JSON Web Keys (RFC 7517, RFC 7518 section 6.2, RFC 8037, and AKP for ML-DSA). */
#include "client/base/material.h"

#include <stdio.h>
#include <string.h>

enum { ZEROS_MAX = 2 };

/* Some libraries write the numbers of an EC key without their leading zeros. */
static bool read_member(uint8_t *out, size_t n, const struct pl_import_key *key, struct pl_span jwk,
                        const char *name)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    const struct pl_span text = pl_json_member(jwk, name);
    const size_t slack = key->row->family == PL_FAMILY_EC ? ZEROS_MAX : 0;
    if (text.n < 3 || !pl_decode_base64(&bytes, pl_span_sub(text, 1, text.n - 2)) || bytes.n > n ||
        bytes.n + slack < n)
        return false;
    memset(out, 0, n - bytes.n);
    memcpy(out + n - bytes.n, bytes.p, bytes.n);
    return true;
}

static pl_err damaged(void)
{
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "the JSON Web Key is incomplete or damaged");
}

static pl_err read_public(uint8_t pub[static PL_KEY_PUBLIC_MAX], const struct pl_import_key *key,
                          struct pl_span jwk)
{
    const bool ec = key->row->family == PL_FAMILY_EC;
    const size_t n = ec ? key->row->public_n / 2 : key->row->public_n;
    const char *first = key->row->family == PL_FAMILY_ML_DSA ? "pub" : "x";
    if (!read_member(pub, n, key, jwk, first) || (ec && !read_member(pub + n, n, key, jwk, "y")))
        return damaged();
    return PL_OK;
}

static pl_err read_rsa(struct pl_import_key *key, struct pl_span jwk)
{
    static const char *const names[] = {"n", "e", "d", "p", "q"};
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_span v[sizeof(names) / sizeof(*names)] = {0};
    size_t at = 0;
    PL_REQUIRE(pl_wr_take(&bytes, jwk.n), NO_MEMORY);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); at += v[i++].n) {
        const struct pl_span text = pl_json_member(jwk, names[i]);
        struct pl_wr number = pl_wr_fixed(bytes.p + at, bytes.n - at);
        if (text.n && (text.n < 3 || !pl_decode_base64(&number, pl_span_sub(text, 1, text.n - 2))))
            return damaged();
        v[i] = pl_wr_span(&number);
    }
    return pl_material_store_rsa(key, &(struct pl_rsa_numbers){v[0], v[1], v[2], v[3], v[4]},
                                 "a JSON Web Key");
}

static pl_err read_symmetric(struct pl_import_key *key, struct pl_span jwk)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    const struct pl_span text = pl_json_member(jwk, "k");
    if (key->row->public_n || key->row->family == PL_FAMILY_RSA)
        return pl_material_expect(key, "a symmetric key");
    if (text.n < 3 || !pl_decode_base64(&raw, pl_span_sub(text, 1, text.n - 2)))
        return damaged();
    return pl_material_store(key, pl_wr_span(&raw), "a JSON Web Key");
}

pl_err pl_jwk_read(struct pl_import_key *key, struct pl_span jwk)
{
    const bool akp = pl_span_is(pl_json_member(jwk, "kty"), "\"AKP\"");
    const char *secret = akp ? "priv" : "d";
    const struct pl_span crv = pl_json_member(jwk, akp ? "alg" : "crv");
    struct pl_span curve = crv.n > 2 ? pl_span_sub(crv, 1, crv.n - 2) : PL_LIT("");
    if (pl_span_is(pl_json_member(jwk, "kty"), "\"RSA\""))
        return read_rsa(key, jwk);
    if (pl_span_is(pl_json_member(jwk, "kty"), "\"oct\""))
        return read_symmetric(key, jwk);
    if (pl_span_is(curve, "P-256K")) /* its name in the drafts of RFC 8812 */
        curve = PL_LIT("secp256k1");
    char found[24] = "an unsupported type";
    if (curve.n && curve.n < sizeof(found))
        snprintf(found, sizeof(found), "%.*s", (int)curve.n, (const char *)curve.p);
    PL_TRY(pl_material_expect_curve(key, curve, PL_LIT(""), found));
    uint8_t pub[PL_KEY_PUBLIC_MAX] = {0};
    if (!pl_json_member(jwk, secret).n) {
        PL_TRY(read_public(pub, key, jwk));
        return pl_material_store_public(key, PL_ARR(pub));
    }
    key->n = key->row->raw_max;
    key->source = "a JSON Web Key";
    PL_TRY(read_member(key->raw, key->n, key, jwk, secret) ? PL_OK : damaged());
    if (akp || !pl_json_member(jwk, "x").n)
        return PL_OK;
    PL_TRY(read_public(pub, key, jwk));
    return pl_pkix_check_pair(key, pl_span(pub, key->row->public_n));
}
