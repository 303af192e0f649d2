/* Deleted keys that their vaults have yet to destroy, and the memos of records/deleted.h. */
#ifndef PL_CLIENT_INVENTORY_DELETIONS_H
#define PL_CLIENT_INVENTORY_DELETIONS_H

#include "client/inventory/health.h"
#include "client/records/bundle.h"

/* Takes each newer value of a record. `files` is NULL if it was removed. */
void pl_deletions_take(struct pl_health *h, const char *name, const struct pl_bundle *files);
/* Warns of each destruction that is still to come. */
void pl_health_deletions(struct pl_health *h, pl_health_warning *warn, void *arg);
/* Removes the memos of keys that can no longer be restored, as far as the caller may. */
void pl_deletions_expire(struct pl_hsm *hsm, const struct pl_health *h);

#endif
