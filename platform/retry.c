#include "platform/retry.h"
#include "platform/platform.h"

#include <poll.h>

enum { FIRST_MS = 50, DOUBLINGS_MAX = 10 };

struct pl_retry pl_retry_within(int64_t limit_ms, unsigned longest_ms)
{
    return (struct pl_retry){.until_ms = pl_clock_mono_ms() + limit_ms, .longest_ms = longest_ms};
}

bool pl_retry_pause(struct pl_retry *r)
{
    const int64_t left_ms = r->until_ms - pl_clock_mono_ms();
    const unsigned grown_ms = (unsigned)FIRST_MS
                              << (r->pauses < DOUBLINGS_MAX ? r->pauses : DOUBLINGS_MAX);
    const unsigned most_ms = grown_ms < r->longest_ms ? grown_ms : r->longest_ms;
    uint16_t chance = 0;
    if (left_ms <= 0)
        return false;
    (void)!pl_entropy(&chance, sizeof(chance));
    const int64_t pause_ms = most_ms - chance % (most_ms / 2 + 1);
    r->pauses++;
    (void)poll(NULL, 0, (int)(pause_ms < left_ms ? pause_ms : left_ms));
    return true;
}
