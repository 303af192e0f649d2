/* Quiet connections under Gramine, where each epoll_wait polls every descriptor of its set.
 *
 * A worker with many connections moves those that are quiet into the server's own set, where one
 * thread waits for all of them. That thread never touches a connection: it marks the slot and wakes
 * the worker, which takes the connection back. A mark for a connection that has ended is harmless.
 */
#include "platform/net/server.h"
#include "platform/platform.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    EVENTS = 64,
    CROWD = 64,      /* a worker with no more connections keeps them all */
    WATCHED_MAX = 8, /* beyond these, a worker looks for quiet ones */
    QUIET_MS = 10,
    /* Each move makes the thread poll its whole set again. A connection must therefore be quiet
     * four times as long after each of its first moves, so that a busy one soon stays. */
    MOVES_COUNTED = 4,
};

static const pl_conn_id stop_id = UINT64_MAX;

static void *wait_for_quiet_ones(void *arg)
{
    struct pl_server *s = arg;
    for (;;) {
        struct epoll_event ev[EVENTS];
        const int n = epoll_wait(s->quiet.epoll, ev, EVENTS, -1);
        for (int i = 0; i < n; i++) {
            const pl_conn_id id = ev[i].data.u64;
            if (id == stop_id)
                return NULL;
            struct pl_worker *w = s->worker[id & 0xff];
            __atomic_store_n(&w->slots[(id >> 8) & 0xffffff].stirred, true, __ATOMIC_SEQ_CST);
            if (!__atomic_exchange_n(&w->stirred, true, __ATOMIC_SEQ_CST))
                pl_net_worker_ring(w);
        }
    }
}

pl_err pl_quiet_start(struct pl_server *s)
{
    struct net_quiet *q = &s->quiet;
    struct epoll_event ev = {.events = EPOLLIN, .data.u64 = stop_id};
    if (!pl_library_os())
        return PL_OK;
    q->epoll = epoll_create1(EPOLL_CLOEXEC);
    q->stop = eventfd(0, EFD_CLOEXEC);
    PL_REQUIRE(epoll_ctl(q->epoll, EPOLL_CTL_ADD, q->stop, &ev) == 0, NET_SYSTEM);
    q->running = pthread_create(&q->thread, NULL, wait_for_quiet_ones, s) == 0;
    PL_REQUIRE(q->running, NET_SYSTEM);
    return PL_OK;
}

void pl_quiet_stop(struct pl_server *s)
{
    struct net_quiet *q = &s->quiet;
    if (q->running && eventfd_write(q->stop, 1) == 0)
        pthread_join(q->thread, NULL);
    pl_fd_cleanup(&q->stop);
    pl_fd_cleanup(&q->epoll);
}

/* A connection stays in the server's set once it is there, and is armed for one event at a time. */
static void set_aside(struct pl_conn *c)
{
    struct pl_worker *w = c->worker;
    struct epoll_event ev = {.events = EPOLLIN | EPOLLONESHOT, .data.u64 = c->id};
    const int change = c->moves ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
    if (epoll_ctl(w->server->quiet.epoll, change, c->wire.fd, &ev) != 0)
        return;
    c->moves += c->moves < MOVES_COUNTED;
    if (epoll_ctl(w->epoll, EPOLL_CTL_DEL, c->wire.fd, NULL) != 0)
        return;
    c->aside = true;
    w->aside++;
}

bool pl_quiet_take_back(struct pl_conn *c)
{
    struct epoll_event ev = {.events = c->watch, .data.ptr = c};
    if (!c->aside)
        return true;
    c->aside = false;
    c->worker->aside--;
    return epoll_ctl(c->worker->epoll, EPOLL_CTL_ADD, c->wire.fd, &ev) == 0;
}

void pl_quiet_sort_out(struct pl_worker *w)
{
    if (w->server->quiet.epoll < 0 || w->conns <= CROWD || w->conns - w->aside <= WATCHED_MAX ||
        w->now_ms - w->sorted_ms < QUIET_MS)
        return;
    w->sorted_ms = w->now_ms;
    for (unsigned i = 0; i < w->conns_max; i++) {
        struct pl_conn *c = w->slots[i].conn;
        if (c && !c->aside && c->watch == EPOLLIN &&
            w->now_ms - c->heard_ms >= (uint64_t)QUIET_MS << 2 * c->moves)
            set_aside(c);
    }
}

void pl_quiet_collect(struct pl_worker *w)
{
    if (!__atomic_exchange_n(&w->stirred, false, __ATOMIC_SEQ_CST))
        return;
    for (unsigned i = 0; i < w->conns_max; i++) {
        struct net_slot *slot = &w->slots[i];
        if (!__atomic_load_n(&slot->stirred, __ATOMIC_SEQ_CST))
            continue;
        __atomic_store_n(&slot->stirred, false, __ATOMIC_SEQ_CST);
        if (slot->conn && slot->conn->aside)
            pl_conn_event(slot->conn, EPOLLIN);
    }
}
