/* Backups over the network (policy/backup/backup.h), and restoring one in a new vault.
 *
 * A vault needs no session for a backup. Its key follows from the newest log secret and the salt of
 * the parts, and each request returns the last signed header, which says where to go on.
 *
 * The plaintext of a batch of pages is a list of items, each a byte and then:
 *
 *     1   a cell, as in register_state.c
 *     2   vec the body of a RETURNED entry, vec the material, sealed under a key of the backup
 *     3   a cell with its pin
 *     4   as 2, for a deleted copy that the team alone owns
 *
 * The first pass takes all records, and then all keys. A caller who keeps the backup `open` can add
 * passes over what has changed since. After such a pass, the backup has everything that the vault
 * had at one moment. In a restore, a later item replaces an earlier one. */
#ifndef PL_VAULT_BACKUP_BACKUP_H
#define PL_VAULT_BACKUP_BACKUP_H

#include "policy/backup/backup.h"
#include "vault/vault.h"

enum { PL_BACKUP_S = 6 * 3600 }; /* after its start, in which its pages can be fetched */

/* ---- Taking a backup ------------------------------------------------------------------------- */

/* A writer can replace a large value faster than it is fetched, so a pass over changes holds on to
 * the records and keys of its start. If a hold is lost, the pass goes on from a later moment.
 * Zeroed: nothing is held. */
enum { PL_BACKUP_HOLDS = 4 };
struct pl_backup_holds {
    struct pl_held_changes {
        uint8_t parts[32]; /* of its backup */
        int64_t used_s;
        bool with_records;
        bool truncated;                   /* further records had changed, so it has no keys */
        struct pl_wr cells, keys;         /* counted pointers, in the order of their changes */
        size_t next_cell, next_key;       /* for the next request, */
        uint64_t records_from, keys_from; /* which has these */
    } at[PL_BACKUP_HOLDS];
};
/* Under the mutex: releases those that are idle, and all for INT64_MAX. Do that before the vault is
 * freed. */
void pl_backup_holds_expire(struct pl_backup_holds *all, int64_t now_s);

/* One request. Zero it, and set the first members. */
struct pl_backup_call {
    const struct pl_env *env; /* with fresh entropy */
    const struct pl_peer *peer;
    const struct pl_api_backup_request *m;
    const uint8_t *log_secret;
    struct pl_span key_list;
    int64_t now_s;
    struct pl_backup_holds *holds; /* for a request with keys_from */

    uint64_t wait, roster_serial; /* for struct pl_wait, after pl_backup_end() */

    /* Private. */
    struct pl_page page; /* the last so far */
    struct pl_roster *roster;
    uint8_t config_root[32];
    struct pl_wr items, uses;
    struct pl_wr left_out;             /* handles */
    size_t shown;                      /* bytes of values that the answer repeats */
    struct pl_api_backup_batch answer; /* where the caller goes on */
    struct record *key[PL_LIST_PAGE];
    size_t keys, cells;
};
PL_CHECKED pl_err pl_backup_prepare(struct pl_backup_call *call);
/* Under the mutex: checks the caller, and takes one batch. Errors: DENIED, BACKUP_SEALED,
 * BACKUP_CUSTODIANS, BACKUP_EXPIRED. */
PL_CHECKED pl_err pl_backup_collect(struct pl_backup_call *call, struct pl_vault *v);
/* Appends a backup_batch. */
PL_CHECKED pl_err pl_backup_write(struct pl_backup_call *call, struct pl_wr *out);
/* Under the mutex, in any case: frees the call, and logs the start of a backup unless `e` is an
 * error, which it returns. The answer must wait for witnesses. */
PL_CHECKED pl_err pl_backup_end(struct pl_backup_call *call, struct pl_vault *v,
                                const struct pl_log *log, pl_err e);

/* ---- Receipts -------------------------------------------------------------------------------- */

/* A member's claim to have stored a whole backup. The vault can only check that they fetched it. */
struct pl_stored_backup {
    uint8_t caller[32], parts[32];
    uint64_t log_size; /* when the backup began */
    int64_t date_s;
};
/* Verifies that the header ends a backup that this caller took from this vault. Errors: DENIED,
 * BACKUP_DAMAGED, BACKUP_PARTIAL, BACKUP_MIXED. */
PL_CHECKED pl_err pl_backup_receipt_read(struct pl_stored_backup *out, const struct pl_env *env,
                                         const struct pl_peer *peer,
                                         const struct pl_api_backup_receipt *m);
/* Under the mutex: logs the receipt, unless the vault has one for the same or a later backup. It is
 * durable once *out_wait entries are. Errors: DENIED, BACKUP_EXPIRED, and the log's. */
PL_CHECKED pl_err pl_backup_receipt_log(uint64_t *out_wait, struct pl_vault *v,
                                        const struct pl_log *log,
                                        const struct pl_stored_backup *stored,
                                        struct pl_interval now);

/* ---- Restoring ------------------------------------------------------------------------------- */

/* What a vault keeps in memory only; after a restart the custodians send their shares again. One
 * thread at a time may use it. Zeroed: nothing has arrived. */
struct pl_restoring {
    struct pl_restore_secrets {
        struct pl_shares shares;
        uint8_t key[PL_PART_BYTES];
    } *secrets; /* zeroed and locked memory of the caller */
    struct pl_parts parts;
    bool opened;

    struct pl_page_chain chain; /* the pages in the log and in `batch` */
    struct pl_wr batch;
    struct pl_page page; /* the one that ends the batch */
    struct pl_rd unread;
    struct returning *item;
};
void pl_restoring_free(struct pl_restoring *r);

/* Under the mutex: whether this vault may restore that backup. Errors: BACKUP_SEALED,
 * BACKUP_SUCCESSOR, BACKUP_RESTORED, HYBRID_REQUIRED. */
PL_CHECKED pl_err pl_restore_allowed(const struct pl_vault *v, const struct pl_parts *parts,
                                     const struct pl_api_unlock_part *sent);
/* Takes a custodian's share, and on success may take *parts over. A valid share of another backup
 * displaces those that are waiting. UNLOCK_PART. */
PL_CHECKED pl_err pl_restore_share(struct pl_restoring *r, const struct pl_env *env,
                                   struct pl_parts *parts, const struct pl_api_unlock_part *sent);
/* Under the mutex, after a share: once they suffice, commits the vault to that backup. */
PL_CHECKED pl_err pl_restore_begin(struct pl_restoring *r, struct pl_vault *v,
                                   const struct pl_log *log, struct pl_interval now);

/* Takes a backup_page; an earlier one changes nothing. If it ends a batch, *out_batch is set, and
 * the caller alternates the next two functions until *out_more is false. After an error the same
 * page may be sent again. Errors: BACKUP_CLOSED, BACKUP_DAMAGED, BACKUP_PARTIAL, BACKUP_MIXED. */
PL_CHECKED pl_err pl_restore_page(bool *out_batch, struct pl_restoring *r, const struct pl_env *env,
                                  struct pl_span text);
PL_CHECKED pl_err pl_restore_prepare(struct pl_restoring *r, const struct pl_env *env);
/* Under the mutex: logs one key or record, or else the end of the batch. */
PL_CHECKED pl_err pl_restore_commit(bool *out_more, struct pl_restoring *r, struct pl_vault *v,
                                    const struct pl_log *log, struct pl_interval now);

/* Under the mutex: appends a restore_status, which is durable once *out_wait entries are. */
PL_CHECKED pl_err pl_restore_status(struct pl_wr *out, uint64_t *out_wait,
                                    const struct pl_restoring *r, const struct pl_vault *v);

/* Under the mutex: if the roster confirms a restore, unfreezes a few more of its keys that the
 * team alone owns, that were active in the backup and that nobody has changed since.
 * After the last of them it sets *wait to the size of the log that witnesses must cosign. */
PL_CHECKED pl_err pl_restore_confirm(bool *out_more, uint64_t *wait, struct pl_vault *v,
                                     const struct pl_log *log, struct pl_interval now);

/* Under the mutex: looks at a few more copies, and removes those that had been deleted, were listed
 * over seven days ago, and are not confirmed. Call it only while the vault's roster is current. */
PL_CHECKED pl_err pl_restore_lapse(struct pl_vault *v, const struct pl_log *log,
                                   struct pl_interval now);

/* ---- Restoring listed copies ----------------------------------------------------------------- */

/* A serving vault takes single copies out of its own backup or a predecessor's, as often as the
 * custodians open one. The log gets only those copies, and a roster confirms all that await it
 * below some size of the log. One thread at a time may use this. Zeroed: nothing has arrived. */
struct pl_listed_restore {
    struct pl_restoring pages;
    int64_t closes_s;
    bool is_passing;
    struct pl_wr handles; /* sorted */
    char application[PL_POLICY_NAME + 1];
    uint64_t began; /* the size of the log when the pass began */
};
/* Forgets the backup's key, if it was opened more than a day before `now_s`. */
void pl_listed_expire(struct pl_listed_restore *l, int64_t now_s);
void pl_listed_close(struct pl_listed_restore *l);
/* Under the mutex: like pl_restore_allowed(), and BACKUP_UNRESTORED during a whole restore. */
PL_CHECKED pl_err pl_listed_allowed(const struct pl_vault *v, const struct pl_parts *parts,
                                    const struct pl_api_unlock_part *sent);
/* Like pl_restore_share(), but a valid share of another backup also closes an open one. */
PL_CHECKED pl_err pl_listed_share(struct pl_listed_restore *l, const struct pl_env *env,
                                  struct pl_parts *parts, const struct pl_api_unlock_part *sent);
/* Appends the restore_status that answers a share. */
PL_CHECKED pl_err pl_listed_write_shares(struct pl_wr *out, const struct pl_listed_restore *l);

/* One listed_request. `lock` takes or releases the vault's mutex, which the caller does not hold.
 */
struct pl_listed_call {
    const struct pl_env *env;
    const struct pl_peer *peer;
    const struct pl_api_listed_request *m;
    struct pl_vault *vault;
    const struct pl_log *log;
    void (*lock)(void *arg, bool takes);
    void *arg;
    uint64_t wait; /* out: the answer is durable once so many entries are */
};
/* Appends a listed_status. Errors: DENIED, BACKUP_CLOSED, and those of pl_restore_page(). After an
 * error, the pass must begin again. */
PL_CHECKED pl_err pl_listed_serve(struct pl_wr *out, struct pl_listed_call *call,
                                  struct pl_listed_restore *l);

/* ---- Rehearsing ------------------------------------------------------------------------------ */

/* A request holds only one page, so the vault keeps the starts of a few batches in memory. Zeroed:
 * there are none. */
enum { PL_OPEN_BATCHES = 8 };
struct pl_open_batches {
    struct pl_open_batch {
        uint8_t page[32]; /* the digest of its last header so far */
        struct pl_wr plain;
    } at[PL_OPEN_BATCHES];
    size_t next;
};
void pl_open_batches_free(struct pl_open_batches *all);

/* One request, which runs a restore of one page without pl_restore_commit(). Zero it, set the first
 * members, and call the following functions in their order. */
struct pl_rehearsal {
    const struct pl_env *env;
    const struct pl_peer *peer;
    const struct pl_api_backup_rehearsal *m;
    const uint8_t *log_secret;

    /* Private. */
    struct pl_page page; /* only its header */
    uint8_t team[32];
    struct pl_restoring state;
    bool continues;
};
/* DENIED, or BACKUP_DAMAGED unless this vault has signed the page. */
PL_CHECKED pl_err pl_rehearsal_prepare(struct pl_rehearsal *call);
/* Under the mutex. DENIED, or BACKUP_PARTIAL if the vault does not have the start of the batch. */
PL_CHECKED pl_err pl_rehearsal_begin(struct pl_rehearsal *call, const struct pl_vault *v,
                                     struct pl_open_batches *all);
/* Appends a backup_opened. BACKUP_EXPIRED if the vault has renewed its secret since the backup, and
 * the errors of a restore. */
PL_CHECKED pl_err pl_rehearsal_run(struct pl_rehearsal *call, struct pl_wr *out);
/* Under the mutex, in any case once pl_rehearsal_begin() has succeeded. */
void pl_rehearsal_end(struct pl_rehearsal *call, struct pl_open_batches *all);

#endif
