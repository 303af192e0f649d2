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

#endif
