/* Reading one KV secret from a team's backups, without the custodians. */
#ifndef PL_PRIVATE_SAVED_SECRET_H
#define PL_PRIVATE_SAVED_SECRET_H

#include "private/kv.h"

struct pl_saved_secret {
    char backup[4096];           /* the path of the backup or file that had it */
    struct pl_kv_entry *entry;   /* it has only the metadata */
    struct pl_hsm_result *value; /* with the number that it had */
    bool is_in_newest;           /* the newest backup that was searched still had this value */
};

struct pl_saved_query {
    const char *folder; /* of backups, or one backup */
    const char *path;
    uint32_t version; /* 0: any */
    uint32_t earlier; /* so many of the last values with that version are passed over */
    /* Runs the unwrap if the vaults want the quorum's approval, as pl_use_with_quorum() does. */
    pl_err (*with_quorum)(struct pl_hsm_result **out, struct pl_hsm_key *key,
                          const struct pl_hsm_call *call);
};

/* Finds the path's last value in the folder's backups and replaced values, and has the vaults
 * unwrap it. They decide and log that like any read, but need the quorum unless the secret still
 * has that value. Values of another policy than that of `kv` are passed over. Free a zeroed *out in
 * any case. Blocks.
 *
 * NAME_UNKNOWN, RECORD_WRITER, ROSTER_TEAM, FILE_*, the vaults' refusal, and BACKUP_* for a damaged
 * file, which might have had a newer value. */
pl_err pl_saved_secret_read(struct pl_saved_secret *out, struct pl_kv *kv,
                            const struct pl_saved_query *query);
void pl_saved_secret_free(struct pl_saved_secret *s);

#endif
