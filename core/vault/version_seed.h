/* The public seed of a replicated key's version, by which replicas are compared:
 *
 *     be32 number, then zeros            derived from the replica secret
 *     be32 number, "frsh", 8 random      fresh: one replica generated it
 *     be32 number, "next", the same 8    derived from that fresh version */
#ifndef PL_VAULT_VERSION_SEED_H
#define PL_VAULT_VERSION_SEED_H

#include <stdint.h>
#include <string.h>

#define SEED_FRESH "frsh"
#define SEED_NEXT  "next"
enum { SEED_KIND_AT = 4, SEED_KIND_BYTES = 4, SEED_ID_AT = 8, SEED_ID_BYTES = 8 };

static inline bool pl_seed_is_fresh(const uint8_t seed[static SEED_ID_AT + SEED_ID_BYTES])
{
    return memcmp(seed + SEED_KIND_AT, SEED_FRESH, SEED_KIND_BYTES) == 0;
}

#endif
