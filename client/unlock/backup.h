/* A backup's folder, which pleiad/backup.h describes:
 *
 *     backup.json          a backup_manifest, whose digest each vault has signed
 *     rosters.TEAM.json, configs/ROOT.json and the roots of trust, as in a member's folder
 *     VAULT_ID.backup      a line with the signed_parts, and a line for each backup_page
 */
#ifndef PL_CLIENT_UNLOCK_BACKUP_H
#define PL_CLIENT_UNLOCK_BACKUP_H

#include "client/team/team.h"
#include "pleiad/backup.h"
#include "policy/backup.h"

#include <dirent.h>
#include <stdio.h>

#define PL_MANIFEST_FILE "/backup.json"
enum { PL_MANIFEST_BYTES = 256 * 1024, PL_MANIFEST_FILES = 260 };

/* ---- backup_file.c --------------------------------------------------------------------------- */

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
/* Reads the next page, while r->chain is not complete. */
PL_CHECKED pl_err pl_backup_reader_next(struct pl_backup_reader *r);
void pl_backup_reader_close(struct pl_backup_reader *r);
/* Reads a whole file. *out borrows from `set` and `vault_id`, and has the thread's detail. */
void pl_backup_check(struct pl_backup_event *out, const struct pl_backup_set *set,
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

/* Copies the caller's order. CALL_ARGUMENT. */
PL_CHECKED pl_err pl_backup_order_read(struct pl_backup_order *out,
                                       const struct pl_backup_order *given);
/* Returns event->error, or PL_OK if that is NULL. */
pl_err pl_backup_report(const struct pl_backup_order *order, const struct pl_backup_event *event);
/* Makes *event one with this error and the thread's detail, unless `e` is success. */
void pl_backup_fail(struct pl_backup_event *event, pl_err e);

/* ---- backup_take.c --------------------------------------------------------------------------- */

/* The roster's vaults in its order, or NULL without memory. The caller frees the result. */
struct pl_replica *pl_backup_vaults(const struct pl_hsm *hsm, const struct pl_roster *roster);

#endif
