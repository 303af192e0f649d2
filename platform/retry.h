/* The pauses between the attempts of anything that is tried again until a deadline.
 *
 * client/hsm/attempts.h decides whether a failed call to the vaults is repeated. Code that only
 * waits for a lock or for another program uses this directly. */
#ifndef PL_PLATFORM_RETRY_H
#define PL_PLATFORM_RETRY_H

#include <stdint.h>

struct pl_retry {
    int64_t until_ms;    /* on the clock of pl_clock_mono_ms() */
    unsigned longest_ms; /* of one pause */
    unsigned pauses;     /* so far */
};

/* For attempts that begin within `limit_ms` from now. */
struct pl_retry pl_retry_within(int64_t limit_ms, unsigned longest_ms);
/* Sleeps before another attempt, or returns false if the time is up. Each pause is about twice as
 * long as the last, and is partly random, so that rivals stop meeting each other. */
bool pl_retry_pause(struct pl_retry *r);

#endif
