/* libpleiad: backups of a team's vaults, which a quorum of custodians can restore on new machines.
 *
 * A backup is a folder with a file for each vault, the rosters, the configuration and the roots of
 * trust. It contains no secret and no name of a key. It has the keys whose policy says
 * lifecycle.recoverable, and the team's records.
 *
 *     pl_backup_take()      any member, regularly
 *     pl_backup_verify()    anybody, without a vault
 *     pl_backup_restore()   each custodian, once the roster names successors of the lost vaults
 *     pl_backup_review()    an administrator; then the quorum signs pl_team_change.restored
 *
 * Each may be interrupted and repeated. The conventions of pleiad/key.h apply. */
#ifndef PLEIAD_BACKUP_H
#define PLEIAD_BACKUP_H

#include "custodian.h"

#ifdef __cplusplus
extern "C" {
#endif

/* What happened to one vault's file, or to a whole backup. It is valid during the callback. Later
 * versions may add members. */
struct pl_backup_event {
    const char *path;        /* of the backup */
    const uint8_t *vault_id; /* NULL: the error concerns the whole backup */
    pl_err error;            /* NULL: none, and the members after `detail` are set */
    const char *detail;

    const uint8_t *team;
    int64_t date_s; /* by the vault's clock */
    uint64_t keys, records;
    uint64_t left_out; /* keys that are not recoverable */
    unsigned quorum;   /* of custodians */

    /* Only from pl_backup_restore(). */
    const uint8_t *successor;
    const char *endpoint; /* the successor's */
    unsigned shares;      /* of custodians, that the successor has */
    bool restored;

    /* Only from pl_backup_take(): why the vault did not log that the backup is stored, or NULL.
     * The backup is valid, but the vault does not count its copies as backed up. */
    pl_err receipt_error;
};

struct pl_backup_order {
    size_t size;
    /* It holds one backup for each run, named by its time. Apart from pl_backup_take(), this may
     * also be one of those. */
    const char *folder;
    unsigned keep; /* pl_backup_take(): how many backups stay; default 7 */
    bool force;    /* pl_backup_restore(): restore each intact vault, whatever else is faulty */
    void (*report)(void *arg, const struct pl_backup_event *event); /* may be NULL */
    /* pl_backup_restore() shows each verified vault, and then asks whether to send the custodian's
     * parts. If not, it succeeds without sending any. Both may be NULL. */
    void (*show)(void *arg, const struct pl_backup_event *event);
    bool (*agrees)(void *arg);
    void *arg;
};
#define PL_BACKUP_ORDER(...)                                                                       \
    ((struct pl_backup_order){.size = sizeof(struct pl_backup_order), __VA_ARGS__})

/* Adds a backup to the folder, verifies it, and removes the oldest. `hsm` is from a member's
 * folder. Once a complete backup is on the disk, each vault gets a receipt for it. If only some
 * vaults answer, their files are kept without receipts, and the error is BACKUP_PARTIAL. The
 * last backup of a vault stays until its successor has a confirmed restore. Other errors:
 * BACKUP_*, TEAM_MEMBER, FILE_*. */
PL_API_CHECKED pl_err pl_backup_take(struct pl_hsm *hsm, const struct pl_backup_order *order);

/* Verifies every backup in the folder, and returns the first fault: BACKUP_DAMAGED, BACKUP_PARTIAL
 * or BACKUP_MIXED. FILE_MISSING if there is no backup. The caller compares event->team. */
PL_API_CHECKED pl_err pl_backup_verify(const struct pl_backup_order *order);

/* Takes the newest backup that has lost keys, and verifies it and each successor before anything
 * is sent. Then it gives each successor the custodian's part, and the pages if it has enough parts.
 * It succeeds also while further custodians are needed. Errors: BACKUP_*, UNLOCK_HOLDER, and those
 * of a connection. */
PL_API_CHECKED pl_err pl_backup_restore(struct pl_custodian *custodian,
                                        const struct pl_backup_order *order);

/* ---- Confirming ------------------------------------------------------------------------------ */

/* A vault that has restored a whole backup. It unfreezes keys only for a roster that repeats the
 * backup's own date and size, so those who sign that roster can rely on the date. */
struct pl_restored {
    uint8_t vault_id[PL_ID_BYTES];
    int64_t date_s;
    uint64_t log_size, keys;
    bool confirmed; /* its keys are unfrozen */
};
/* Asks every vault. Unless `force` is set, it fails if one does not answer, and with
 * BACKUP_UNRESTORED if one has begun to restore a backup and not finished. */
PL_API_CHECKED pl_err pl_backup_restored(struct pl_hsm *hsm, bool force,
                                         struct pl_restored out[PL_VAULTS_MAX], size_t *out_n);

struct pl_review_order {
    size_t size;
    const struct pl_restored *vault; /* those that are not confirmed */
    size_t vaults;
    /* Hears of each key that needs attention; `error` is NULL if the key stays frozen as it should.
     * Calls come from several threads, one at a time. May be NULL. */
    void (*report)(void *arg, const char *key, const char *text, pl_err error);
    void *arg;
};
#define PL_REVIEW_ORDER(...)                                                                       \
    ((struct pl_review_order){.size = sizeof(struct pl_review_order), __VA_ARGS__})
/* For an administrator. Makes the restored records the team's, as pl_repair_order.accept_loss
 * would. Then it freezes the restored copies of each key for which another vault or the
 * wanted state shows a later freeze, deletion or policy, so that the confirmation leaves them
 * frozen. KEYS_SOME if that failed for any key. */
PL_API_CHECKED pl_err pl_backup_review(struct pl_hsm *hsm, const struct pl_review_order *order);

#ifdef __cplusplus
}
#endif

#endif
