/* Which members of a threshold key serve a use that spends an approval or counts against a quota.
 * Each member keeps its own account, so any two sets of members that can make such a use must
 * overlap. If the key has too many members for that, only some of them serve it. */
#ifndef PL_THRESHOLD_COUNTING_H
#define PL_THRESHOLD_COUNTING_H

#include "key/key.h"

/* The members are taken in the order of their ids, from a start and then around. An approval's
 * nonce begins with its start, so that its requester can leave out a vault that is down. The start
 * for a quota is zero. */
enum { PL_COUNTING_START_BYTES = 4 };

/* How many members serve such a use at most. */
size_t pl_counting_members(enum pl_key_type type, size_t k);
/* The number of `ids` that precede `id` in that order. `ids` has 32 bytes for each vault. */
size_t pl_counting_rank(struct pl_span ids, const uint8_t id[static 32],
                        const uint8_t start[static PL_COUNTING_START_BYTES]);

#endif
