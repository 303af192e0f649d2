/* What a team's roster accepts although no vault uses it. */
#ifndef PL_CLIENT_INVENTORY_UNUSED_H
#define PL_CLIENT_INVENTORY_UNUSED_H

#include "client/inventory/health.h"

/* Reports an unused build, configuration or debug mode, if every vault serves. */
void pl_health_unused_terms(struct pl_health *h);

#endif
