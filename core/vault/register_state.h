/* The registers as part of the state. A vault without a team never has any. */
#ifndef PL_VAULT_REGISTER_STATE_H
#define PL_VAULT_REGISTER_STATE_H

#include "vault/internal.h"
#include "vault/register.h"

struct ballot {
    uint64_t serial, round;
};

struct cell {
    uint8_t address[32];
    /* The mark's promise holds for every address that has no cell. */
    struct ballot promised, accepted;
    uint64_t changed; /* the entry that made the cell or gave it its value */
    uint64_t last;    /* or that made its promise */
    uint64_t dropped; /* of the mark: the entry that last removed a cell */
    int64_t open_s;   /* of a claim: after this time, any creator may write */
    bool claim, by_admin;
    uint8_t maker[PL_RECORD_MAKER];
    struct pl_span value; /* empty: it has only a promise */
};

struct registers {
    struct pl_map at; /* address -> struct cell *, with its value behind it */
    struct listed {
        uint64_t changed;
        struct cell *cell; /* NULL: it has changed again, or is gone */
    } * order;
    size_t n, capacity;
    uint64_t bytes;    /* of all values */
    struct cell *next; /* reserved for the next change */
};

static inline bool pl_ballot_below(struct ballot a, struct ballot b)
{
    return a.serial != b.serial ? a.serial < b.serial : a.round < b.round;
}

void pl_code_cell(struct coder *k, struct cell *c);

/* Each returns NULL if there is none. */
struct cell *pl_cell_at(const struct pl_vault *v, const uint8_t address[static 32]);
struct cell *pl_cell_mark(const struct pl_vault *v);
/* The first cell that changed at this entry or later. */
const struct cell *pl_cell_from(const struct pl_vault *v, uint64_t changed);

/* Logs and applies a PREPARE, an ACCEPT or a DROP. */
PL_CHECKED pl_err pl_cell_write(struct pl_vault *v, const struct pl_log *log,
                                enum pl_register_op op, struct cell cell, struct pl_interval now);

#endif
