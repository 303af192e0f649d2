/* ml_dsa_65 (FIPS 204). The secret is the seed, so a vault whose OpenSSL lacks ML-DSA still keeps,
 * exports and hands over such a key. */
#include "crypto/lattice.h"
#include "key/internal.h"

#include <string.h>

static void free_key(struct pl_ml_dsa **key) { pl_ml_dsa_close(*key); }

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    struct pl_ml_dsa *key PL_CLEANUP(free_key) = NULL;
    if (raw.n != PL_ML_DSA_SEED_BYTES)
        return pl_material_from_spki(out, raw); /* any 1952 bytes are a public key */
    PL_TRY(pl_ml_dsa_open(c, &key, raw.p));
    memcpy(out->secret, raw.p, raw.n);
    out->secret_n = raw.n;
    out->pub_n = PL_ML_DSA_PUB_BYTES;
    return pl_ml_dsa_public(key, out->pub);
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    return import(c, out, pl_span(entropy, PL_ML_DSA_SEED_BYTES));
}

static pl_err sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    PL_ASSERT(k->secret.n == PL_ML_DSA_SEED_BYTES);
    if (!k->ml_dsa)
        PL_TRY(pl_ml_dsa_open(k->crypto, &k->ml_dsa, k->secret.p));
    return pl_ml_dsa_sign(k->ml_dsa, out, in->data);
}

static pl_err verify(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig)
{
    PL_ASSERT(k->pub.n == PL_ML_DSA_PUB_BYTES);
    return pl_ml_dsa_verify(k->crypto, k->pub.p, in->data, sig);
}

static void close_key(struct pl_open_key *k) { pl_ml_dsa_close(k->ml_dsa); }

const struct pl_type_functions pl_functions_ML_DSA_65 = {
    .generate = generate,
    .import = import,
    .export = pl_export_secret,
    .sign = sign,
    .verify = verify,
    .close = close_key,
};
