/* One dealer's message in a ceremony, which is msg1 of COCKTAIL-DKG:
 *
 *   k commitments || proof of possession || ephemeral key || n times (be64(length) || ciphertext)
 *
 * A ciphertext holds one member's share and payload. */
#ifndef PL_THRESHOLD_DEALING_H
#define PL_THRESHOLD_DEALING_H

#include "threshold/dkg.h"

/* The parts of a message, borrowed from it. */
struct pl_dealing {
    struct pl_span commitments, proof, ephemeral, ciphertext[PL_MEMBERS_MAX];
    struct pl_threshold_key sharing; /* the commitments, checked */
    struct pl_point ephemeral_key;   /* likewise */
};

/* The polynomial and the ephemeral key come from `stream`, which must be secret and must differ
 * whenever another argument does. `constant`, unless NULL, is the secret to be shared. */
PL_CHECKED pl_err pl_dealing_write(struct pl_wr *out, const struct pl_dkg *d,
                                   const struct pl_scalar *secret, const struct pl_scalar *constant,
                                   struct pl_span stream, struct pl_span payloads);

/* Checks the sizes, the points and the proof. */
PL_CHECKED pl_err pl_dealing_read(struct pl_dealing *out, const struct pl_dkg *d,
                                  struct pl_span in);

/* Decrypts and checks the part for out->share.member, adds it to that share, and copies the
 * payload. */
PL_CHECKED pl_err pl_dealing_open(struct pl_dkg_received *out, const struct pl_dkg *d,
                                  const struct pl_scalar *secret, unsigned dealer,
                                  const struct pl_dealing *dealing);

#endif
