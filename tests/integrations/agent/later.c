/* Linked into an agent whose calendar is 100 minutes ahead, or $CALENDAR_SHIFT_S seconds. */
#include <stdlib.h>
#include <time.h>

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
time_t __real_time(time_t *out);
time_t __wrap_time(time_t *out);

time_t __wrap_time(time_t *out)
{
    const char *shift = getenv("CALENDAR_SHIFT_S");
    return __real_time(out) + (shift ? strtol(shift, NULL, 10) : 6000);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)
