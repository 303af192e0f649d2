/* What the command line needs to know of an inventory's items beyond pleiad/inventory.h. */
#ifndef PL_PRIVATE_INVENTORY_H
#define PL_PRIVATE_INVENTORY_H

#include "pleiad/inventory.h"

/* If the item is the earlier shares of a tracked secret whose later ones are lost or deleted, the
 * name of that secret. Otherwise NULL. */
const char *pl_inventory_outlasted_name(const struct pl_key_health *item);
/* If the vaults show too few of this tracked descriptor's shares, and earlier ones remain, the name
 * of those. Otherwise NULL. */
const char *pl_inventory_last_resort(const struct pl_health *h, struct pl_bytes descriptor);
/* Whether it is tracked, and only its user can give it new replicas or reshare it. */
bool pl_inventory_is_users(const struct pl_key_health *item);
/* Whether the pins of some name are contested or forged. */
bool pl_inventory_has_wrong_pin(const struct pl_health *inventory);
/* Whether its record says that its first split has never succeeded, and a vault that was to get a
 * share confirms that it has none. */
bool pl_inventory_is_unfinished_split(const struct pl_key_health *item);
/* Whether most of the vaults that kept the team's records have left. */
bool pl_inventory_has_lost_records(const struct pl_health *h);
/* Whether an older vault has the item, and accepts a quorum of its owners that a current one would
 * refuse. The text says so after the item's name. */
bool pl_inventory_is_recounted(const struct pl_key_health *item);
#define PL_RECOUNTED_TEXT \
 "newer vaults count its owners of one OIDC issuer as one; before you update or replace its " \
 "vaults, use `pleiad policy set` to replace any other owner who has lost their key"
/* PL_OK, or why that could not be checked. */
pl_err pl_inventory_owners_unread(const struct pl_key_health *item);

#endif
