/* Where vaults are, and which of them share a machine. */
#ifndef PL_CLIENT_PLACE_H
#define PL_CLIENT_PLACE_H

#include "client/internal.h"
#include "private/places.h"

void pl_place_of(struct pl_place *out, const struct pl_api_descriptor_vault *v);
/* pl_places_file(). With `strict`, each vault needs a port and is listed once; DEV_LIST. */
PL_CHECKED pl_err pl_places_read(struct pl_place *out, size_t cap, size_t *out_n, const char *path,
                                 bool strict);
/* Both verified. */
bool pl_same_platform(const struct pl_vc *a, const struct pl_vc *b);
bool pl_same_vendor(const struct pl_vc *a, const struct pl_vc *b);

#endif
