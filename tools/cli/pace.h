/* Estimating the time that is left of counted work. */
#ifndef PL_TOOLS_CLI_PACE_H
#define PL_TOOLS_CLI_PACE_H

#include <stdint.h>

/* A count at one moment. `doing` is a constant that names the work. */
struct tool_pace {
    const char *doing;
    uint64_t done, total;
    int64_t at_ms;
};

/* The seconds that are left at the pace since *first, or 0 until that has been watched for a
 * second. `now` becomes *first if it is the count of other work. */
static inline uint64_t tool_seconds_left(struct tool_pace *first, struct tool_pace now)
{
    if (now.doing != first->doing || now.total != first->total || now.done < first->done)
        *first = now;
    const uint64_t steps = now.done - first->done, took_ms = (uint64_t)(now.at_ms - first->at_ms);
    if (!steps || now.done >= now.total || took_ms < 1000)
        return 0;
    return (now.total - now.done) * took_ms / steps / 1000 + 1;
}

#endif
