/* A server and a client on loopback, for one test program. */
#ifndef PL_TESTS_NET_LOOP_H
#define PL_TESTS_NET_LOOP_H

#include "platform/net/net.h"
#include "tls_pair.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* ---- The server of these tests ----------------------------------------------------------------
 */

static struct leaf vault, app;
static struct pl_tls_ctx *server_ctx, *client_ctx, *stranger_ctx;
static struct pl_server *server;
static char address[64];
static pthread_t main_thread;
static bool stop_main; /* atomic */

/* Shared with the workers: atomic. */
static unsigned established, refused_now, closed, resumed;
static pl_conn_id parked_conn;
static uint32_t parked_stream;
static bool twice; /* the request that is parked is handed over once more */
static bool refuse_all;
static enum pl_code last_closed;

static pl_err on_established(struct pl_conn *c, bool *out_resumable)
{
    if (__atomic_load_n(&refuse_all, __ATOMIC_SEQ_CST)) {
        __atomic_add_fetch(&refused_now, 1, __ATOMIC_SEQ_CST);
        return PL_FAIL(RATLS_NO_EVIDENCE);
    }
    __atomic_add_fetch(&established, 1, __ATOMIC_SEQ_CST);
    if (pl_conn_peer(c)->resumed)
        __atomic_add_fetch(&resumed, 1, __ATOMIC_SEQ_CST);
    *out_resumable = true;
    return PL_OK;
}

static void on_request(struct pl_conn *c, uint32_t stream, const struct pl_request *r)
{
    bool first =
        pl_span_is(r->path, "/twice") && !__atomic_exchange_n(&twice, true, __ATOMIC_SEQ_CST);
    if (first || pl_span_is(r->path, "/park")) {
        __atomic_store_n(&parked_stream, stream, __ATOMIC_SEQ_CST);
        __atomic_store_n(&parked_conn, pl_conn_id_of(c), __ATOMIC_SEQ_CST);
        return;
    }
    if (pl_span_is(r->path, "/allowed"))
        pl_conn_allowed(c);
    static const uint8_t much[200 * 1024];
    const bool is_long = pl_span_is(r->path, "/long");
    struct pl_response a = {.status = 200, .body = is_long ? PL_ARR(much) : r->body};
    pl_err e = pl_respond(pl_conn_worker(c), pl_conn_id_of(c), stream, &a);
    PL_ASSERT(e == PL_OK);
}

static void on_closed(struct pl_conn *c, pl_err why)
{
    (void)c;
    __atomic_store_n(&last_closed, pl_err_code(why), __ATOMIC_SEQ_CST);
    __atomic_add_fetch(&closed, 1, __ATOMIC_SEQ_CST);
}

/* What was parked is answered from an event of another thread. */
static void on_wake(struct pl_worker *w)
{
    pl_conn_id id = __atomic_load_n(&parked_conn, __ATOMIC_SEQ_CST);
    uint32_t stream = __atomic_load_n(&parked_stream, __ATOMIC_SEQ_CST);
    struct pl_response a = {.status = 200, .body = PL_LIT("late")};
    if (id == 0 || !pl_conn_find(w, id))
        return;
    if (__atomic_load_n(&twice, __ATOMIC_SEQ_CST))
        pl_request_again(w, id, stream);
    else if (pl_respond(w, id, stream, &a) == PL_OK)
        __atomic_store_n(&parked_conn, 0, __ATOMIC_SEQ_CST);
}

static const struct pl_handler handler = {.on_established = on_established,
                                          .on_request = on_request,
                                          .on_closed = on_closed,
                                          .on_wake = on_wake};

static void *accept_loop(void *arg)
{
    (void)arg;
    while (!__atomic_load_n(&stop_main, __ATOMIC_SEQ_CST)) {
        struct pollfd p = {.fd = pl_server_fd(server), .events = POLLIN};
        if (poll(&p, 1, 20) > 0)
            pl_server_accept(server);
    }
    return NULL;
}

static bool serve(const struct pl_server_config *more)
{
    struct pl_server_config cfg = *more;
    pair_now = (struct pl_interval){T0, T0};
    established = refused_now = closed = resumed = 0;
    parked_conn = 0;
    refuse_all = stop_main = false;
    if (!leaf_make(&vault, 1, T0 - 60, T0 + 3600, (struct pl_span){0}) ||
        !leaf_make(&app, 2, T0 - 60, T0 + 3600, (struct pl_span){0}))
        return false;
    server_ctx = pair_ctx(true, &vault);
    client_ctx = pair_ctx(false, &app);
    stranger_ctx = pair_ctx(false, NULL);
    cfg.address = "127.0.0.1:0";
    cfg.workers = cfg.workers ? cfg.workers : 2;
    cfg.tls = server_ctx;
    cfg.handler = &handler;
    if (!CHECK_OK(pl_server_start(&server, &cfg)))
        return false;
    snprintf(address, sizeof(address), "127.0.0.1:%u", (unsigned)pl_server_port(server));
    return CHECK(pthread_create(&main_thread, NULL, accept_loop, NULL) == 0);
}

static void unserve(unsigned grace_ms)
{
    __atomic_store_n(&stop_main, true, __ATOMIC_SEQ_CST);
    pthread_join(main_thread, NULL);
    pl_server_stop(server, grace_ms);
    pl_tls_ctx_free(server_ctx);
    pl_tls_ctx_free(client_ctx);
    pl_tls_ctx_free(stranger_ctx);
}

static inline uint32_t connections(void)
{
    struct pl_server_stats s;
    pl_server_stats(server, &s);
    return s.connections;
}

/* Waits for a condition with a deadline. */
#define WAIT(cond)                                                                                 \
    do {                                                                                           \
        uint64_t end_ = now_ms() + 10000;                                                          \
        while (!(cond) && now_ms() < end_)                                                         \
            poll(NULL, 0, 5);                                                                      \
        CHECK(cond);                                                                               \
    } while (0)

/* ---- The client of these tests ----------------------------------------------------------------
 */

struct asker {
    unsigned open, answers, failures, closes;
    int status;
    pl_err why, closed_why;
    size_t body_n;
    uint8_t body[64];
    unsigned wanted; /* of answers and failures */
    bool refuse;
};

static pl_err ask_established(struct pl_link *l)
{
    struct asker *a = pl_link_user(l);
    a->open++;
    PL_REQUIRE(!a->refuse, RATLS_NO_EVIDENCE);
    return PL_OK;
}

static void ask_response(struct pl_link *l, uint32_t stream, const struct pl_response *r,
                         pl_err why)
{
    (void)stream;
    struct asker *a = pl_link_user(l);
    a->why = why;
    if (!r) {
        a->failures++;
        return;
    }
    a->answers++;
    a->status = r->status;
    a->body_n = r->body.n;
    if (r->body.n)
        memcpy(a->body, r->body.p, r->body.n < sizeof(a->body) ? r->body.n : sizeof(a->body));
}

static void ask_closed(struct pl_link *l, pl_err why)
{
    struct asker *a = pl_link_user(l);
    a->closes++;
    a->closed_why = why;
}

static const struct pl_link_events asking = {ask_established, ask_response, ask_closed};

static bool have_all(void *arg)
{
    struct asker *a = arg;
    return a->answers + a->failures >= a->wanted && a->wanted > 0;
}
static bool is_open(void *arg) { return ((struct asker *)arg)->open > 0; }
static inline bool is_closed(void *arg) { return ((struct asker *)arg)->closes > 0; }

static struct pl_link *dial(struct pl_client *cl, struct asker *a, struct pl_tls_ctx *tls,
                            const struct pl_tls_session *ses)
{
    struct pl_link *l = NULL;
    struct pl_link_config cfg = {
        .address = address, .tls = tls, .session = ses, .events = &asking, .user = a};
    CHECK_OK(pl_link_open(cl, &l, &cfg));
    pl_client_run(cl, is_open, a, 10000);
    return CHECK(a->open == 1) ? l : NULL;
}

static bool ask(struct pl_link *l, const char *path, struct pl_span body, unsigned deadline)
{
    uint32_t id;
    struct pl_request r = {.method = PL_LIT("POST"), .path = pl_span_str(path), .body = body};
    struct asker *a = pl_link_user(l);
    a->wanted++;
    return CHECK_OK(pl_link_request(l, &id, &r, deadline));
}

/* An honest client with a connection of its own is answered. */
static inline void honest_is_answered(void)
{
    struct pl_client *cl;
    struct asker a = {0};
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    NEED(l);
    ask(l, "/echo", PL_LIT("honest"), 10000);
    pl_client_run(cl, have_all, &a, 10000);
    CHECK(a.answers == 1 && a.status == 200);
    CHECK_BYTES(pl_span(a.body, a.body_n), PL_LIT("honest"));
    pl_client_free(cl);
    CHECK(a.closes == 1);
}

#endif
