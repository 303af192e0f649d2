/* The ways in which a thread waits. Each hands the baton on. */
#include "preload.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#define TERMINAL_POLL (10 * MS)
enum { FIRST_COPY_FD = 700 };

THREAD_LOCAL struct thread *me;
static int waiters; /* this process's threads in wait_on() */

uint64_t block_signals(void)
{
    uint64_t mask = 0;
    RAW(rt_sigprocmask, SIG_SETMASK, &(uint64_t){~UINT64_C(0)}, &mask, sizeof(mask));
    return mask;
}

void set_signals(uint64_t mask) { RAW(rt_sigprocmask, SIG_SETMASK, &mask, 0, sizeof(mask)); }

void await_baton(void)
{
    while (!__atomic_exchange_n(&me->go, 0, __ATOMIC_SEQ_CST))
        RAW(futex, &me->go, FUTEX_WAIT, 0);
    /* A thread that has left the schedule still frees its memory. */
    while (world->leaving_tid && RAW(tgkill, world->leaving_pid, world->leaving_tid, 0) == 0)
        RAW(nanosleep, (&(struct timespec){0, 20 * US}));
    world->leaving_tid = 0;
}

static int effect_of(uint64_t signals)
{
    int effect = 0;
    for (; signals; signals &= signals - 1) {
        struct sigaction action;
        if (sigaction(__builtin_ctzl(signals) + 1, NULL, &action) == 0 &&
            action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN)
            effect |= action.sa_flags & SA_RESTART ? RESTARTS : INTERRUPTS;
    }
    return effect;
}

/* Returns the mask that the caller must restore, at which moment the signals' handlers run. */
static uint64_t take_turn(int64_t until, const char *why, int *effect)
{
    attach();
    if (!me)
        give_up("a thread waits after it has ended", why);
    const uint64_t mask = block_signals();
    uint64_t pending = 0;
    me->until = (until > world->now ? until : world->now) + step_time(me);
    trace(STEPS, "step", "thread %d %s", me->tid, why);
    const int next = choose();
    if (&world->threads[next] != me) {
        hand_to(next);
        await_baton();
    }
    me->wait_number = 0;
    if (me->alarm && me->alarm <= world->now) {
        me->alarm = 0;
        send_signal(me->pid, SIGALRM);
    }
    if (me->is_signalled)
        RAW(rt_sigpending, &pending, sizeof(pending));
    me->is_signalled = false;
    *effect = effect_of(pending & ~mask);
    return mask;
}

int wait_until(int64_t until, const char *why)
{
    int effect = 0;
    set_signals(take_turn(until, why, &effect));
    return effect;
}

void sometimes_yield(unsigned times)
{
    if (me && is_product && roll(&me->dice) % times == 0)
        wait_until(0, "is preempted");
}

/* Returns the descriptor that was added. It is a copy if another thread has lent the same one. */
static int lend(const struct pollfd *fd)
{
    struct epoll_event event = {
        (uint16_t)fd->events | (uint32_t)EPOLLONESHOT,
        {.u64 = (uint64_t)me->wait_number << 32 | (uint64_t)(me - world->threads)}};
    int lent = fd->fd;
    while (lent >= 0 && RAW(epoll_ctl, READY_FD, EPOLL_CTL_ADD, lent, &event) == -EEXIST) {
        const int taken = lent;
        lent =
            (int)RAW(fcntl, taken, F_DUPFD_CLOEXEC, taken < FIRST_COPY_FD ? FIRST_COPY_FD : taken);
        if (taken != fd->fd)
            RAW(close, taken);
    }
    return lent;
}

int wait_on_descriptors(const struct pollfd *fds, size_t n, int64_t until)
{
    int few[16], *lent = n <= 16 ? few : malloc(n * sizeof(*lent)), effect = 0;
    if (!lent)
        give_up("there is no memory", "poll");
    me->wait_number = ++world->wait_number;
    for (size_t i = 0; i < n; i++) {
        const bool is_polled = is_terminal(fds[i].fd);
        lent[i] = is_polled ? -1 : lend(&fds[i]);
        if (is_polled && until > world->now + TERMINAL_POLL)
            until = world->now + TERMINAL_POLL;
    }
    const uint64_t mask = take_turn(until, "waits for a descriptor", &effect);
    for (size_t i = 0; i < n; i++) {
        if (lent[i] >= 0)
            RAW(epoll_ctl, READY_FD, EPOLL_CTL_DEL, lent[i]);
        if (lent[i] >= 0 && lent[i] != fds[i].fd)
            RAW(close, lent[i]);
    }
    if (lent != few)
        free(lent);
    set_signals(mask);
    return effect;
}

int wait_on(const void *address, int64_t until)
{
    attach();
    me->on = address;
    me->is_woken = false;
    waiters++;
    const int effect = wait_until(until, "waits for a thread");
    waiters--;
    me->on = NULL;
    return effect;
}

void wake(const void *address, int count)
{
    if (!waiters || !me)
        return;
    for (struct thread *t = world->threads; count && t < world->threads + world->threads_n; t++)
        if (t->on == address && t->is_live && t->pid == me->pid && !t->is_woken) {
            t->is_woken = true;
            make_ready(t);
            count--;
        }
}

struct thread *new_thread(void)
{
    attach();
    struct thread *t = world->threads;
    while (t < world->threads + world->threads_n && t->is_live)
        t++;
    if (t == world->threads + THREADS_MAX - 1)
        give_up("there are too many threads", "see THREADS_MAX in world.h");
    *t = (struct thread){
        .is_live = true, .pid = me->pid, .parent = me->parent, .node = me->node, .until = NEVER};
    t->dice = roll(&me->dice);
    t->entropy = roll(&me->entropy);
    memcpy(t->program, me->program, sizeof(t->program));
    world->threads_n += t == world->threads + world->threads_n;
    make_ready(t);
    return t;
}
