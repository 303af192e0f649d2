/* What a service reports of its own expiry. */
#ifndef PL_PRIVATE_EXPIRY_H
#define PL_PRIVATE_EXPIRY_H

#include "pleiad/key.h"

/* Returns the Unix time at which the first of this handle's collateral expires, or 0 if it has
 * none. It first reads collateral that has been renewed. Any thread may call it. */
int64_t pl_hsm_collateral_expiry(struct pl_hsm *hsm);
/* Returns the Unix time at which an owner's grant expires, or 0 if it is no valid grant. */
int64_t pl_grant_expiry(struct pl_bytes grant);

#endif
