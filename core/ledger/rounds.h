/* A log and its witnesses: one round after the other shows them a head, and each stands for all
 * that waits. An engine without I/O, clock or thread: the caller carries questions and answers.
 *
 *     pl_rounds_due        may the next round begin?
 *     pl_rounds_begin      with this head; then for each witness, until it has nothing more to say
 *     pl_rounds_ask            the question that it is to be asked now
 *     pl_rounds_take           what it answered
 *     pl_rounds_settle     what they have said together: members below `result`
 *
 * A start asks for what they keep of this log first. As long as not as many as a quorum have shown
 * that, nobody is shown a head.
 *
 * What a witness says is believed only where it is signed: a cosignature by its own key, and that
 * there is more of this log, or another history of it, by the log's key.
 *
 * An `external` witness need not serve what it keeps: tlog-witness requires only add-checkpoint. If
 * it does not, it is probed instead. It is sent this log's checkpoint at the size that it claims to
 * have, which moves it nowhere and which it cosigns only if the roots are equal. Its refusals are
 * unsigned, and anybody on the network can forge them, so they delay a start but never end it.
 */
#ifndef PL_LEDGER_ROUNDS_H
#define PL_LEDGER_ROUNDS_H

#include "ledger/witness.h"

enum {
    PL_ROUND_MS = 5000, /* a quorum that takes longer is asked anew */
    PL_ROUND_ASKS = 4,  /* questions to one witness, from one error to the next */
    PL_ROUND_FRONTIERS = 4, /* a witness that lags by more rounds gets its proof from the tiles */
    PL_ROUND_QUESTION_MAX = 16 * 1024,
};

/* One witness, and how far it is. */
struct pl_seat {
    const struct pl_note_key *key;
    bool external;  /* the caller's: it is not a vault of the same configuration */
    uint64_t size;  /* of the head that it cosigned last, as far as is known */
    uint64_t asked; /* of the head in the last question */
    unsigned asks;
    bool page;     /* the question that is on its way, or else the next one, is for what it keeps */
    bool read;     /* what it kept when this start began is in this log */
    bool conflict; /* it has another history, or more of this one, under the log's signature */
    bool page_tried, probing; /* external: its page was requested; a probe is on its way */
    bool disputes;            /* external: it claims, unsigned, to have more or another history */
    bool knows_no_more;       /* it said so of a head of this start */
    pl_err err;               /* why it was given up last; PL_OK: it was not */
};

struct pl_rounds {
    /* The caller's, before the first round; all else is zeroed. */
    struct pl_crypto *c;
    const struct pl_quorum *quorum;
    const struct pl_note_key *log; /* by whose name it goes */
    /* Appends an earlier checkpoint of the log, signed. Needed for external witnesses only. */
    pl_err (*sign)(void *arg, struct pl_wr *out, const struct pl_head *head);
    void *arg;
    struct pl_seat seat[PL_WITNESSES_MAX];
    struct pl_frontier frontier[PL_ROUND_FRONTIERS]; /* a ring; see pl_rounds_remember() */
    unsigned remembered;
    /* The round. */
    bool spares_tiles;
    struct pl_head head;
    struct pl_span note;
    struct pl_tiles tiles;
    struct pl_proof proof; /* that the log grew from a head of size proved_from */
    uint64_t proved_from;
    bool proved, under_way;
    struct pl_signed by[PL_WITNESSES_MAX];
    unsigned lines;             /* cosignatures that were counted */
    int64_t began_ms, since_ms; /* since: there is a head without a quorum */
    int64_t shown_ms;           /* when this head was shown first: no cosignature is older */
    /* The result. */
    uint64_t cosigned;       /* of the last head that a quorum cosigned; 0: none yet */
    struct pl_interval time; /* what their stamps prove; never goes back. {0, 0}: nothing yet */
    bool know;               /* as many as a quorum said that this start knows all that they do */
    pl_err conflict;         /* what the last witness that has one has against this log, */
    uint64_t seen;           /* and the size of the head that shows it */
};

/* Has the last round its quorum, or had it its time? */
bool pl_rounds_due(const struct pl_rounds *r, int64_t now_ms);
/* Shows them this head. note: the same, signed by the log; tiles: its tree, in files that the host
 * could write to. Both are borrowed until the next round. */
void pl_rounds_begin(struct pl_rounds *r, const struct pl_head *head, struct pl_span note,
                     struct pl_tiles tiles, int64_t now_ms);
/* Optional, after pl_rounds_begin(): keeps the frontier of that round's head. If `spares_tiles`,
 * the round proves its growth from kept frontiers. That saves most of its hashes, but such a round
 * does not notice damage to the older tiles. */
void pl_rounds_remember(struct pl_rounds *r, const struct pl_frontier *f, bool spares_tiles);
/* Is there a question for witness i? */
bool pl_rounds_open(const struct pl_rounds *r, unsigned i);
/* The path of its question, behind its own address, and the body to POST; none is appended: GET.
 * WITNESS_SIZE: it was asked often enough. STORE_TREE: the tiles do not lead to the head. */
PL_CHECKED pl_err pl_rounds_ask(struct pl_rounds *r, unsigned i,
                                char out_path[static PL_WITNESS_PATH + 1], struct pl_wr *body);
/* PL_OK: it cosigned, or has another question to answer. */
PL_CHECKED pl_err pl_rounds_take(struct pl_rounds *r, unsigned i, int status, struct pl_span body);
/* The same for a cosignature that the caller has authenticated as this witness's answer to the last
 * question. Only its time is kept, so the round's cosignatures cannot be published. NOTE_FORM. */
PL_CHECKED pl_err pl_rounds_take_authentic(struct pl_rounds *r, unsigned i, struct pl_span line);
/* After an error of the last three, or one of the network. It may be asked again. */
void pl_rounds_give_up(struct pl_rounds *r, unsigned i, pl_err why);
/* After answers. True: a quorum cosigned the head, and there are more cosignatures than before. */
bool pl_rounds_settle(struct pl_rounds *r);

/* So many know another history that this one will never have a quorum. Fewer may have met an older
 * copy that the others refused. */
bool pl_rounds_lost(const struct pl_rounds *r);
/* Whether unsigned reports of another history keep this start from its quorum, from more witnesses
 * than may be faulty. The caller reports that and keeps asking. */
bool pl_rounds_disputed(const struct pl_rounds *r);
/* So few can be shown how the log grew that there will be no quorum. */
bool pl_rounds_spoiled(const struct pl_rounds *r);
/* Has a head waited for its quorum for longer than `most_ms`? */
bool pl_rounds_late(const struct pl_rounds *r, int64_t now_ms, int64_t most_ms);

#endif
