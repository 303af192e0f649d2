/* The public keys of a key's versions, from its handle or else from a vault. */
#include "client/keys/keys.h"
#include "crypto/lattice.h"
#include "crypto/rsa.h"
#include "private/retired.h"

#include <string.h>

static pl_err refresh(struct pl_hsm_key *key, uint32_t *out_newest, unsigned deadline_ms)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_hsm_describe(key, &PL_HSM_OPTIONS(.deadline_ms = deadline_ms), &r));
    *out_newest = r->version;
    return PL_OK;
}

pl_err pl_hsm_find_version(struct pl_hsm_key *key, struct pl_known_version *out,
                           unsigned deadline_ms)
{
    uint32_t newest;
    if (out->version && pl_hsm_recall(key, out, false))
        return PL_OK;
    PL_TRY(refresh(key, &newest, deadline_ms));
    out->version = out->version ? out->version : newest;
    if (pl_hsm_recall(key, out, false))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(KEY_VERSION), "the newest is %u", (unsigned)newest);
}

pl_err pl_hsm_find_point(struct pl_hsm_key *key, struct pl_known_version *out, unsigned deadline_ms)
{
    uint32_t newest;
    if (pl_hsm_recall(key, out, true))
        return PL_OK;
    PL_TRY(refresh(key, &newest, deadline_ms));
    PL_REQUIRE(pl_hsm_recall(key, out, true), SIGNATURE_SIGNER);
    return PL_OK;
}

/* SIGNATURE, or KEY_TYPE_OP for a type that only a vault can check. */
static pl_err verify_here(const struct pl_type_row *row, const uint8_t *pub,
                          const struct pl_api_use *item)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const enum pl_scheme given =
        item->has_scheme ? (enum pl_scheme)item->scheme : PL_SCHEME_DEFAULT;
    const struct pl_scheme_row *scheme = pl_scheme_row(pl_scheme_for(row, PL_OP_VERIFY, given));
    const uint8_t *sig = item->signature.p;
    uint8_t hash[PL_SHA512_BYTES];
    PL_REQUIRE(row->family && (!row->curve || strcmp(row->curve, "secp256k1") != 0), KEY_TYPE_OP);
    PL_REQUIRE(item->signature.n == row->signature_n, SIGNATURE);
    PL_TRY(pl_crypto_new(&c));
    if (row->family == PL_FAMILY_OKP)
        return pl_ed25519_verify(pub, item->data, sig);
    if (row->family == PL_FAMILY_ML_DSA)
        return pl_ml_dsa_verify(c, pub, item->data, sig);
    const size_t n = row->family == PL_FAMILY_RSA ? scheme->digest_n : row->signature_n / 2;
    PL_REQUIRE(!item->has_digest || item->digest.n == n, SIGNATURE);
    PL_TRY(pl_sha2(c, hash, n, item->data));
    const uint8_t *digest = item->has_digest ? item->digest.p : hash;
    if (row->family == PL_FAMILY_EC)
        return (row->type == PL_KEY_P256 ? pl_p256_verify : pl_p384_verify)(c, pub, digest, sig);
    struct pl_rsa *rsa = NULL;
    const struct pl_rsa_public numbers = pl_public_to_rsa(row, pub);
    PL_TRY(pl_rsa_new(&rsa, numbers.n, numbers.e, (struct pl_span){0}));
    const pl_err e =
        pl_rsa_verify(c, rsa, sig, pl_span(digest, n), scheme->padding == PL_PADDING_PSS);
    pl_rsa_free(rsa);
    return e;
}

uint32_t pl_hsm_retired_signer(bool *out_is_proved, struct pl_hsm_key *key,
                               const struct pl_hsm_call *call)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_encoded e PL_CLEANUP(pl_encoded_free) = {0};
    uint64_t min_version = 0;
    *out_is_proved = false;
    if (pl_encode(&e, key, call, 1, false) != PL_OK || e.options.version ||
        pl_hsm_describe(key, &PL_HSM_OPTIONS(.deadline_ms = e.options.deadline_ms), &r) != PL_OK ||
        pl_undecimal(&min_version, pl_json_member(pl_result_span(r), "min_version")) != PL_OK)
        return 0;
    uint32_t unchecked = 0;
    for (uint32_t version = 1; version < min_version && version < r->version; version++) {
        struct pl_known_version known = {.version = version};
        const pl_err checked = pl_hsm_recall(key, &known, false)
                                   ? verify_here(pl_hsm_row(key), known.pub, e.item)
                                   : PL_FAIL(KEY_VERSION);
        *out_is_proved = checked == PL_OK;
        if (*out_is_proved)
            return version;
        if (pl_err_code(checked) != PL_E_SIGNATURE)
            unchecked = version;
    }
    return unchecked;
}
