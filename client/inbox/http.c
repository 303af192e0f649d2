#include "client/inbox/http.h"
#include "platform/http.h"
#include "platform/input/input.h"
#include "platform/name.h"
#include "private/webhook.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TIMEOUT_S = 10, TOKEN_MAX = 256, FROM_MAX = 100, WEBHOOK_MAX = 64 * 1024 };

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

/* ---- Webhooks -------------------------------------------------------------------------------- */

pl_err pl_webhook_read(struct pl_wr *out, const char *path)
{
    struct pl_inbox_http h = {0};
    PL_TRY(pl_hsm_explain(pl_input_read_token(out, path, WEBHOOK_MAX - 1), "%s", path));
    const char *remedy = pl_input_damage(pl_wr_span(out)).remedy;
    if (remedy)
        return pl_hsm_explain(PL_FAIL(NET_ADDRESS), "%s: %s", path, remedy);
    bool plain = true;
    for (size_t i = 0; i < out->n; i++)
        plain &= out->p[i] > ' ' && out->p[i] <= '~';
    pl_wr_u8(out, 0);
    if (pl_wr_end(out) != PL_OK || !plain || set_base(&h, (const char *)out->p) != PL_OK ||
        (strncmp(h.base, "https://", 8) != 0 && !is_local(h.base)))
        return pl_hsm_explain(PL_FAIL(NET_ADDRESS),
                              "%s must have only the webhook's URL, which begins with https://",
                              path);
    return PL_OK;
}

/* Both services show a code span as it is, apart from the characters that are replaced here by
 * their full-width forms. Slack reads <...> and &...; there too, and makes links of URLs. */
void pl_webhook_quote(struct pl_wr *message, const char *text)
{
    struct pl_wr safe PL_CLEANUP(pl_wr_free) = pl_wr_heap(WEBHOOK_MAX);
    pl_put_safe_text(&safe, text);
    message->bad |= safe.bad;
    pl_wr_u8(message, '`');
    for (size_t i = 0; i < safe.n; i++) {
        const uint8_t c = safe.p[i];
        const bool begins_url = c == ':' && i + 1 < safe.n && safe.p[i + 1] == '/';
        const unsigned wide = 0xfee0U + c;
        const uint8_t utf8[] = {0xef, (uint8_t)(0x80 | (wide >> 6 & 0x3f)),
                                (uint8_t)(0x80 | (wide & 0x3f))};
        pl_wr_bytes(message, strchr("`<>&@", c) || begins_url ? PL_ARR(utf8) : pl_span(&c, 1));
    }
    pl_wr_u8(message, '`');
}

/* libcurl's words for an error may have the host, so they are left out. */
pl_err pl_webhook_send(const char *url, struct pl_span message)
{
    struct pl_inbox_http h PL_CLEANUP(close_client) = {0};
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap(WEBHOOK_MAX);
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(WEBHOOK_MAX);
    struct pl_jw j = pl_jw(&json);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "parse", "none");
    pl_jw_key(&j, "text");
    pl_jw_str(&j, message);
    pl_jw_put_bool(&j, "unfurl_links", false);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&json));
    PL_TRY(set_base(&h, url));
    PL_TRY(open_client(&h, NULL, (struct pl_span){0}));
    struct pl_http_call call = {.url = url, .json = pl_wr_span(&json), .body = &answer};
    const pl_err e = pl_http_send(h.http, &call);
    if (call.status / 100 == 2)
        return PL_OK;
    if (call.status)
        return pl_hsm_explain(PL_FAIL(NET_CONNECT), "the webhook answers with HTTP status %ld",
                              call.status);
    return pl_hsm_explain(PL_FAIL(NET_CONNECT), "the webhook's server %s",
                          pl_err_code(e) == PL_E_FETCH_UNREACHABLE
                              ? "does not answer"
                              : "has no trusted certificate, or does not speak HTTP");
}
