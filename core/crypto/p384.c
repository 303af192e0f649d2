/* ECDSA signing on P-384, for simulated hardware only: no vault key is of this type. */
#include "crypto/internal.h"

#include <string.h>

enum { SCALAR = 48 };

static void free_bn(BIGNUM **b) { BN_clear_free(*b); }
static void free_point(EC_POINT **p) { EC_POINT_free(*p); }
static void free_key(EC_KEY **k) { EC_KEY_free(*k); }
static void free_sig(ECDSA_SIG **s) { ECDSA_SIG_free(*s); }

/* FIPS 186-5 A.2.1: d = (c mod (n - 1)) + 1. */
static pl_err set_private(struct pl_crypto *c, EC_KEY *key, const uint8_t *seed)
{
    PL_REQUIRE(key, NO_MEMORY);
    BIGNUM *d PL_CLEANUP(free_bn) = BN_bin2bn(seed, PL_P384_SEED_BYTES, NULL);
    BIGNUM *limit PL_CLEANUP(free_bn) = BN_dup(EC_GROUP_get0_order(EC_KEY_get0_group(key)));
    PL_REQUIRE(d && limit, NO_MEMORY);
    BN_set_flags(d, BN_FLG_CONSTTIME);
    PL_REQUIRE(BN_sub_word(limit, 1) == 1 && BN_mod(d, d, limit, c->bn) == 1 &&
                   BN_add_word(d, 1) == 1 && EC_KEY_set_private_key(key, d) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_p384_spki(struct pl_crypto *c, uint8_t out[static PL_P384_SPKI_BYTES],
                    const uint8_t seed[static PL_P384_SEED_BYTES])
{
    enum { POINT = 1 + 2 * SCALAR };
    const struct pl_span prefix = PL_LIT(PL_P384_SPKI_PREFIX);
    EC_KEY *key PL_CLEANUP(free_key) = EC_KEY_new_by_curve_name(NID_secp384r1);
    PL_TRY(set_private(c, key, seed));
    const EC_GROUP *group = EC_KEY_get0_group(key);
    EC_POINT *q PL_CLEANUP(free_point) = EC_POINT_new(group);
    PL_REQUIRE(q && EC_POINT_mul(group, q, EC_KEY_get0_private_key(key), NULL, NULL, c->bn) == 1,
               CRYPTO_FAILED);
    memcpy(out, prefix.p, prefix.n);
    PL_REQUIRE(EC_POINT_point2oct(group, q, POINT_CONVERSION_UNCOMPRESSED,
                                  out + PL_P384_SPKI_BYTES - POINT, POINT, c->bn) == POINT,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_p384_sign(struct pl_crypto *c, uint8_t out[static PL_P384_SIG_BYTES],
                    const uint8_t seed[static PL_P384_SEED_BYTES], struct pl_span message)
{
    uint8_t digest[PL_SHA384_BYTES];
    EC_KEY *key PL_CLEANUP(free_key) = EC_KEY_new_by_curve_name(NID_secp384r1);
    PL_TRY(set_private(c, key, seed));
    PL_TRY(pl_sha384(c, digest, &message, 1));
    ECDSA_SIG *sig PL_CLEANUP(free_sig) = ECDSA_do_sign(digest, sizeof(digest), key);
    PL_REQUIRE(sig && BN_bn2binpad(ECDSA_SIG_get0_r(sig), out, SCALAR) == SCALAR &&
                   BN_bn2binpad(ECDSA_SIG_get0_s(sig), out + SCALAR, SCALAR) == SCALAR,
               CRYPTO_FAILED);
    return PL_OK;
}
