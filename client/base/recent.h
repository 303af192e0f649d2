/* A cache of byte strings that stays within a size by dropping the least recently used ones.
 * Threads may share it. It never fails: without memory, a string is simply not kept. */
#ifndef PL_CLIENT_BASE_RECENT_H
#define PL_CLIENT_BASE_RECENT_H

#include "base/base.h"

enum { PL_RECENT_KEY_BYTES = 32 };

struct pl_recent;

/* `most_bytes` includes the cost of each entry's bookkeeping. NULL without memory. Every function
 * below takes NULL for a cache that is always empty. */
struct pl_recent *pl_recent_new(size_t most_bytes);
void pl_recent_free(struct pl_recent *r);
/* Stores the concatenation of the parts, in place of what the key had. */
void pl_recent_put(struct pl_recent *r, const uint8_t key[static PL_RECENT_KEY_BYTES],
                   const struct pl_span *part, size_t parts);
/* Appends the key's string to *out, and returns whether there is one and it has fitted. */
bool pl_recent_get(struct pl_wr *out, struct pl_recent *r,
                   const uint8_t key[static PL_RECENT_KEY_BYTES]);
void pl_recent_remove(struct pl_recent *r, const uint8_t key[static PL_RECENT_KEY_BYTES]);

#endif
