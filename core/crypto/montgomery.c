#include "crypto/montgomery.h"

#include <openssl/bn.h>
#include <sodium.h>
#include <string.h>

void pl_point_to_x25519(uint8_t out[static PL_X25519_BYTES], const struct pl_point *p)
{
    PL_ASSERT(crypto_sign_ed25519_pk_to_curve25519(out, p->bytes) == 0);
}

/* Replaces u by y = (u - 1) / (u + 1), both in little endian (RFC 7748, section 4.1). */
static pl_err map_to_edwards_vartime(uint8_t coordinate[static PL_POINT_BYTES], BN_CTX *ctx)
{
    BIGNUM *prime = BN_CTX_get(ctx), *u = BN_CTX_get(ctx), *above = BN_CTX_get(ctx),
           *below = BN_CTX_get(ctx), *y = BN_CTX_get(ctx);
    PL_REQUIRE(y && BN_set_bit(prime, 255) && BN_sub_word(prime, 19) &&
                   BN_lebin2bn(coordinate, PL_POINT_BYTES, u) &&
                   BN_mod_sub(above, u, BN_value_one(), prime, ctx) &&
                   BN_mod_add(below, u, BN_value_one(), prime, ctx),
               NO_MEMORY);
    PL_REQUIRE(!BN_is_zero(below), AGREE_PEER);
    PL_REQUIRE(BN_mod_inverse(y, below, prime, ctx) && BN_mod_mul(y, y, above, prime, ctx) &&
                   BN_bn2lebinpad(y, coordinate, PL_POINT_BYTES) == PL_POINT_BYTES,
               NO_MEMORY);
    return PL_OK;
}

pl_err pl_point_of_peer(struct pl_point *out, struct pl_span peer)
{
    uint8_t p[PL_POINT_BYTES];
    PL_REQUIRE(peer.n == sizeof(p), AGREE_PEER);
    memcpy(p, peer.p, sizeof(p));
    p[PL_POINT_BYTES - 1] &= 0x7f; /* RFC 7748, section 5 */
    BN_CTX *ctx = BN_CTX_new();
    PL_REQUIRE(ctx, NO_MEMORY);
    BN_CTX_start(ctx);
    const pl_err e = map_to_edwards_vartime(p, ctx);
    BN_CTX_end(ctx);
    BN_CTX_free(ctx);
    PL_TRY(e);
    for (unsigned i = 0; i < 3; i++) /* the first addition refuses a point of the twist */
        PL_REQUIRE(crypto_core_ed25519_add(p, p, p) == 0, AGREE_PEER);
    PL_REQUIRE(pl_point_read(out, p) == PL_OK, AGREE_PEER);
    return PL_OK;
}

/* libsodium converts points in variable time, so it gets P / 8b for a secret factor b. X25519 then
 * multiplies the converted point by b in constant time. */
pl_err pl_point_shared_secret(uint8_t out[static PL_X25519_BYTES], const struct pl_point *p)
{
    const struct pl_span parts[] = {PL_LIT("pleiad agree blinding 1"), PL_ARR(p->bytes)};
    const struct pl_scalar eight = pl_scalar_of(8);
    uint8_t u[PL_X25519_BYTES];
    struct pl_point blinded;
    PL_SECRET_SCALAR(blinding_key);
    PL_SECRET_SCALAR(factor);
    pl_scalar_hash(&blinding_key, parts, 2);
    pl_scalar_clamp(&factor, blinding_key.bytes);
    pl_scalar_mul(&factor, &factor, &eight);
    pl_scalar_invert(&factor, &factor);
    pl_point_mul(&blinded, &factor, p);
    pl_ct_declassify(&blinded, sizeof(blinded)); /* a random point to anyone who lacks P */
    pl_point_to_x25519(u, &blinded);
    return pl_x25519(out, blinding_key.bytes, u);
}
