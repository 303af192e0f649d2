/* The list of a backup's files that no vault has signed. */
#ifndef PL_CLIENT_BACKUP_CONTENTS_H
#define PL_CLIENT_BACKUP_CONTENTS_H

#include "client/backup/backup.h"

/* Writes it as the last file of a draft. */
PL_CHECKED pl_err pl_backup_contents_write(const struct pl_backup_draft *d,
                                           const struct pl_backup_order *order);
/* BACKUP_PARTIAL if a listed file is missing, or if an upgraded team's backup lacks the list.
 * BACKUP_DAMAGED. The files beside the backup count only `with_folder`. */
PL_CHECKED pl_err pl_backup_contents_check(const struct pl_backup_set *set, bool with_folder);

#endif
