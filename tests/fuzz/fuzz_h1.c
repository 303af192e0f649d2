/* The HTTP/1.1 gateway in front of a server that echoes each body. The first byte is the size of
 * the pieces in which the rest arrives. Requests stay within the limits, what is sent back begins
 * as a response, and the pool is empty afterwards. */
#include "fuzz.h"

#include "platform/net/h1.h"

#include <string.h>

enum { TURNS_MAX = 4096 };

static void on_request(void *arg, uint32_t stream, const struct pl_request *r)
{
    struct pl_h2 *const *server = arg;
    const struct pl_response response = {.status = 200,
                                         .body = r->body,
                                         .etag = stream & 2 ? PL_LIT("\"1\"") : PL_LIT(""),
                                         .retry_after_s = stream & 4};
    FUZZ_CHECK(r->method.n > 0 && r->path.n > 0 && r->body.n <= PL_H1_BODY_MAX);
    FUZZ_CHECK(!memchr(r->path.p, '\n', r->path.n) && !memchr(r->path.p, ' ', r->path.n));
    FUZZ_CHECK(pl_err_code(pl_h2_respond(*server, stream, &response)) != PL_E_BUG);
}

static void on_reset(void *arg, uint32_t stream)
{
    (void)arg;
    FUZZ_CHECK(stream != 0);
}

/* Takes all that the gateway has to send, as wire.c does. */
static void drain(struct pl_h1 *h1, size_t *sent, uint64_t now_ms)
{
    static uint8_t room[PL_TLS_WRITE_MAX];
    bool more = true;
    for (unsigned turn = 0; more && turn < TURNS_MAX; turn++) {
        struct pl_wr out = pl_wr_fixed(room, sizeof(room));
        more = pl_h1_send(h1, &out, now_ms) && out.n > 0;
        FUZZ_CHECK(!out.bad);
        FUZZ_CHECK(*sent || !out.n || memcmp(room, "HTTP/1.1 ", strlen("HTTP/1.1 ")) == 0);
        *sent += out.n;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct pl_h2_events events = {.on_request = on_request, .on_reset = on_reset};
    struct pl_h2_pool pool;
    struct pl_h2 *server = NULL;
    struct pl_h1 *h1 = NULL;
    size_t sent = 0;
    if (size < 1)
        return 0;
    const struct pl_h2_config config = {.server = true,
                                        .pool = &pool,
                                        .events = &events,
                                        .arg = (void *)&server,
                                        .request_ms = 5000,
                                        .response_ms = 9000,
                                        .parked_ms = 7000};
    const size_t piece = data[0] ? data[0] : size;
    pl_h2_pool_init(&pool, 8 * 1024 * 1024);
    FUZZ_CHECK(pl_h2_new(&server, &config, 1000) == PL_OK);
    FUZZ_CHECK(pl_h1_new(&h1, server, &pool, 1000) == PL_OK);
    for (size_t at = 1; at < size; at += piece) {
        const pl_err e = pl_h1_recv(h1, pl_span(data + at, size - at < piece ? size - at : piece));
        FUZZ_CHECK(e == PL_OK || pl_err_code(e) == PL_E_NET_FLOOD);
        if (e != PL_OK)
            break;
        drain(h1, &sent, 1000);
    }
    pl_h1_free(h1);
    pl_h2_free(server, PL_OK);
    FUZZ_CHECK(pool.used == 0);
    pl_h2_pool_free(&pool);
    return 0;
}
