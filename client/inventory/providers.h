/* What an inventory knows of the cloud providers that have had an item's shares. */
#ifndef PL_CLIENT_INVENTORY_PROVIDERS_H
#define PL_CLIENT_INVENTORY_PROVIDERS_H

#include "client/inventory/health.h"
#include "client/shares/exposure.h"

/* Reads the team's memo into h->hosts. The second does so only if a vault is at a provider. */
PL_CHECKED pl_err pl_health_read_hosts(struct pl_health *h);
void pl_health_recall_hosts(struct pl_health *h);
/* Adds the vaults that have answered to the memo, if any of them is at a provider. */
PL_CHECKED pl_err pl_health_remember_hosts(const struct pl_health *h, struct pl_hsm *hsm);
void pl_entry_exposure(struct pl_exposure *out, const struct pl_hosts *hosts,
                       const struct pl_health_entry *e);

#endif
