/* A backup's folder, which private/backup.h describes:
 *
 *     backup.json          a backup_manifest, whose digest each vault has signed
 *     rosters.TEAM.json, configs/ROOT.json and the roots of trust, as in a member's folder
 *     instance.json        see instance.h; older backups lack it
 *     VAULT_ID.backup      a line with the signed_parts, and a line for each backup_page
 *     index, ledger        see index.c and ledger.c; older backups have neither
 *     secrets              see secrets.c; older backups and those without KV secrets lack it
 *     needed-since         see retention.c
 *     log-positions        see vanished.c; older backups lack it
 *     contents             see contents.c; older backups lack it
 *     replaced/            see replaced.h; only a backup that is uploaded may have it
 */
#ifndef PL_CLIENT_BACKUP_BACKUP_H
#define PL_CLIENT_BACKUP_BACKUP_H

#include "client/inventory/saved.h"
#include "client/team/team.h"
#include "private/backup.h"
#include "policy/backup/backup.h"

#include <dirent.h>
#include <stdio.h>

#define PL_MANIFEST_FILE "/backup.json"
#define PL_INDEX_FILE    "/index"
#define PL_SECRETS_FILE "/secrets"
#define PL_LEDGER_FILE "/ledger"
#define PL_POSITIONS_FILE "/log-positions"
#define PL_UNFINISHED    "/.unfinished" /* a backup that is being written or removed */
#define PL_BACKUP_NAME_FORMAT "%Y%m%dT%H%M%SZ"
enum { PL_MANIFEST_BYTES = 256 * 1024, PL_MANIFEST_FILES = 260, PL_BACKUP_REQUEST_MS = 20000 };

/* ---- file.c ---------------------------------------------------------------------------------- */

/* One backup, whose files apart from the vaults' were verified. */
struct pl_backup_set {
    struct pl_crypto *crypto;
    char path[PL_HSM_PATH_SIZE];
    struct pl_api_backup_manifest m;
    uint8_t sha256[32];
    const struct pl_roster
        *roster; /* the newest, which lists the vaults; see pl_backup_salvage() */

    struct pl_wr text;
    struct pl_parsed memory;
    struct pl_vault_list *list;
};
/* Close a zeroed *out in any case. BACKUP_DAMAGED, BACKUP_PARTIAL, FILE_*. */
PL_CHECKED pl_err pl_backup_open(struct pl_backup_set *out, const char *path);
/* After pl_backup_open() has failed: lets the vaults' files be read by themselves. `roster` becomes
 * NULL, and files of several backups may then be mixed. */
void pl_backup_salvage(struct pl_backup_set *set, const uint8_t team[static 32]);
void pl_backup_close(struct pl_backup_set *set);
PL_CHECKED pl_err pl_backup_vault_path(char out[static PL_HSM_PATH_SIZE], const char *backup,
                                       const uint8_t vault_id[static 32]);
/* Whether this is the configuration that the roster names. */
bool pl_backup_is_config(struct pl_crypto *c, const struct pl_roster *roster, struct pl_span text);
bool pl_backup_has_vault(const char *backup, const uint8_t vault_id[static 32]);
/* The vaults that were down while the backup was taken, if it lacks no item without them. */
uint64_t pl_backup_dispensable(const struct pl_backup_set *set);

/* One vault's file. Each page is verified when it is read. */
struct pl_backup_reader {
    const struct pl_backup_set *set;
    struct pl_parts parts;
    struct pl_page_chain chain;
    struct pl_page page;
    struct pl_span line; /* that of the page */

    char path[PL_HSM_PATH_SIZE], *buffer;
    FILE *file;
    size_t lines;
};
/* Reads the parts. Close a zeroed *out in any case. */
PL_CHECKED pl_err pl_backup_reader_open(struct pl_backup_reader *out,
                                        const struct pl_backup_set *set,
                                        const uint8_t vault_id[static 32]);
/* The same for any team and roster. It needs only the set's `path` and `crypto`. */
PL_CHECKED pl_err pl_backup_reader_open_any(struct pl_backup_reader *out,
                                            const struct pl_backup_set *set,
                                            const uint8_t vault_id[static 32]);
/* Reads the next page, while r->chain is not complete. */
PL_CHECKED pl_err pl_backup_reader_next(struct pl_backup_reader *r);
/* Reads the rest of the file, and sets the event's date and numbers. */
PL_CHECKED pl_err pl_backup_reader_end(struct pl_backup_event *out, struct pl_backup_reader *r);
void pl_backup_reader_close(struct pl_backup_reader *r);
/* Reads a whole file. *out borrows from `set` and `vault_id`. It has the error that this returns,
 * with the thread's detail. */
pl_err pl_backup_check(struct pl_backup_event *out, const struct pl_backup_set *set,
                       const uint8_t vault_id[static 32]);

/* The backups in a folder, newest first; or the folder, if it is one itself. */
struct pl_backup_list {
    const char *folder;
    struct dirent **entry;
    size_t n;
};
PL_CHECKED pl_err pl_backup_list(struct pl_backup_list *out, const char *folder);
PL_CHECKED pl_err pl_backup_list_path(char out[static PL_HSM_PATH_SIZE],
                                      const struct pl_backup_list *list, size_t i);
void pl_backup_list_free(struct pl_backup_list *list);
/* order.c: puts a list that is sorted by name into the order that the vaults have signed. */
PL_CHECKED pl_err pl_backup_list_sort(struct pl_backup_list *list);

/* Copies the caller's order. CALL_ARGUMENT. */
PL_CHECKED pl_err pl_backup_order_read(struct pl_backup_order *out,
                                       const struct pl_backup_order *given);
/* Returns event->error, or PL_OK if that is NULL. */
pl_err pl_backup_report(const struct pl_backup_order *order, const struct pl_backup_event *event);
/* Makes *event one with this error and the thread's detail, unless `e` is success. Returns `e`. */
pl_err pl_backup_fail(struct pl_backup_event *event, pl_err e);

/* ---- index.c: vaults are numbered as in the backup's roster ---------------------------------- */

/* Adds the digest of a batch's backup_contents to a chain that starts as zeros. An empty batch
 * changes nothing. */
PL_CHECKED pl_err pl_backup_chain_contents(uint8_t chain[static 32], struct pl_crypto *c,
                                           const uint8_t batch[static 32]);

struct pl_index_draft {
    uint64_t vaults; /* whose files were judged; 0: there is no index */
    uint8_t contents[PL_VAULTS_MAX][32];
    size_t lacking, changing;     /* the items that make it incomplete; those that may yet settle */
    char example[PL_DETAIL_SIZE]; /* the first that is lacking */
    struct pl_wr plain, ledger, secrets; /* the caller frees them */
};
void pl_index_clear(struct pl_index_draft *index); /* before the first item */
void pl_index_add(struct pl_index_draft *index, const struct pl_backup_item *item);
PL_CHECKED pl_err pl_index_write(struct pl_index_draft *index, const struct pl_backup_set *set,
                                 const struct pl_hsm *hsm);

/* Once it is settled which vaults' files stay, because a ledger must not count on any other. */
PL_CHECKED pl_err pl_index_write_ledger(struct pl_index_draft *index,
                                        const struct pl_backup_set *set, const struct pl_hsm *hsm);

PL_CHECKED pl_err pl_index_write_secrets(struct pl_index_draft *index,
                                         const struct pl_backup_set *set, const struct pl_hsm *hsm);

/* What anybody can read, and so also forge. Zeroed: there is no index. */
struct pl_index_head {
    uint64_t vaults;
    bool incomplete;
};
/* Each returns BACKUP_DAMAGED, BACKUP_MIXED or FILE_*. Only the last reads the whole file. */
PL_CHECKED pl_err pl_index_parse_head(struct pl_index_head *out, const struct pl_backup_set *set,
                                      struct pl_span file);
PL_CHECKED pl_err pl_index_peek(struct pl_index_head *out, const struct pl_backup_set *set);
PL_CHECKED pl_err pl_index_check(struct pl_index_head *out, const struct pl_backup_set *set);

enum pl_sealed_file { PL_SEALED_INDEX, PL_SEALED_LEDGER, PL_SEALED_SECRETS };
/* Checks one of those files for damage, if the backup has it. */
PL_CHECKED pl_err pl_sealed_check(enum pl_sealed_file kind, const struct pl_backup_set *set);
/* Decrypts one of those files. Free a zeroed *out in any case. */
PL_CHECKED pl_err pl_sealed_read(struct pl_wr *out, struct pl_index_head *out_head,
                                 enum pl_sealed_file kind, const struct pl_backup_set *set,
                                 const struct pl_hsm *hsm);

struct pl_index {
    struct pl_backup_index shown; /* first */
    uint8_t contents[PL_VAULTS_MAX][32];
    char path[PL_HSM_PATH_SIZE];
    struct pl_wr plain;
    struct pl_backup_item *item;
    const struct pl_backup_item **pointers; /* behind shown.item */
};
/* TEAM_FOLDER or ROSTER_TEAM unless `hsm` is from a folder of the backup's team. */
PL_CHECKED pl_err pl_backup_require_team(const struct pl_backup_set *set, const struct pl_hsm *hsm);
/* Free *out in any case. The errors are those of pl_backup_index_read(). */
PL_CHECKED pl_err pl_index_open(struct pl_index **out, const struct pl_backup_set *set,
                                const struct pl_hsm *hsm);
/* Sets the contents and the items from index->plain. BACKUP_DAMAGED. */
PL_CHECKED pl_err pl_index_parse(struct pl_index *index);
void pl_index_free(struct pl_index **index);

/* ---- ledger.c -------------------------------------------------------------------------------- */

void pl_ledger_add(struct pl_wr *ledger, const struct pl_saved_material *material);
void pl_ledger_end(struct pl_wr *ledger);
/* Reads the next entry, which borrows from the ledger. False after the last; `r` is then bad unless
 * the ledger was whole. */
bool pl_ledger_next(struct pl_saved_material *out, struct pl_rd *r);
/* Reads the ledger of a backup in this list. It leaves a zeroed *out empty if that fails. */
void pl_ledger_read(struct pl_wr *out, char out_path[static PL_HSM_PATH_SIZE], struct pl_hsm *hsm,
                    const struct pl_backup_list *list, size_t at);

/* ---- secrets.c ------------------------------------------------------------------------------- */

struct pl_value;
void pl_secrets_add(struct pl_wr *secrets, const struct pl_value *record);
/* Reads the next record's name, policy and payload, which borrows from `r`. BACKUP_DAMAGED. */
PL_CHECKED pl_err pl_secrets_next(struct pl_value *out, struct pl_rd *r);
/* The same for the first record with this name. NAME_UNKNOWN if there is none. */
PL_CHECKED pl_err pl_secrets_find(struct pl_value *out, struct pl_span secrets, const char *name);
/* Decrypts the file, and leaves *out empty if the backup has none. Free a zeroed *out in any case.
 * The errors name the backup. */
PL_CHECKED pl_err pl_secrets_read(struct pl_wr *out, const char *backup, const struct pl_hsm *hsm);

/* ---- folder.c: the caller has locked the folder ---------------------------------------------- */

PL_CHECKED pl_err pl_backup_append(const char *path, struct pl_span bytes, bool line);
PL_CHECKED pl_err pl_backup_remove(const char *path); /* a file or a tree, if it exists */
/* The first appends the SHA-256 of a file's contents. The second checks that and takes it off, or
 * returns BACKUP_DAMAGED. */
PL_CHECKED pl_err pl_backup_append_digest(struct pl_wr *file, struct pl_crypto *c);
PL_CHECKED pl_err pl_backup_remove_digest(struct pl_wr *file, struct pl_crypto *c);
/* Writes a whole file durably, by way of the path `temporary`. */
PL_CHECKED pl_err pl_backup_replace(const char *path, const char *temporary, struct pl_span bytes);
/* The path for a new backup, which the following functions take as `backup`. */
PL_CHECKED pl_err pl_backup_name(char out[static PL_HSM_PATH_SIZE], const char *folder,
                                 int64_t date_s);
/* Makes PL_UNFINISHED that backup, durably. Only a confirmed one can be good. */
PL_CHECKED pl_err pl_backup_publish(const char *folder, const char *backup, bool confirmed);
PL_CHECKED pl_err pl_backup_confirm(const char *folder, const char *backup, bool confirmed);

struct pl_backup_folder {
    struct pl_backup_list list;
    struct pl_wr unconfirmed;
};
/* A folder without backups is no error. Free a zeroed *out in any case. */
PL_CHECKED pl_err pl_backup_folder_read(struct pl_backup_folder *out, const char *folder);
void pl_backup_folder_free(struct pl_backup_folder *f);

/* A backup can take the place of an older one of its own grade, or of a lower one. */
enum pl_backup_grade {
    PL_GRADE_UNREADABLE = 0, /* or another team's; it is left to a person */
    PL_GRADE_LACKING,        /* it lacks items, or lacks vaults and has no index */
    PL_GRADE_UNCONFIRMED,    /* its rehearsal or upload has not succeeded */
    PL_GRADE_SUFFICIENT,     /* it lacks vaults but no item */
    PL_GRADE_GOOD,
};
/* Opens backup `at` of the folder's list. Close a zeroed *set in any case. */
enum pl_backup_grade pl_backup_open_graded(struct pl_backup_set *set,
                                           const struct pl_backup_folder *f, size_t at);

/* ---- retention.c: the caller has locked the folder ------------------------------------------- */

/* Removes the backups that this new and verified one makes unnecessary. */
PL_CHECKED pl_err pl_backup_prune(const struct pl_backup_order *order, const struct pl_hsm *hsm,
                                  const struct pl_roster *roster, const char *backup);
/* A time that both this machine's clock and a vault's have reached; 0 if no vault tells its own. */
PL_CHECKED pl_err pl_backup_agreed_time(int64_t *out_s, struct pl_hsm *hsm,
                                        const struct pl_roster *roster);
/* For a full disk. If the newest good backup verifies, this removes the backups that have expired
 * both by this machine's clock and by a vault's, and those of which later ones have everything. */
PL_CHECKED pl_err pl_backup_make_room(const struct pl_backup_order *order, struct pl_hsm *hsm,
                                      const struct pl_roster *roster);

/* ---- fetch.c --------------------------------------------------------------------------------- */

/* A backup that is being written. The caller sets the first members, and frees the writers. */
struct pl_backup_draft {
    struct pl_hsm *hsm;
    struct pl_crypto *crypto;
    const struct pl_roster *roster;
    struct pl_replica *vault;
    char path[PL_HSM_PATH_SIZE];
    uint8_t manifest[32]; /* its digest */

    uint64_t vaults; /* those whose event has no error */
    struct pl_backup_file {
        struct pl_wr parts, header; /* the last header */
        struct pl_backup_event event;
        char detail[PL_DETAIL_SIZE];
    } file[PL_VAULTS_MAX];
    struct pl_index_draft index;
};
/* Writes the vaults' files, and drafts the index. The failure of a vault is no error. */
PL_CHECKED pl_err pl_backup_fetch(struct pl_backup_draft *d);
/* Gives the vault's event this error and the thread's detail. */
void pl_backup_draft_fail(struct pl_backup_draft *d, size_t vault, pl_err e);

/* ---- rehearse.c ------------------------------------------------------------------------------ */

/* The vaults whose files have opened, and those that have failed for a cause that may pass. */
struct pl_rehearsed {
    uint64_t passed, away;
};
/* Rehearses the files of `vaults`, and reports an event for each. */
PL_CHECKED pl_err pl_backup_rehearse_set(struct pl_rehearsed *out, uint64_t vaults,
                                         struct pl_hsm *hsm, const struct pl_backup_set *set,
                                         const struct pl_backup_order *order);

/* ---- choose.c -------------------------------------------------------------------------------- */

/* The path of the backup in `folder` that the successors of the roster's lost vaults restore.
 * CALL_ARGUMENT if a person must choose between two, BACKUP_SUCCESSOR if none has a lost vault, and
 * FILE_*. */
PL_CHECKED pl_err pl_backup_choose(char out[static PL_HSM_PATH_SIZE], const struct pl_team *team,
                                   const struct pl_roster *roster, const char *folder);

/* ---- source.c -------------------------------------------------------------------------------- */

/* Finds the team's newest backup that verifies and lacks no item, in the folder that has `beside`.
 */
bool pl_backup_find_whole(char out[static PL_HSM_PATH_SIZE], const char *beside,
                          const uint8_t team[static 32]);

/* ---- take.c ---------------------------------------------------------------------------------- */

/* The roster's vaults in its order, or NULL without memory. The caller frees the result. */
struct pl_replica *pl_backup_vaults(const struct pl_hsm *hsm, const struct pl_roster *roster);

#endif
