/* Restrictions that a key's record lacks, because a creator has made them or written over it, its
 * command was interrupted, or the key is only tracked. The copies that have made them show what
 * they were. */
#ifndef PL_CLIENT_CUSTODY_RECALL_H
#define PL_CLIENT_CUSTODY_RECALL_H

#include "client/custody/custody.h"
#include "client/inventory/health.h"

/* After a survey: makes the plan want at each held copy what the other holders have. `item` is the
 * key's entry in an inventory of a team that takes holds. */
PL_CHECKED pl_err pl_custody_recall(struct pl_custody *c, const struct pl_health_entry *item);
/* Opens a tracked item with this order, and gives its held copies what they have missed. */
PL_CHECKED pl_err pl_custody_recall_tracked(struct pl_custody *out, struct pl_run *run,
                                            const struct pl_custody_order *order,
                                            const struct pl_health_entry *item);

#endif
