/* Diffie-Hellman on Curve25519, P-256 and P-384. */
#include "crypto/internal.h"

#include <sodium.h>
#include <string.h>

static void free_bn(BIGNUM **b) { BN_clear_free(*b); }
static void free_key(EC_KEY **k) { EC_KEY_free(*k); }
static void free_point(EC_POINT **p) { EC_POINT_free(*p); }

pl_err pl_x25519_public(uint8_t out[static PL_X25519_BYTES],
                        const uint8_t priv[static PL_X25519_BYTES])
{
    PL_REQUIRE(crypto_scalarmult_base(out, priv) == 0, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_x25519(uint8_t out[static PL_X25519_BYTES], const uint8_t priv[static PL_X25519_BYTES],
                 const uint8_t peer[static PL_X25519_BYTES])
{
    PL_REQUIRE(crypto_scalarmult(out, priv, peer) == 0, AGREE_PEER); /* it refuses a zero result */
    return PL_OK;
}

/* Both curves have prime order, so a point on the curve is in the right group. */
pl_err pl_ecdh(struct pl_crypto *c, uint8_t *out, struct pl_span priv, const uint8_t *peer)
{
    uint8_t encoded[1 + PL_P384_PUB_BYTES] = {POINT_CONVERSION_UNCOMPRESSED};
    PL_ASSERT(priv.n == PL_P256_PRIV_BYTES || priv.n == PL_P384_PRIV_BYTES);
    const EC_GROUP *group = priv.n == PL_P256_PRIV_BYTES ? pl_p256_group(c) : pl_p384_group(c);
    EC_POINT *point PL_CLEANUP(free_point) = group ? EC_POINT_new(group) : NULL;
    EC_KEY *key PL_CLEANUP(free_key) = EC_KEY_new();
    BIGNUM *d PL_CLEANUP(free_bn) = BN_secure_new();
    PL_REQUIRE(point && key && d && BN_bin2bn(priv.p, (int)priv.n, d), NO_MEMORY);
    BN_set_flags(d, BN_FLG_CONSTTIME);
    memcpy(encoded + 1, peer, 2 * priv.n);
    const bool valid = EC_POINT_oct2point(group, point, encoded, 1 + 2 * priv.n, c->bn) == 1 &&
                       EC_POINT_is_on_curve(group, point, c->bn) == 1;
    ERR_clear_error();
    PL_REQUIRE(valid, AGREE_PEER);
    PL_REQUIRE(EC_KEY_set_group(key, group) == 1 && EC_KEY_set_private_key(key, d) == 1 &&
                   ECDH_compute_key(out, priv.n, point, key, NULL) == (int)priv.n,
               CRYPTO_FAILED);
    return PL_OK;
}
