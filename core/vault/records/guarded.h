/* Guarded records: registers whose value begins with a header that the vault can read.
 *
 *     u8 2, 32 id, vec policy name, u8 removed, vec sets, u8 mixed, u32 the length of the passes;
 *     then a 32-byte MAC and the body, which ends with the passes of its values (kv_lock.h)
 *
 * Until a team is upgraded, its headers have format 1, which ends with the sets.
 *
 * The vault finds one by its id. It also takes the address that its name has among the plain
 * records, so that a client that knows only those gets an error instead of an absence.
 *
 * *Writers* are the creators and administrators whom the header's policy names as clients. Other
 * members can only copy: their accept carries the vaults' signed promises for its ballot, from
 * which the vault works out the value that an honest proposer would have to keep. Each promise also
 * names the body to be copied, so one ballot cannot give two vaults different bodies.
 * Copies of many records can share their requests and signatures; see guarded_batch.h.
 *
 * A writer's accept also logs a promise of the next round, which the vault *reserves*: it gives
 * that promise to the first prepare that asks for the round. If the same writer asks, the prepare
 * needs no log entry, and so waits for neither the disk nor the witnesses. A restart ends all
 * reservations, since the vault no longer knows which of them it has given away.
 *
 * In a team that takes holds, writers obey a freeze of their policy's KV key (kv_freeze.h), and
 * auditors see each of their changes (auditable.h).
 *
 * A removal stays for PL_REMOVAL_KEPT_S unless room is short. If a backup with the secret is
 * restored meanwhile, a surviving vault's removal then outranks that value.
 *
 * Vaults and clients share the functions of guarded_votes.c, and so choose the same value. */
#ifndef PL_VAULT_RECORDS_GUARDED_H
#define PL_VAULT_RECORDS_GUARDED_H

#include "api/api.h"
#include "crypto/crypto.h"

struct pl_register_call;
struct pl_roster;
struct pl_vault;

enum {
    PL_VOTERS_MAX = 64,
    PL_APPROVED_MAX = PL_LIMIT_APPROVED_POLICIES + 1, /* as PL_ROSTER_POLICIES */
    PL_POLICY_NAME_SIZE = 32,
    PL_VAULT_TAG = 16, /* the bytes of a vault's id that a set holds */
    PL_SETS_BYTES = 8 * (1 + PL_VAULT_TAG * PL_VOTERS_MAX),
    PL_GUARDED_MAC = 32,
    PL_LABEL_BYTES = 1280, /* as in api.def */
    PL_RECORD_BATCH = 256, /* likewise */
    PL_SHOWN_BYTES = PL_SETS_BYTES + 256,
    /* A drop raises the promise of every unused name. One with a higher round would let its writer
     * use up those rounds, so it waits for the next roster. */
    PL_ROUND_DROPPED = 1 << 24,
    PL_REMOVAL_KEPT_S = 37 * 24 * 3600, /* a week longer than backups are kept */
    PL_ROOM_SHORT_PERCENT = 75,         /* of the allowed records or bytes */
};

struct pl_ballot {
    uint64_t serial, round;
};
int pl_ballot_compare(struct pl_ballot a, struct pl_ballot b);

/* ---- guarded_votes.c: sets of vaults, which plain values have too ---------------------------- */

/* The roster's vaults. Bit i of a mask selects id[i]. */
struct pl_voters {
    size_t n;
    const uint8_t (*id)[32];
};

/* A set is encoded as u8 count, and that many tags. */
struct pl_record_set {
    unsigned size;
    uint64_t vaults; /* those that are still in the roster */
    struct pl_span tags;
};
struct pl_record_set pl_voters_next_set(struct pl_voters all, struct pl_rd *sets);
bool pl_sets_are_valid(struct pl_span sets);
/* Whether these vaults are a majority of each set. */
bool pl_voters_cover(struct pl_voters all, struct pl_span sets, uint64_t vaults);
/* Whether the last set is the roster's. */
bool pl_voters_end(struct pl_voters all, struct pl_span sets);
/* Appends those sets whose majority is still in the roster, and then the roster's own. */
void pl_voters_join(struct pl_wr *out, struct pl_voters all, struct pl_span sets);

static inline bool pl_is_majority(uint64_t vaults, size_t of)
{
    return 2 * (size_t)__builtin_popcountll(vaults) > of;
}

/* ---- guarded_votes.c: headers and votes ------------------------------------------------------ */

/* Which of a record's values have a lock. Only the last has a header of format 1. */
enum pl_record_locks : uint8_t { PL_LOCKS_ALL = 0, PL_LOCKS_MIXED, PL_LOCKS_NONE };

struct pl_record_header {
    uint8_t id[32];
    char policy[PL_POLICY_NAME_SIZE];
    bool removed;
    enum pl_record_locks locks;
    uint32_t pass_bytes;
    struct pl_span sets;
};
void pl_record_header_write(struct pl_wr *out, const struct pl_record_header *h);

struct pl_guarded_value {
    struct pl_record_header header;
    struct pl_span mac, body;
};
/* *out borrows from `value`. RECORD_FORM. */
PL_CHECKED pl_err pl_guarded_parse(struct pl_guarded_value *out, struct pl_span value);

/* What one vault has under a name. Without a value the ballot is zero, and a plain value has an
 * empty policy. */
struct pl_vote {
    struct pl_ballot ballot;
    uint8_t digest[32]; /* SHA-256 of a guarded body */
    struct pl_record_header header;
};
void pl_vote_write(struct pl_wr *out, const struct pl_vote *vote);
PL_CHECKED pl_err pl_vote_read(struct pl_vote *out, struct pl_span shown); /* RECORD_FORM */
/* The vaults, among these, whose vote equals vote[i]. */
uint64_t pl_votes_like(const struct pl_vote *vote, uint64_t among, size_t i);

struct pl_vote_tally {
    size_t top;       /* a vault with the newest value */
    uint64_t holders; /* all that have it */
    uint64_t counted; /* the value is known to be the newest once these cover its sets */
};
/* Judges the votes of some vaults, at least one. A vault that lacks a record takes a plain value
 * from any administrator, and a guarded one from the writers of any policy. Such a *rival* does not
 * count, unless so many vaults have one that the record cannot have been committed. */
struct pl_vote_tally pl_votes_tally(struct pl_voters all, const struct pl_vote *vote,
                                    uint64_t among);
/* Appends the sets of the next value: the roster's alone if the holders have committed one that
 * includes it, and otherwise the joint sets. */
void pl_voters_next_sets(struct pl_wr *out, struct pl_voters all, struct pl_span sets,
                         uint64_t holders);

/* ---- guarded_proofs.c: the costly checks, which need no mutex -------------------------------- */

/* What a request with an id has proved. */
struct pl_guarded_rights {
    const char *policy[PL_APPROVED_MAX]; /* the names of the policy under which it may write */
    size_t policies;
    uint8_t digest[32]; /* by which the roster approves that policy */
    bool copies;        /* its promises prove that its value is the newest */
};

/* The policies that one thread has loaded last, since each write brings its own. Zero it at first.
 */
enum { PL_WRITER_POLICIES = 4 };
struct pl_writer_policies {
    struct pl_writer_policy {
        struct pl_policy *policy; /* NULL: this slot is unused */
        struct pl_wr text;        /* as the request had it */
        uint8_t digest[32];       /* by which a roster approves it */
    } ring[PL_WRITER_POLICIES];
    size_t added;
};
void pl_writer_policies_free(struct pl_writer_policies *loaded);

/* Sets call->rights from the request's policy, if it has one. The names borrow from the roster.
 * RECORD_WRITER. */
PL_CHECKED pl_err pl_guarded_check_writer(struct pl_register_call *call, struct pl_crypto *c,
                                          const struct pl_roster *roster,
                                          struct pl_writer_policies *loaded);

/* Finds the key with which a vault of the roster signs its promises. */
struct pl_promise_keys {
    pl_err (*find)(void *arg, struct pl_pub *out, const uint8_t vault_id[static 32],
                   struct pl_span key_list);
    void *arg;
};
/* The promises that the accepts of a batch share. Each list is verified when it is first needed. */
struct pl_promise_lists {
    const struct pl_api_record_promises *list;
    size_t n;
    uint64_t checked, valid; /* bit i is about list[i]; zero them at first */
};
/* Sets call->rights from the promises of the request or of its batch, if there are any. Those that
 * do not verify are ignored. RECORD_PROMISES, RECORD_FORM. */
PL_CHECKED pl_err pl_guarded_check_copy(struct pl_register_call *call, struct pl_crypto *c,
                                        const struct pl_promise_keys *keys);
/* Signs the answer to a granted prepare. out->shown borrows from `storage`; the caller sets
 * out->vault_id beforehand. */
PL_CHECKED pl_err pl_promise_sign(struct pl_api_record_promise *out, struct pl_wr *storage,
                                  struct pl_crypto *c, const struct pl_priv *key,
                                  const struct pl_api_record_request *m,
                                  const struct pl_api_record_page *answer);
/* Appends the answer to a granted prepare to a batch's list of promises. */
PL_CHECKED pl_err pl_promise_list_add(struct pl_wr *list, struct pl_crypto *c,
                                      const struct pl_api_record_request *m,
                                      const struct pl_api_record_page *answer);
/* Sets m->signature from the other fields. */
PL_CHECKED pl_err pl_promise_list_sign(struct pl_api_record_promises *m, struct pl_crypto *c,
                                       const struct pl_priv *key);

/* ---- guarded.c: under the mutex -------------------------------------------------------------- */

struct pl_allowance {
    uint64_t records, bytes;
};
struct pl_allowance pl_guarded_used(const struct pl_vault *v);

/* Whether at least this part of the records or of the bytes is used. */
static inline bool pl_allowance_reaches(struct pl_allowance used, struct pl_allowance most,
                                        unsigned percent)
{
    return used.records * 100 >= most.records * percent || used.bytes * 100 >= most.bytes * percent;
}

#endif
