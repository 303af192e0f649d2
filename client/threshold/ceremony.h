/* The relay of a ceremony (core/vault/member/ceremony.h). The relay
 * keeps no record: until a dealer votes nothing has changed, and from then on that dealer has all
 * that is needed to finish. */
#ifndef PL_CLIENT_THRESHOLD_CEREMONY_H
#define PL_CLIENT_THRESHOLD_CEREMONY_H

#include "client/hsm/round.h"
#include "threshold/membership.h"
#include "threshold/terms.h"

/* ---- ceremony.c ----------------------------------------------------------------------------- */

struct pl_party {
    struct pl_place place;
    unsigned member, dealer;
    uint8_t owner[32];
    bool lags;              /* it deals, and has missed a change of policy */
    uint8_t own_policy[32]; /* pl_policy_shared_sha256() of the policy that it then has */
    /* For a vault that lacks the key: its policy there, and any grant. */
    struct pl_span policy, grant;
};

/* The import offers of some vaults, with what their attested connections say about them. */
struct pl_party_offers {
    struct pl_round round; /* the caller may set deadline_ms, as and meanwhile */
    size_t n;
};
PL_CHECKED pl_err pl_party_offers_ask(struct pl_party_offers *o, struct pl_hsm *hsm,
                                      const struct pl_place *place, size_t n);
void pl_party_offers_free(struct pl_party_offers *o); /* leaves it zeroed */

struct pl_ceremony {
    /* Set by the caller. */
    struct pl_hsm *hsm;
    struct pl_crypto *crypto;
    struct pl_api_terms m; /* without participants, nonce, date and sharing */
    struct pl_party party[PL_PARTICIPANTS_MAX];
    size_t parties;
    struct pl_span membership;      /* that is replaced */
    struct pl_span imported;        /* the private key; empty unless this is an import */
    struct pl_hsm_options approved; /* the approvals, and the deadline of each step */
    enum pl_connect_as as;
    bool never_waits;               /* for votes that a slow vault withholds */
    bool kv;                        /* it generates a KV key */
    struct pl_party_offers *offers; /* that the first attempt takes over; may be NULL */
    struct pl_meanwhile while_opening;

    /* Results. Sets have one bit for each party. */
    struct pl_terms terms;
    uint64_t committed;
    size_t culprit; /* of a failure; `parties` if there is none */
    bool accused;   /* another party says that it has sent something wrong */
    bool opened;    /* every party has accepted the caller and the terms */
    struct pl_span statement[PL_PARTICIPANTS_MAX];

    struct pl_relay *relay;
};
void pl_ceremony_free(struct pl_ceremony *c);

/* Runs all steps once. It succeeds only if every member has committed. */
PL_CHECKED pl_err pl_ceremony_attempt(struct pl_ceremony *c);
struct pl_attempts;
/* pl_try_again() after that has failed, if new terms for the same parties may succeed. A reshare
 * must first survey again, because the attempt may have created members or got votes. */
bool pl_ceremony_try_again(const struct pl_ceremony *c, struct pl_attempts *attempts, pl_err *e);
/* Makes attempts with the same parties, for a new key or a rotation. */
PL_CHECKED pl_err pl_ceremony_run(struct pl_ceremony *c);
/* Whether the members of the last attempt have certified the membership with this digest. */
bool pl_ceremony_has_outcome(const struct pl_ceremony *c, const uint8_t digest[static 32]);
/* Continues an interrupted ceremony of this key from the proof that a participant has stored, at
 * the participants that are among `live`. The caller sets only hsm, crypto, approved, as and
 * never_waits. */
PL_CHECKED pl_err pl_ceremony_resume(struct pl_ceremony *c,
                                     const uint8_t handle[static PL_HANDLE_BYTES],
                                     const struct pl_place *live, size_t n, struct pl_span proof);
/* Sets m.participants as far as the parties say; they borrow from `out`. */
void pl_ceremony_list(struct pl_api_participant out[static PL_PARTICIPANTS_MAX],
                      struct pl_api_terms *m, const struct pl_ceremony *c);

/* ---- finish.c ------------------------------------------------------------------------------- */

struct pl_finishing {
    struct pl_hsm *hsm;
    struct pl_crypto *crypto;
    enum pl_connect_as as;
    unsigned deadline_ms;
    const uint8_t *handle;
    const struct pl_place *live; /* the vaults that have a copy of the key */
    size_t lives;
    bool never_waits;
};
/* pl_ceremony_resume() for each distinct proof that is not empty. The vaults judge the proofs, so
 * one that is forged or outdated does no harm. Only they can say whether a ceremony is now
 * finished. */
void pl_ceremony_finish(const struct pl_finishing *f, struct pl_spans proofs);

/* ---- import.c: this process as the only dealer ---------------------------------------------- */

struct pl_dealer;
/* Deals the key, and returns the encoded sharing, which borrows from *out. */
PL_CHECKED pl_err pl_dealer_new(struct pl_dealer **out, struct pl_span *out_sharing,
                                const struct pl_ceremony *c);
/* Appends a member's share, sealed to its offer. */
PL_CHECKED pl_err pl_dealer_seal(struct pl_wr *out, const struct pl_dealer *dealer,
                                 const struct pl_ceremony *c, struct pl_spans offers, size_t party);
void pl_dealer_free(struct pl_dealer *dealer);

#endif
