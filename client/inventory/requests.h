/* The waiting requests among the records of an inventory. */
#ifndef PL_CLIENT_INVENTORY_REQUESTS_H
#define PL_CLIENT_INVENTORY_REQUESTS_H

#include "client/inventory/health.h"
#include "client/records/register/register.h"

/* Takes the newest value of any record. Returns whether it is the head of a request. */
bool pl_requests_take(struct pl_health *h, const struct pl_value *v);
/* Warns of each request that another change of the team has overtaken. */
void pl_health_overtaken(struct pl_health *h);

#endif
