/* Whether a change leaves an item that nobody could repair after the loss of a vault. Each reason
 * is a constant, which ends with a remedy. */
#ifndef PL_PRIVATE_REPAIRERS_H
#define PL_PRIVATE_REPAIRERS_H

#include "private/approval.h"
#include "private/inventory.h"

struct pl_admin;

/* The reason if the planned policy takes the key's last repairer away, or NULL. It may read the
 * key's record, and leaves the thread's failure as it is. */
const char *pl_admin_plan_loses_repairer(const struct pl_admin *admin);
/* The same for a freeze that the handle has made. It reads a split secret's policy, which replaces
 * the handle's report. */
const char *pl_admin_freeze_loses_repairer(struct pl_admin *admin);
/* Whether the request is for a roster in which a member lacks a role, a group or a key of today. */
bool pl_approval_restricts_members(const struct pl_approval *request);
/* The reason if that roster takes the item's last repairer away, or NULL. Without a request, the
 * same for the suspensions and retirements that are in force. */
const char *pl_inventory_loses_repairer(const struct pl_health *h, const struct pl_key_health *item,
                                        const struct pl_approval *request);

#endif
