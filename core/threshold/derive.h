/* Versions that each member derives by itself from an epoch's material. Whoever has k shares of the
 * epoch has all of them. docs/review/SOUNDNESS.md gives the conditions under which this is sound.
 */
#ifndef PL_THRESHOLD_DERIVE_H
#define PL_THRESHOLD_DERIVE_H

#include "threshold/threshold.h"

struct pl_derivation {
    const uint8_t *origin; /* the 32 bytes of the key's membership */
    uint32_t version;
};

/* An Ed25519 version adds a public scalar t to each share, and so tG to the public key:
 *
 *     t = SHA-512("pleiad share version 1" || origin || epoch's public key || be32(version)) mod L
 *
 * The other commitments stay as they are. `share` is secret, and is changed in place. */
void pl_derive_public_key(struct pl_point *out, const struct pl_point *epoch,
                          struct pl_derivation d);
void pl_derive_share(struct pl_scalar *share, const struct pl_point *epoch, struct pl_derivation d);

/* Replaces the secret seed of a subkey by
 *
 *     HMAC-SHA-256(seed, "pleiad subkey version 1" || origin || be32(version)) */
PL_CHECKED pl_err pl_derive_seed(struct pl_crypto *c, uint8_t seed[static PL_SHA256_BYTES],
                                 struct pl_derivation d);

#endif
