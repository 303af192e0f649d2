/* The I/O thread and the queue through which other threads reach it. */
#include "client/hsm/channel.h"
#include "client/base/behalf.h"
#include "client/base/whole_item.h"
#include "client/hsm/pool.h"
#include "private/access.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

enum {
    SCRATCH_BYTES = 2 * PL_NET_RESPONSE_MAX,
    RELEASE_MS = 250, /* for which another thread waits for this one's idle connections */
};

struct pl_engine {
    struct pl_holder holder; /* first; it is in the pool while there is a thread */
    struct pl_channels channels;
    pthread_t thread;
    int wake_fd; /* -1: there is no thread */
    struct pollfd *fds;
    size_t fds_cap;
    bool resubmitted; /* a callback has queued more since the inbox was emptied */

    pthread_mutex_t lock; /* guards the members below */
    struct pl_queue inbox;
    bool woken; /* wake_fd was written since the inbox was emptied */
    bool stop;
    bool is_unconnected;     /* the thread sleeps, and has no connection */
    bool must_release;       /* another thread waits for its idle connections */
    pthread_cond_t released; /* is signalled when that ends */
};

static thread_local const struct pl_engine *current;

void pl_queue_push(struct pl_queue *q, struct pl_exchange *x)
{
    x->next = NULL;
    if (q->first)
        q->last->next = x;
    else
        q->first = x;
    q->last = x;
    q->n++;
}

struct pl_exchange *pl_queue_pop(struct pl_queue *q)
{
    struct pl_exchange *x = q->first;
    if (x) {
        q->first = x->next;
        q->n--;
    }
    return x;
}

bool pl_engine_is_current(const struct pl_engine *engine) { return current == engine; }

static void wake(const struct pl_engine *engine)
{
    if (engine->wake_fd >= 0) /* it fails only when the counter is full, which wakes too */
        eventfd_write(engine->wake_fd, 1);
}

static struct timespec time_after(unsigned ms)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    const int64_t ns = now.tv_nsec + INT64_C(1000000) * ms;
    return (struct timespec){now.tv_sec + ns / 1000000000, ns % 1000000000};
}

/* An engine that has requests keeps its connections. The wait is bounded because the thread may be
 * in a callback that waits for the caller, who then opens a connection of its own. */
static void ask_to_release(struct pl_holder *holder)
{
    struct pl_engine *engine = (struct pl_engine *)(void *)holder;
    if (pl_engine_is_current(engine) || engine->channels.pending > 0)
        return;
    const struct timespec until = time_after(RELEASE_MS);
    pthread_mutex_lock(&engine->lock);
    if (!engine->is_unconnected) {
        engine->must_release = true;
        wake(engine);
    }
    for (int error = 0; engine->must_release && !error;)
        error = pthread_cond_clockwait(&engine->released, &engine->lock, CLOCK_MONOTONIC, &until);
    pthread_mutex_unlock(&engine->lock);
}

pl_err pl_engine_submit(struct pl_engine *engine, struct pl_exchange *x)
{
    const bool inside = pl_engine_is_current(engine);
    if (!*x->on_behalf_of && !pl_only_observes(x->as))
        memcpy(x->on_behalf_of, pl_on_behalf_of(), strlen(pl_on_behalf_of()) + 1);
    x->whole_item |= pl_means_whole_item();
    pthread_mutex_lock(&engine->lock);
    pl_err e = PL_OK;
    if (engine->stop)
        e = PL_FAIL(NET_CANCELLED);
    else if (engine->wake_fd < 0 && engine->channels.app->busy)
        e = PL_FAIL(WORK_BUSY);
    else if (engine->channels.pending >= PL_HSM_PENDING_MAX)
        e = PL_FAIL(CALL_QUEUE);
    const bool must_wake = e == PL_OK && !inside && !engine->woken;
    if (e == PL_OK) {
        engine->channels.pending++;
        pl_queue_push(&engine->inbox, x);
    }
    engine->woken |= must_wake;
    pthread_mutex_unlock(&engine->lock);
    if (inside)
        engine->resubmitted = true;
    if (must_wake)
        wake(engine);
    return e;
}

void pl_engine_cancel(struct pl_engine *engine, struct pl_exchange *x)
{
    x->cancelled = true;
    engine->channels.cancelled = true;
    wake(engine);
}

void pl_hsm_watch_vaults(struct pl_hsm *hsm)
{
    hsm->engine->channels.watches_list = hsm->anchor && hsm->anchor->follows;
    wake(hsm->engine);
}

/* Routes what was submitted. Returns false once the engine is to stop. */
static bool admit(struct pl_engine *engine)
{
    pthread_mutex_lock(&engine->lock);
    struct pl_queue inbox = pl_queue_take(&engine->inbox);
    const bool stop = engine->stop;
    engine->woken = false;
    engine->is_unconnected = false;
    pthread_mutex_unlock(&engine->lock);
    engine->resubmitted = false;
    engine->channels.stopping = stop;
    for (struct pl_exchange *x; (x = pl_queue_pop(&inbox));)
        pl_channels_route(&engine->channels, x);
    if (!stop)
        pl_channels_advance(&engine->channels);
    return !stop;
}

static bool reserve_fds(struct pl_engine *engine, size_t n)
{
    if (n <= engine->fds_cap)
        return true;
    struct pollfd *more = reallocarray(engine->fds, 2 * n, sizeof(*more));
    if (!more)
        return false;
    engine->fds = more;
    engine->fds_cap = 2 * n;
    return true;
}

static void wait_for_work(struct pl_engine *engine, int most_ms)
{
    struct pl_client *loop = engine->channels.app->loop;
    int timeout_ms;
    eventfd_t count;
    if (!reserve_fds(engine, pl_client_links(loop) + 1)) {
        poll(NULL, 0, 10); /* without memory to wait on the sockets, they are stepped in turn */
        return;
    }
    size_t n = pl_client_poll(loop, engine->fds, engine->fds_cap - 1, &timeout_ms);
    const int own_ms = engine->resubmitted ? 0 : pl_channels_timeout_ms(&engine->channels);
    if (own_ms >= 0 && (timeout_ms < 0 || own_ms < timeout_ms))
        timeout_ms = own_ms;
    if (most_ms >= 0 && (timeout_ms < 0 || most_ms < timeout_ms))
        timeout_ms = most_ms;
    if (timeout_ms == 0)
        return;
    engine->fds[n] = (struct pollfd){.fd = engine->wake_fd, .events = POLLIN};
    if (poll(engine->fds, (nfds_t)n + 1, timeout_ms) <= 0)
        return;
    pl_client_polled(loop, engine->fds, n);
    if (engine->fds[n].revents)
        eventfd_read(engine->wake_fd, &count);
}

static void release_if_asked(struct pl_engine *engine)
{
    pthread_mutex_lock(&engine->lock);
    const bool is_asked = engine->must_release;
    engine->is_unconnected = !pl_channels_are_connected(&engine->channels);
    pthread_mutex_unlock(&engine->lock);
    if (!is_asked)
        return;
    pl_channels_release(&engine->channels);
    pthread_mutex_lock(&engine->lock);
    engine->must_release = false;
    engine->is_unconnected = !pl_channels_are_connected(&engine->channels);
    pthread_cond_broadcast(&engine->released);
    pthread_mutex_unlock(&engine->lock);
}

static void *run(void *arg)
{
    struct pl_engine *engine = arg;
    current = engine;
    while (admit(engine)) {
        pl_client_step(engine->channels.app->loop);
        if (!admit(engine))
            break;
        release_if_asked(engine);
        wait_for_work(engine, -1);
    }
    pl_channels_close(&engine->channels);
    return NULL;
}

static bool run_until(struct pl_engine *engine, sem_t *ready, int64_t until_ms)
{
    for (;;) {
        admit(engine);
        pl_client_step(engine->channels.app->loop);
        admit(engine);
        if (sem_trywait(ready) == 0)
            return true;
        const int64_t left_ms = until_ms - pl_now_ms();
        if (left_ms <= 0)
            return false;
        wait_for_work(engine, (int)left_ms);
    }
}

bool pl_engine_wait(struct pl_engine *engine, sem_t *ready, unsigned timeout_ms)
{
    if (engine->wake_fd < 0)
        return run_until(engine, ready, pl_now_ms() + timeout_ms);
    const struct timespec until = time_after(timeout_ms);
    /* ThreadSanitizer does not know sem_clockwait, and learns the order from sem_getvalue. */
    return sem_clockwait(ready, CLOCK_MONOTONIC, &until) == 0 &&
           sem_getvalue(ready, &(int){0}) == 0;
}

void pl_engine_rest(struct pl_engine *engine)
{
    if (engine->wake_fd < 0 && engine->channels.pending == 0)
        pl_channels_rest(&engine->channels);
}

/* The thread blocks all signals: they belong to the application's threads. */
static pl_err start_thread(struct pl_engine *engine)
{
    sigset_t all, before;
    engine->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    PL_REQUIRE(engine->wake_fd >= 0, NET_SYSTEM);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const int error = pthread_create(&engine->thread, NULL, run, engine);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    PL_REQUIRE(error == 0, NET_SYSTEM);
    engine->holder.release = ask_to_release;
    pl_pool_add_holder(engine->channels.app, &engine->holder);
    return PL_OK;
}

static void engine_free(struct pl_engine *engine)
{
    if (engine->wake_fd >= 0)
        close(engine->wake_fd);
    pthread_cond_destroy(&engine->released);
    pthread_mutex_destroy(&engine->lock);
    free(engine->channels.scratch.base);
    free(engine->fds);
    free(engine);
}

pl_err pl_engine_borrow(struct pl_engine **out, struct pl_hsm *hsm)
{
    struct pl_engine *engine = calloc(1, sizeof(*engine));
    void *scratch = malloc(SCRATCH_BYTES);
    *out = NULL;
    if (!engine || !scratch) {
        free(engine);
        free(scratch);
        return PL_FAIL(NO_MEMORY);
    }
    engine->channels.app = hsm->borrowed ? hsm->app : hsm->io_app;
    engine->channels.hsm = hsm;
    engine->channels.connections = 1;
    engine->channels.scratch = pl_arena(scratch, SCRATCH_BYTES);
    engine->wake_fd = -1;
    pthread_mutex_init(&engine->lock, NULL);
    pthread_cond_init(&engine->released, NULL);
    *out = engine;
    return PL_OK;
}

pl_err pl_engine_start(struct pl_engine **out, struct pl_hsm *hsm, unsigned connections)
{
    PL_TRY(pl_engine_borrow(out, hsm));
    (*out)->channels.connections = connections;
    const pl_err e = start_thread(*out);
    if (e != PL_OK) {
        engine_free(*out);
        *out = NULL;
    }
    return e;
}

void pl_engine_stop(struct pl_engine *engine)
{
    if (!engine)
        return;
    PL_ASSERT(!pl_engine_is_current(engine));
    if (engine->wake_fd >= 0)
        pl_pool_remove_holder(engine->channels.app, &engine->holder);
    pthread_mutex_lock(&engine->lock);
    engine->stop = true;
    pthread_mutex_unlock(&engine->lock);
    wake(engine);
    if (engine->wake_fd >= 0) {
        pthread_join(engine->thread, NULL);
    } else {
        admit(engine);
        pl_channels_close(&engine->channels);
    }
    engine_free(engine);
}

pl_err pl_hsm_idempotency_key(char out[static 33])
{
    uint8_t random[16];
    PL_TRY(pl_entropy(random, sizeof(random)));
    pl_hex(out, PL_ARR(random));
    return PL_OK;
}
