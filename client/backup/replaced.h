/* The folder `replaced` beside a team's backups. It keeps the KV values that were overwritten,
 * destroyed or removed, so that no backup has to stay for them.
 *
 * It has a file for each backup before which values have vanished. The file is named by that date,
 * with the suffix .unsent until it has been uploaded. An upload copies only a backup's own folder,
 * so the unsent files are first copied into a subfolder `replaced` of that backup.
 *
 * A damaged file gets the suffix .damaged once its values have been fetched again.
 *
 * A function that changes the folder needs the lock of the backups' folder. */
#ifndef PL_CLIENT_BACKUP_REPLACED_H
#define PL_CLIENT_BACKUP_REPLACED_H

#include "client/backup/backup.h"
#include "client/records/kinds/kv_entry.h"

#define PL_REPLACED_FOLDER "/replaced"
enum {
    PL_REPLACED_DAYS = 30,
    PL_REPLACED_BYTES = 1 << 30, /* of all files */
    PL_REPLACED_OVERHEAD = 256,  /* at most, besides the payload of a record */
};

/* ---- replaced.c: `folder` is the one above `replaced` ---------------------------------------- */

/* Removes the files that have expired at `now_s`, and gives the bytes that are left for records. */
PL_CHECKED pl_err pl_replaced_expire(size_t *out_room, const char *folder, int64_t now_s);
/* Visits the names of the files, without a suffix. It visits none if the folder cannot be read. */
void pl_replaced_each_name(const char *folder, void (*visit)(void *arg, const char *name),
                           void *arg);
/* Whether there is a file with such a name, and any suffix. */
bool pl_replaced_has(const char *folder, const char *name);
bool pl_replaced_may_have_expired(const char *name);
/* Appends the ballot, name, policy and payload of a record to the body of a file. */
void pl_replaced_add(struct pl_wr *body, const struct pl_value *record);
/* Encrypts and stores a file durably. */
PL_CHECKED pl_err pl_replaced_store(const char *folder, int64_t date_s,
                                    const struct pl_register *reg, struct pl_span body);

/* Copies the unsent files into a backup. */
PL_CHECKED pl_err pl_replaced_enclose(const char *folder, const char *backup);
/* For after that backup's upload. A file for which this fails is only uploaded again. */
void pl_replaced_mark_sent(const char *folder);

typedef pl_err pl_replaced_visit(void *arg, const char *file, const struct pl_value *record);
/* Visits all records, from the oldest on. The folder need not exist. BACKUP_DAMAGED, ROSTER_TEAM,
 * FILE_*. */
PL_CHECKED pl_err pl_replaced_each(const char *folder, const struct pl_register *reg,
                                   pl_replaced_visit *visit, void *arg);

/* Checks the files as far as that needs no key. The errors are the same. */
PL_CHECKED pl_err pl_replaced_check(const char *folder);
/* The date of the oldest damaged file, or INT64_MAX. */
PL_CHECKED pl_err pl_replaced_find_damage(int64_t *out_date_s, const char *folder,
                                          const struct pl_register *reg);
/* pl_replaced_each() without the damaged files and those of other teams. */
PL_CHECKED pl_err pl_replaced_each_intact(const char *folder, const struct pl_register *reg,
                                          pl_replaced_visit *visit, void *arg);
PL_CHECKED pl_err pl_replaced_set_damaged_aside(const char *folder, const struct pl_register *reg);

/* Digests what it takes to decrypt one value of an entry, or with a NULL slot one part. A writer
 * can therefore not pass another value off as one that a record still has. */
PL_CHECKED pl_err pl_replaced_digest(uint8_t out[static 32], struct pl_crypto *c,
                                     const struct pl_value *record, const struct pl_kv_slot *slot);

/* ---- retention.c ----------------------------------------------------------------------------- */

/* Keeps a backup for 30 days from then, as long as it has a value that later backups lack. */
PL_CHECKED pl_err pl_backup_mark_needed(const char *backup, int64_t since_s);

/* ---- vanished.c ------------------------------------------------------------------------------ */

/* Stores the values that a draft with an index lacks, and that the folder's previous backup or the
 * vaults' logs since then have. It also fetches again what a damaged file had.
 * `date_s` is the draft's. After DISK_FULL for the limit of
 * `replaced`, the oldest of them are stored, the backups that have others stay, and the next backup
 * goes on in the logs. After another error, the next backup tries again. */
PL_CHECKED pl_err pl_vanished_collect(const struct pl_backup_draft *d, const char *folder,
                                      int64_t date_s);
/* BACKUP_DAMAGED if the backup has a file log-positions that is not whole. */
PL_CHECKED pl_err pl_vanished_check(const struct pl_backup_set *set);

#endif
