/* How many versions a whole key may have. */
#ifndef PL_VAULT_VERSION_LIMITS_H
#define PL_VAULT_VERSION_LIMITS_H

#include "api/api.h"
#include "key/key.h"

enum { VERSIONS_MAX = 1024 };

/* Few enough for a slow type that all of them fit a record and a parcel. The versions of a shorter
 * RSA key may take as much room as those of the longest. */
static inline uint32_t pl_versions_max(enum pl_key_type type)
{
    enum { OVERHEAD = 32 }; /* of a version in a parcel */
    const struct pl_type_row *row = pl_type_row(type);
    if (row->family == PL_FAMILY_RSA)
        return (uint32_t)(PL_LIMIT_SLOW_VERSIONS *
                          (pl_type_row(PL_KEY_RSA4096)->raw_max + OVERHEAD) /
                          (row->raw_max + OVERHEAD));
    return row->slow ? (uint32_t)PL_LIMIT_SLOW_VERSIONS : (uint32_t)VERSIONS_MAX;
}

#endif
