/* Holds in an inventory. */
#ifndef PL_CLIENT_INVENTORY_HOLDS_H
#define PL_CLIENT_INVENTORY_HOLDS_H

#include "client/inventory/health.h"

/* Fails if the inventory lacks the team's holds, because it could not get the roster's annex. */
PL_CHECKED pl_err pl_inventory_require_holds(const struct pl_health *h);
/* Whether a hold stops one of its copies, although that is like the others, so that no repair can
 * free it. */
bool pl_entry_awaits_resumption(const struct pl_health_entry *e);
/* Calls `add` for each suspension. */
typedef void pl_health_advice(void *arg, const struct pl_problem *p);
void pl_health_suspensions(const struct pl_health *h, pl_health_advice *add, void *arg);

bool pl_entry_is_held(const struct pl_health_entry *e);
/* Whether a repair gives a copy a restriction that the other copies or a hold show. */
bool pl_entry_missed_restriction(const struct pl_health_entry *e);
/* Whether a hold stops a copy, and at least half of the copies are deleted. */
bool pl_entry_missed_deletion(const struct pl_health_entry *e);

#endif
