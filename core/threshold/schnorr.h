/* The Schnorr signatures of COCKTAIL-DKG, for its proofs of possession and certificates. Their
 * hashes have prefixes of their own, so none is a valid Ed25519 signature. */
#ifndef PL_THRESHOLD_SCHNORR_H
#define PL_THRESHOLD_SCHNORR_H

#include "crypto/edwards.h"

enum { PL_SCHNORR_BYTES = PL_POINT_BYTES + PL_SCALAR_BYTES };

void pl_schnorr_sign(uint8_t out[static PL_SCHNORR_BYTES], const struct pl_scalar *secret,
                     struct pl_span message);
PL_CHECKED bool pl_schnorr_verify(const struct pl_point *public_key, struct pl_span message,
                                  struct pl_span signature);

#endif
