/* FROST(Ed25519, SHA-512) of RFC 9591, whose result is an ordinary Ed25519 signature.
 *
 * Each member commits to a nonce. The coordinator, who is not trusted, picks at least k commitments
 * and sends them with the message to those members. It then aggregates their signature shares. */
#ifndef PL_THRESHOLD_FROST_H
#define PL_THRESHOLD_FROST_H

#include "threshold/threshold.h"

enum { PL_FROST_COMMITMENT_BYTES = 2 * PL_POINT_BYTES, PL_FROST_SHARE_BYTES = PL_SCALAR_BYTES };

/* Secret. Signing more than once with a nonce reveals the member's share. Never copy or store one;
 * it must not survive a restart. A nonce of all zeros is spent. */
struct pl_frost_nonce {
    bool unused;
    struct pl_scalar hiding, binding;
    uint8_t commitment[PL_FROST_COMMITMENT_BYTES]; /* public: the answer in round one */
};

/* What the coordinator sends to every signer in round two. */
struct pl_frost_request {
    pl_member_set signers;
    struct pl_span commitments; /* concatenated, in ascending order of the signers */
    struct pl_span message;
};

/* What a signer returns in round two. */
struct pl_frost_answer {
    uint8_t share[PL_FROST_SHARE_BYTES];
    uint8_t group_commitment[PL_POINT_BYTES]; /* for pl_frost_combine() */
};

/* Round one (section 5.1). */
void pl_frost_commit(struct pl_frost_nonce *out, const struct pl_threshold_share *share,
                     const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);
/* The same for a signer that derives its nonce again in round two. `c` keeps recent commitments,
 * but no nonces, and may be NULL. */
void pl_frost_commit_kept(struct pl_crypto *c, struct pl_frost_nonce *out,
                          const struct pl_threshold_share *share,
                          const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);

/* Lets the coordinator pass over a member whose commitment the others would refuse
 * (GROUP_ELEMENT). */
PL_CHECKED pl_err pl_frost_check_commitment(struct pl_span commitment);

/* Moves a nonce and leaves `from` spent. Call this under the lock that guards `from`, and sign with
 * `to` outside it. */
void pl_frost_take_nonce(struct pl_frost_nonce *to, struct pl_frost_nonce *from);

/* Round two (section 5.2). Wipes the nonce, also on failure. THRESHOLD_NONCE if it was spent;
 * GROUP_ELEMENT for an invalid commitment; THRESHOLD_SIGNERS unless the request lists at least k
 * members of the key, among them this member with this nonce's commitment. */
PL_CHECKED pl_err pl_frost_sign(struct pl_frost_answer *out, struct pl_frost_nonce *nonce,
                                const struct pl_threshold_key *key,
                                const struct pl_threshold_share *share,
                                const struct pl_frost_request *request, enum pl_point_check check);

/* A cheap attempt at the signature: adds the signature shares, and takes the group commitment from
 * a signer instead of computing it. Returns whether the result verifies; if not, `out` is zero.
 * That says nothing about who is wrong, so call pl_frost_aggregate() next. */
PL_CHECKED bool pl_frost_combine(uint8_t out[static PL_ED25519_SIG_BYTES],
                                 const uint8_t group_commitment[static PL_POINT_BYTES],
                                 const struct pl_threshold_key *key,
                                 const struct pl_frost_request *request,
                                 const struct pl_span answers[static PL_MEMBERS_MAX]);

/* Aggregates the signature shares (section 5.3), and returns only a signature that verifies.
 * Otherwise it verifies each answer (section 5.4) and returns THRESHOLD_PART, with the senders of
 * the wrong ones in `faulty`. An invalid request fails as in pl_frost_sign(). */
PL_CHECKED pl_err pl_frost_aggregate(uint8_t out[static PL_ED25519_SIG_BYTES],
                                     pl_member_set *faulty, const struct pl_threshold_key *key,
                                     const struct pl_frost_request *request,
                                     const struct pl_span answers[static PL_MEMBERS_MAX]);

#endif
