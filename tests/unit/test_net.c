/* The server's workers and the client's loop over loopback, with friends and with hostile peers. */
#include "net_loop.h"
#include "platform/net/peers.h"

#include <arpa/inet.h>
#include <malloc.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* ---- Among friends ----------------------------------------------------------------------------
 */

TEST(many_requests_on_several_links)
{
    struct pl_client *cl;
    struct asker a[3] = {0};
    struct pl_link *l[3];
    NEED(serve(&(struct pl_server_config){0}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    for (unsigned i = 0; i < 3; i++)
        NEED((l[i] = dial(cl, &a[i], i == 2 ? stranger_ctx : client_ctx, NULL)));
    for (unsigned n = 0; n < 50; n++)
        for (unsigned i = 0; i < 3; i++)
            ask(l[i], "/echo", PL_LIT("{}"), 10000);
    for (unsigned i = 0; i < 3; i++) {
        pl_client_run(cl, have_all, &a[i], 10000);
        CHECK(a[i].answers == 50 && a[i].failures == 0);
    }
    static uint8_t big[PL_NET_REQUEST_MAX];
    ask(l[0], "/echo", PL_ARR(big), 10000);
    pl_client_run(cl, have_all, &a[0], 10000);
    CHECK(a[0].answers == 51 && a[0].body_n == sizeof(big));
    pl_link_close(l[0]);
    pl_client_step(cl);
    CHECK(pl_client_links(cl) == 2 && a[0].closes == 1);
    CHECK_OK(a[0].closed_why);
    pl_client_free(cl);
    WAIT(connections() == 0);
    CHECK(__atomic_load_n(&closed, __ATOMIC_SEQ_CST) == 3);
    unserve(1000);
}

TEST(a_parked_request_is_handed_over_once_more)
{
    struct pl_client *cl;
    struct asker a = {0};
    NEED(serve(&(struct pl_server_config){0}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    NEED(l);
    ask(l, "/twice", PL_LIT("{\"as\":\"sent\"}"), 10000);
    uint64_t end = now_ms() + 10000;
    while (__atomic_load_n(&parked_conn, __ATOMIC_SEQ_CST) == 0 && now_ms() < end)
        pl_client_run(cl, have_all, &a, 5);
    for (unsigned i = 0; i < 2; i++) /* the second time it has its answer */
        pl_worker_wake(pl_server_worker(server, i));
    pl_client_run(cl, have_all, &a, 10000);
    CHECK(a.answers == 1);
    CHECK_BYTES(pl_span(a.body, a.body_n), PL_LIT("{\"as\":\"sent\"}"));
    for (unsigned i = 0; i < 2; i++)
        pl_worker_wake(pl_server_worker(server, i));
    ask(l, "/echo", PL_LIT("{}"), 10000);
    pl_client_run(cl, have_all, &a, 10000);
    CHECK(a.answers == 2 && a.failures == 0);
    pl_client_free(cl);
    twice = false;
    unserve(1000);
}

TEST(a_parked_request_is_answered_from_another_thread)
{
    struct pl_client *cl;
    struct asker a = {0};
    NEED(serve(&(struct pl_server_config){0}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    NEED(l);
    ask(l, "/park", PL_LIT("{}"), 10000);
    uint64_t end = now_ms() + 10000;
    while (__atomic_load_n(&parked_conn, __ATOMIC_SEQ_CST) == 0 && now_ms() < end)
        pl_client_run(cl, have_all, &a, 5);
    NEED(CHECK(__atomic_load_n(&parked_conn, __ATOMIC_SEQ_CST) != 0));
    pl_worker_wake(pl_server_worker(server, 0));
    pl_worker_wake(pl_server_worker(server, 1));
    pl_client_run(cl, have_all, &a, 10000);
    CHECK(a.answers == 1);
    CHECK_BYTES(pl_span(a.body, a.body_n), PL_LIT("late"));
    /* A client that left: the answer finds nobody, and nothing breaks. */
    ask(l, "/park", PL_LIT("{}"), 10000);
    end = now_ms() + 10000;
    while (__atomic_load_n(&parked_conn, __ATOMIC_SEQ_CST) == 0 && now_ms() < end)
        pl_client_run(cl, have_all, &a, 5);
    pl_client_free(cl);
    CHECK(a.failures == 1);
    WAIT(connections() == 0);
    pl_worker_wake(pl_server_worker(server, 0));
    pl_worker_wake(pl_server_worker(server, 1));
    honest_is_answered();
    unserve(1000);
}

TEST(a_client_resumes)
{
    struct pl_client *cl;
    struct asker a = {0}, b = {0};
    NEED(serve(&(struct pl_server_config){0}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    NEED(l);
    ask(l, "/echo", PL_LIT("{}"), 10000);
    pl_client_run(cl, have_all, &a, 10000);
    struct pl_tls_session *ses = pl_link_session(l);
    NEED(CHECK(ses));
    l = dial(cl, &b, client_ctx, ses);
    NEED(l);
    CHECK(pl_link_peer(l)->resumed);
    ask(l, "/echo", PL_LIT("{}"), 10000);
    pl_client_run(cl, have_all, &b, 10000);
    CHECK(b.answers == 1 && __atomic_load_n(&resumed, __ATOMIC_SEQ_CST) == 1);
    pl_tls_session_free(ses);
    pl_client_free(cl);
    unserve(1000);
}

TEST(verdicts_come_before_any_byte)
{
    struct pl_client *cl;
    struct asker a = {.refuse = true}, b = {0};
    NEED(serve(&(struct pl_server_config){0}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    dial(cl, &a, client_ctx, NULL); /* the client refuses the vault */
    pl_client_run(cl, is_closed, &a, 10000);
    CHECK_ERR(a.closed_why, RATLS_NO_EVIDENCE);
    WAIT(connections() == 0);
    __atomic_store_n(&refuse_all, true, __ATOMIC_SEQ_CST);
    struct pl_link *l = dial(cl, &b, client_ctx, NULL); /* the vault refuses the client */
    NEED(l);
    ask(l, "/echo", PL_LIT("{}"), 10000);
    pl_client_run(cl, is_closed, &b, 10000);
    CHECK(b.answers == 0 && b.failures == 1 && b.closes == 1);
    CHECK(__atomic_load_n(&refused_now, __ATOMIC_SEQ_CST) == 1);
    struct pl_server_stats s;
    pl_server_stats(server, &s);
    CHECK(s.requests == 0 && s.handshake_failures >= 1);
    pl_client_free(cl);
    unserve(1000);
}

TEST(nobody_there)
{
    struct pl_client *cl;
    struct asker a = {0};
    struct pl_link *l;
    NEED(serve(&(struct pl_server_config){0}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link_config cfg = {.address = "127.0.0.1:1",
                                 .tls = client_ctx,
                                 .events = &asking,
                                 .user = &a,
                                 .connect_ms = 1000};
    if (pl_link_open(cl, &l, &cfg) == PL_OK) {
        pl_client_run(cl, is_closed, &a, 5000);
        CHECK_ERR(a.closed_why, NET_CONNECT);
    }
    /* One that accepts and stays silent: an error at the deadline. */
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t n = sizeof(in);
    CHECK(bind(fd, (struct sockaddr *)&in, n) == 0 && listen(fd, 4) == 0 &&
          getsockname(fd, (struct sockaddr *)&in, &n) == 0);
    char silent[32];
    snprintf(silent, sizeof(silent), "127.0.0.1:%u", (unsigned)ntohs(in.sin_port));
    cfg.address = silent;
    cfg.connect_ms = 200;
    struct asker b = {0};
    cfg.user = &b;
    uint64_t from = now_ms();
    CHECK_OK(pl_link_open(cl, &l, &cfg));
    pl_client_run(cl, is_closed, &b, 5000);
    CHECK_ERR(b.closed_why, NET_CONNECT_TIME);
    CHECK(now_ms() - from >= 200 && now_ms() - from < 2000);
    cfg.address = "no port";
    CHECK_ERR(pl_link_open(cl, &l, &cfg), NET_ADDRESS);
    close(fd);
    pl_client_free(cl);
    unserve(1000);
}

/* A name server that never answers: whoever asks for that name waits, and nobody beside him. */
static atomic_bool name_served, name_given_up;
int __real_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out);
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out);
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out)
{
    bool named = strcmp(host, "silent.example") == 0 && !(hints->ai_flags & AI_NUMERICHOST);
    for (unsigned i = 0; named && !name_served && i < 1000; i++)
        poll(NULL, 0, 10);
    name_given_up = name_given_up || (named && !name_served);
    return __real_getaddrinfo(named ? "127.0.0.1" : host, port, hints, out);
}

TEST(a_name_that_nobody_resolves_keeps_nobody_else)
{
    struct pl_client *cl;
    struct asker a = {0}, b = {0};
    struct pl_link *l;
    char name[32];
    name_served = name_given_up = false;
    NEED(serve(&(struct pl_server_config){0}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    snprintf(name, sizeof(name), "silent.example%s", strrchr(address, ':'));
    struct pl_link_config cfg = {
        .address = name, .tls = client_ctx, .events = &asking, .user = &a, .connect_ms = 300};
    CHECK_OK(pl_link_open(cl, &l, &cfg));
    CHECK(!name_given_up);
    l = dial(cl, &b, client_ctx, NULL);
    NEED(l && a.closes == 0);
    ask(l, "/echo", PL_LIT("{}"), 10000);
    pl_client_run(cl, have_all, &b, 10000);
    CHECK(b.answers == 1);
    pl_client_run(cl, is_closed, &a, 10000);
    CHECK_ERR(a.closed_why, NET_CONNECT_TIME);
    cfg.connect_ms = 10000;
    CHECK_OK(pl_link_open(cl, &l, &cfg)); /* and comes back as soon as it is answered */
    name_served = true;
    pl_client_run(cl, is_open, &a, 10000);
    CHECK(a.open == 1);
    pl_client_free(cl);
    unserve(1000);
}

TEST(a_graceful_stop_answers_what_is_open)
{
    struct pl_client *cl;
    struct asker a = {0};
    NEED(serve(&(struct pl_server_config){.parked_ms = 300}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    NEED(l);
    ask(l, "/park", PL_LIT("{}"), 10000);
    pl_client_run(cl, have_all, &a, 5);
    uint64_t end = now_ms() + 10000;
    while (__atomic_load_n(&parked_conn, __ATOMIC_SEQ_CST) == 0 && now_ms() < end)
        pl_client_run(cl, have_all, &a, 5);
    __atomic_store_n(&parked_conn, 0, __ATOMIC_SEQ_CST);
    unserve(5000); /* nobody answers: 503 after 300 ms, then the end */
    pl_client_run(cl, have_all, &a, 5000);
    if (!CHECK(a.answers == 1 && a.status == 503))
        printf("# %u answers, %u failures, %s, closed %s\n", a.answers, a.failures,
               pl_code_name(pl_err_code(a.why)), pl_code_name(pl_err_code(a.closed_why)));
    pl_client_run(cl, is_closed, &a, 5000);
    CHECK(a.closes == 1);
    pl_client_free(cl);
}

/* ---- Hostile peers ----------------------------------------------------------------------------
 */

static int plain_socket(void)
{
    struct sockaddr_in in = {.sin_family = AF_INET,
                             .sin_port = htons(pl_server_port(server)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&in, sizeof(in)) == 0)
        return fd;
    if (fd >= 0)
        close(fd);
    return -1;
}

/* Both ends of a thousand connections are in this process; a login shell allows 1,024 files. */
static bool room_for_files(rlim_t n)
{
    struct rlimit r;
    if (getrlimit(RLIMIT_NOFILE, &r) != 0 || r.rlim_max < n)
        return false;
    r.rlim_cur = r.rlim_cur < n ? n : r.rlim_cur;
    return setrlimit(RLIMIT_NOFILE, &r) == 0;
}

TEST(half_open_handshakes_end_at_their_time)
{
    enum { N = 1000 };
    static int fds[N];
    static const uint8_t hello[] = {22, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3};
    NEED(CHECK(room_for_files(2 * N + 100)));
    NEED(serve(&(struct pl_server_config){.handshake_ms = 1000}));
    for (unsigned i = 0; i < N; i++) {
        fds[i] = plain_socket();
        if (fds[i] >= 0 && i % 2) /* half of them begin to speak */
            CHECK(send(fds[i], hello, sizeof(hello), MSG_NOSIGNAL) == sizeof(hello));
    }
    honest_is_answered();
    WAIT(connections() == 0);
    struct pl_server_stats s;
    pl_server_stats(server, &s);
    CHECK(s.handshake_failures >= N);
    honest_is_answered();
    for (unsigned i = 0; i < N; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    unserve(1000);
}

static uint64_t turned_away(void)
{
    struct pl_server_stats s;
    pl_server_stats(server, &s);
    return s.refused + s.handshake_failures;
}

TEST(garbage_is_no_handshake)
{
    uint8_t noise[512];
    NEED(serve(&(struct pl_server_config){0}));
    for (unsigned i = 0; i < 50; i++) {
        int fd = plain_socket();
        NEED(CHECK(fd >= 0));
        test_fill(noise, sizeof(noise), i);
        send(fd, i % 2 ? (const void *)"GET / HTTP/1.1\r\n\r\n" : noise, i % 2 ? 18 : sizeof(noise),
             MSG_NOSIGNAL);
        shutdown(fd, SHUT_WR);
        close(fd);
    }
    /* The server also has no connection before it has accepted the first of these. */
    WAIT(turned_away() == 50);
    WAIT(connections() == 0);
    honest_is_answered();
    unserve(1000);
}

/* Ten idle callers fill the server; one more is answered in the place of the oldest of them. `idle`
 * is what they connect with, which exists once the server does. */
static bool oldest_makes_room(struct pl_client **cl, struct asker a[static 12],
                              struct pl_tls_ctx *const *idle, unsigned idle_ms)
{
    if (!serve(&(struct pl_server_config){
            .workers = 1, .connections = 10, .connections_per_peer = 100, .idle_ms = idle_ms}) ||
        !CHECK_OK(pl_client_new(cl, pair_crypto)))
        return false;
    for (unsigned i = 0; i < 10; i++)
        if (!dial(*cl, &a[i], *idle, NULL))
            return false;
    WAIT(__atomic_load_n(&established, __ATOMIC_SEQ_CST) == 10);
    poll(NULL, 0, 300); /* a place must be held for a quarter of a second before it can be lost */
    struct pl_link *l = dial(*cl, &a[10], client_ctx, NULL);
    if (!l)
        return false;
    ask(l, "/echo", PL_LIT("x"), 5000);
    pl_client_run(*cl, have_all, &a[10], 5000);
    CHECK(a[10].answers == 1);
    pl_client_run(*cl, is_closed, &a[0], 5000);
    CHECK(a[0].closes == 1 && a[5].closes == 0);
    return true;
}

TEST(idle_connections_end_and_strangers_make_room)
{
    struct pl_client *cl;
    struct asker a[12] = {0};
    NEED(oldest_makes_room(&cl, a, &stranger_ctx, 1500));
    pl_client_run(cl, is_closed, &a[9], 10000); /* idle */
    CHECK(a[9].closes == 1);
    WAIT(connections() == 0);
    pl_client_free(cl);
    unserve(1000);
}

/* A certificate is nothing special: anybody makes one. Ten of them idle keep nobody out. */
TEST(idle_callers_with_certificates_make_room_too)
{
    struct pl_client *cl;
    struct asker a[12] = {0};
    NEED(oldest_makes_room(&cl, a, &client_ctx, 60000));
    pl_client_free(cl);
    unserve(1000);
}

/* Who comes and goes in between, so that all who stay would fall to one worker, does not fill it.
 */
TEST(nobody_chooses_whose_places_he_takes)
{
    struct pl_client *cl;
    struct asker stays[4] = {0}, goes[4] = {0};
    NEED(serve(&(struct pl_server_config){.connections = 8, .connections_per_peer = 100}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    for (unsigned i = 0; i < 4; i++) {
        struct pl_link *busy = dial(cl, &stays[i], client_ctx, NULL);
        NEED(busy && ask(busy, "/park", PL_LIT("x"), 20000));
        struct pl_link *other = dial(cl, &goes[i], client_ctx, NULL);
        NEED(other);
        pl_link_close(other);
        pl_client_run(cl, is_closed, &goes[i], 5000);
        WAIT(connections() == i + 1);
    }
    honest_is_answered();
    honest_is_answered();
    pl_client_free(cl);
    unserve(1000);
}

/* So many requests have reached the server; true when they did in time. */
static bool arrived(struct pl_client *cl, unsigned requests)
{
    struct pl_server_stats s;
    uint64_t end = now_ms() + 20000;
    do {
        pl_client_run(cl, NULL, NULL, 1);
        pl_server_stats(server, &s);
    } while (s.requests < requests && now_ms() < end);
    return s.requests >= requests;
}

/* Bodies that wait fill seven eighths of the memory for them. Whoever began asks for a long answer,
 * has most of it for longest by that, and is closed while it is sent. */
TEST(who_holds_most_for_longest_gives_way)
{
    enum { LINKS = 217, BODY = 250 * 1024, HIS = 50 * 1024 };
    static uint8_t body[BODY];
    static struct asker a[LINKS];
    struct pl_link *first = NULL;
    struct pl_client *his, *cl; /* each has as little memory as the server */
    unsigned asked = 0;
    /* The first requests must still be parked when the last arrives, also on a busy machine. */
    NEED(serve(&(struct pl_server_config){.workers = 1,
                                          .connections = 400,
                                          .connections_per_peer = 400,
                                          .body_bytes = 64 << 20,
                                          .parked_ms = 300000}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)) && CHECK_OK(pl_client_new(&his, pair_crypto)));
    for (unsigned i = 0; i < LINKS; i++) {
        struct pl_link *l = dial(i ? cl : his, &a[i], client_ctx, NULL);
        first = i ? first : l;
        asked += l && ask(l, "/park", pl_span(body, i ? BODY : HIS), 300000);
        NEED(CHECK(arrived(i ? cl : his, asked)));
    }
    CHECK(asked == LINKS && connections() == LINKS);
    ask(first, "/long", (struct pl_span){0}, 20000);
    pl_client_run(his, is_closed, &a[0], 20000);
    WAIT(__atomic_load_n(&closed, __ATOMIC_SEQ_CST) == 1); /* told after the peer saw it */
    CHECK(a[0].closes == 1 && __atomic_load_n(&last_closed, __ATOMIC_SEQ_CST) == PL_E_NET_MEMORY);
    honest_is_answered();
    pl_client_free(his);
    pl_client_free(cl);
    unserve(1000);
}

TEST(one_address_has_its_share)
{
    int fds[8];
    NEED(serve(&(struct pl_server_config){.connections = 100, .connections_per_peer = 5}));
    for (unsigned i = 0; i < 8; i++)
        fds[i] = plain_socket();
    struct pl_server_stats s = {0};
    uint64_t end = now_ms() + 5000;
    while (s.accepted + s.refused < 8 && now_ms() < end) {
        pl_server_stats(server, &s);
        poll(NULL, 0, 5);
    }
    CHECK(s.accepted == 5 && s.refused == 3);
    for (unsigned i = 0; i < 8; i++)
        close(fds[i]);
    WAIT(connections() == 0);
    honest_is_answered();
    unserve(1000);
}

/* Falls silent in the middle, reading and writing nothing: its own connection ends. */
TEST(a_peer_that_falls_silent)
{
    static uint8_t big[PL_NET_REQUEST_MAX];
    struct pl_client *cl;
    struct asker a = {0};
    NEED(serve(&(struct pl_server_config){.response_ms = 700, .request_ms = 700, .idle_ms = 1000}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    NEED(l);
    for (unsigned i = 0; i < 6; i++)
        ask(l, "/echo", PL_ARR(big), 60000);
    struct pl_server_stats s = {0};
    uint64_t end = now_ms() + 5000;
    while (s.requests < 1 && now_ms() < end) {
        pl_client_run(cl, NULL, NULL, 1);
        pl_server_stats(server, &s);
    }
    /* From here on it is silent. What the socket takes is sent; the rest must not wait for ever. */
    honest_is_answered();
    WAIT(connections() == 0);
    CHECK(__atomic_load_n(&last_closed, __ATOMIC_SEQ_CST) == PL_E_NET_IDLE ||
          __atomic_load_n(&last_closed, __ATOMIC_SEQ_CST) == PL_E_NET_SLOW_READER);
    pl_client_free(cl);
    unserve(1000);
}

/* P18: what an idle attested connection costs the server, with its request behind it. */
TEST(an_idle_connection_is_small)
{
    enum { N = 200 };
    static struct asker a[N];
    struct pl_client *cl;
    NEED(serve(&(struct pl_server_config){.workers = 1, .connections_per_peer = 1000}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    honest_is_answered();
    size_t before = mallinfo2().uordblks;
    for (unsigned i = 0; i < N; i++) {
        struct pl_link *l = dial(cl, &a[i], client_ctx, NULL);
        NEED(l);
        ask(l, "/echo", PL_LIT("{}"), 10000);
        pl_client_run(cl, have_all, &a[i], 10000);
    }
    /* Both ends live in this process: half of it is the server's at most, within a little. */
    size_t each = (mallinfo2().uordblks - before) / N;
    printf("# %zu bytes for both ends of an idle connection\n", each);
    CHECK(each <= 2 * 64 * 1024);
    pl_client_free(cl);
    unserve(1000);
}

TEST_MAIN()
