/* Shared by the files that implement guarded.h, and by the listing. */
#ifndef PL_CLIENT_RECORDS_GUARDED_INTERNAL_H
#define PL_CLIENT_RECORDS_GUARDED_INTERNAL_H

#include "client/hsm/attempts.h"
#include "client/records/guarded/guarded.h"

/* ---- value.c --------------------------------------------------------------------------------- */

enum { PL_CHANGE_ID = 8, PL_CHANGES_KEPT = 32 };

/* How a value came about, so that a writer can tell whether an attempt has taken effect. */
struct pl_changes {
    uint64_t count;           /* since the record was created */
    struct pl_ballot dropped; /* no earlier record of this name was dropped with a higher ballot */
    struct pl_span ids;       /* of the last changes, newest first */
};
struct pl_changes pl_changes_of(const struct pl_value *v);
/* Whether this change is among the last ones that led to the value. */
bool pl_value_follows(const struct pl_value *v, const uint8_t change[static PL_CHANGE_ID]);

PL_CHECKED pl_err pl_guarded_id(uint8_t out[static 32], const struct pl_register *reg,
                                const char *name);
/* Encrypts the name, policy, removal, payload and passes of `v` as a body. Free *out in any case.
 * RECORD_SIZE. */
PL_CHECKED pl_err pl_guarded_seal(struct pl_wr *out, const struct pl_register *reg,
                                  const struct pl_value *v, const struct pl_changes *changes);
/* Writes what a vault stores: the header of `v`, the MAC for v->ballot, and v->body. */
PL_CHECKED pl_err pl_guarded_encode(struct pl_wr *out, const struct pl_register *reg,
                                    const struct pl_value *v);
/* Decrypts a slot. *out_vote borrows from *out, which is to be freed in any case. Without
 * *out_authentic, the ballot and the sets may be forged. RECORD_ALTERED. */
PL_CHECKED pl_err pl_guarded_open(struct pl_value *out, struct pl_vote *out_vote,
                                  bool *out_authentic, const struct pl_register *reg,
                                  const struct pl_api_record_slot *slot);
/* The same for a value from a vault's log, which has no passes. */
PL_CHECKED pl_err pl_guarded_open_logged(struct pl_value *out, bool *out_authentic,
                                         const struct pl_register *reg,
                                         const struct pl_api_record_slot *slot);
/* What the vault had stored of such a value; empty for one that is not guarded. */
struct pl_span pl_guarded_stored(const struct pl_value *v);

/* ---- poll.c: single rounds ------------------------------------------------------------------- */

/* Whether these vaults may acknowledge a write. With more than three in all, every majority then
 * includes two of them, so one faulty vault cannot hide the write. */
static inline bool pl_is_write_quorum(uint64_t vaults, size_t of)
{
    return of <= 3 ? pl_is_majority(vaults, of) : 2 * pl_count_bits(vaults) >= of + 2;
}

/* One attempt at a record. Set the first part, and zero the rest. */
struct pl_proposal {
    const struct pl_register *reg;
    struct pl_cell *cell;
    unsigned attempt;
    bool thorough;                  /* it waits for every vault */
    const struct pl_writer *writer; /* NULL for a read or a copy */
    const uint8_t *copies;          /* for a copy: the SHA-256 of the body */
    bool batched;                   /* the copy's promises travel with its batch */
    struct pl_meanwhile meanwhile;
    struct pl_wr label; /* for an accept; may be empty */

    struct pl_poll *poll;   /* of the last prepare or accept */
    struct pl_asked *asked; /* its requests and answers */
    uint64_t round;         /* that a quorum has promised; 0: another member was in the way */
    struct pl_wr sets;      /* of the next value */
    uint64_t room_bytes;    /* the most that a quorum has left */
    bool contested;         /* some vault has a record of another policy */
    bool stored;            /* some vault may have accepted the value */
};
void pl_proposal_free(struct pl_proposal *p);

/* Gives the cell a committed value, or else the newest. */
PL_CHECKED pl_err pl_proposal_read(struct pl_proposal *p);
/* Gives the cell the newest value, if it sets p->round. */
PL_CHECKED pl_err pl_proposal_prepare(struct pl_proposal *p);
/* Stores the policy, removal and body of `v`. If p->round stays set, that is committed and in the
 * cell. */
PL_CHECKED pl_err pl_proposal_accept(struct pl_proposal *p, const struct pl_value *v);
/* The halves of those two. In between, the caller performs the exchange of p->asked. */
PL_CHECKED pl_err pl_proposal_begin_prepare(struct pl_proposal *p);
PL_CHECKED pl_err pl_proposal_end_prepare(struct pl_proposal *p);
PL_CHECKED pl_err pl_proposal_begin_accept(struct pl_proposal *p, const struct pl_value *v);
PL_CHECKED pl_err pl_proposal_end_accept(struct pl_proposal *p);

/* ---- guarded.c ------------------------------------------------------------------------------- */

void pl_guarded_pause(const struct pl_register *reg, unsigned attempt);
struct pl_failures {
    struct pl_attempts attempts;
    unsigned n;
};
void pl_failures_end(struct pl_failures *failures);
/* Whether an operation should go on after this error. It follows a new roster. */
bool pl_guarded_recovers(struct pl_register *reg, struct pl_cell *cell, pl_err *e,
                         struct pl_failures *failures);

enum pl_copy_goal {
    PL_COPY_COMMIT,     /* ends as soon as any value is known to be committed */
    PL_COPY_REWRITE,    /* gives a quorum a new ballot, with the roster's vaults as the only set */
    PL_COPY_EVERYWHERE, /* the same, and waits for every vault */
};
/* Copies the newest value. It saves a round if that has the body with this digest, or without one
 * the cell's. */
PL_CHECKED pl_err pl_guarded_copy_until(const struct pl_register *reg, struct pl_cell *cell,
                                        enum pl_copy_goal goal, const uint8_t *digest);

/* ---- batch.c --------------------------------------------------------------------------------- */

struct pl_batched {
    struct pl_listing *l;
    bool (*is_due)(void *arg, size_t item); /* whether to copy l->name[item] */
    void *arg;
    const char *doing; /* each finished record is a step of the listing */
};
/* Copies records in batches, if all listed vaults take batches. Returns how many it has given to
 * those vaults with the roster's as the only set, and updates these records in the listing. The
 * others are left to pl_guarded_copy_until(), which can also say what is wrong with them. */
size_t pl_guarded_copy_batches(const struct pl_register *reg, const struct pl_batched *order);

/* ---- upkeep.c -------------------------------------------------------------------------------- */

/* For pl_register_fill(): takes the listing, and copies each record that a listed vault lacks.
 * Removes the vaults that still lack one from *complete, and clears the policy of each name whose
 * newest value is not guarded. */
PL_CHECKED pl_err pl_guarded_spread(struct pl_filled *out, uint64_t *complete,
                                    const struct pl_register *reg, struct pl_listing *l);

#endif
