/* What the status says about a team that lacks protections, and about KV mounts in the old format.
 */
#ifndef PL_CLIENT_EARLIER_ADVICE_H
#define PL_CLIENT_EARLIER_ADVICE_H

#include "client/inventory/health.h"

void pl_health_advise_upgrade(struct pl_health *h, const struct pl_roster *roster);
void pl_health_advise_migration(struct pl_health *h);

#endif
