/* hmac_sha256 (RFC 2104). */
#include "key/internal.h"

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
    return pl_hmac(k->crypto, out, k->secret, &message, 1);
}

static pl_err mac_verify(struct pl_open_key *k, struct pl_span message, struct pl_span tag)
{
    uint8_t *expected = k->cache; /* secret: a caller who may verify need not be allowed to MAC */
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
