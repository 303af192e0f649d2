/* Deleted keys that their vaults have yet to destroy, and the memos of records/kinds/deleted.h. */
#ifndef PL_CLIENT_INVENTORY_DELETIONS_H
#define PL_CLIENT_INVENTORY_DELETIONS_H

#include "client/inventory/health.h"
#include "client/records/sync/bundle.h"

/* Takes each newer value of a record. `files` is NULL if it was removed. */
void pl_deletions_take(struct pl_health *h, const char *name, const struct pl_bundle *files);
/* Once the report has its items: leaves out the memos of keys that are tracked, since a repair
 * keeps only the tracked descriptor up to date. */
void pl_deletions_omit_tracked(struct pl_health *h);
/* These name or track each key that has a memo, and a live copy that belongs to no item. */
void pl_deletions_each_restored(struct pl_health *h);
PL_CHECKED pl_err pl_deletions_track_restored(size_t *out_keys, struct pl_hsm *hsm,
                                              const struct pl_health *h, bool dry_run);
/* Gives `found` each item and each key of a memo that has enough deleted copies to be restored. */
void pl_deletions_each_restorable(const struct pl_health *h,
                                  void (*found)(void *arg, const struct pl_health_entry *e),
                                  void *arg);
/* Warns of each destruction that is still to come. */
void pl_health_deletions(struct pl_health *h);
/* Removes the memos of keys that can no longer be restored, as far as the caller may. */
void pl_deletions_expire(struct pl_hsm *hsm, const struct pl_health *h);

#endif
