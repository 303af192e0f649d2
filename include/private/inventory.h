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
/* Whether the item, or the KV key that it needs, was deleted on request. */
bool pl_inventory_is_deleted(const struct pl_key_health *item);
/* How many data owners' keys of this item their owners have deleted. */
size_t pl_inventory_owners_deleted(const struct pl_key_health *item);

/* The vendor or cloud provider of all vaults, or of enough vaults to open the others. It could use
 * every key, whatever that key's threshold. */
struct pl_dominant_vendor {
    const char *name;          /* as from pl_claims_vendor(); NULL if there is none */
    unsigned vaults, answered; /* its own vaults, and all whose vendor is known */
};
struct pl_dominant_vendor pl_inventory_dominant_vendor(const struct pl_health *h);
/* As pl_hsm_key_vendors(), but *out is also NULL if there is such a vendor. */
pl_err pl_key_own_vendors(struct pl_hsm_key *key, struct pl_hsm_result **out);

#endif
