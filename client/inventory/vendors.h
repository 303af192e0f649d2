/* Whose hardware the members of a threshold key run on, and whether one vendor could use it. */
#ifndef PL_CLIENT_INVENTORY_VENDORS_H
#define PL_CLIENT_INVENTORY_VENDORS_H

#include "client/inventory/health.h"

enum { PL_VENDORS_TEXT_SIZE = 1024 };

/* Vendors are named as by pl_claims_vendor(), or NULL for a vault that has not answered. */
struct pl_vendors {
    unsigned threshold;
    bool is_split; /* its members are the shares of a secret */
    const char *member[PL_VAULTS_MAX];
    size_t members;
    unsigned to_open; /* how many of these vaults can open the others; 0: no number can */
    const char *vault[PL_VAULTS_MAX];
    size_t vaults;
};
/* Writes a line such as "intel has 2 members, amd has 1; intel alone can use this key". */
void pl_vendors_describe(char out[static PL_VENDORS_TEXT_SIZE], const struct pl_vendors *v);
/* That line for a threshold key or a split secret of a report, which owns it. A secret has one only
 * if a cloud provider hosts a share. */
const char *pl_health_vendors(struct pl_health *h, const struct pl_health_entry *e);
/* Warns of each threshold key or split secret that one cloud provider could use. */
void pl_health_providers(struct pl_health *h);
/* pl_opened_by_peers() for the entry's vaults. */
unsigned pl_health_opened_by_peers(const struct pl_health *h, const struct pl_health_entry *e);

#endif
