/* The fresh versions of a replicated key, as its wanted state notes them. A replica that lacks one
 * must get it from another, since it would derive different material under the same number. */
#ifndef PL_CLIENT_RECORDS_KINDS_FRESH_H
#define PL_CLIENT_RECORDS_KINDS_FRESH_H

#include <stdint.h>

enum { PL_FRESH_VERSIONS = 1024 };
struct pl_fresh {
    uint8_t bits[PL_FRESH_VERSIONS / 8];
    uint32_t exposed; /* the newest version when a holder last left; 0: none has */
};

static inline bool pl_fresh_has(const struct pl_fresh *f, uint32_t version)
{
    const uint32_t i = version - 1;
    return i < PL_FRESH_VERSIONS && (f->bits[i / 8] >> i % 8 & 1);
}

static inline void pl_fresh_set(struct pl_fresh *f, uint32_t version, bool is_fresh)
{
    const uint32_t i = version - 1;
    if (i < PL_FRESH_VERSIONS && pl_fresh_has(f, version) != is_fresh)
        f->bits[i / 8] ^= (uint8_t)(1U << i % 8);
}

/* The first fresh version above this one, or 0. */
static inline uint32_t pl_fresh_after(const struct pl_fresh *f, uint32_t version)
{
    while (version < PL_FRESH_VERSIONS)
        if (pl_fresh_has(f, ++version))
            return version;
    return 0;
}

/* Whether a vault that has left could compute the next derived version. */
static inline bool pl_fresh_is_exposed(const struct pl_fresh *f)
{
    return f->exposed && !pl_fresh_after(f, f->exposed);
}

#endif
