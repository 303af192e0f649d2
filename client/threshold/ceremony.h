/* The relay of a ceremony (core/vault/member/ceremony.h), and the choice of its members. The relay
 * keeps no record: until a dealer votes nothing has changed, and from then on that dealer has all
 * that is needed to finish. */
#ifndef PL_CLIENT_THRESHOLD_CEREMONY_H
#define PL_CLIENT_THRESHOLD_CEREMONY_H

#include "client/threshold/joint.h"
#include "threshold/membership.h"
#include "threshold/terms.h"

/* ---- ceremony.c ----------------------------------------------------------------------------- */

struct pl_party {
    struct pl_place place;
    unsigned member, dealer;
    uint8_t owner[32];
    /* For a vault that lacks the key: its policy there, and any grant. */
    struct pl_span policy, grant;
};

struct pl_ceremony {
    /* Set by the caller. */
    struct pl_hsm *hsm;
    struct pl_crypto *crypto;
    struct pl_api_terms m; /* without participants, nonce, date and sharing */
    struct pl_party party[PL_PARTICIPANTS_MAX];
    size_t parties;
    struct pl_span membership;      /* that is replaced */
    const uint8_t *seed;            /* of an imported key */
    struct pl_hsm_options approved; /* the approvals, and the deadline of each step */
    enum pl_connect_as as;

    /* Results. Sets have one bit for each party. */
    struct pl_terms terms;
    uint64_t committed;
    size_t culprit; /* of a failure; `parties` if there is none */
    bool accused;   /* another party says that it has sent something wrong */
    struct pl_span statement[PL_PARTICIPANTS_MAX];

    struct pl_relay *relay;
};
void pl_ceremony_free(struct pl_ceremony *c);

/* Runs all steps. It succeeds only if every member has committed. */
PL_CHECKED pl_err pl_ceremony_run(struct pl_ceremony *c);
/* Goes on from the proof that a participant has stored, at those that the run or the plan knows. */
PL_CHECKED pl_err pl_ceremony_resume(const struct pl_custody *custody, struct pl_span proof);
/* Sets m.participants as far as the parties say; they borrow from `out`. */
void pl_ceremony_list(struct pl_api_participant out[static PL_PARTICIPANTS_MAX],
                      struct pl_api_terms *m, const struct pl_ceremony *c);

/* ---- import.c: this process as the only dealer ---------------------------------------------- */

struct pl_dealer;
/* Deals the key, and returns the encoded sharing, which borrows from *out. */
PL_CHECKED pl_err pl_dealer_new(struct pl_dealer **out, struct pl_span *out_sharing,
                                const uint8_t *seed, unsigned k, unsigned n);
/* Appends a member's share, sealed to its offer. */
PL_CHECKED pl_err pl_dealer_seal(struct pl_wr *out, const struct pl_dealer *dealer,
                                 const struct pl_ceremony *c, struct pl_spans offers, size_t party);
void pl_dealer_free(struct pl_dealer *dealer);

/* ---- selection.c ---------------------------------------------------------------------------- */

/* Vaults of a probed run, each on a machine of its own. */
struct pl_selection {
    const struct pl_run *run;
    size_t place[PL_MEMBERS_MAX], n; /* indices of the run's places */
};
bool pl_selection_admits(const struct pl_selection *s, size_t place);
/* Adds candidates, in their order, until there are n. Those of a further vendor come first while
 * there are too few vendors. SPLIT_FEW, explained. */
PL_CHECKED pl_err pl_selection_fill(struct pl_selection *s, const size_t *candidate,
                                    size_t candidates, size_t n, size_t vendors);
/* UNLOCK_THRESHOLD if fewer than k vaults can open the others' roots. */
PL_CHECKED pl_err pl_selection_check_threshold(const struct pl_selection *s, struct pl_crypto *c,
                                               size_t k);

/* ---- members.c: the members as the vaults have them ----------------------------------------- */

struct pl_members_view {
    struct pl_wr text;
    struct pl_membership m;
    uint8_t digest[32];
    /* The copy that has each member's share, or NULL. Valid until the plan changes. */
    struct pl_copy *copy[PL_MEMBERS_MAX];
};
void pl_members_view_free(struct pl_members_view *v);
/* After a survey: reads the newest membership that k vaults confirm. */
PL_CHECKED pl_err pl_members_read(struct pl_members_view *out, struct pl_custody *c);
/* After a survey: finishes any ceremony for which a dealer has voted, and surveys again. */
PL_CHECKED pl_err pl_members_finish(bool *out_resumed, struct pl_custody *c);
/* Makes the descriptor name these members, if all of them answer, and then surveys again. */
PL_CHECKED pl_err pl_members_adopt(bool *out_changed, struct pl_custody *c,
                                   const struct pl_members_view *v);
/* Reads the files and asks the vaults again. */
PL_CHECKED pl_err pl_members_survey(struct pl_custody *c);

#endif
