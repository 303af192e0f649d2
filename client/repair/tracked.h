/* The repair of tracked items, which have no descriptor in the folder. It follows the inventory. */
#ifndef PL_CLIENT_REPAIR_TRACKED_H
#define PL_CLIENT_REPAIR_TRACKED_H

#include "client/repair/job.h"

/* Tracks the restored keys that have no name. Returns whether the inventory is now outdated. */
bool pl_repair_track_restored(struct repair *r);
/* Returns how many items needed a repair. */
size_t pl_repair_tracked(struct repair *r);
void pl_repair_untrack_deleted(struct repair *r);

#endif
