/* The folder of replaced KV values beside a team's backups. */
#ifndef PL_PRIVATE_REPLACED_H
#define PL_PRIVATE_REPLACED_H

#include "private/backup.h"

/* Decrypts each file in the subfolder `replaced`, if `folder` has one. pl_backup_verify() has no
 * key, and so misses damage to a file without a digest. `hsm` is from a member's folder, and no
 * vault is asked. BACKUP_DAMAGED, ROSTER_TEAM, FILE_*. */
[[nodiscard]] pl_err pl_replaced_verify(struct pl_hsm *hsm, const char *folder);

#endif
