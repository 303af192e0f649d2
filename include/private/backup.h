/* Backups of a team's vaults, which a quorum of custodians can restore on new machines.
 *
 * A backup is a folder with a file for each vault, the rosters, the configuration and the roots of
 * trust. It has the keys whose policy says lifecycle.recoverable, the team's records, and an index
 * that only members can read. No secret and no name of a key is in the clear.
 *
 *     pl_backup_take()      any member, regularly
 *     pl_backup_verify()    anybody, without a vault
 *     pl_backup_rehearse()  any member, with the vaults that made it
 *     pl_backup_restore()   each custodian, once the roster names successors of the lost vaults
 *     pl_backup_review()    an administrator; then the quorum signs pl_team_change.restored
 *
 * Each may be interrupted and repeated. The conventions of pleiad/sdk.h apply. */
#ifndef PL_PRIVATE_BACKUP_H
#define PL_PRIVATE_BACKUP_H

#include "private/custodian.h"
#include "private/drill.h"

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

    /* The backup has no index, so nobody has checked whether it is complete. */
    bool unchecked;
};

struct pl_backup_order {
    /* It holds one backup for each run, named by its time. Apart from pl_backup_take(), this may
     * also be one of those. */
    const char *folder;
    unsigned keep; /* pl_backup_take(): how many good backups stay; default 7 */
    bool force;    /* pl_backup_restore(): restore each intact vault, whatever else is faulty */
    void (*report)(void *arg, const struct pl_backup_event *event); /* may be NULL */
    /* pl_backup_restore() shows each verified vault, and then asks whether to send the custodian's
     * parts. If not, it succeeds without sending any. Both may be NULL. */
    void (*show)(void *arg, const struct pl_backup_event *event);
    bool (*agrees)(void *arg);
    void *arg;

    /* The rest is only for pl_backup_take(). */
    bool rehearse; /* rehearses the new backup from the disk, if its vaults can */
    /* Called after that with the path of a backup that lacks nothing, for example to upload it. Its
     * error becomes that of pl_backup_take(). May be NULL. */
    pl_err (*stored)(void *arg, const char *path);
    unsigned keep_days; /* the last good backup of each of so many days (UTC) stays too */
    /* Called once for each backup that stays because later ones lack `count` of its keys and
     * secrets, wholly or in part. `name` is one of those, or NULL if the backup cannot be compared.
     * May be NULL. */
    void (*needed)(void *arg, const char *path, const char *name, size_t count, int64_t until_s);
    unsigned keep_hours; /* like keep_days */
    /* After DISK_FULL, removes the backups that have expired, and those of which later ones have
     * everything, even if `keep`, `keep_days` or `keep_hours` would keep them. */
    bool makes_room;
    /* Called once for a backup that has an index. `error` is NULL if the folder's `replaced` has
     * taken every KV value that has vanished since the previous backup, and DISK_FULL if it has
     * reached its limit. The backup is valid in either case. May be NULL. */
    void (*replaced)(void *arg, pl_err error, const char *detail);
};

/* Adds a backup to the folder, and verifies it. `hsm` is from a member's folder. The backup is
 * *good* if it has every vault, lacks nothing that they could give, and has passed `rehearse` and
 * `stored`. Only then does each vault get a receipt, and are older good backups removed. Of the
 * others, only the newest of each kind stays. The last backup of a vault stays until its successor
 * has a confirmed restore. The last backup of a key, key version or secret that later ones lack
 * stays for 30 days, or for `keep_days` if that is longer. KV values that have vanished since the
 * previous backup stay for 30 days in the subfolder `replaced`. Errors:
 *
 *     BACKUP_PARTIAL      only some vaults answered; `stored` was called if they have everything
 *     BACKUP_INCOMPLETE   some items kept changing, and the index names them
 *     BACKUP_REHEARSAL    the detail says why; a vault's file that is damaged is not kept
 *
 * and other BACKUP_*, TEAM_MEMBER, FILE_* and those of `stored`. */
[[nodiscard]] pl_err pl_backup_take(struct pl_hsm *hsm, const struct pl_backup_order *order);

struct pl_good_backup {
    char path[4096];
    uint8_t team[32];
    int64_t date_s; /* when it began, by the clock of the machine that took it */
    uint64_t roster_serial;
    size_t vaults;
    struct {
        uint8_t vault_id[PL_ID_BYTES];
        uint64_t log_size; /* the backup has the effects of at least so many entries */
    } vault[PL_VAULTS_MAX];
};
/* Finds the folder's newest good backup. It reads only the start of the large files, so it does not
 * replace pl_backup_verify(). A backup without an index can be good. FILE_MISSING if none is. */
[[nodiscard]] pl_err pl_backup_newest(struct pl_good_backup *out, const char *folder);

/* Has each vault open its file of the folder's newest backup as a restore would, and compares what
 * opened with the index. Nothing changes. Errors: BACKUP_REHEARSAL, for which the events have each
 * vault's reason, BACKUP_INCOMPLETE, ROSTER_TEAM, and those of pl_backup_verify(). */
[[nodiscard]] pl_err pl_backup_rehearse(struct pl_hsm *hsm, const struct pl_backup_order *order);

/* Verifies every backup in the folder, and returns the first fault: BACKUP_DAMAGED, BACKUP_PARTIAL,
 * BACKUP_MIXED or BACKUP_INCOMPLETE. FILE_MISSING if there is no backup. The caller compares
 * event->team. Apart from the newest, a backup that lacks no item may lack vaults. */
[[nodiscard]] pl_err pl_backup_verify(const struct pl_backup_order *order);

/* Takes the newest backup that has lost keys, and verifies it and each successor before anything
 * is sent. Then it gives each successor the custodian's part, and the pages if it has enough parts.
 * It succeeds also while further custodians are needed. Errors: BACKUP_*, UNLOCK_HOLDER, and those
 * of a connection. */
[[nodiscard]] pl_err pl_backup_restore(struct pl_custodian *custodian,
                                       const struct pl_backup_order *order);

/* ---- The index ------------------------------------------------------------------------------- */

/* Why a backup cannot restore an item, or one of its versions. */
enum pl_backup_lack {
    PL_LACK_NONE = 0,
    PL_LACK_UNRECOVERABLE, /* its policy does not set lifecycle.recoverable */
    PL_LACK_LOST,          /* the vaults lacked it too */
    PL_LACK_RESHARING,     /* an unfinished reshare made it unusable in the vaults too */
    /* The next two make a backup incomplete. */
    PL_LACK_VAULTS,   /* it needs a vault that did not answer */
    PL_LACK_CHANGING, /* it changed during each attempt */
};

/* An item of the team's records, as in private/inventory.h. */
struct pl_backup_item {
    const char *name;   /* of a key, or the path of a KV secret, or a tracked descriptor's label */
    const char *record; /* the name of its record */
    enum pl_item_class item_class;
    bool is_path;
    uint32_t version; /* the newest in the backup; 0: it has no versions, or they are not known */
    enum pl_backup_lack lack;
};

struct pl_backup_index {
    const char *path; /* of the backup */
    int64_t date_s;
    bool complete;
    size_t items;
    const struct pl_backup_item *const *item; /* sorted by name */
};
/* Reads the index of a backup, or of the newest in a folder of backups that has one. `hsm` is from
 * a member's folder, and no vault is asked. Errors: FILE_MISSING if there is no index, ROSTER_TEAM,
 * TEAM_FOLDER, BACKUP_DAMAGED, BACKUP_PARTIAL, BACKUP_MIXED. */
[[nodiscard]] pl_err pl_backup_index_read(struct pl_backup_index **out, struct pl_hsm *hsm,
                                          const char *folder);
void pl_backup_index_free(struct pl_backup_index *index); /* NULL is allowed */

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
[[nodiscard]] pl_err pl_backup_restored(struct pl_hsm *hsm, bool force,
                                        struct pl_restored out[PL_VAULTS_MAX], size_t *out_n);

struct pl_review_order {
    const struct pl_restored *vault; /* those that are not confirmed */
    size_t vaults;
    /* Hears of each key that needs attention; `error` is NULL if the key stays frozen as it should.
     * Calls come from several threads, one at a time. May be NULL. */
    void (*report)(void *arg, const char *key, const char *text, pl_err error);
    void *arg;
    /* Receives the report of private/restore.h for pl_team_change.losses, also after KEYS_SOME.
     * Free it with free(). May be NULL. */
    char **losses;
    const struct pl_backup_index *index; /* a further source for that report; may be NULL */
};
/* For an administrator. Makes the restored records the team's, as pl_repair_order.accept_loss
 * would. Then it freezes the restored copies of each key for which another vault or the
 * wanted state shows a later freeze, deletion or policy, so that the confirmation leaves them
 * frozen. Last, it stores the loss report. KEYS_SOME if that failed for any key. */
[[nodiscard]] pl_err pl_backup_review(struct pl_hsm *hsm, const struct pl_review_order *order);

#endif
