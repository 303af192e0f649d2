/* X25519 (RFC 7748) in terms of the Edwards points of edwards.h. Unlike u-coordinates, those can be
 * added, which a key that exists only as shares needs. For a private key that gives the scalar x:
 *
 *     the public key is     pl_point_to_x25519(x * G)
 *     the shared secret is  pl_point_shared_secret(x * pl_point_of_peer(u))
 *
 * Safe from any thread. */
#ifndef PL_CRYPTO_MONTGOMERY_H
#define PL_CRYPTO_MONTGOMERY_H

#include "crypto/edwards.h"

/* The u-coordinate of a public point other than the identity. */
void pl_point_to_x25519(uint8_t out[static PL_X25519_BYTES], const struct pl_point *p);

/* Eight times the point with this u-coordinate and sign 0. It has order L, so multiplying it by a
 * scalar that is not clamped reveals no bits of that scalar. AGREE_PEER if `peer` is not 32 bytes
 * long, lies on the twist or has small order; NO_MEMORY. */
PL_CHECKED pl_err pl_point_of_peer(struct pl_point *out, struct pl_span peer);

/* The u-coordinate of one eighth of a secret point other than the identity. The caller clears the
 * stack afterwards. */
PL_CHECKED pl_err pl_point_shared_secret(uint8_t out[static PL_X25519_BYTES],
                                         const struct pl_point *p);

#endif
