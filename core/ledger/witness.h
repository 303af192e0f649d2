/* Witnesses: whoever signs that a log only grew (C2SP tlog-witness), what they remember, how many
 * of them it takes, and what time their signatures prove. Pure: whoever calls stores and sends.
 *
 * A witness, for each POST add-checkpoint:
 *
 *     pl_witness_read(&r, body)                             400
 *     log = what it keeps of the log r.checkpoint.origin     none: 404
 *     pl_witness_judge(c, &next, log, &r, now)               400, 403, 409, 422
 *     *log = next, made durable, if *log is still what was judged
 *     pl_witness_page(&page, log, key, seed, &r)             200: the page's last line
 *
 * The log, for each answer: pl_note_verify of its own text with the answer as lines, and with the
 * key of that witness alone, so that no witness spoils another's. What is valid it keeps, for its
 * round and for the head that it publishes (pl_note_put).
 *
 * Errors are told by pl_witness_refuse. Only what is kept can be signed, so a witness that has not
 * stored a head cannot cosign it.
 */
#ifndef PL_LEDGER_WITNESS_H
#define PL_LEDGER_WITNESS_H

#include "ledger/note.h"

enum {
    PL_WITNESSES_MAX = 32,
    PL_LOG_KEYS_MAX = 4,
    PL_WITNESS_SKEW_S = 60, /* how wrong an honest witness's clock may be */
};

/* ---- the witness ---------------------------------------------------------------------------- */

struct pl_witness_request {
    uint64_t old;
    struct pl_proof proof;
    struct pl_note note;
    struct pl_checkpoint checkpoint; /* what the note says */
};
/* Borrows body. WITNESS_FORM, NOTE_FORM. */
PL_CHECKED pl_err pl_witness_read(struct pl_witness_request *out, struct pl_span body);
/* `note`: the signed checkpoint. */
void pl_witness_write(struct pl_wr *w, uint64_t old, const struct pl_proof *proof,
                      struct pl_span note);

/* One log, as a witness keeps it. */
struct pl_witnessed {
    struct pl_span origin;
    const struct pl_note_key *keys; /* the log's; one of them must have signed */
    size_t keys_n;                  /* at most PL_LOG_KEYS_MAX (asserted) */
    /* A signature line of the request that the caller has verified with a key of the log that is
     * not Ed25519. It counts like a signature by one of `keys`. Usually empty. */
    struct pl_span verified_line;
    struct pl_head head; /* cosigned last; zeroed: none yet */
    uint64_t time_s;     /* when */
};

/* What a witness signs as the time that its clock says, if the last was this: it goes back by no
 * little; by more than PL_WITNESS_SKEW_S the clock was wrong before, and is right now. */
uint64_t pl_witness_stamp(uint64_t now_s, uint64_t last_s);
/* What the witness has to keep before it signs. now_s: its own machine's clock. WITNESS_ORIGIN
 * (also for log NULL), NOTE_SIGNATURE, WITNESS_FORM, WITNESS_SIZE, TREE_PROOF; CLOCK when now_s is
 * no time. On error *next is *log. */
PL_CHECKED pl_err pl_witness_judge(struct pl_crypto *c, struct pl_witnessed *next,
                                   const struct pl_witnessed *log,
                                   const struct pl_witness_request *r, uint64_t now_s);
/* Cosigns the head that `kept` holds, at the time it holds; WITNESS_SIZE when that is not the head
 * that was asked for: another request came between. */
PL_CHECKED pl_err pl_witness_sign(struct pl_signed *out, const struct pl_witnessed *kept,
                                  const struct pl_note_key *key,
                                  const uint8_t seed[static PL_ED25519_SEED_BYTES],
                                  const struct pl_witness_request *r);

/* An error as the specification has it, with the status pl_code_http: its body; returns the type.
 * `size`: what the witness saw last, for a 409. Nobody vouches for that: it says where a proof
 * should begin, no more. */
const char *pl_witness_refuse(struct pl_wr *body, pl_err why, uint64_t size);
void pl_witness_size_write(struct pl_wr *w, uint64_t size);
PL_CHECKED pl_err pl_witness_size_read(uint64_t *out, struct pl_span body);

/* ---- pages ---------------------------------------------------------------------------------- */

/* What a witness keeps of a log is the head that it answered with: the log's text, its signatures
 * that count, and in the last line the witness's own, which is the answer. So it proves itself. All
 * may read it: GET /ID/checkpoint, where ID is SHA-256 of the log's origin in hex. */
PL_CHECKED pl_err pl_witness_page(struct pl_wr *out, const struct pl_witnessed *kept,
                                  const struct pl_note_key *key,
                                  const uint8_t seed[static PL_ED25519_SEED_BYTES],
                                  const struct pl_witness_request *r);
/* Origin, head and time; WITNESS_STATE unless `self` cosigned it. Borrows it. */
PL_CHECKED pl_err pl_witness_page_read(struct pl_witnessed *out, const struct pl_note_key *self,
                                       struct pl_span page);
/* Head and time of this log as its page has them; WITNESS_STATE for another's. */
PL_CHECKED pl_err pl_witness_recall(struct pl_witnessed *log, const struct pl_note_key *self,
                                    struct pl_span page);
/* The same without verifying the signature, for a page from storage that is authenticated. */
PL_CHECKED pl_err pl_witness_recall_sealed(struct pl_witnessed *log, struct pl_span page);
struct pl_span pl_witness_answer(struct pl_span page); /* the last line */
/* The time that a cosignature's line states, unverified; 0 if it is no such line. */
uint64_t pl_cosignature_time(struct pl_span text);
enum { PL_WITNESS_PATH = 1 + 2 * PL_SHA256_BYTES + 11 };
void pl_witness_path(char out[static PL_WITNESS_PATH + 1], const uint8_t id[static 32]);
PL_CHECKED pl_err pl_witness_path_read(uint8_t out_id[static 32],
                                       struct pl_span path); /* NO_ROUTE */

/* ---- a witness that starts ------------------------------------------------------------------ */

/* A vault that starts may be an older copy, which does not know what it cosigned since. Its own
 * witnesses tell it. Vaults that start together wait for each other then: so each says first that a
 * head holds what it knows itself of that log. That is a plain signature under its name, which
 * counts for no quorum; but whoever has as many as a quorum is no older copy. */
PL_CHECKED pl_err pl_witness_confirm(struct pl_crypto *c, struct pl_wr *out,
                                     const struct pl_note_key *key,
                                     const uint8_t seed[static PL_ED25519_SEED_BYTES],
                                     struct pl_span text);
/* note: the head's text, and what the witness answered as its lines. NOTE_FORM, NOTE_SIGNATURE. */
PL_CHECKED pl_err pl_witness_confirmed(struct pl_crypto *c, const struct pl_note_key *key,
                                       const struct pl_note *note);

/* ---- the log -------------------------------------------------------------------------------- */

/* Holds a head that bears this log's own signature against the log's tree of `size` leaves: PL_OK,
 * LOG_ROLLED_BACK (it is larger), LOG_FORKED (it has another root). */
PL_CHECKED pl_err pl_log_holds(struct pl_crypto *c, const struct pl_tiles *t, uint64_t size,
                               const struct pl_head *seen);

/* ---- how many ------------------------------------------------------------------------------- */

/* n witnesses, of which f may lie, forget or be rolled back, and w must have cosigned. Any two sets
 * of w have an honest witness in common: 2w > n + f. And in each the honest outnumber the others,
 * so that its times mean something: w >= 2f + 1. */
struct pl_quorum {
    unsigned n, f, w;
};
/* QUORUM unless both hold, w <= n and n <= PL_WITNESSES_MAX. */
PL_CHECKED pl_err pl_quorum_check(const struct pl_quorum *q);
/* "4 witnesses, 3 must cosign, 1 may lie, 1 may be down" */
void pl_quorum_say(struct pl_wr *w, const struct pl_quorum *q);

/* ---- what time it is ------------------------------------------------------------------------ */

/* Verified cosignatures of one head: by[i] is that of witness i, of q->n. */
struct pl_round {
    uint64_t size;
    const struct pl_signed *by;
};
bool pl_round_complete(const struct pl_quorum *q, const struct pl_round *r);

/* When the request came whose entry has index `arrival`. An honest witness's stamp proves that it
 * is not earlier now, to whoever has it; and that it is not later than that, for what its head
 * holds. earliest  the (f+1)-th smallest stamp of `before`: a round complete when the request came
 *     latest    the (f+1)-th largest of `after`, whose head holds the entry
 * Each widened by PL_WITNESS_SKEW_S. Without such a round (NULL, not complete, entry not in it)
 * that end is unknown, as in PL_TIME_UNKNOWN. q holds (asserted). */
struct pl_interval pl_round_time(const struct pl_quorum *q, const struct pl_round *before,
                                 const struct pl_round *after, uint64_t arrival);

#endif
