/* The ceremony that generates a threshold key, COCKTAIL(Ed25519, SHA-512) of c2sp.org/cocktail-dkg
 * 0.2, and the same ceremony as a reshare. The relay between the participants is not trusted.
 *
 *   1. Each participant makes a key for this ceremony, and signs the public half with its identity.
 *   2. Each verifies the others' signatures, and calls pl_dkg_start() with the approved terms.
 *   3. Each dealer calls pl_dkg_deal(), and the relay hands all dealings to everyone.
 *   4. Each member calls pl_dkg_receive() and makes its share durable. Anyone else calls
 *      pl_dkg_review().
 *   5. Each member certifies what it has seen. Vaults do that with their attestation keys, in place
 *      of the specification's last round. Only when all have certified the same may new shares be
 *      used, or old ones erased. Wipe the ceremony key then, or on abort: it decrypts the member's
 *      new share.
 *
 * In a generation, the members are the dealers. In a reshare, which keeps the public key, the
 * dealers are members of the old sharing and go by their old numbers. One vault may have both
 * roles, with one ceremony key.
 *
 * `faulty` receives the first participant whose message is wrong, or nobody. Dealings are not
 * signed as a whole, so the relay may have altered the message; blame is no proof to a third
 * party. */
#ifndef PL_THRESHOLD_DKG_H
#define PL_THRESHOLD_DKG_H

#include "threshold/threshold.h"

enum {
    PL_DKG_PAYLOAD_MAX = 512,
    PL_DKG_EXTENSION_MAX = 64,
    PL_DKG_TRANSCRIPT_MAX =
        128 + PL_DKG_EXTENSION_MAX + PL_MEMBERS_MAX * ((PL_MEMBERS_MAX + 2) * PL_POINT_BYTES + 64),
};

struct pl_dkg_terms {
    /* Unique to the ceremony. It should cover all else that the participants must agree on, such as
     * the key's id, its generation and their identities. */
    struct pl_span session;
    unsigned k, n;
    uint8_t member_key[PL_MEMBERS_MAX][PL_POINT_BYTES]; /* public ceremony keys */
    size_t payload_bytes; /* of a further secret that each dealer sends to each member; may be 0 */
    enum pl_point_check point_check; /* this participant's own choice */

    /* For a reshare; otherwise zero. A dealer takes `old` from its own state. A new member must
     * learn it from the dealers, not from the relay. */
    const struct pl_threshold_key *old;
    pl_member_set dealers;
    uint8_t dealer_key[PL_MEMBERS_MAX][PL_POINT_BYTES];
    bool owners_approved; /* k dealers suffice, although the absent members may still sign */
};

/* One participant's view of a ceremony. It holds no secret and no pointer. */
struct pl_dkg {
    unsigned k, n;
    size_t payload_bytes;
    enum pl_point_check point_check;
    pl_member_set dealers;
    struct pl_point member_key[PL_MEMBERS_MAX], dealer_key[PL_MEMBERS_MAX];
    struct pl_threshold_key old; /* k is 0 in a generation */
    uint8_t context[PL_SHA512_BYTES];
    /* Set once the dealings are accepted. */
    struct pl_threshold_key key;
    size_t transcript_bytes;
    uint8_t transcript[PL_DKG_TRANSCRIPT_MAX];
};

/* What the relay hands to everyone in step 3. */
struct pl_dkg_dealings {
    struct pl_span dealing[PL_MEMBERS_MAX];
    struct pl_span extension; /* a further value for all to certify; may be empty */
};

/* Secret. */
struct pl_dkg_received {
    struct pl_threshold_share share;
    uint8_t payload[PL_MEMBERS_MAX][PL_DKG_PAYLOAD_MAX]; /* from each dealer */
};

void pl_dkg_ceremony_key(struct pl_scalar *secret, struct pl_point *public_key,
                         const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);

/* The number of dealers that a reshare needs: k, so that they know the key; n - k + 1, so that the
 * others cannot sign; and a majority, so that there is no second reshare. This holds only if each
 * dealer records a single successor and then refuses its old share. */
unsigned pl_reshare_quorum(const struct pl_threshold_key *old);

/* Checks the terms: THRESHOLD_PARAMS, RESHARE_QUORUM, GROUP_ELEMENT, or DKG_MEMBERS for a repeated
 * key or an unknown dealer. */
PL_CHECKED pl_err pl_dkg_start(struct pl_dkg *out, const struct pl_dkg_terms *terms);

size_t pl_dkg_dealing_bytes(const struct pl_dkg *d);

/* Appends this dealer's dealing; the same arguments give the same bytes. `old_share` is NULL in a
 * generation. `payloads` has payload_bytes for each member, in order. DKG_MEMBERS if `secret` is no
 * dealer's ceremony key, THRESHOLD_SHARE if `old_share` is not that dealer's, or NO_SPACE. */
PL_CHECKED pl_err pl_dkg_deal(struct pl_wr *out, const struct pl_dkg *d,
                              const struct pl_scalar *secret,
                              const struct pl_threshold_share *old_share, struct pl_span payloads);

/* Checks all that is public in the dealings, and sets the key and the transcript: DKG_DEALING,
 * GROUP_ELEMENT, DKG_PROOF or RESHARE_KEY. Once set, they never change (DKG_TRANSCRIPT), so keep
 * `d` as long as the ceremony key. */
PL_CHECKED pl_err pl_dkg_review(struct pl_dkg *d, pl_member_set *faulty,
                                const struct pl_dkg_dealings *in);

/* pl_dkg_review(), then decrypts and checks this member's part of each dealing: DKG_SHARE, or
 * DKG_MEMBERS if `secret` is no member's ceremony key. `out` is zero on failure. */
PL_CHECKED pl_err pl_dkg_receive(struct pl_dkg_received *out, struct pl_dkg *d,
                                 pl_member_set *faulty, const struct pl_scalar *secret,
                                 const struct pl_dkg_dealings *in);

#endif
