/* What is left to do after a confirmed restore. records/kinds/followers.h describes its records. */
#ifndef PL_CLIENT_INVENTORY_AFTERMATH_H
#define PL_CLIENT_INVENTORY_AFTERMATH_H

#include "client/inventory/holds.h"

/* Takes each newer value of a record. */
void pl_aftermath_take(struct pl_health *h, const struct pl_register *reg,
                       const struct pl_value *v);
/* Writes those records again that the vaults lack and this folder can supply. */
void pl_aftermath_supply(struct pl_health *h);
void pl_health_aftermath(struct pl_health *h);

#endif
