/* The sharing of a threshold P-256 key, which is a line: member i has the share f0 + i * f1 of the
 * key f0. Each two members also have a pair key. docs/review/protocols/ecdsa.md is the
 * specification.
 *
 * The conventions of threshold.h apply, and each function can also return CRYPTO_FAILED. */
#ifndef PL_THRESHOLD_ECDSA_SHARING_H
#define PL_THRESHOLD_ECDSA_SHARING_H

#include "crypto/p256_math.h"
#include "threshold/threshold.h"

enum {
    PL_ECDSA_THRESHOLD = 2, /* so many shares determine the key */
    PL_ECDSA_SIGNERS = 3,
    PL_ECDSA_MEMBERS_MAX = 8,
    PL_ECDSA_PAIR_KEY_BYTES = PL_SHA256_BYTES,
    PL_ECDSA_PROMISE_BYTES = PL_SHA256_BYTES,
};

/* Secret. */
struct pl_ecdsa_line {
    struct pl_p256_scalar coefficient[PL_ECDSA_THRESHOLD];
};
/* A line's coefficients times G. For a key's line, the first point is the public key. */
struct pl_ecdsa_points {
    struct pl_p256_point point[PL_ECDSA_THRESHOLD];
};

/* A member's secret for one epoch is its share, followed by its pair key with each other member
 * that is present, in ascending order. A vacancy has no pair key. */
static inline size_t pl_ecdsa_secret_bytes(unsigned present)
{
    return sizeof(struct pl_p256_scalar) + (size_t)(present - 1) * PL_ECDSA_PAIR_KEY_BYTES;
}

/* Writes 32 pseudorandom bytes that are independent for each counter. */
typedef pl_err pl_ecdsa_candidate(uint8_t out[static PL_P256_PRIV_BYTES], uint8_t counter,
                                  const void *arg);
/* Takes the first candidate, from counter 0 on, that lies between 1 and q - 1. */
PL_CHECKED pl_err pl_ecdsa_derive_scalar(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                         pl_ecdsa_candidate *candidate, const void *arg);

/* ---- Dealing -------------------------------------------------------------------------------- */

/* The line of an imported key. KEY_VALUE unless the key lies between 1 and q - 1. */
PL_CHECKED pl_err pl_ecdsa_line_of_key(struct pl_p256_math *m, struct pl_ecdsa_line *out,
                                       const uint8_t key[static PL_P256_PRIV_BYTES],
                                       const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);
PL_CHECKED pl_err pl_ecdsa_line_points(struct pl_p256_math *m, struct pl_ecdsa_points *out,
                                       const struct pl_ecdsa_line *line);
PL_CHECKED pl_err pl_ecdsa_line_share(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                      const struct pl_ecdsa_line *line, unsigned member);
/* What a dealer of a new epoch commits to before it sees another dealer's points. */
PL_CHECKED pl_err pl_ecdsa_promise(uint8_t out[static PL_ECDSA_PROMISE_BYTES],
                                   const uint8_t terms_sha256[static PL_SHA256_BYTES],
                                   unsigned dealer, const struct pl_ecdsa_points *points);

/* ---- Receiving ------------------------------------------------------------------------------ */

/* Secret. What one member has of a line: a dealer's line, or the sum of all dealers' lines. */
struct pl_ecdsa_share {
    struct pl_ecdsa_points points;
    struct pl_p256_scalar secret;
};

/* DKG_SHARE unless both points are on the curve, and the secret lies between 1 and q - 1 and is
 * this member's share of their line. */
PL_CHECKED pl_err pl_ecdsa_share_check(struct pl_p256_math *m, const struct pl_ecdsa_share *share,
                                       unsigned member);
/* In a reshare: checks that the dealer's line passes on its share of the line `old` (RESHARE_KEY),
 * and multiplies the points and the secret by that dealer's Lagrange coefficient. */
PL_CHECKED pl_err pl_ecdsa_share_weigh(struct pl_p256_math *m, struct pl_ecdsa_share *share,
                                       const struct pl_ecdsa_points *old, pl_member_set dealers,
                                       unsigned dealer);
/* GROUP_ELEMENT if a point of the sum is the identity. */
PL_CHECKED pl_err pl_ecdsa_share_add(struct pl_p256_math *m, struct pl_ecdsa_share *sum,
                                     const struct pl_ecdsa_share *share);

/* The pair key of two members for one run of a ceremony, from their X25519 secret. */
PL_CHECKED pl_err pl_ecdsa_pair_key(uint8_t out[static PL_ECDSA_PAIR_KEY_BYTES],
                                    const uint8_t agreed[static PL_X25519_BYTES],
                                    const uint8_t ceremony_id[static PL_SHA256_BYTES], uint32_t run,
                                    unsigned member, unsigned other);

/* The encoding of a sharing is k and n, one byte each, and then the two points. */
enum { PL_ECDSA_SHARING_BYTES = 2 + sizeof(struct pl_ecdsa_points) };
void pl_ecdsa_sharing_write(struct pl_wr *w, unsigned n, struct pl_span points);

#endif
