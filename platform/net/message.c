/* Messages out: requests, responses, and the answers that the engine gives by itself. */
#include "api/protocol.h"
#include "platform/net/stream.h"
#include "api/api.h"

#include <stdio.h>
#include <string.h>

enum { NV_MAX = 13, PROBLEM_MAX = 512 };

struct nv_list {
    nghttp2_nv nv[NV_MAX];
    size_t n;
};

/* Values that identify or authorise are kept out of the peer's compression table. */
static void put(struct nv_list *l, const char *name, struct pl_span value, bool secret)
{
    PL_ASSERT(l->n < NV_MAX);
    l->nv[l->n++] = (nghttp2_nv){
        .name = (uint8_t *)(uintptr_t)name, /* nghttp2 copies both */
        .namelen = strlen(name),
        .value = (uint8_t *)(uintptr_t)(value.p ? value.p : (const uint8_t *)""),
        .valuelen = value.n,
        .flags = secret ? NGHTTP2_NV_FLAG_NO_INDEX : NGHTTP2_NV_FLAG_NONE,
    };
}

static void put_optional(struct nv_list *l, const char *name, struct pl_span value, bool secret)
{
    if (value.n)
        put(l, name, value, secret);
}

ssize_t pl_h2_read_cb(nghttp2_session *ng, int32_t id, uint8_t *buf, size_t n, uint32_t *flags,
                      nghttp2_data_source *source, void *arg)
{
    (void)ng, (void)id, (void)buf, (void)arg;
    const struct h2_stream *s = source->ptr;
    size_t left = s->out.n - s->sent;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (left <= n)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)(left < n ? left : n);
}

/* Replaces what was there: a body that could not be sent gives way to a problem. */
static pl_err set_body(struct pl_h2 *h, struct h2_stream *s, struct pl_span body)
{
    pl_h2_block_drop(h, &s->out);
    s->sent = 0;
    if (body.n == 0)
        return PL_OK;
    PL_REQUIRE(pl_h2_block_grow(h, s, &s->out, body.n), NET_MEMORY);
    memcpy(s->out.p, body.p, body.n);
    s->out.n = body.n;
    return PL_OK;
}

enum { DIGITS = 24 };

static struct pl_span decimal(char text[static DIGITS], uint64_t n)
{
    struct pl_wr w = pl_wr_fixed(text, DIGITS);
    pl_wr_decimal(&w, n);
    return pl_wr_span(&w);
}

static pl_err submit_response(struct pl_h2 *h, struct h2_stream *s, const struct pl_response *r)
{
    char status[DIGITS], length[DIGITS], retry[DIGITS], spread[DIGITS];
    struct nv_list l = {.n = 0};
    nghttp2_data_provider body = {.source.ptr = s, .read_callback = pl_h2_read_cb};
    put(&l, ":status", decimal(status, (uint64_t)r->status), false);
    if (r->body.n)
        put(&l, "content-type", r->content_type.n ? r->content_type : PL_LIT("application/json"),
            false);
    put(&l, "content-length", decimal(length, r->body.n), false);
    put_optional(&l, "etag", r->etag, false);
    put_optional(&l, "cache-control", r->cache, false);
    if (r->retry_after_s)
        put(&l, "retry-after", decimal(retry, r->retry_after_s), false);
    if (r->spread)
        put(&l, "pleiad-spread", decimal(spread, r->spread), false);
    if (h->cfg.names_protocol)
        put(&l, "pleiad-features", PL_LIT(PL_PROTOCOL), false);
    PL_TRY(set_body(h, s, r->body));
    int e = nghttp2_submit_response(h->ng, s->id, l.nv, l.n, r->body.n ? &body : NULL);
    PL_REQUIRE(e == 0, NET_RESPONSE);
    s->phase = H2_SENDING;
    s->due_ms = h->now_ms + h->cfg.response_ms;
    return PL_OK;
}

/* RFC 9457, without detail: whoever is refused here is known by nothing but an address. */
pl_err pl_h2_submit_problem(struct pl_h2 *h, struct h2_stream *s, enum pl_code code)
{
    uint8_t body[PROBLEM_MAX];
    struct pl_wr w = pl_wr_fixed(body, sizeof(body));
    struct pl_problem_text text;
    struct pl_api_problem p;
    pl_api_problem(&p, &text, code);
    PL_TRY(pl_api_write_problem(&w, &p));
    struct pl_response r = {
        .status = pl_code_http(code),
        .content_type = PL_LIT("application/problem+json"),
        .retry_after_s = pl_code_retry(code) ? 1 : 0,
        .body = pl_wr_span(&w),
    };
    pl_err e = submit_response(h, s, &r);
    if (e == PL_OK)
        return e;
    r.body = (struct pl_span){0}; /* no memory even for the reason: the status alone */
    return submit_response(h, s, &r);
}

pl_err pl_h2_respond(struct pl_h2 *h, uint32_t stream, const struct pl_response *r)
{
    struct h2_stream *s = nghttp2_session_get_stream_user_data(h->ng, (int32_t)stream);
    PL_REQUIRE(s && s->phase == H2_PARKED, NET_STREAM_GONE);
    PL_ASSERT(r->status >= 200 && r->status <= 599);
    pl_err e = r->body.n <= PL_NET_RESPONSE_MAX ? submit_response(h, s, r) : PL_FAIL(NET_RESPONSE);
    pl_h2_block_drop(h, &s->in); /* not before: an answer may quote its request */
    if (e == PL_OK)
        return e;
    enum pl_code code = pl_err_code(e) == PL_E_NET_MEMORY ? PL_E_NET_UNANSWERED : PL_E_NET_RESPONSE;
    pl_err second = pl_h2_submit_problem(h, s, code);
    if (second != PL_OK)
        pl_h2_submit_rst(h, s, NGHTTP2_INTERNAL_ERROR);
    return e;
}

void pl_h2_request_again(struct pl_h2 *h, uint32_t stream)
{
    const struct h2_stream *s = nghttp2_session_get_stream_user_data(h->ng, (int32_t)stream);
    if (!s || s->phase != H2_PARKED)
        return;
    const struct pl_request r = pl_h2_request_of(s);
    h->cfg.events->on_request(h->cfg.arg, stream, &r);
}

static pl_err submit_request(struct pl_h2 *h, struct h2_stream *s, const struct pl_request *r)
{
    char length[24];
    struct nv_list l = {.n = 0};
    nghttp2_data_provider body = {.source.ptr = s, .read_callback = pl_h2_read_cb};
    snprintf(length, sizeof(length), "%zu", r->body.n);
    put(&l, ":method", r->method, false);
    put(&l, ":scheme", PL_LIT("https"), false);
    put(&l, ":authority", pl_span_str(h->cfg.authority ? h->cfg.authority : "pleiad"), false);
    put(&l, ":path", r->path, false);
    put_optional(&l, "content-type", r->content_type, false);
    put_optional(&l, "authorization", r->authorization, true);
    put_optional(&l, "idempotency-key", r->idempotency_key, true);
    put_optional(&l, "if-match", r->if_match, false);
    put_optional(&l, "if-none-match", r->if_none_match, false);
    put_optional(&l, "pleiad-on-behalf-of", r->on_behalf_of, true);
    put_optional(&l, "pleiad-item", r->item, true);
    put_optional(&l, "pleiad-features", r->protocol, false);
    if (r->body.n)
        put(&l, "content-length", pl_span_str(length), false);
    PL_TRY(set_body(h, s, r->body));
    int32_t id = nghttp2_submit_request(h->ng, NULL, l.nv, l.n, r->body.n ? &body : NULL, s);
    PL_REQUIRE(id > 0, NET_STREAMS);
    s->id = id;
    return PL_OK;
}

pl_err pl_h2_request(struct pl_h2 *h, uint32_t *out_stream, const struct pl_request *r,
                     uint64_t deadline_ms)
{
    PL_ASSERT(!h->cfg.server && r->method.n && r->path.n && r->body.n <= PL_NET_RESPONSE_MAX);
    PL_REQUIRE(!h->shut && h->err == PL_OK, NET_CLOSED);
    PL_REQUIRE(h->streams < PL_NET_STREAMS_MAX, NET_STREAMS);
    struct h2_stream *s = pl_h2_stream_new(h, 0);
    PL_REQUIRE(s, NET_MEMORY);
    s->due_ms = deadline_ms;
    pl_err e = submit_request(h, s, r);
    if (e != PL_OK) {
        pl_h2_stream_free(h, s);
        return e;
    }
    *out_stream = (uint32_t)s->id;
    return PL_OK;
}
