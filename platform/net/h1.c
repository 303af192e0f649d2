#include "platform/net/h1.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct pl_h1 {
    struct pl_h2 *server, *client; /* the client forwards requests to the server */
    struct pl_wr in, out;          /* bytes not yet parsed; not yet sent */
    size_t sent;                   /* of out */
    bool waiting;                  /* a request has been forwarded and has no response yet */
    bool continued;                /* "100 Continue" was sent for the request in `in` */
    bool bodiless;                 /* the forwarded request is HEAD */
    bool last;                     /* close after this response */
};

/* ---- Responses ---- */

static void put_header(struct pl_wr *w, const char *name, struct pl_span value)
{
    if (!value.n)
        return;
    pl_wr_str(w, name);
    pl_wr_bytes(w, value);
    pl_wr_str(w, "\r\n");
}

static void put_response(struct pl_h1 *h, const struct pl_response *r)
{
    char text[96];
    snprintf(text, sizeof(text), "HTTP/1.1 %d \r\nContent-Length: %zu\r\n", r->status, r->body.n);
    pl_wr_str(&h->out, text);
    put_header(&h->out, "Content-Type: ", r->content_type);
    put_header(&h->out, "ETag: ", r->etag);
    snprintf(text, sizeof(text), "%u", (unsigned)r->retry_after_s);
    if (r->retry_after_s)
        put_header(&h->out, "Retry-After: ", pl_span_str(text));
    pl_wr_str(&h->out, h->last ? "Connection: close\r\n\r\n" : "\r\n");
    if (!h->bodiless)
        pl_wr_bytes(&h->out, r->body);
}

static void refuse(struct pl_h1 *h, int status)
{
    h->last = true;
    put_response(h, &(struct pl_response){.status = status});
}

static void on_response(void *arg, uint32_t stream, const struct pl_response *r, pl_err why)
{
    struct pl_h1 *h = arg;
    (void)stream;
    h->waiting = false;
    if (r)
        put_response(h, r);
    else
        refuse(h, pl_err_code(why) == PL_E_NET_RESET ? 400 : 503);
}

/* ---- Requests ---- */

struct head {
    struct pl_request r;
    uint64_t length;
    bool has_length, expects, close;
};

static bool is_word(struct pl_span s, const char *word)
{
    return s.n == strlen(word) && strncasecmp((const char *)s.p, word, s.n) == 0;
}

/* Takes what precedes the first `end` from the front of `rest`. */
static bool cut(struct pl_span *rest, struct pl_span *out, const char *end)
{
    const size_t n = strlen(end);
    const uint8_t *at = rest->n ? memmem(rest->p, rest->n, end, n) : NULL;
    if (!at)
        return false;
    *out = pl_span(rest->p, (size_t)(at - rest->p));
    *rest = pl_span_sub(*rest, out->n + n, rest->n - out->n - n);
    return true;
}

static bool is_blank(uint8_t c) { return c == ' ' || c == '\t'; }

static bool is_token(struct pl_span s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] <= ' ' || s.p[i] >= 0x7f)
            return false;
    return s.n > 0;
}

/* Returns 0, or the status that refuses the request. */
static int read_header(struct head *out, struct pl_span value)
{
    struct pl_span name;
    if (!cut(&value, &name, ":") || !is_token(name) || memchr(value.p, '\n', value.n))
        return 400;
    while (value.n && is_blank(value.p[0]))
        value = pl_span_sub(value, 1, value.n - 1);
    while (value.n && is_blank(value.p[value.n - 1]))
        value.n--;
    if (is_word(name, "transfer-encoding"))
        return 411;
    if (is_word(name, "content-length")) {
        if (out->has_length || pl_undecimal(&out->length, value) != PL_OK)
            return 400;
        out->has_length = true;
    }
    if (is_word(name, "content-type"))
        out->r.content_type = value;
    out->expects |= is_word(name, "expect");
    out->close |= is_word(name, "connection") && is_word(value, "close");
    return 0;
}

/* `text` is the request line and the headers, each with its CRLF. Returns as read_header. */
static int read_head(struct head *out, struct pl_span text)
{
    struct pl_span line;
    if (!cut(&text, &line, "\r\n") || !cut(&line, &out->r.method, " ") ||
        !cut(&line, &out->r.path, " ") || !is_token(out->r.method) || !is_token(out->r.path))
        return 400;
    out->close = pl_span_is(line, "HTTP/1.0");
    int status = out->close || pl_span_is(line, "HTTP/1.1") ? 0 : 505;
    while (!status && cut(&text, &line, "\r\n"))
        status = read_header(out, line);
    return !status && out->length > PL_H1_BODY_MAX ? 413 : status;
}

static void forward(struct pl_h1 *h, struct head *head, struct pl_span rest)
{
    uint32_t stream;
    head->r.body = pl_span_sub(rest, 0, head->length);
    h->last = head->close;
    h->continued = false;
    h->bodiless = pl_span_is(head->r.method, "HEAD");
    if (h->bodiless)
        head->r.method = PL_LIT("GET");
    h->waiting = pl_h2_request(h->client, &stream, &head->r, UINT64_MAX) == PL_OK;
    if (!h->waiting)
        refuse(h, 503);
    h->in.n = rest.n - head->length;
    memmove(h->in.p, rest.p + head->length, h->in.n);
}

/* Forwards the next request if all of it is here and the previous response has been sent. */
static void next_request(struct pl_h1 *h)
{
    struct pl_span rest = pl_wr_span(&h->in), text;
    struct head head = {.length = 0};
    if (h->waiting || h->last || h->out.n)
        return;
    const bool whole = cut(&rest, &text, "\r\n\r\n");
    int status = (whole ? text.n : rest.n) > PL_H1_HEAD_MAX ? 431 : 0;
    if (whole && !status)
        status = read_head(&head, pl_span(text.p, text.n + 2));
    if (status) {
        refuse(h, status);
    } else if (whole && rest.n >= head.length) {
        forward(h, &head, rest);
    } else if (head.expects && !h->continued) {
        pl_wr_str(&h->out, "HTTP/1.1 100 Continue\r\n\r\n");
        h->continued = true;
    }
}

/* ---- The two engines ---- */

/* Returns whether any frame was moved. */
static bool move_frames(struct pl_h1 *h, struct pl_h2 *from, struct pl_h2 *to, uint64_t now_ms)
{
    uint8_t frames[2 * PL_H2_FRAME_ROOM];
    struct pl_wr w = pl_wr_fixed(frames, sizeof(frames));
    pl_h2_send(from, &w, now_ms);
    if (pl_h2_recv(to, pl_wr_span(&w), now_ms) != PL_OK) {
        h->last = true;
        h->waiting = false;
    }
    return w.n > 0;
}

static void exchange(struct pl_h1 *h, uint64_t now_ms)
{
    for (bool moved = true; moved;) {
        moved = move_frames(h, h->client, h->server, now_ms);
        moved |= move_frames(h, h->server, h->client, now_ms);
    }
}

pl_err pl_h1_recv(struct pl_h1 *h, struct pl_span plain)
{
    if (!h->last)
        pl_wr_bytes(&h->in, plain);
    PL_REQUIRE(!h->in.bad, NET_FLOOD);
    next_request(h);
    return PL_OK;
}

bool pl_h1_send(struct pl_h1 *h, struct pl_wr *out, uint64_t now_ms)
{
    next_request(h);
    exchange(h, now_ms);
    const size_t left = h->out.n - h->sent, room = out->cap - out->n, n = left < room ? left : room;
    pl_wr_bytes(out, pl_span_sub(pl_wr_span(&h->out), h->sent, n));
    h->sent += n;
    if (n < left)
        return true;
    h->last |= h->out.bad;
    h->out.n = h->sent = 0;
    if (h->last && !h->waiting) {
        pl_h2_shutdown(h->server);
        exchange(h, now_ms);
    }
    return h->in.n > 0 && !h->last; /* a pipelined request may be waiting */
}

pl_err pl_h1_new(struct pl_h1 **out, struct pl_h2 *server, struct pl_h2_pool *pool, uint64_t now_ms)
{
    static const struct pl_h2_events events = {.on_response = on_response};
    struct pl_h1 *h = *out = calloc(1, sizeof(*h));
    PL_REQUIRE(h, NO_MEMORY);
    const struct pl_h2_config cfg = {.pool = pool, .events = &events, .arg = h};
    h->server = server;
    h->in = pl_wr_heap(PL_H1_HEAD_MAX + 4 + PL_H1_BODY_MAX);
    h->out = pl_wr_heap(PL_NET_HEAD_MAX + 256 + PL_NET_RESPONSE_MAX);
    pl_err e = pl_h2_new(&h->client, &cfg, now_ms);
    if (e != PL_OK) {
        free(h);
        *out = NULL;
    }
    return e;
}

void pl_h1_free(struct pl_h1 *h)
{
    if (!h)
        return;
    pl_h2_free(h->client, PL_OK);
    pl_wr_free(&h->in);
    pl_wr_free(&h->out);
    free(h);
}
