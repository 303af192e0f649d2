#include "platform/platform.h"

#include <time.h>

pl_err pl_clock_wall(int64_t *out_s)
{
    struct timespec ts;
    *out_s = 0;
    PL_REQUIRE(clock_gettime(CLOCK_REALTIME, &ts) == 0, CLOCK);
    *out_s = ts.tv_sec;
    return PL_OK;
}

struct pl_interval pl_clock_about(int64_t skew_s)
{
    int64_t s;
    return pl_clock_wall(&s) == PL_OK ? (struct pl_interval){s - skew_s, s + skew_s}
                                      : PL_TIME_UNKNOWN;
}

static int64_t read_ns(clockid_t clock)
{
    struct timespec ts;
    int failed = clock_gettime(clock, &ts);
    PL_ASSERT(!failed); /* cannot fail for these clocks and a good pointer */
    return (int64_t)ts.tv_sec * 1000000000 + ts.tv_nsec;
}

int64_t pl_clock_mono_ns(void) { return read_ns(CLOCK_MONOTONIC); }

/* Gramine answers with wall time, which would count waiting as work. */
int64_t pl_clock_cpu_ns(void) { return pl_library_os() ? 0 : read_ns(CLOCK_THREAD_CPUTIME_ID); }

int64_t pl_clock_mono_ms(void) { return pl_clock_mono_ns() / 1000000; }
