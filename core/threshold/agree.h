/* X25519 with a shared private key, in one round: threshold ElGamal with Chaum-Pedersen proofs.
 *
 * Q is pl_point_of_peer(). Member i has the share x, whose verification share is Y, and answers
 *
 *     Z || c || s    where  Z = xQ  and  s = r - cx  for a secret nonce r,
 *                           c = SHA-512("pleiad agree 1" || T || rG || rQ) mod L,
 *                           T = the encoded sharing || u8(i) || Q || Z.
 *
 * The client recomputes c from sG + cY and sQ + cZ, and interpolates the members' Z. It checks
 * every proof, because nothing else could show that the shared secret is wrong. */
#ifndef PL_THRESHOLD_AGREE_H
#define PL_THRESHOLD_AGREE_H

#include "crypto/montgomery.h"
#include "threshold/threshold.h"

enum { PL_AGREE_PART_BYTES = PL_POINT_BYTES + 2 * PL_SCALAR_BYTES };

/* A member's answer, which is secret. `peer` comes from the member's own pl_point_of_peer(). */
void pl_agree_part(uint8_t out[static PL_AGREE_PART_BYTES], const struct pl_threshold_key *key,
                   const struct pl_threshold_share *share, const struct pl_point *peer,
                   const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);

/* What some members have answered. */
struct pl_agree_parts {
    pl_member_set members;
    struct pl_span part[PL_MEMBERS_MAX];
};

/* Computes the shared secret. THRESHOLD_FEW unless the parts are from at least k members of the
 * key; THRESHOLD_PART, with the senders of all wrong parts in `faulty`. `out` is zero on failure.
 */
PL_CHECKED pl_err pl_agree_combine(uint8_t out[static PL_X25519_BYTES], pl_member_set *faulty,
                                   const struct pl_threshold_key *key, const struct pl_point *peer,
                                   const struct pl_agree_parts *parts);

#endif
