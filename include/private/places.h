/* Lists of vaults' places. */
#ifndef PL_PRIVATE_PLACES_H
#define PL_PRIVATE_PLACES_H

#include "private/app.h"

/* The first of n places that has this id, or NULL. */
const struct pl_place *pl_place_find(const struct pl_place *place, size_t n,
                                     const uint8_t *vault_id);

/* Writes the first 8 hex digits of up to 16 vaults' ids, separated by commas, and returns `out`. */
enum { PL_PLACE_IDS_SIZE = 16 * sizeof("01234567, ") };
const char *pl_place_ids(char out[static PL_PLACE_IDS_SIZE], const struct pl_place *places,
                         size_t n);

#endif
