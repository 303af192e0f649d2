/* Three members of a P-256 key make an ordinary ECDSA signature, through a client that they do not
 * trust. docs/review/protocols/ecdsa.md is the specification, and gives the names that are used
 * here.
 *
 * A signer's functions are deterministic. The vault must still compute round 3 only once for each
 * salt, because two answers of which one has a fault reveal secrets.
 *
 * The conventions of threshold.h apply, and each function can also return NO_MEMORY or
 * CRYPTO_FAILED. The messages are structs of bytes, which are sent as they are. */
#ifndef PL_THRESHOLD_ECDSA_H
#define PL_THRESHOLD_ECDSA_H

#include "threshold/ecdsa_sharing.h"

enum {
    PL_ECDSA_SALT_BYTES = 32,
    PL_ECDSA_TAG_BYTES = PL_SHA256_BYTES,
    PL_ECDSA_OTHERS = PL_ECDSA_SIGNERS - 1,
};

/* What rounds 2 and 3 have in common. */
struct pl_ecdsa_request {
    uint8_t digest[PL_SHA256_BYTES];
    pl_member_set signers;
    uint8_t salt[PL_ECDSA_SIGNERS][PL_ECDSA_SALT_BYTES]; /* in ascending order of the signers */
};

/* The answer in round 2: A(l) and its tag, for both other signers l in ascending order. */
struct pl_ecdsa_tagged_points {
    struct {
        struct pl_p256_point point;
        uint8_t tag[PL_ECDSA_TAG_BYTES];
    } to[PL_ECDSA_OTHERS];
};
/* What signer i gets in round 3: A(i), and its tags in ascending order of their senders. */
struct pl_ecdsa_relayed {
    struct pl_p256_point point;
    uint8_t tag[PL_ECDSA_OTHERS][PL_ECDSA_TAG_BYTES];
};
/* The answer in round 3. */
struct pl_ecdsa_part {
    struct pl_p256_scalar u, w;
};

/* ---- A signer ------------------------------------------------------------------------------- */

/* One version of the key, as a member's own record has it. */
struct pl_ecdsa_member {
    unsigned number;
    unsigned present;      /* the key's members, without its vacancies */
    const uint8_t *origin; /* the 32 bytes of the key's membership */
    uint32_t version;
    struct pl_span points; /* C0 and C1 */
    struct pl_span secret; /* see pl_ecdsa_secret_bytes() */
};

/* Finds a member's position among the signers, which is that of its salt. THRESHOLD_SIGNERS unless
 * the signers are three of the members that are present, and include this one. */
PL_CHECKED pl_err pl_ecdsa_position(size_t *out, pl_member_set signers, unsigned member,
                                    unsigned present);

/* Round 2. The errors of pl_ecdsa_position(), or THRESHOLD_SHARE for a record of another size. */
PL_CHECKED pl_err pl_ecdsa_tag_points(struct pl_crypto *c, struct pl_ecdsa_tagged_points *out,
                                      const struct pl_ecdsa_member *member,
                                      const struct pl_ecdsa_request *request);
/* Round 3. The same errors, THRESHOLD_TAG unless both tags are right, or GROUP_ELEMENT if the point
 * gives no r. `out` is zero on failure. */
PL_CHECKED pl_err pl_ecdsa_sign_part(struct pl_crypto *c, struct pl_ecdsa_part *out,
                                     const struct pl_ecdsa_member *member,
                                     const struct pl_ecdsa_request *request,
                                     const struct pl_ecdsa_relayed *relayed);

/* ---- The client --------------------------------------------------------------------------------
 *
 * The request has three signers, and arrays are in their ascending order. */

/* What follows from the answers of round 2. */
struct pl_ecdsa_relay {
    struct pl_ecdsa_relayed to[PL_ECDSA_SIGNERS];
    struct pl_p256_scalar r;
};

/* Compares the two copies of each point, and computes r. On THRESHOLD_PART, `suspects` has the two
 * signers whose copies differ, or else all three. */
PL_CHECKED pl_err pl_ecdsa_relay_points(struct pl_crypto *c, struct pl_ecdsa_relay *out,
                                        pl_member_set *suspects, pl_member_set signers,
                                        const struct pl_ecdsa_tagged_points *answers);
/* Returns r and the smaller s, and only if they verify. THRESHOLD_PART otherwise, of which any
 * signer may be the cause. */
PL_CHECKED pl_err pl_ecdsa_combine(struct pl_crypto *c, uint8_t out[static PL_P256_SIG_BYTES],
                                   const uint8_t public_key[static PL_P256_PUB_BYTES],
                                   const struct pl_ecdsa_request *request,
                                   const struct pl_p256_scalar *r,
                                   const struct pl_ecdsa_part *parts);

#endif
