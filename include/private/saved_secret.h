/* Reading one KV secret from a team's backups, without the custodians. */
#ifndef PL_PRIVATE_SAVED_SECRET_H
#define PL_PRIVATE_SAVED_SECRET_H

#include "pleiad/kv.h"

struct pl_saved_secret {
    char backup[4096];           /* the path of the backup that had it */
    struct pl_kv_entry *entry;   /* it has only the metadata */
    struct pl_hsm_result *value; /* with the number that it had */
};

/* Finds the newest backup in `folder` that has this version, or with 0 any, and has the vaults
 * unwrap that value or the highest one. They decide and log that like any read. `folder` may be one
 * backup, and `kv` must have the secret's policy. Free a zeroed *out in any case. Blocks.
 *
 * NAME_UNKNOWN, RECORD_WRITER, ROSTER_TEAM, FILE_*, the vaults' refusal, and BACKUP_* for a damaged
 * backup, which might have had a newer value. */
pl_err pl_saved_secret_read(struct pl_saved_secret *out, struct pl_kv *kv, const char *folder,
                            const char *path, uint32_t version);
void pl_saved_secret_free(struct pl_saved_secret *s);

#endif
