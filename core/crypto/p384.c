/* ECDSA on P-384. */
#include "crypto/internal.h"

#include <string.h>

enum { SCALAR = PL_P384_PRIV_BYTES, POINT = 1 + PL_P384_PUB_BYTES };

static void free_bn(BIGNUM **b) { BN_clear_free(*b); }
static void free_bn_ctx(BN_CTX **b) { BN_CTX_free(*b); }
static void free_point(EC_POINT **p) { EC_POINT_free(*p); }
static void free_key(EC_KEY **k) { EC_KEY_free(*k); }
static void free_sig(ECDSA_SIG **s) { ECDSA_SIG_free(*s); }

const EC_GROUP *pl_p384_group(struct pl_crypto *c)
{
    if (!c->p384)
        c->p384 = EC_GROUP_new_by_curve_name(NID_secp384r1);
    return c->p384;
}

static pl_err new_key(struct pl_crypto *c, EC_KEY **out)
{
    *out = EC_KEY_new();
    PL_REQUIRE(*out && pl_p384_group(c) && EC_KEY_set_group(*out, c->p384) == 1, NO_MEMORY);
    return PL_OK;
}

static pl_err private_key(struct pl_crypto *c, EC_KEY **out, const uint8_t *priv)
{
    BIGNUM *d PL_CLEANUP(free_bn) = BN_secure_new();
    PL_TRY(new_key(c, out));
    PL_REQUIRE(d && BN_bin2bn(priv, SCALAR, d), NO_MEMORY);
    BN_set_flags(d, BN_FLG_CONSTTIME);
    PL_REQUIRE(!BN_is_zero(d) && BN_cmp(d, EC_GROUP_get0_order(c->p384)) < 0, KEY_VALUE);
    PL_REQUIRE(EC_KEY_set_private_key(*out, d) == 1, CRYPTO_FAILED);
    return PL_OK;
}

static pl_err public_key(struct pl_crypto *c, EC_KEY **out, const uint8_t *pub)
{
    uint8_t point[POINT] = {POINT_CONVERSION_UNCOMPRESSED};
    memcpy(point + 1, pub, PL_P384_PUB_BYTES);
    PL_TRY(new_key(c, out));
    PL_REQUIRE(EC_KEY_oct2key(*out, point, sizeof(point), c->bn) == 1, KEY_VALUE);
    return PL_OK;
}

/* FIPS 186-5 A.2.1: d = (c mod (n - 1)) + 1. */
pl_err pl_p384_private(struct pl_crypto *c, uint8_t out[static PL_P384_PRIV_BYTES],
                       const uint8_t seed[static PL_P384_SEED_BYTES])
{
    PL_REQUIRE(pl_p384_group(c), NO_MEMORY);
    BIGNUM *d PL_CLEANUP(free_bn) = BN_secure_new();
    BIGNUM *limit PL_CLEANUP(free_bn) = BN_dup(EC_GROUP_get0_order(c->p384));
    BN_CTX *bn PL_CLEANUP(free_bn_ctx) = BN_CTX_secure_new(); /* c->bn would keep the key */
    PL_REQUIRE(d && limit && bn && BN_bin2bn(seed, PL_P384_SEED_BYTES, d), NO_MEMORY);
    BN_set_flags(d, BN_FLG_CONSTTIME);
    PL_REQUIRE(BN_sub_word(limit, 1) == 1 && BN_mod(d, d, limit, bn) == 1 &&
                   BN_add_word(d, 1) == 1 && BN_bn2binpad(d, out, SCALAR) == SCALAR,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_p384_public(struct pl_crypto *c, uint8_t out[static PL_P384_PUB_BYTES],
                      const uint8_t priv[static PL_P384_PRIV_BYTES])
{
    uint8_t point[POINT];
    EC_KEY *key PL_CLEANUP(free_key) = NULL;
    PL_TRY(private_key(c, &key, priv));
    EC_POINT *q PL_CLEANUP(free_point) = EC_POINT_new(c->p384);
    /* Without a context, OpenSSL makes one and wipes it afterwards. */
    PL_REQUIRE(q && EC_POINT_mul(c->p384, q, EC_KEY_get0_private_key(key), NULL, NULL, NULL) == 1,
               CRYPTO_FAILED);
    PL_REQUIRE(EC_POINT_point2oct(c->p384, q, POINT_CONVERSION_UNCOMPRESSED, point, POINT, c->bn) ==
                   POINT,
               CRYPTO_FAILED);
    memcpy(out, point + 1, PL_P384_PUB_BYTES);
    return PL_OK;
}

pl_err pl_p384_check_point(struct pl_crypto *c, const uint8_t pub[static PL_P384_PUB_BYTES])
{
    EC_KEY *key PL_CLEANUP(free_key) = NULL;
    return public_key(c, &key, pub);
}

pl_err pl_p384_sign_digest(struct pl_crypto *c, uint8_t out[static PL_P384_SIG_BYTES],
                           const uint8_t priv[static PL_P384_PRIV_BYTES],
                           const uint8_t digest[static PL_SHA384_BYTES])
{
    EC_KEY *key PL_CLEANUP(free_key) = NULL;
    PL_TRY(private_key(c, &key, priv));
    ECDSA_SIG *sig PL_CLEANUP(free_sig) = ECDSA_do_sign(digest, PL_SHA384_BYTES, key);
    PL_REQUIRE(sig && BN_bn2binpad(ECDSA_SIG_get0_r(sig), out, SCALAR) == SCALAR &&
                   BN_bn2binpad(ECDSA_SIG_get0_s(sig), out + SCALAR, SCALAR) == SCALAR,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_p384_verify(struct pl_crypto *c, const uint8_t pub[static PL_P384_PUB_BYTES],
                      const uint8_t digest[static PL_SHA384_BYTES],
                      const uint8_t sig[static PL_P384_SIG_BYTES])
{
    uint8_t mem[PL_ECDSA_DER_MAX];
    struct pl_wr der = pl_wr_fixed(mem, sizeof(mem));
    EC_KEY *key PL_CLEANUP(free_key) = NULL;
    PL_TRY(public_key(c, &key, pub));
    pl_ecdsa_to_der(&der, pl_span(sig, PL_P384_SIG_BYTES));
    PL_REQUIRE(ECDSA_verify(0, digest, PL_SHA384_BYTES, der.p, (int)der.n, key) == 1, SIGNATURE);
    return PL_OK;
}

/* ---- For simulated hardware, whose private key is its seed ---------------------------------- */

pl_err pl_p384_spki(struct pl_crypto *c, uint8_t out[static PL_P384_SPKI_BYTES],
                    const uint8_t seed[static PL_P384_SEED_BYTES])
{
    uint8_t priv[SCALAR];
    const struct pl_span prefix = PL_LIT(PL_P384_SPKI_PREFIX);
    PL_TRY(pl_p384_private(c, priv, seed));
    memcpy(out, prefix.p, prefix.n);
    return pl_p384_public(c, out + prefix.n, priv);
}

pl_err pl_p384_sign(struct pl_crypto *c, uint8_t out[static PL_P384_SIG_BYTES],
                    const uint8_t seed[static PL_P384_SEED_BYTES], struct pl_span message)
{
    uint8_t priv[SCALAR], digest[PL_SHA384_BYTES];
    PL_TRY(pl_p384_private(c, priv, seed));
    PL_TRY(pl_sha384(c, digest, &message, 1));
    return pl_p384_sign_digest(c, out, priv, digest);
}
