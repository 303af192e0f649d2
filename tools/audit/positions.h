/* How far each copy's log was read: the file of `pleiad audit follow --state`. Its lines are
 * "VAULT_ID HANDLE INDEX SIZE ROOT", and those of keys that are not being read are kept. */
#ifndef PL_TOOLS_AUDIT_POSITIONS_H
#define PL_TOOLS_AUDIT_POSITIONS_H

#include "private/history.h"
#include "tools/tool.h"

/* `path` may be NULL, and a missing file is empty. AUDIT_STATE, FILE_*. */
PL_CHECKED pl_err audit_positions_load(struct pl_history_positions *p, const char *path);
/* Flushes standard output first, so that a crash may repeat lines but never skips one. */
PL_CHECKED pl_err audit_positions_save(const struct pl_history_positions *p, const char *path);

#endif
