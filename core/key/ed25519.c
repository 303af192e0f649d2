/* ed25519 (RFC 8032). The secret includes the public key, so that signing neither recomputes it nor
 * takes it from storage that may be less protected. */
#include "crypto/signer.h"
#include "key/internal.h"

#include <string.h>

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    (void)c;
    if (raw.n != PL_ED25519_SEED_BYTES) {
        PL_TRY(pl_material_from_spki(out, raw));
        PL_REQUIRE(pl_ed25519_on_curve(out->pub), KEY_VALUE);
        return PL_OK;
    }
    PL_TRY(pl_ed25519_public(out->pub, raw.p));
    memcpy(out->secret, raw.p, raw.n);
    memcpy(out->secret + raw.n, out->pub, PL_ED25519_PUB_BYTES);
    out->secret_n = PL_ED25519_PAIR_BYTES;
    out->pub_n = PL_ED25519_PUB_BYTES;
    return PL_OK;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    return import(c, out, pl_span(entropy, PL_ED25519_SEED_BYTES));
}

static pl_err export_seed(struct pl_open_key *k, struct pl_wr *out)
{
    pl_wr_bytes(out, pl_span_sub(k->secret, 0, PL_ED25519_SEED_BYTES));
    return pl_wr_end(out);
}

static pl_err sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    PL_ASSERT(k->secret.n == PL_ED25519_PAIR_BYTES);
    return pl_ed25519_pair_sign(out, k->secret.p, in->data);
}

static pl_err verify(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig)
{
    PL_ASSERT(k->pub.n == PL_ED25519_PUB_BYTES);
    return pl_ed25519_verify(k->pub.p, in->data, sig);
}

const struct pl_type_functions pl_functions_ED25519 = {
    .generate = generate,
    .import = import,
    .export = export_seed,
    .sign = sign,
    .verify = verify,
};
