/* Keys whose owners are counted differently once their vaults leave release 0.3.0. */
#ifndef PL_CLIENT_INVENTORY_COMPAT_ISSUERS_H
#define PL_CLIENT_INVENTORY_COMPAT_ISSUERS_H

#include "client/inventory/health.h"

/* Warns of each such item, and sets its `recounted`. It asks only older vaults, once for
 * each policy. If none of them gives it, the cause is in `owners_unread`. */
void pl_health_issuers(struct pl_health *h);

#endif
