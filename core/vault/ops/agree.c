/* agree: the Diffie-Hellman secret of a key and a peer's public key, which is the item's data. */
#include "vault/ops/ops.h"

static pl_err agree(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out)
{
    uint8_t *secret = pl_use_output(u, &out->data, u->key->row->raw_max);
    PL_REQUIRE(secret, NO_MEMORY);
    out->has_data = true;
    return pl_type_agree(u->key, secret, item->data);
}

const struct use_kind pl_use_agree = {
    .takes = USE_DATA | USE_VERSION,
    .needs = USE_DATA,
    .logs_input = true,
    .run = agree,
};
