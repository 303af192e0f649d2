/* hmac_sha256 (RFC 2104). */
#include "crypto/signer.h"
#include "key/internal.h"

struct cache {
    uint8_t ready;
    struct pl_hmac_key key;
    uint8_t expected[PL_MAC_BYTES]; /* a caller who may verify need not be allowed to MAC */
};

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    (void)c;
    PL_REQUIRE(raw.n >= out->row->raw_min && raw.n <= out->row->raw_max, KEY_SIZE);
    pl_material_set(out, raw, pl_span(NULL, 0));
    return PL_OK;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    return import(c, out, pl_span(entropy, PL_SHA256_BYTES));
}

static pl_err mac(struct pl_open_key *k, uint8_t *out, struct pl_span message)
{
    struct cache *cache = PL_KEY_CACHE(struct cache, k);
    if (!cache->ready)
        PL_TRY(pl_hmac_prepare(&cache->key, k->secret));
    cache->ready = 1;
    return pl_hmac_with(&cache->key, out, &message, 1);
}

static pl_err mac_verify(struct pl_open_key *k, struct pl_span message, struct pl_span tag)
{
    uint8_t *expected = PL_KEY_CACHE(struct cache, k)->expected;
    PL_REQUIRE(tag.n >= PL_MAC_BYTES_MIN && tag.n <= PL_MAC_BYTES, MAC_SIZE);
    PL_TRY(mac(k, expected, message));
    PL_REQUIRE(pl_ct_eq(expected, tag.p, tag.n), MAC_MISMATCH);
    return PL_OK;
}

const struct pl_type_functions pl_functions_HMAC_SHA256 = {
    .generate = generate,
    .import = import,
    .export = pl_export_secret,
    .mac = mac,
    .mac_verify = mac_verify,
};
