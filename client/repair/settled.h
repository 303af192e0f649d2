#ifndef PL_CLIENT_REPAIR_SETTLED_H
#define PL_CLIENT_REPAIR_SETTLED_H

#include "client/custody/custody.h"
#include "client/inventory/health.h"

/* Whether the inventory shows this item of a team as it is wanted, so that the custody loop would
 * find nothing to do or to report. It contacts no vault, and is false whenever it cannot tell. The
 * run's folder must follow the team's records, and `item` may be NULL. */
bool pl_item_is_settled(const struct pl_run *run, const struct pl_health *inventory,
                        const struct pl_health_entry *item);

#endif
