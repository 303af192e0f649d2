#include "client/inbox/http.h"
#include "platform/input/input.h"
#include "platform/library.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TIMEOUT_S = 10, TOKEN_MAX = 256, FROM_MAX = 100 };

struct pl_inbox_http {
    char base[PL_INBOX_URL_SIZE], reason[CURL_ERROR_SIZE];
    CURL *curl;
    struct curl_slist *headers;
    CURL *(*init)(void);
    void (*cleanup)(CURL *);
    CURLcode (*set)(CURL *, CURLoption, ...);
    CURLcode (*info)(CURL *, CURLINFO, ...);
    CURLcode (*perform)(CURL *);
    struct curl_slist *(*append)(struct curl_slist *, const char *);
    void (*free_list)(struct curl_slist *);
};

static pl_err load(struct pl_inbox_http *h)
{
    const struct pl_library_function functions[] = {
        {"curl_easy_init", (void *)&h->init},           {"curl_easy_cleanup", (void *)&h->cleanup},
        {"curl_easy_setopt", (void *)&h->set},          {"curl_easy_getinfo", (void *)&h->info},
        {"curl_easy_perform", (void *)&h->perform},     {"curl_slist_append", (void *)&h->append},
        {"curl_slist_free_all", (void *)&h->free_list}, {0},
    };
    if (!pl_library_load("libcurl.so.4", functions))
        return pl_hsm_explain(PL_FAIL(LIBRARY_MISSING), "libcurl.so.4 (package libcurl4)");
    h->curl = h->init();
    PL_REQUIRE(h->curl, NO_MEMORY);
    return PL_OK;
}

static pl_err add_header(struct pl_inbox_http *h, const char *line)
{
    PL_ASSERT(h->append);
    struct curl_slist *longer = h->append(h->headers, line);
    PL_REQUIRE(longer, NO_MEMORY);
    h->headers = longer;
    return PL_OK;
}

static pl_err add_token(struct pl_inbox_http *h, const char *path)
{
    struct pl_wr token PL_CLEANUP(pl_wr_free) = {0};
    char line[TOKEN_MAX + 32];
    PL_TRY(pl_hsm_explain(pl_input_read_token(&token, path, TOKEN_MAX),
                          "%s; it should be a copy of the console's file `token`", path));
    bool plain = token.n > 0;
    for (size_t i = 0; i < token.n; i++)
        plain = plain && token.p[i] > ' ' && token.p[i] <= '~';
    if (!plain)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "%s does not hold a console's token", path);
    snprintf(line, sizeof(line), "Authorization: Bearer %.*s", (int)token.n, (char *)token.p);
    const pl_err e = add_header(h, line);
    pl_wipe(line, sizeof(line));
    return e;
}

static pl_err add_from(struct pl_inbox_http *h, const char *from)
{
    char host[FROM_MAX + 1] = "", line[FROM_MAX + 32];
    if (!from && gethostname(host, FROM_MAX) != 0)
        return PL_OK;
    snprintf(line, sizeof(line), "Pleiad-From: %.*s", FROM_MAX, from ? from : host);
    for (char *p = line; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    return add_header(h, line);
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

static size_t on_body(char *bytes, size_t size, size_t n, void *arg)
{
    struct pl_wr *body = arg;
    pl_wr_bytes(body, pl_span(bytes, size * n));
    return body->bad ? 0 : size * n;
}

static bool configure(struct pl_inbox_http *h, const char *ca_file)
{
    CURL *c = h->curl;
    return h->set(c, CURLOPT_USERAGENT, "pleiad") == CURLE_OK &&
           h->set(c, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           h->set(c, CURLOPT_TIMEOUT, (long)TIMEOUT_S) == CURLE_OK &&
           h->set(c, CURLOPT_ERRORBUFFER, h->reason) == CURLE_OK &&
           h->set(c, CURLOPT_WRITEFUNCTION, on_body) == CURLE_OK &&
           h->set(c, CURLOPT_HTTPHEADER, h->headers) == CURLE_OK &&
           (!is_local(h->base) || h->set(c, CURLOPT_PROXY, "") == CURLE_OK) &&
           (!ca_file || h->set(c, CURLOPT_CAINFO, ca_file) == CURLE_OK);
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
    PL_TRY(load(h));
    PL_TRY(add_token(h, c->token_file));
    PL_TRY(add_from(h, c->from));
    PL_TRY(add_header(h, "Content-Type: application/json"));
    PL_ASSERT(h->set);
    if (!configure(h, c->ca_file))
        return pl_hsm_explain(PL_FAIL(LIBRARY_MISSING), "this libcurl lacks an option");
    return PL_OK;
}

void pl_inbox_http_close(struct pl_inbox_http *h)
{
    if (h && h->curl)
        h->cleanup(h->curl);
    if (h && h->headers)
        h->free_list(h->headers);
    free(h);
}

static bool is_temporary(CURLcode code)
{
    return code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_COULDNT_RESOLVE_PROXY ||
           code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT ||
           code == CURLE_PARTIAL_FILE || code == CURLE_GOT_NOTHING || code == CURLE_SEND_ERROR ||
           code == CURLE_RECV_ERROR || code == CURLE_SSL_CONNECT_ERROR;
}

static bool set_body(struct pl_inbox_http *h, struct pl_span body)
{
    if (body.n == 0)
        return h->set(h->curl, CURLOPT_HTTPGET, 1L) == CURLE_OK;
    return h->set(h->curl, CURLOPT_POSTFIELDSIZE, (long)body.n) == CURLE_OK &&
           h->set(h->curl, CURLOPT_POSTFIELDS, body.p) == CURLE_OK;
}

pl_err pl_inbox_http_call(struct pl_inbox_http *h, const char *path, struct pl_span body,
                          struct pl_wr *out_body, long *out_status)
{
    char url[2 * PL_INBOX_URL_SIZE];
    snprintf(url, sizeof(url), "%s%s", h->base, path);
    h->reason[0] = '\0';
    PL_REQUIRE(h->set(h->curl, CURLOPT_URL, url) == CURLE_OK && set_body(h, body) &&
                   h->set(h->curl, CURLOPT_WRITEDATA, out_body) == CURLE_OK,
               NO_MEMORY);
    const CURLcode code = h->perform(h->curl);
    if (code != CURLE_OK || h->info(h->curl, CURLINFO_RESPONSE_CODE, out_status) != CURLE_OK)
        return pl_hsm_explain(is_temporary(code) ? PL_FAIL(NET_CONNECT) : PL_FAIL(CONSOLE_ANSWER),
                              "%s", h->reason);
    if (*out_status >= 500)
        return pl_hsm_explain(PL_FAIL(NET_CONNECT), "HTTP status %ld", *out_status);
    return PL_OK;
}

static void close_http(struct pl_inbox_http **h) { pl_inbox_http_close(*h); }

static bool trust_only(struct pl_inbox_http *h, struct pl_span ca_pem)
{
    struct curl_blob blob = {.len = ca_pem.n, .flags = CURL_BLOB_COPY};
    memcpy((void *)&blob.data, (const void *)&ca_pem.p, sizeof(blob.data)); /* it is only read */
    return h->set(h->curl, CURLOPT_CAINFO_BLOB, &blob) == CURLE_OK &&
           h->set(h->curl, CURLOPT_CAINFO, NULL) == CURLE_OK &&
           h->set(h->curl, CURLOPT_CAPATH, NULL) == CURLE_OK;
}

pl_err pl_http_get(struct pl_wr *out, const char *url, struct pl_span ca_pem)
{
    struct pl_inbox_http *h PL_CLEANUP(close_http) = calloc(1, sizeof(*h));
    long status = 0;
    PL_REQUIRE(h, NO_MEMORY);
    PL_REQUIRE(strncmp(url, "https://", 8) == 0, NET_ADDRESS);
    PL_TRY(set_base(h, url));
    PL_TRY(load(h));
    PL_ASSERT(h->set);
    if (!configure(h, NULL) || (ca_pem.n && !trust_only(h, ca_pem)))
        return pl_hsm_explain(PL_FAIL(LIBRARY_MISSING), "this libcurl lacks an option");
    if (pl_inbox_http_call(h, url + strlen(h->base), (struct pl_span){0}, out, &status) != PL_OK &&
        !status)
        return pl_hsm_explain(PL_FAIL(NET_CONNECT), "%s: %s", url,
                              out->bad ? "the document is too large" : h->reason);
    return pl_hsm_explain(status == 200 ? PL_OK : PL_FAIL(NET_CONNECT), "%s: HTTP status %ld", url,
                          status);
}
