#include "platform/tlog/tlog.h"
#include "platform/net/net.h"
#include "platform/platform.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_MS = 20000, CONNECT_MS = 5000, TRIES = 30, PLACE_MAX = 2048 };

/* ---- a server -------------------------------------------------------------------------------- */

struct pl_log_files {
    const char *folder; /* NULL: a server */
    char address[256], prefix[PLACE_MAX];
    struct pl_client *client;
    struct pl_tls_ctx *tls;
    struct pl_link *link; /* NULL: not connected */
    struct pl_log_shortcut shortcut;
    bool open, answered;
    int status;
    unsigned wait_s;
    pl_err err;
    struct pl_wr *into;
    int64_t until_ms;
    unsigned answer_ms, connect_ms;
};

static pl_err on_established(struct pl_link *link)
{
    ((struct pl_log_files *)pl_link_user(link))->open = true;
    return PL_OK;
}

static void on_response(struct pl_link *link, uint32_t stream, const struct pl_response *r,
                        pl_err why)
{
    struct pl_log_files *l = pl_link_user(link);
    (void)stream;
    l->answered = true;
    l->status = r ? r->status : 0;
    l->wait_s = r ? r->retry_after_s : 0;
    l->err = r ? PL_OK : why;
    if (r && r->status == 200)
        pl_wr_bytes(l->into, r->body);
}

static void on_closed(struct pl_link *link, pl_err why)
{
    struct pl_log_files *l = pl_link_user(link);
    l->link = NULL;
    l->open = false;
    if (!l->answered)
        l->err = why == PL_OK ? PL_FAIL(NET_CLOSED) : why;
    l->answered = true;
}

static bool is_open(void *arg) { return ((struct pl_log_files *)arg)->open; }
static bool is_answered(void *arg) { return ((struct pl_log_files *)arg)->answered; }

/* How long the next answer may take. */
static unsigned left_ms(const struct pl_log_files *l)
{
    int64_t left = l->until_ms - pl_clock_mono_ms();
    return left < 1 ? 1 : left < l->answer_ms ? (unsigned)left : l->answer_ms;
}

static pl_err connect_once(struct pl_log_files *l)
{
    static const struct pl_link_events events = {on_established, on_response, on_closed};
    const struct pl_link_config cfg = {
        .address = l->address, .tls = l->tls, .events = &events, .user = l};
    l->answered = false;
    l->err = PL_OK;
    PL_TRY(pl_link_open(l->client, &l->link, &cfg));
    pl_client_run(l->client, is_open, l, left_ms(l));
    PL_REQUIRE(l->open || l->err != PL_OK, NET_DEADLINE);
    return l->err;
}

/* The server may be restarting. */
static pl_err connect_to(struct pl_log_files *l)
{
    const int64_t end_ms =
        pl_clock_mono_ms() + (left_ms(l) < l->connect_ms ? left_ms(l) : l->connect_ms);
    const int pause_ms = 200;
    pl_err e = connect_once(l);
    while (pl_err_code(e) == PL_E_NET_CONNECT && pl_clock_mono_ms() + pause_ms < end_ms) {
        (void)poll(NULL, 0, pause_ms);
        e = connect_once(l);
    }
    return e;
}

static pl_err ask_once(struct pl_log_files *l, const char *path)
{
    char whole[PLACE_MAX + PL_LOG_PATH_MAX + 2];
    uint32_t stream;
    int n = snprintf(whole, sizeof(whole), "%s/%s", l->prefix, path);
    const struct pl_request q = {.method = PL_LIT("GET"), .path = pl_span(whole, (size_t)n)};
    if (!l->link && l->shortcut.get) {
        l->wait_s = 0;
        l->status = l->shortcut.get(l->shortcut.arg, l->into, l->address, whole, left_ms(l));
        if (l->status)
            return PL_OK;
    }
    if (!l->link)
        PL_TRY(connect_to(l));
    l->answered = false;
    PL_TRY(pl_link_request(l->link, &stream, &q, left_ms(l)));
    pl_client_run(l->client, is_answered, l, 2 * left_ms(l));
    PL_REQUIRE(l->answered, NET_DEADLINE);
    return l->err;
}

/* As long as the server asks for. NET_DEADLINE: nobody has so much time. */
static pl_err be_patient(const struct pl_log_files *l)
{
    int ms = l->wait_s ? 1000 * (int)(l->wait_s < 60 ? l->wait_s : 60) : 100;
    PL_REQUIRE(pl_clock_mono_ms() + ms < l->until_ms, NET_DEADLINE);
    (void)poll(NULL, 0, ms);
    return PL_OK;
}

/* A server may ask for patience, or end a connection that it had for long. */
static pl_err ask(struct pl_log_files *l, const char *path)
{
    pl_err e = PL_FAIL(NET_DEADLINE);
    for (unsigned i = 0; i < TRIES; i++) {
        e = ask_once(l, path);
        if (e == PL_OK && l->status != 429 && l->status != 503)
            break;
        if (e != PL_OK && (i > 0 || pl_err_code(e) != PL_E_NET_CLOSED))
            return e;
        if (e == PL_OK)
            PL_TRY(be_patient(l));
    }
    PL_TRY(e);
    PL_REQUIRE(l->status != 404, FILE_MISSING);
    PL_REQUIRE(l->status == 200, AUDIT_ANSWER);
    return pl_wr_end(l->into);
}

/* ---- either ---------------------------------------------------------------------------------- */

static pl_err open_url(struct pl_log_files *l, struct pl_crypto *c, const char *at)
{
    const struct pl_tls_config cfg = {.insecure_any_server =
                                          true}; /* all that it serves is signed */
    size_t host = strcspn(at, "/"), n = strlen(at);
    PL_REQUIRE(host > 0 && host + 4 < sizeof(l->address) && n - host < sizeof(l->prefix),
               REGISTRY_URL);
    memcpy(l->address, at, host);
    if (at[host - 1] == ']' || !memchr(at, ':', host))
        memcpy(l->address + host, ":443", 5);
    n -= at[n - 1] == '/' && n > host;
    memcpy(l->prefix, at + host, n - host);
    PL_TRY(pl_tls_ctx_new(&l->tls, c, &cfg));
    PL_TRY(pl_client_new(&l->client, c));
    return l->shortcut.get ? PL_OK : connect_to(l);
}

pl_err pl_log_files_open(struct pl_log_files **out, struct pl_crypto *c, const char *place,
                         int64_t until_ms, unsigned step_ms)
{
    return pl_log_files_open_with(out, c, place, until_ms, step_ms, (struct pl_log_shortcut){});
}

pl_err pl_log_files_open_with(struct pl_log_files **out, struct pl_crypto *c, const char *place,
                              int64_t until_ms, unsigned step_ms, struct pl_log_shortcut shortcut)
{
    static const char scheme[] = "https://";
    *out = NULL;
    struct pl_log_files *l = calloc(1, sizeof(*l));
    PL_REQUIRE(l, NO_MEMORY);
    bool is_url = strncmp(place, scheme, sizeof(scheme) - 1) == 0;
    l->folder = is_url ? NULL : place;
    l->shortcut = shortcut;
    l->until_ms = until_ms;
    l->answer_ms = step_ms ? step_ms : ANSWER_MS;
    l->connect_ms = step_ms ? step_ms : CONNECT_MS;
    pl_err e = is_url ? open_url(l, c, place + sizeof(scheme) - 1) : PL_OK;
    if (e == PL_OK)
        *out = l;
    else
        pl_log_files_close(l);
    return e;
}

void pl_log_files_close(struct pl_log_files *l)
{
    if (!l)
        return;
    pl_client_free(l->client);
    pl_tls_ctx_free(l->tls);
    free(l);
}

pl_err pl_log_files_read(struct pl_log_files *l, struct pl_wr *out, const char *path, size_t max)
{
    char whole[PLACE_MAX + PL_LOG_PATH_MAX];
    pl_wr_free(out);
    *out = pl_wr_heap(max);
    l->into = out;
    if (!l->folder)
        return ask(l, path);
    int n = snprintf(whole, sizeof(whole), "%s/%s", l->folder, path);
    PL_REQUIRE(n > 0 && (size_t)n < sizeof(whole), FILE_KIND);
    return pl_file_read(out, whole, max);
}

/* ---- tiles ----------------------------------------------------------------------------------- */

static void tile_path(char out[static PL_LOG_PATH_MAX], unsigned level, uint64_t index,
                      size_t width)
{
    const struct pl_tile tile = {level, index, (unsigned)width};
    struct pl_wr w = pl_wr_fixed(out, PL_LOG_PATH_MAX - 1);
    pl_wr_str(&w, "tile/");
    pl_tile_write(&w, &tile);
    PL_ASSERT(!w.bad);
    out[w.n] = 0;
}

/* So many entries, with 16 bits of length before each, and no more. */
static pl_err check_bundle(struct pl_span bytes, size_t width)
{
    struct pl_rd r = pl_rd(bytes);
    for (size_t i = 0; i < width; i++)
        pl_rd_bytes(&r, pl_rd_be16(&r));
    PL_REQUIRE(pl_rd_end(&r) == PL_OK, AUDIT_TILE);
    return PL_OK;
}

pl_err pl_log_files_tile(struct pl_log_files *l, struct pl_log_tile *out, unsigned level,
                         uint64_t index, uint64_t size)
{
    const size_t max = level == PL_TILE_ENTRIES ? PL_LOG_BUNDLE_MAX : PL_LOG_TILE_BYTES;
    char full[PL_LOG_PATH_MAX];
    size_t shown = pl_tile_has(level, index, size);
    PL_ASSERT(shown > 0);
    out->width = shown;
    tile_path(out->path, level, index, shown);
    pl_err e = pl_log_files_read(l, &out->bytes, out->path, max);
    if (pl_err_code(e) == PL_E_FILE_MISSING && shown < PL_TILE_WIDTH) {
        shown = PL_TILE_WIDTH;
        tile_path(full, level, index, shown);
        e = pl_log_files_read(l, &out->bytes, full, max);
        if (e == PL_OK)
            memcpy(out->path, full, sizeof(full));
    }
    PL_REQUIRE(pl_err_code(e) != PL_E_FILE_MISSING, AUDIT_MISSING);
    PL_TRY(e);
    if (level == PL_TILE_ENTRIES)
        return check_bundle(pl_wr_span(&out->bytes), shown);
    PL_REQUIRE(out->bytes.n == shown * PL_SHA256_BYTES, AUDIT_TILE);
    return PL_OK;
}

void pl_log_tile_free(struct pl_log_tile *t) { pl_wr_free(&t->bytes); }

static pl_err read_row(void *ctx, struct pl_hash *out, size_t n, unsigned level, uint64_t first)
{
    struct pl_log_hashes *h = ctx;
    struct pl_log_tile *t = &h->kept[level];
    const uint64_t index = first / PL_TILE_WIDTH;
    if (h->held[level] != index + 1) {
        h->held[level] = 0;
        PL_TRY(pl_log_files_tile(h->files, t, level, index, h->size));
        h->held[level] = index + 1;
    }
    size_t at = (size_t)(first % PL_TILE_WIDTH);
    PL_REQUIRE(at + n <= t->width, AUDIT_TILE);
    memcpy(out, t->bytes.p + at * sizeof(*out), n * sizeof(*out));
    return PL_OK;
}

struct pl_tiles pl_log_hashes(struct pl_log_hashes *h, struct pl_log_files *files, uint64_t size)
{
    *h = (struct pl_log_hashes){.files = files, .size = size};
    return (struct pl_tiles){read_row, h};
}

void pl_log_hashes_free(struct pl_log_hashes *h)
{
    for (unsigned i = 0; i < PL_TILE_LEVELS; i++)
        pl_log_tile_free(&h->kept[i]);
}
