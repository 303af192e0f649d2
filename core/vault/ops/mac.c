/* mac and mac_verify. */
#include "vault/ops/ops.h"

static pl_err mac(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    uint8_t *tag = pl_use_output(u, &out->data, PL_MAC_BYTES);
    PL_REQUIRE(tag, NO_MEMORY);
    out->has_data = true;
    return pl_type_mac(u->key, tag, item->data);
}

static pl_err check_tag(struct use_run *u, const struct pl_api_use *item)
{
    return pl_type_mac_verify(u->key, item->data, item->signature);
}

static pl_err mac_verify(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    return pl_use_any_version(u, item, out, check_tag, PL_E_MAC_MISMATCH);
}

const struct use_kind pl_use_mac = {
    .takes = USE_DATA | USE_VERSION,
    .needs = USE_DATA,
    .run = mac,
};

const struct use_kind pl_use_mac_verify = {
    .takes = USE_DATA | USE_SIGNATURE | USE_VERSION,
    .needs = USE_DATA | USE_SIGNATURE,
    .run = mac_verify,
};
