#include "client/inbox/http.h"
#include "platform/http.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TIMEOUT_S = 10, TOKEN_MAX = 256, FROM_MAX = 100 };

struct pl_inbox_http {
    char base[PL_INBOX_URL_SIZE], token[TOKEN_MAX + 32],
        from[FROM_MAX + 32]; /* the last two are headers */
    struct pl_http *http;
};

static pl_err add_token(struct pl_inbox_http *h, const char *path)
{
    struct pl_wr token PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_hsm_explain(pl_input_read_token(&token, path, TOKEN_MAX),
                          "%s; it should be a copy of the console's file `token`", path));
    bool plain = token.n > 0;
    for (size_t i = 0; i < token.n; i++)
        plain = plain && token.p[i] > ' ' && token.p[i] <= '~';
    if (!plain)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "%s does not hold a console's token", path);
    snprintf(h->token, sizeof(h->token), "Authorization: Bearer %.*s", (int)token.n,
             (char *)token.p);
    return PL_OK;
}

static void add_from(struct pl_inbox_http *h, const char *from)
{
    char host[FROM_MAX + 1] = "";
    if (!from && gethostname(host, FROM_MAX) != 0)
        return;
    snprintf(h->from, sizeof(h->from), "Pleiad-From: %.*s", FROM_MAX, from ? from : host);
    for (char *p = h->from; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
}

/* Keeps the scheme and the authority, so that any link that the console printed will do. */
static pl_err set_base(struct pl_inbox_http *h, const char *url)
{
    const size_t scheme = strncmp(url, "https://", 8) == 0  ? 8
                          : strncmp(url, "http://", 7) == 0 ? 7
                                                            : 0;
    const size_t n = scheme + strcspn(url + scheme, "/#?");
    if (scheme == 0 || n == scheme || n >= sizeof(h->base) || memchr(url, '@', n))
        return pl_hsm_explain(PL_FAIL(NET_ADDRESS),
                              "a console's address is a URL, such as https://console.example");
    snprintf(h->base, sizeof(h->base), "%.*s", (int)n, url);
    return PL_OK;
}

static bool is_local(const char *base)
{
    const char *host = strstr(base, "//") + 2;
    const struct pl_span name = pl_span(host, strcspn(host, ":"));
    return pl_span_is(name, "localhost") || pl_span_is(name, "127.0.0.1") ||
           strncmp(host, "[::1]", 5) == 0;
}

static pl_err open_client(struct pl_inbox_http *h, const char *ca_file, struct pl_span ca_pem)
{
    const pl_err e = pl_http_open(&h->http, (struct pl_http_options){.ca_file = ca_file,
                                                                     .ca_pem = ca_pem,
                                                                     .timeout_s = TIMEOUT_S,
                                                                     .direct = is_local(h->base)});
    return pl_err_code(e) == PL_E_FETCH_LIBRARY
               ? pl_hsm_explain(PL_FAIL(LIBRARY_MISSING), "libcurl.so.4 (package libcurl4)")
               : e;
}

pl_err pl_inbox_http_open(struct pl_inbox_http **out, const struct pl_inbox_config *c)
{
    struct pl_inbox_http *h = calloc(1, sizeof(*h));
    *out = h;
    PL_REQUIRE(h, NO_MEMORY);
    if (!c->url || !c->token_file)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a console needs `url` and `token_file`");
    PL_TRY(set_base(h, c->url));
    if (strncmp(h->base, "http://", 7) == 0 && !is_local(h->base))
        return pl_hsm_explain(
            PL_FAIL(NET_ADDRESS),
            "http:// would send the token unencrypted; use https:// or localhost");
    PL_TRY(open_client(h, c->ca_file, (struct pl_span){0}));
    add_from(h, c->from);
    return add_token(h, c->token_file);
}

void pl_inbox_http_close(struct pl_inbox_http *h)
{
    if (!h)
        return;
    pl_http_close(h->http);
    pl_wipe(h->token, sizeof(h->token));
    free(h);
}

pl_err pl_inbox_http_call(struct pl_inbox_http *h, const char *path, struct pl_span body,
                          struct pl_wr *out_body, long *out_status)
{
    char url[2 * PL_INBOX_URL_SIZE];
    snprintf(url, sizeof(url), "%s%s", h->base, path);
    struct pl_http_call call = {
        .url = url, .json = body, .line = {h->token, *h->from ? h->from : NULL}, .body = out_body};
    const pl_err e = pl_http_send(h->http, &call);
    if (e != PL_OK)
        return pl_hsm_explain(pl_err_code(e) == PL_E_FETCH_UNREACHABLE ? PL_FAIL(NET_CONNECT)
                                                                       : PL_FAIL(CONSOLE_ANSWER),
                              "%s", pl_http_detail(h->http));
    *out_status = call.status;
    return pl_hsm_explain(call.status < 500 ? PL_OK : PL_FAIL(NET_CONNECT), "HTTP status %ld",
                          call.status);
}

static void close_client(struct pl_inbox_http *h) { pl_http_close(h->http); }

pl_err pl_http_get(struct pl_wr *out, const char *url, struct pl_span ca_pem)
{
    struct pl_inbox_http h PL_CLEANUP(close_client) = {0};
    struct pl_http_call call = {.url = url, .body = out};
    PL_REQUIRE(strncmp(url, "https://", 8) == 0, NET_ADDRESS);
    PL_TRY(set_base(&h, url));
    PL_TRY(open_client(&h, NULL, ca_pem));
    if (pl_http_send(h.http, &call) != PL_OK)
        return pl_hsm_explain(PL_FAIL(NET_CONNECT), "%s: %s", url,
                              out->bad ? "the document is too large" : pl_http_detail(h.http));
    return pl_hsm_explain(call.status == 200 ? PL_OK : PL_FAIL(NET_CONNECT), "%s: HTTP status %ld",
                          url, call.status);
}
