#include "tools/collateral/http.h"
#include "platform/library.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

struct http {
    const struct tool *t;
    struct http_options options;
    CURL *curl;
    CURL *(*init)(void);
    void (*cleanup)(CURL *);
    CURLcode (*set)(CURL *, CURLoption, ...);
    CURLcode (*info)(CURL *, CURLINFO, ...);
    CURLcode (*perform)(CURL *);
    const struct http_request *request;
    char detail[CURL_ERROR_SIZE];
};

static size_t on_body(char *bytes, size_t size, size_t n, void *arg)
{
    struct pl_wr *body = ((struct http *)arg)->request->body;
    pl_wr_bytes(body, pl_span(bytes, size * n));
    return body->bad ? 0 : size * n;
}

static size_t on_header(char *line, size_t size, size_t n, void *arg)
{
    const struct http_request *r = ((struct http *)arg)->request;
    const char *end = line + size * n, *colon = memchr(line, ':', size * n);
    const size_t want = r->header_name ? strlen(r->header_name) : 0;
    if (want == 0 || !colon || (size_t)(colon - line) < want ||
        strncasecmp(colon - want, r->header_name, want) != 0)
        return size * n;
    const char *value = colon + 1;
    while (value < end && *value == ' ')
        value++;
    while (end > value && (end[-1] == '\r' || end[-1] == '\n'))
        end--;
    r->header->n = 0;
    pl_wr_bytes(r->header, pl_span(value, (size_t)(end - value)));
    return r->header->bad ? 0 : size * n;
}

static bool configure(struct http *h)
{
    CURL *c = h->curl;
    return h->set(c, CURLOPT_PROTOCOLS_STR, "http,https") == CURLE_OK &&
           h->set(c, CURLOPT_USERAGENT, "pleiad") == CURLE_OK &&
           h->set(c, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           h->set(c, CURLOPT_TIMEOUT, h->options.timeout_s) == CURLE_OK &&
           h->set(c, CURLOPT_ERRORBUFFER, h->detail) == CURLE_OK &&
           h->set(c, CURLOPT_WRITEFUNCTION, on_body) == CURLE_OK &&
           h->set(c, CURLOPT_WRITEDATA, h) == CURLE_OK &&
           h->set(c, CURLOPT_HEADERFUNCTION, on_header) == CURLE_OK &&
           h->set(c, CURLOPT_HEADERDATA, h) == CURLE_OK &&
           (!h->options.socket ||
            h->set(c, CURLOPT_UNIX_SOCKET_PATH, h->options.socket) == CURLE_OK) &&
           (!h->options.direct || h->set(c, CURLOPT_PROXY, "") == CURLE_OK) &&
           (!h->options.ca_file || h->set(c, CURLOPT_CAINFO, h->options.ca_file) == CURLE_OK);
}

pl_err http_open(struct http **out, const struct tool *t, struct http_options o)
{
    struct http *h = calloc(1, sizeof(*h));
    *out = h;
    PL_REQUIRE(h, NO_MEMORY);
    h->t = t;
    h->options = o;
    const struct pl_library_function functions[] = {
        {"curl_easy_init", (void *)&h->init},       {"curl_easy_cleanup", (void *)&h->cleanup},
        {"curl_easy_setopt", (void *)&h->set},      {"curl_easy_getinfo", (void *)&h->info},
        {"curl_easy_perform", (void *)&h->perform}, {0},
    };
    PL_REQUIRE(pl_library_load("libcurl.so.4", functions), FETCH_LIBRARY);
    h->curl = h->init();
    PL_REQUIRE(h->curl && configure(h), FETCH_LIBRARY);
    return PL_OK;
}

void http_close(struct http *h)
{
    if (h && h->curl)
        h->cleanup(h->curl);
    free(h);
}

const char *http_detail(const struct http *h) { return h->detail; }

static bool is_temporary(CURLcode code)
{
    return code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_COULDNT_RESOLVE_PROXY ||
           code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT ||
           code == CURLE_PARTIAL_FILE || code == CURLE_GOT_NOTHING || code == CURLE_SEND_ERROR ||
           code == CURLE_RECV_ERROR || code == CURLE_SSL_CONNECT_ERROR;
}

/* *out_wait_s is what Retry-After asks for, or 0. */
static pl_err attempt(struct http *h, curl_off_t *out_wait_s)
{
    const struct http_request *r = h->request;
    long status = 0;
    r->body->n = 0;
    if (r->header)
        r->header->n = 0;
    h->detail[0] = 0;
    const CURLcode code = h->perform(h->curl);
    PL_REQUIRE(!is_temporary(code), FETCH_UNREACHABLE);
    PL_REQUIRE(code != CURLE_WRITE_ERROR, FETCH_ANSWER);
    PL_REQUIRE(code == CURLE_OK, FETCH_REFUSED);
    PL_REQUIRE(h->info(h->curl, CURLINFO_RESPONSE_CODE, &status) == CURLE_OK &&
                   h->info(h->curl, CURLINFO_RETRY_AFTER, out_wait_s) == CURLE_OK,
               FETCH_LIBRARY);
    snprintf(h->detail, sizeof(h->detail), "HTTP status %ld", status);
    PL_REQUIRE(status != 408 && status != 429 && status < 500, FETCH_UNREACHABLE);
    PL_REQUIRE(status == 200, FETCH_REFUSED);
    snprintf(h->detail, sizeof(h->detail), "the body or the issuer chain is missing");
    PL_REQUIRE(r->body->n > 0 && (!r->header || r->header->n > 0), FETCH_ANSWER);
    h->detail[0] = 0;
    return PL_OK;
}

pl_err http_get(struct http *h, const struct http_request *r)
{
    h->request = r;
    PL_REQUIRE(h->set(h->curl, CURLOPT_URL, r->url) == CURLE_OK, FETCH_REFUSED);
    for (unsigned tried = 0;; tried++) {
        curl_off_t wait_s = 0;
        const pl_err e = attempt(h, &wait_s);
        if (pl_err_code(e) != PL_E_FETCH_UNREACHABLE || tried == h->options.retries)
            return e;
        if (wait_s > HTTP_WAIT_MAX_S) {
            snprintf(h->detail, sizeof(h->detail), "it asks to wait %lld seconds",
                     (long long)wait_s);
            return e;
        }
        if (wait_s <= 0)
            wait_s = 1 << (tried < 6 ? tried : 6);
        tool_note(h->t, "%s: %s; trying again in %d s", r->url, h->detail, (int)wait_s);
        sleep((unsigned)wait_s);
    }
}

static bool set_body(struct http *h, struct pl_span body)
{
    if (body.n == 0)
        return h->set(h->curl, CURLOPT_HTTPGET, 1L) == CURLE_OK;
    return h->set(h->curl, CURLOPT_POSTFIELDSIZE, (long)body.n) == CURLE_OK &&
           h->set(h->curl, CURLOPT_POSTFIELDS, body.p) == CURLE_OK;
}

pl_err http_send(struct http *h, const struct http_request *r, const struct http_message *m,
                 long *out_status)
{
    char type[] = "Content-Type: application/json";
    struct curl_slist lines[3] = {{type, NULL}}, *last = lines; /* libcurl only borrows them */
    for (size_t i = 0; i < sizeof(m->header) / sizeof(*m->header); i++)
        if (m->header[i]) {
            last[1].data = m->header[i];
            last->next = last + 1;
            last++;
        }
    h->request = r;
    h->detail[0] = 0;
    *out_status = 0;
    PL_REQUIRE(h->set(h->curl, CURLOPT_URL, r->url) == CURLE_OK && set_body(h, m->body) &&
                   h->set(h->curl, CURLOPT_HTTPHEADER, lines) == CURLE_OK,
               FETCH_REFUSED);
    const CURLcode code = h->perform(h->curl);
    PL_REQUIRE(h->set(h->curl, CURLOPT_HTTPHEADER, NULL) == CURLE_OK &&
                   h->info(h->curl, CURLINFO_RESPONSE_CODE, out_status) == CURLE_OK,
               FETCH_LIBRARY);
    PL_REQUIRE(!is_temporary(code), FETCH_UNREACHABLE);
    PL_REQUIRE(code != CURLE_WRITE_ERROR, FETCH_ANSWER);
    PL_REQUIRE(code == CURLE_OK, FETCH_REFUSED);
    return PL_OK;
}
