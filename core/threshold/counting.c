#include "threshold/counting.h"

#include <string.h>

/* Two honest members and a compromised one make a P-256 signature. */
size_t pl_counting_members(enum pl_key_type type, size_t k)
{
    return 2 * k - 1 + (type == PL_KEY_P256);
}

static bool precedes(const uint8_t *a, const uint8_t *b, const uint8_t *start)
{
    const bool a_wraps = memcmp(a, start, PL_COUNTING_START_BYTES) < 0;
    const bool b_wraps = memcmp(b, start, PL_COUNTING_START_BYTES) < 0;
    return a_wraps == b_wraps ? memcmp(a, b, 32) < 0 : b_wraps;
}

size_t pl_counting_rank(struct pl_span ids, const uint8_t id[static 32],
                        const uint8_t start[static PL_COUNTING_START_BYTES])
{
    size_t rank = 0;
    for (size_t at = 0; at < ids.n; at += 32)
        rank += precedes(ids.p + at, id, start);
    return rank;
}
