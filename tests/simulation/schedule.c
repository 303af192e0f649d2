/* Decides which thread runs next. The launcher and the preloaded library both contain this file.
 *
 * Each thread has a time at which it goes on, which it draws from its own random stream. The thread
 * with the earliest time runs, so processes overlap as if each thread had a processor. */
#include "world.h"

#include <linux/futex.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/wait.h>

/* One step in so many takes that many times as long, which lets one thread overtake another. */
enum { LONG_STEP = 32, EVENTS_AT_ONCE = 64, LINE_BYTES = 2048 };

struct world *world;

void trace(enum detail detail, const char *kind, const char *format, ...)
{
    if (world->detail < detail)
        return;
    const struct thread *t = &world->threads[world->holder];
    char line[LINE_BYTES];
    const int head =
        snprintf(line, sizeof(line), "%.6f\t%s\t%s[%d]\t%s\t", (double)world->now / SEC,
                 world->nodes[t->node].name, t->program, t->pid, kind);
    va_list arguments;
    va_start(arguments, format);
    int n = head + vsnprintf(line + head, sizeof(line) - (size_t)head, format, arguments);
    va_end(arguments);
    n = n < LINE_BYTES ? n : LINE_BYTES - 1;
    for (int i = head; i < n; i++)
        if (line[i] < ' ' || line[i] > '~')
            line[i] = '?';
    line[n] = '\n';
    RAW(write, TRACE_FD, line, n + 1);
}

int64_t step_time(struct thread *t)
{
    const int64_t most = roll(&t->dice) % LONG_STEP ? world->step : LONG_STEP * world->step;
    return 1 + (int64_t)(roll(&t->dice) % (uint64_t)most);
}

void make_ready(struct thread *t)
{
    const int64_t soon = world->now + step_time(t);
    t->until = soon < t->until ? soon : t->until;
}

/* Waiting threads have lent their descriptors to one epoll set, which every process can read. */
static void wake_those_with_ready_descriptors(void)
{
    struct epoll_event events[EVENTS_AT_ONCE] = {0};
    for (long n = EVENTS_AT_ONCE; n == EVENTS_AT_ONCE;) {
        n = RAW(epoll_wait, READY_FD, events, EVENTS_AT_ONCE, 0);
        for (long i = 0; i < n; i++) {
            struct thread *t = &world->threads[(uint32_t)events[i].data.u64];
            if (t->is_live && t->wait_number == events[i].data.u64 >> 32) {
                t->wait_number = 0;
                make_ready(t);
            }
        }
    }
}

static int64_t time_of(const struct thread *t)
{
    if (!t->is_live || t->is_stopped)
        return NEVER;
    const int64_t own = t->alarm && t->alarm < t->until ? t->alarm : t->until;
    const int64_t paused = world->nodes[t->node].until[PAUSE];
    return own > paused ? own : paused;
}

int choose(void)
{
    world->steps++;
    for (;;) {
        wake_those_with_ready_descriptors();
        int next = -1;
        int64_t first = world->held_n ? world->next_due : NEVER;
        for (int i = 0; i < world->threads_n; i++) {
            const int64_t time = time_of(&world->threads[i]);
            if (time < first) {
                first = time;
                next = i;
            }
        }
        world->now = first > world->now ? first : world->now;
        if (world->now >= world->limit)
            break;
        if (next >= 0) {
            absorb((uint64_t)(world->now + next));
            return next;
        }
        deliver();
    }
    world->is_over = true;
    RAW(write, BELL_FD, &(uint64_t){1}, sizeof(uint64_t));
    return THREADS_MAX - 1; /* no thread has this slot */
}

void hand_to(int next)
{
    world->holder = next;
    __atomic_store_n(&world->threads[next].go, 1, __ATOMIC_SEQ_CST);
    RAW(futex, &world->threads[next].go, FUTEX_WAKE, 1);
}

/* Lets each thread of the process look for a signal or a child that has ended. */
static void rouse(int pid)
{
    for (struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
        if (t->is_live && t->pid == pid) {
            t->is_signalled = true;
            make_ready(t);
        }
}

void bury(int pid)
{
    int parent = 0;
    for (struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
        if (t->is_live && t->pid == pid) {
            t->is_live = false;
            parent = t->parent;
        }
    for (struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
        if (t->is_live && t->parent == pid) {
            t->parent = 1;
            if (t->death_signal)
                send_signal(t->pid, t->death_signal);
        }
    while (world->threads_n && !world->threads[world->threads_n - 1].is_live)
        world->threads_n--;
    rouse(parent);
}

long send_signal(int pid, int number)
{
    trace(POINTS, "signal", "%d to process %d", number, pid);
    if (number == SIGSTOP || number == SIGCONT) {
        for (struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
            if (t->pid == pid)
                t->is_stopped = number == SIGSTOP;
        return RAW(kill, pid, 0);
    }
    struct pollfd death = {number == SIGKILL ? (int)RAW(pidfd_open, pid) : -1, POLLIN, 0};
    uint64_t mask = 0;
    RAW(rt_sigprocmask, SIG_SETMASK, &(uint64_t){~UINT64_C(0)}, &mask, sizeof(mask));
    const long result = RAW(kill, pid, number);
    if (result == 0 && death.fd >= 0) {
        RAW(poll, &death, 1, -1);
        bury(pid);
    }
    RAW(close, death.fd);
    rouse(pid);
    RAW(rt_sigprocmask, SIG_SETMASK, &mask, 0, sizeof(mask));
    return result;
}

void note_status(int pid, int status)
{
    const int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    if (number == SIGSEGV || number == SIGABRT || number == SIGBUS || number == SIGILL ||
        number == SIGFPE || number == SIGTRAP) {
        world->crashes++;
        trace(EVENTS, "crash", "process %d has died of signal %d", pid, number);
    }
}
