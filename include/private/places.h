/* Lists of vaults' places. */
#ifndef PL_PRIVATE_PLACES_H
#define PL_PRIVATE_PLACES_H

#include "pleiad/pleiad.h"

/* The first of n places that has this id, or NULL. */
const struct pl_place *pl_place_find(const struct pl_place *place, size_t n,
                                     const uint8_t *vault_id);

#endif
