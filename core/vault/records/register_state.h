/* The registers as part of the state. A vault without a team never has any. */
#ifndef PL_VAULT_RECORDS_REGISTER_STATE_H
#define PL_VAULT_RECORDS_REGISTER_STATE_H

#include "vault/internal.h"
#include "vault/records/register.h"

struct pin {
    uint8_t handle[PL_HANDLE_BYTES];
    struct pl_ballot ballot; /* of `value` */
    uint8_t by[PL_RECORD_MAKER];
    /* Of the cell's own value. Zeros: the cell came with a backup, and a drop takes its pin too. */
    uint8_t writer[PL_RECORD_MAKER];
    struct pl_span value;  /* empty: nothing is pinned; it may be the cell's own span */
    struct pl_span lifted; /* as in a record_pin */
};

struct cell {
    uint8_t address[32]; /* of a guarded cell: its id */
    uint8_t alias[32];   /* of a guarded cell: its name's address among the plain ones, or zeros */
    /* The mark's promise holds for every address that has no cell. */
    struct pl_ballot promised, accepted;
    uint64_t changed; /* the entry that made the cell or gave it its value */
    uint64_t last;    /* or that made its promise */
    uint64_t dropped; /* of the mark: the entry that last removed a cell */
    /* Of a claim: after this time, any creator may write. A guarded removal is a claim too, and may
     * be dropped after this time. */
    int64_t open_s;
    bool claim, by_admin, guarded;
    bool converts;                     /* storing it removes the plain cell at `alias` */
    uint8_t preparer[PL_RECORD_MAKER]; /* who got the promise; not stored on disk */
    /* `promised` is the round after `accepted`, and no prepare has got it yet; see guarded.h.
     * Neither this nor the `person` for whom it is reserved is stored on disk. */
    bool reserved;
    uint8_t reserved_for[PL_RECORD_MAKER];
    uint8_t maker[PL_RECORD_MAKER];
    struct pl_span value; /* empty: it has only a promise or a pin */
    struct pin pin;
    uint32_t refs; /* of a stored cell, under the mutex: the table's, and those of backups */
};
void pl_cell_put(struct cell *cell); /* NULL is allowed */
/* Whether a change is about a guarded record, and so about nothing but a KV secret. */
bool pl_change_is_guarded(const struct change *ch);

struct cells {
    struct pl_map at; /* address -> struct cell *, with its value behind it */
    struct listed {
        uint64_t changed;
        struct cell *cell; /* NULL: it has changed again, or is gone */
    } *order;
    size_t n, capacity;
    uint64_t bytes;  /* of all values */
    size_t bare;     /* the cells without one */
    size_t unlocked; /* see pl_cell_is_unlocked() */
};

struct registers {
    struct cells plain, guarded;
    struct pl_map aliases; /* alias -> the first struct cell * that took it */
    /* A listing of guarded records whose cursor is not beyond this may have missed a removal. */
    uint64_t guarded_dropped;
    uint64_t pinned_bytes;
    struct cell *next; /* reserved for the next change */
};

static inline bool pl_ballot_below(struct pl_ballot a, struct pl_ballot b)
{
    return pl_ballot_compare(a, b) < 0;
}

/* The highest ballot that a proposer may have been promised. */
static inline struct pl_ballot pl_cell_promise(const struct cell *c)
{
    return c->reserved ? c->accepted : c->promised;
}

static inline bool pl_cell_has_value(const struct cell *c) { return c && c->value.n; }

static inline bool pl_cell_has_pin(const struct cell *c)
{
    return c->pin.value.n || c->pin.lifted.n;
}

/* The pinned value, unless it is the cell's own. */
static inline struct pl_span pl_cell_older_value(const struct cell *c)
{
    return c->pin.value.p == c->value.p ? (struct pl_span){0} : c->pin.value;
}

/* Whether it is a guarded record that may have values without a lock, and if so its header. `c` may
 * be NULL. */
bool pl_cell_is_unlocked(struct pl_record_header *out, const struct cell *c);

/* Without its pin. */
void pl_code_cell(struct coder *k, struct cell *c);
/* With its pin, if it has one. A reader expects a pin unless the input ends. */
void pl_code_pinned_cell(struct coder *k, struct cell *c);
/* Reads the `cell` of a RECORD entry, from which *out borrows. ENTRY_BODY. */
PL_CHECKED pl_err pl_cell_read_entry(enum pl_register_op *out_op, struct cell *out,
                                     struct pl_span body);

/* Each returns NULL if there is none. */
struct cell *pl_cell_at(const struct pl_vault *v, const uint8_t address[static 32]);
struct cell *pl_cell_mark(const struct pl_vault *v);
struct cell *pl_guarded_at(const struct pl_vault *v, const uint8_t id[static 32]);
struct cell *pl_guarded_by_alias(const struct pl_vault *v, const uint8_t address[static 32]);
/* The first cell of one kind that changed at this entry or later. */
const struct cell *pl_cell_listed(const struct pl_vault *v, bool guarded, uint64_t changed);
/* The same among both kinds. */
const struct cell *pl_cell_from(const struct pl_vault *v, uint64_t changed);

/* Logs and applies a PREPARE, an ACCEPT or a DROP. */
PL_CHECKED pl_err pl_cell_write(struct pl_vault *v, const struct pl_log *log,
                                enum pl_register_op op, struct cell cell, struct pl_interval now);

/* ---- register.c ------------------------------------------------------------------------------ */

/* Whether the caller may write this plain cell, which may be NULL. */
bool pl_cell_is_writable(const struct cell *c, const struct pl_register_call *call);
/* The highest promise that binds the request. */
struct pl_ballot pl_promise_for(const struct pl_vault *v, const struct pl_api_record_request *m);

/* ---- guarded.c ------------------------------------------------------------------------------- */

/* A prepare, an accept or a drop with an id. */
PL_CHECKED pl_err pl_guarded_change(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                                    const struct pl_register_call *call);
/* Stores a cell from a backup, unless the vault has a newer value. */
PL_CHECKED pl_err pl_guarded_restore(struct pl_vault *v, const struct pl_log *log, struct cell c,
                                     struct pl_interval now);

/* ---- register_pin.c -------------------------------------------------------------------------- */

/* The live copy to which the cell is pinned; NULL if there is none. `c` may be NULL. */
const struct record *pl_pinned_copy(const struct pl_vault *v, const struct cell *c,
                                    struct pl_interval now);
/* Tells a reader whether the pinned copy is still in use here, and its threshold. */
void pl_pin_describe(struct pl_api_record_pin *out, const struct record *copy);
/* Sets the pin of a cell that is being accepted. It borrows from the old cell and from `storage`.
 */
void pl_pin_follow(struct cell *next, uint8_t storage[static PL_LIFTS_BYTES],
                   const struct pl_vault *v, const struct pl_register_call *call);

#endif
