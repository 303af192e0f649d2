/* The rate limits of a server. */
#include "net_loop.h"
#include "platform/net/peers.h"

TEST(requests_have_a_rate)
{
    struct net_peers p = {.lock = PTHREAD_MUTEX_INITIALIZER};
    struct net_bucket b = {0};
    CHECK(pl_net_peer_take(&p, &b, 1U << 24, 1U << 24, 1, 1)); /* thousandths: beyond 32 bits */
    CHECK(!pl_net_peer_take(&p, &b, 1, 1U << 24, 1, 1));
    struct pl_client *cl;
    struct asker a = {0};
    NEED(serve(&(struct pl_server_config){.requests_per_s = 1, .requests_burst = 10}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    NEED(l);
    for (unsigned i = 0; i < 20; i++)
        ask(l, "/echo", PL_LIT("x"), 10000);
    pl_client_run(cl, have_all, &a, 10000);
    struct pl_server_stats s;
    pl_server_stats(server, &s);
    CHECK(a.answers == 20 && s.requests >= 10 && s.requests <= 12);
    CHECK(s.requests + s.limited == 20);
    pl_client_free(cl);
    unserve(1000);
}

/* Ten rounds of twenty requests, which take at least 0.45 s at 400 a second with a burst of 20. */
static struct pl_server_stats ask_in_rounds(const struct pl_server_config *cfg, const char *path,
                                            uint64_t *out_ms)
{
    struct pl_client *cl;
    struct asker a = {0};
    struct pl_server_stats s = {0};
    if (!serve(cfg) || !CHECK_OK(pl_client_new(&cl, pair_crypto)))
        return s;
    struct pl_link *l = dial(cl, &a, client_ctx, NULL);
    const uint64_t began_ms = now_ms();
    for (unsigned round = 0; l && round < 10; round++) {
        for (unsigned i = 0; i < 20; i++)
            ask(l, path, PL_LIT("x"), 10000);
        pl_client_run(cl, have_all, &a, 10000);
    }
    *out_ms = now_ms() - began_ms;
    pl_server_stats(server, &s);
    CHECK(a.answers == 200 && a.failures == 0);
    pl_client_free(cl);
    unserve(1000);
    return s;
}

TEST(a_peer_past_its_rate_is_slowed_down_and_not_refused)
{
    uint64_t ms = 0;
    struct pl_server_config cfg = {.requests_per_s = 400, .requests_burst = 20, .pace_ms = 1000};
    struct pl_server_stats s = ask_in_rounds(&cfg, "/echo", &ms);
    CHECK(s.requests == 200 && s.limited == 0 && ms >= 390); /* the last round does not wait */
}

TEST(allowed_requests_have_a_rate_of_their_own)
{
    uint64_t ms = 0;
    struct pl_server_config cfg = {
        .requests_per_s = 1, .requests_burst = 20, .pace_ms = 1000, .allowed_per_s = 1000000};
    struct pl_server_stats s = ask_in_rounds(&cfg, "/allowed", &ms);
    CHECK(s.requests == 200 && s.limited == 0 && s.paced == 0);
    cfg.allowed_per_s = 300;
    s = ask_in_rounds(&cfg, "/allowed", &ms);
    CHECK(s.requests == 200 && s.limited == 0 && ms >= 390);
    cfg.allowed_per_s = 10;
    cfg.pace_ms = 10;
    s = ask_in_rounds(&cfg, "/allowed", &ms);
    CHECK(s.limited > 0 && s.requests + s.limited == 200);
}

/* To be told so costs him nothing. His neighbour behind the same address waits, and is answered. */
TEST(who_goes_on_past_his_rate_is_closed)
{
    struct pl_client *cl;
    struct asker a = {0}, near = {0};
    NEED(serve(&(struct pl_server_config){.requests_per_s = 1, .requests_burst = 10}));
    NEED(CHECK_OK(pl_client_new(&cl, pair_crypto)));
    struct pl_link *l = dial(cl, &a, client_ctx, NULL), *other = dial(cl, &near, client_ctx, NULL);
    NEED(l && other && ask(other, "/park", PL_LIT("x"), 60000));
    while (!a.closes && a.answers < 5000) {
        for (unsigned i = 0; i < 90; i++)
            ask(l, "/echo", PL_LIT("x"), 10000);
        pl_client_run(cl, have_all, &a, 10000);
    }
    CHECK(a.closes == 1 && a.answers >= 200);
    WAIT(__atomic_load_n(&last_closed, __ATOMIC_SEQ_CST) == PL_E_NET_FLOOD);
    near.wanted = 0; /* what is parked stays so */
    ask(other, "/echo", PL_LIT("x"), 10000);
    pl_client_run(cl, have_all, &near, 10000);
    CHECK(near.answers == 1 && near.failures == 0 && near.closes == 0);
    pl_client_free(cl);
    unserve(1000);
}

TEST_MAIN()
