/* x25519 (RFC 7748), p256_ecdh and p384_ecdh (SP 800-56A). The last two are types of their own, so
 * that no key both signs and agrees. */
#include "key/internal.h"

static const struct pl_type_functions *signing_twin(const struct pl_type_row *row)
{
    return row->type == PL_KEY_P256_ECDH ? &pl_functions_P256 : &pl_functions_P384;
}

/* A public key alone could do nothing. */
static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    uint8_t pub[PL_KEY_PUBLIC_MAX] = {0};
    if (raw.n != out->row->raw_max)
        return pl_public_from_spki(pub, out->row, raw) == PL_OK ? PL_FAIL(KEY_PUBLIC_ONLY)
                                                                : PL_FAIL(KEY_SIZE);
    if (out->row->family == PL_FAMILY_EC)
        return signing_twin(out->row)->import(c, out, raw);
    PL_TRY(pl_x25519_public(pub, raw.p));
    pl_material_set(out, raw, pl_span(pub, PL_X25519_BYTES));
    return PL_OK;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    if (out->row->family == PL_FAMILY_EC)
        return signing_twin(out->row)->generate(c, out, entropy);
    return import(c, out, pl_span(entropy, PL_X25519_BYTES));
}

static pl_err agree(struct pl_open_key *k, uint8_t *out, const uint8_t *peer)
{
    PL_ASSERT(k->secret.n == k->row->raw_max);
    if (k->row->family == PL_FAMILY_EC)
        return pl_ecdh(k->crypto, out, k->secret, peer);
    return pl_x25519(out, k->secret.p, peer);
}

#define FUNCTIONS                                                                                  \
    {                                                                                              \
        .generate = generate, .import = import, .export = pl_export_secret, .agree = agree         \
    }
const struct pl_type_functions pl_functions_X25519 = FUNCTIONS;
const struct pl_type_functions pl_functions_P256_ECDH = FUNCTIONS;
const struct pl_type_functions pl_functions_P384_ECDH = FUNCTIONS;
