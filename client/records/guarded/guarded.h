/* Guarded records: those with a header that names an approved policy. Only that policy's clients
 * can change them, and every other member can only copy them (vault/records/guarded.h). Reads and
 * edits are linearizable, and each round ends as soon as a quorum has answered.
 *
 * They share their names, pl_cell and pl_value with the plain records of register.h. A cell's value
 * is one of these:
 *
 *     guarded   `policy` is not empty; `removed` says whether it still exists
 *     plain     `policy` is empty and `name` is not: a record that has not been converted
 *     absent    both are empty, and `removed` is set
 *
 * To list them, set pl_listing.guarded. pl_register_fill() copies them to new vaults. Reads and
 * edits follow a new roster by themselves. */
#ifndef PL_CLIENT_RECORDS_GUARDED_GUARDED_H
#define PL_CLIENT_RECORDS_GUARDED_GUARDED_H

#include "client/records/register/register.h"

enum { PL_EDIT_ATTEMPTS = 24, PL_GUARDED_PAYLOAD_MAX = PL_LIMIT_RECORD_BYTES - 12 * 1024 };

/* An approved policy that names the caller as a client. */
struct pl_writer {
    const char *name;      /* in the roster */
    struct pl_span policy; /* its JSON, in the form that a vault takes for a new key */
};

/* Reads the committed value of cell->name, usually in one round trip. A guarded value that too few
 * vaults have is copied first. Only a plain value can be returned with cell->committed false.
 * `meanwhile` may be NULL. RECORD_*, DENIED. */
PL_CHECKED pl_err pl_guarded_read(struct pl_register *reg, struct pl_cell *cell,
                                  const struct pl_meanwhile *meanwhile);

/* Whether the team locks its new KV values; see vault/records/kv_lock.h. */
bool pl_guarded_takes_locks(const struct pl_register *reg);

struct pl_edit {
    struct pl_writer writer;
    const char *path;              /* of the secret, for auditors; NULL or empty: not known */
    struct pl_meanwhile meanwhile; /* runs once, beside the first prepare */
    /* Computes the next payload from `now`, and may contact vaults. It is called again, with the
     * next `attempt`, if another writer was in the way. *out_next is empty on entry.
     *
     * An empty payload removes the record, and an equal one leaves a guarded record unchanged. A
     * plain record is converted in any case. An error, such as a failed check-and-set, changes
     * nothing, and is returned with its detail once `now` is known to be committed. */
    pl_err (*apply)(void *arg, struct pl_wr *out_next, const struct pl_value *now,
                    unsigned attempt);
    void *arg;
    /* `apply` sets these for its payload: the passes, which must stay valid until its next call,
     * and whether a value has no lock. */
    struct pl_span passes;
    bool has_unlocked;
    /* Set on success: the attempt that took effect, below PL_EDIT_ATTEMPTS. It need not be the
     * last, so keep the result of each. */
    unsigned effective;
};

/* Applies an edit at most once; no read is needed first. On success the cell has the resulting
 * value or a later one. After RECORD_OUTCOME the edit may have taken effect, or may still do so.
 * After any other error it never does: RECORD_WRITER, SECRETS_FULL, STATE while the policy's KV key
 * is frozen, RECORD_*, DENIED. Converting a plain record also needs the right to write that one. */
PL_CHECKED pl_err pl_guarded_edit(struct pl_register *reg, struct pl_cell *cell,
                                  struct pl_edit *edit);

/* Gives the newest value to every vault that answers, with the roster's vaults as its only set. Any
 * member may do so. It writes nothing if that value is not guarded. */
PL_CHECKED pl_err pl_guarded_copy(const struct pl_register *reg, struct pl_cell *cell);

/* Zero it, and keep it between sweeps: each then lists only what has changed. */
struct pl_sweep {
    uint64_t serial, cursor[PL_VAULTS_MAX];
    size_t copied, dropped; /* by the last sweep */
    int64_t revisit_ms;     /* when the removals that vaults have kept are listed again; 0: none */
};
/* Copies the writer's records to vaults that lack them. If every vault answers, it also drops the
 * removed ones that the vaults no longer keep, and promises that no value has followed. */
PL_CHECKED pl_err pl_guarded_sweep(struct pl_sweep *sweep, const struct pl_register *reg,
                                   const struct pl_writer *writer);

struct pl_guarded_room {
    /* What the fullest vault has left of PL_LIMIT_SECRETS and PL_LIMIT_SECRETS_BYTES. */
    uint64_t records, bytes;
    uint64_t answered; /* the vaults that have answered */
};
/* Asks every vault. The failure of a vault is no error. */
PL_CHECKED pl_err pl_guarded_room(struct pl_guarded_room *out, const struct pl_register *reg);

#endif
