/* All participants of a ceremony or a signature, step by step, so that a test can act as the relay
 * between the steps. Entropy is deterministic and never repeats within a process. */
#ifndef PL_TESTS_THRESHOLD_CEREMONY_H
#define PL_TESTS_THRESHOLD_CEREMONY_H

#include "test.h"
#include "threshold/dkg.h"
#include "threshold/frost.h"
#include "threshold/internal.h"
#include "threshold/schnorr.h"

struct group {
    struct pl_threshold_key key;
    struct pl_threshold_share share[PL_MEMBERS_MAX];
};

struct signing {
    struct pl_frost_nonce nonce[PL_MEMBERS_MAX];
    uint8_t commitments[PL_MEMBERS_MAX * PL_FROST_COMMITMENT_BYTES];
    struct pl_frost_request request;
    enum pl_point_check check;
    struct pl_frost_answer answer[PL_MEMBERS_MAX];
    struct pl_span answers[PL_MEMBERS_MAX];
};

struct ceremony {
    const struct group *old;
    uint8_t session[16];
    struct pl_dkg_terms terms;
    struct pl_scalar member_secret[PL_MEMBERS_MAX], dealer_secret[PL_MEMBERS_MAX];
    struct pl_dkg started; /* the view of a participant that has seen no dealing */
    uint8_t dealing[PL_MEMBERS_MAX][2048];
    struct pl_dkg_dealings dealings;
    uint8_t signature[PL_MEMBERS_MAX][PL_SCHNORR_BYTES];
    struct pl_span signatures[PL_MEMBERS_MAX];
};

const uint8_t *fresh_entropy(void); /* valid until the next call */
/* Adds the point of order 2, which libsodium's check misses without the fix for CVE-2025-69277. */
void add_order_2(uint8_t point[static PL_POINT_BYTES]);

void group_deal(struct group *g, unsigned k, unsigned n);
void signing_commit(struct signing *s, const struct group *g, pl_member_set signers);
pl_err signing_answer(struct signing *s, const struct group *g);
/* Both rounds, and verification as ordinary Ed25519. */
pl_err group_sign(const struct group *g, pl_member_set signers);

/* Makes the terms of a generation, or of a reshare of `old` by `dealers`. */
void ceremony_plan(struct ceremony *c, unsigned k, unsigned n, const struct group *old,
                   pl_member_set dealers);
pl_err ceremony_deal(struct ceremony *c);
/* Replaces a dealing with one that is made for `view` and shares `constant`. */
void ceremony_forge(struct ceremony *c, unsigned dealer, const struct pl_dkg *view,
                    const struct pl_scalar *constant);
pl_err ceremony_receive(const struct ceremony *c, unsigned member, pl_member_set *faulty);
/* Every member receives and certifies, and an observer checks the certificate. */
pl_err ceremony_complete(struct ceremony *c, struct group *out);

/* The last round of COCKTAIL-DKG, which its published vectors cover and vaults do not use. */

/* Signs the transcript. DKG_TRANSCRIPT if there is none, THRESHOLD_SHARE unless `share` is the new
 * share of the member whose ceremony key is `secret`. */
PL_CHECKED pl_err cocktail_certify(uint8_t out[static PL_SCHNORR_BYTES], const struct pl_dkg *d,
                                   const struct pl_scalar *secret,
                                   const struct pl_threshold_share *share);

/* Returns the new key if all n members signed this transcript; otherwise DKG_CERTIFICATE or
 * DKG_TRANSCRIPT. The terms, dealings and signatures let anyone repeat this check later. */
PL_CHECKED pl_err cocktail_finish(struct pl_threshold_key *out, pl_member_set *faulty,
                                  const struct pl_dkg *d,
                                  const struct pl_span signatures[static PL_MEMBERS_MAX]);

#endif
