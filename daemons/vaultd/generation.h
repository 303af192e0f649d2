/* The daemon's side of policy/team/generation.h: generation.c begins this vault's generations,
 * lines.c follows those of the others, and countersign.c and paired.c tie a witness's answers to
 * them. */
#ifndef PL_DAEMONS_VAULTD_GENERATION_H
#define PL_DAEMONS_VAULTD_GENERATION_H

#include "unlock.h"

/* ---- generation.c ---------------------------------------------------------------------------- */

/* After the replay: derives the keys of the root's generation, unless it needs a new one. */
PL_CHECKED pl_err generation_load(struct vaultd *vd);
/* After the first certificate, and before anything is served. Logs its error. */
PL_CHECKED pl_err generation_start(struct vaultd *vd);

/* Adopting a roster and beginning the generation that it calls for are one step under the state's
 * mutex. No request is therefore decided under the new roster and logged under an old secret. */
struct generation_job {
    struct vaultd *vd;
    struct pl_crypto *c;
    /* Private, and zeroed at first. */
    bool due, has_machine;
    uint8_t machine[32];
    struct pl_locked seal_key;
    struct pl_frozen *state;
};
/* Without the mutex: does what is slow or may fail, if `roster` calls for a generation. The roster
 * must not be adopted after an error. Call generation_end() in any case. */
PL_CHECKED pl_err generation_prepare(struct generation_job *job, const struct pl_roster *roster);
/* Under the mutex, once that roster is the newest. An error locks the log. */
PL_CHECKED pl_err generation_begin(struct generation_job *job);
void generation_end(struct generation_job *job);

/* ---- lines.c --------------------------------------------------------------------------------- */

PL_CHECKED pl_err lines_start(struct vaultd *vd);
void lines_stop(struct vaultd *vd);
void lines_wake(struct vaultd *vd); /* the roster or this vault's generation has changed */
/* Any thread, without the state's mutex. */
void lines_get(struct pl_vault_line *out, struct vaultd *vd, const uint8_t vault_id[static 32]);
void lines_suspect(struct vaultd *vd,
                   const uint8_t vault_id[static 32]); /* of having a newer one */
/* Under the state's mutex: makes the vaults of the roster and of the configuration known. */
PL_CHECKED pl_err lines_admit_present(struct vaultd *vd);
/* False if the log is no vault's. */
bool vault_of_log(uint8_t out_vault_id[static 32], const struct pl_note_key *log);

/* ---- countersign.c --------------------------------------------------------------------------- */

/* Ends the query of a vault that has a generation, and is followed by that generation's tag. */
#define GENERATION_QUERY "generation="

/* Tells a witness whether it knows the right key. It proves nothing, and is never 0. */
uint64_t generation_tag(const uint8_t key[static PL_P256_PUB_BYTES]);
/* Removes that from the query, and returns the tag, or 0. */
uint64_t countersign_asked(struct pl_span *query);
/* Appends a line to a witness's answer, if this vault has a generation. */
PL_CHECKED pl_err countersign(struct worker *w, struct pl_wr *answer);
/* Removes that line, and returns whether the witness's verified generation has signed the rest. */
bool countersigned(struct vaultd *vd, struct pl_crypto *c, const struct pl_note_key *witness,
                   struct pl_span *answer);

/* ---- paired.c -------------------------------------------------------------------------------- */

enum { PAIRED_MAC_BYTES = 32, PAIRED_QUERY_SIZE = 64 };
/* Follows the MAC in a query if the checkpoint will not be published, so that the witness may defer
 * its signature. Whoever adds or removes it on the way can only delay a round. */
#define PAIRED_PRIVATE "&private"

/* One request for a cosignature, at either end. The caller sets the first three members, and zeroes
 * the rest. Any thread may call these functions, without the state's mutex. They fail with
 * GENERATION_AWAITED, after which the requester asks again with signatures. */
struct pairing {
    struct vaultd *vd;
    struct pl_crypto *c;
    const struct pl_note_key *peer; /* the other vault's log */
    uint64_t tag;                   /* at the witness: of the generation that the query names */
    uint8_t question[PAIRED_MAC_BYTES];
};
PL_CHECKED pl_err paired_start(struct vaultd *vd);
/* Writes a query that authenticates the body and this vault's roster. */
PL_CHECKED pl_err paired_ask(char out_query[static PAIRED_QUERY_SIZE], struct pairing *p,
                             struct pl_span body);
bool paired_is_asked(struct pl_span query);
/* For such a query: the peer's verified generation has sent the body, and has this vault's roster.
 */
PL_CHECKED pl_err paired_check(struct pairing *p, struct pl_span query, struct pl_span body);
/* Appends a MAC that binds a cosignature to that question. */
PL_CHECKED pl_err paired_answer(struct pl_wr *answer, const struct pairing *p);
/* Removes that MAC, and returns whether it is right. */
bool paired_answered(const struct pairing *p, struct pl_span *answer);

#endif
