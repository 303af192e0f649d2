/* Whether somebody could repair each item of an inventory, if it lost a copy now. */
#ifndef PL_CLIENT_INVENTORY_REPAIRERS_H
#define PL_CLIENT_INVENTORY_REPAIRERS_H

#include "client/inventory/health.h"
#include "client/shares/resharer.h"

/* The terms of an item under the inventory's roster, which the caller gives, and its holds. */
struct pl_repair_terms pl_entry_repair_terms(const struct pl_health *h,
                                             const struct pl_health_entry *e,
                                             const struct pl_policy *policy,
                                             const struct pl_roster *roster);
/* Sets `policy` of each item whose repair depends on who is in the team. */
void pl_repairers_read(struct pl_health *h);
/* After that: writes a note if nobody could replace one of the item's copies. */
bool pl_repairer_problem(struct pl_problem *out, const struct pl_health *h,
                         const struct pl_health_entry *e);
/* If the problem leaves a secret's reshare to its maker, names somebody whom its policy lets
 * reshare it instead, or else the remedy. */
void pl_problem_name_resharer(struct pl_problem *p, struct pl_health *h,
                              const struct pl_health_entry *e);
/* Why the entry could be repaired under the roster `now`, but not under `next`, or NULL. If `next`
 * is NULL, it compares the state without the holds to that with them. */
const char *pl_entry_loses_repairer(const struct pl_health *h, const struct pl_health_entry *e,
                                    const struct pl_roster *now, const struct pl_roster *next);

#endif
