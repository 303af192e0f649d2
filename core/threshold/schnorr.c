#include "threshold/schnorr.h"
#include "threshold/internal.h"

#include <string.h>

static void challenge(struct pl_scalar *out, const struct pl_point *r,
                      const struct pl_point *public_key, struct pl_span message)
{
    pl_scalar_hash(out, PL_PARTS(PL_LIT("COCKTAIL-DKG-Ed25519-SHA512-H7"), PL_ARR(r->bytes),
                                 PL_ARR(public_key->bytes), message));
}

void pl_schnorr_sign(uint8_t out[static PL_SCHNORR_BYTES], const struct pl_scalar *secret,
                     struct pl_span message)
{
    struct pl_point public_key, r;
    PL_SECRET_SCALAR(nonce);
    PL_SECRET_SCALAR(z);
    pl_scalar_hash(&nonce, PL_PARTS(PL_LIT("COCKTAIL-DKG-Ed25519-SHA512-NONCE"),
                                    PL_ARR(secret->bytes), message));
    pl_point_base(&public_key, secret);
    pl_point_base(&r, &nonce);
    PL_ASSERT(!pl_point_is_identity(&r)); /* it would take a preimage of SHA-512 */
    challenge(&z, &r, &public_key, message);
    pl_scalar_mul(&z, &z, secret);
    pl_scalar_add(&z, &z, &nonce);
    memcpy(out, r.bytes, PL_POINT_BYTES);
    memcpy(out + PL_POINT_BYTES, z.bytes, PL_SCALAR_BYTES);
}

/* Compares R with z * B - c * P. That difference is the canonical encoding of a point of the group,
 * so R needs no check of its own except that it is not the identity. */
bool pl_schnorr_verify(const struct pl_point *public_key, struct pl_span message,
                       struct pl_span signature)
{
    const struct pl_scalar zero = pl_scalar_of(0);
    struct pl_point r, expected, product;
    struct pl_scalar z, c;
    if (signature.n != PL_SCHNORR_BYTES ||
        pl_scalar_read(&z, signature.p + PL_POINT_BYTES) != PL_OK)
        return false;
    memcpy(r.bytes, signature.p, PL_POINT_BYTES);
    challenge(&c, &r, public_key, message);
    pl_scalar_sub(&c, &zero, &c);
    pl_point_mul(&product, &c, public_key);
    pl_point_base(&expected, &z);
    pl_point_add(&expected, &expected, &product);
    return pl_point_eq(&r, &expected) && !pl_point_is_identity(&r);
}
