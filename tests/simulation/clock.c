/* Clocks, sleeping and alarms. */
#include "preload.h"

#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#define UPTIME    (1000 * SEC)
#define CPU_SLICE (50 * US)
enum { FREE_READINGS = 100000 };

/* What the clock showed when the simulation began. */
static int64_t origin(clockid_t clock)
{
    attach();
    if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE)
        return UPTIME;
    return EPOCH + world->skipped + (is_hit_by(CLOCK_SKEW) ? world->nodes[me->node].skew : 0);
}

static int64_t plus(int64_t start, const struct timespec *t)
{
    return !t || t->tv_sec >= NEVER / SEC - EPOCH / SEC ? NEVER
                                                        : start + t->tv_sec * SEC + t->tv_nsec;
}

int64_t time_after(const struct timespec *duration)
{
    attach();
    return plus(world->now, duration);
}

int64_t time_at(clockid_t clock, const struct timespec *reading)
{
    return plus(-origin(clock), reading);
}

static struct timespec spec(int64_t ns) { return (struct timespec){ns / SEC, ns % SEC}; }

/* Readings are free, because an interpreter makes more of them when a cache of its modules is
 * missing. Time must pass only for a thread that does nothing but watch the clock. */
static int64_t read_time(void)
{
    static uint64_t step, readings;
    readings = step == world->steps ? readings + 1 : 0;
    step = world->steps;
    return readings > FREE_READINGS ? world->now += US : world->now;
}

EXPORT int clock_gettime(clockid_t clock, struct timespec *out)
{
    static THREAD_LOCAL int64_t used;
    const int64_t start = origin(clock);
    const bool is_cpu = clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID;
    *out = spec(is_cpu ? (used += CPU_SLICE) : start + read_time());
    return 0;
}

EXPORT int gettimeofday(struct timeval *out, void *zone)
{
    struct timespec now;
    (void)zone;
    clock_gettime(CLOCK_REALTIME, &now);
    *out = (struct timeval){now.tv_sec, now.tv_nsec / US};
    return 0;
}

EXPORT time_t time(time_t *out)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (out)
        *out = now.tv_sec;
    return now.tv_sec;
}

/* libgcrypt mixes the processor time into its random numbers. */
EXPORT clock_t clock(void) { return 0; }

EXPORT int getrusage(__rusage_who_t who, struct rusage *out)
{
    (void)who;
    *out = (struct rusage){0};
    return 0;
}

EXPORT int clock_nanosleep(clockid_t clock, int flags, const struct timespec *t,
                           struct timespec *left)
{
    const int64_t until = flags & TIMER_ABSTIME ? time_at(clock, t) : time_after(t);
    do {
        if (wait_until(until, "sleeps") && world->now < until) {
            if (left)
                *left = spec(until - world->now);
            return EINTR;
        }
    } while (world->now < until);
    return 0;
}

EXPORT int nanosleep(const struct timespec *duration, struct timespec *left)
{
    return status(-clock_nanosleep(CLOCK_MONOTONIC, 0, duration, left));
}

EXPORT int usleep(useconds_t us)
{
    const struct timespec duration = spec(us * US);
    return nanosleep(&duration, NULL);
}

EXPORT unsigned sleep(unsigned seconds)
{
    struct timespec left = {0};
    nanosleep(&(struct timespec){seconds, 0}, &left);
    return (unsigned)left.tv_sec;
}

EXPORT int sched_yield(void)
{
    wait_until(0, "yields");
    return 0;
}

EXPORT unsigned alarm(unsigned seconds)
{
    attach();
    const int64_t left = me->alarm ? me->alarm - world->now : 0;
    me->alarm = seconds ? world->now + seconds * SEC : 0;
    return left > 0 ? (unsigned)((left + SEC - 1) / SEC) : 0;
}

/* The kernel's timers would follow the real clock. The only timer here is that of timeout(1), which
 * sends SIGALRM once after a duration, and so can be the thread's alarm. */
EXPORT int timer_create(clockid_t clock, struct sigevent *event, timer_t *out)
{
    (void)clock;
    *out = NULL;
    return status(event ? -ENOSYS : 0);
}

EXPORT int timer_settime(timer_t timer, int flags, const struct itimerspec *times,
                         struct itimerspec *old)
{
    (void)timer;
    attach();
    if (flags || old || times->it_interval.tv_sec || times->it_interval.tv_nsec)
        return status(-ENOSYS);
    me->alarm =
        times->it_value.tv_sec || times->it_value.tv_nsec ? time_after(&times->it_value) : 0;
    return 0;
}

EXPORT int timer_delete(timer_t timer)
{
    (void)timer;
    alarm(0);
    return 0;
}
