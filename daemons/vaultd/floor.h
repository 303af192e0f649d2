/* What a vault tells others about its floor. */
#ifndef PL_VAULTD_FLOOR_H
#define PL_VAULTD_FLOOR_H

#include <stdint.h>

/* Returns 0 unless the floor is ahead of the clock. Otherwise it refuses nothing that is current,
 * and would only reveal when some owner's spent statement expired. */
static inline int64_t reported_floor_s(int64_t floor_s, int64_t clock_s)
{
    return clock_s > 0 && floor_s > clock_s ? floor_s : 0;
}

#endif
