#include "platform/http.h"
#include "platform/library.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct pl_http {
    CURL *curl;
    CURL *(*init)(void);
    void (*cleanup)(CURL *);
    CURLcode (*set)(CURL *, CURLoption, ...);
    CURLcode (*info)(CURL *, CURLINFO, ...);
    CURLcode (*perform)(CURL *);
    const struct pl_http_call *call;
    char detail[CURL_ERROR_SIZE];
};

static size_t on_body(char *bytes, size_t size, size_t n, void *arg)
{
    struct pl_wr *body = ((struct pl_http *)arg)->call->body;
    pl_wr_bytes(body, pl_span(bytes, size * n));
    return body->bad ? 0 : size * n;
}

static size_t on_header(char *line, size_t size, size_t n, void *arg)
{
    const struct pl_http_call *r = ((struct pl_http *)arg)->call;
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

static bool trust_only(struct pl_http *h, struct pl_span ca_pem)
{
    struct curl_blob blob = {.len = ca_pem.n, .flags = CURL_BLOB_COPY};
    memcpy((void *)&blob.data, (const void *)&ca_pem.p, sizeof(blob.data)); /* it is only read */
    return h->set(h->curl, CURLOPT_CAINFO_BLOB, &blob) == CURLE_OK &&
           h->set(h->curl, CURLOPT_CAINFO, NULL) == CURLE_OK &&
           h->set(h->curl, CURLOPT_CAPATH, NULL) == CURLE_OK;
}

static bool set_callbacks(struct pl_http *h)
{
    CURL *c = h->curl;
    return h->set(c, CURLOPT_ERRORBUFFER, h->detail) == CURLE_OK &&
           h->set(c, CURLOPT_WRITEFUNCTION, on_body) == CURLE_OK &&
           h->set(c, CURLOPT_WRITEDATA, h) == CURLE_OK &&
           h->set(c, CURLOPT_HEADERFUNCTION, on_header) == CURLE_OK &&
           h->set(c, CURLOPT_HEADERDATA, h) == CURLE_OK;
}

static bool configure(struct pl_http *h, const struct pl_http_options *o)
{
    CURL *c = h->curl;
    return h->set(c, CURLOPT_PROTOCOLS_STR, "http,https") == CURLE_OK &&
           h->set(c, CURLOPT_USERAGENT, "pleiad") == CURLE_OK &&
           h->set(c, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           h->set(c, CURLOPT_TIMEOUT, o->timeout_s) == CURLE_OK &&
           h->set(c, CURLOPT_CONNECTTIMEOUT, o->connect_s) == CURLE_OK &&
           (!o->socket || h->set(c, CURLOPT_UNIX_SOCKET_PATH, o->socket) == CURLE_OK) &&
           (!o->direct || h->set(c, CURLOPT_PROXY, "") == CURLE_OK) &&
           (!o->ca_file || h->set(c, CURLOPT_CAINFO, o->ca_file) == CURLE_OK) &&
           (!o->ca_pem.n || trust_only(h, o->ca_pem));
}

pl_err pl_http_open(struct pl_http **out, struct pl_http_options o)
{
    struct pl_http *h = calloc(1, sizeof(*h));
    *out = h;
    PL_REQUIRE(h, NO_MEMORY);
    const struct pl_library_function functions[] = {
        {"curl_easy_init", (void *)&h->init},       {"curl_easy_cleanup", (void *)&h->cleanup},
        {"curl_easy_setopt", (void *)&h->set},      {"curl_easy_getinfo", (void *)&h->info},
        {"curl_easy_perform", (void *)&h->perform}, {0},
    };
    PL_REQUIRE(pl_library_load("libcurl.so.4", functions), FETCH_LIBRARY);
    h->curl = h->init();
    PL_REQUIRE(h->curl && set_callbacks(h) && configure(h, &o), FETCH_LIBRARY);
    return PL_OK;
}

void pl_http_close(struct pl_http *h)
{
    if (h && h->curl)
        h->cleanup(h->curl);
    free(h);
}

const char *pl_http_detail(const struct pl_http *h) { return h->detail; }

static bool is_temporary(CURLcode code)
{
    return code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_COULDNT_RESOLVE_PROXY ||
           code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT ||
           code == CURLE_PARTIAL_FILE || code == CURLE_GOT_NOTHING || code == CURLE_SEND_ERROR ||
           code == CURLE_RECV_ERROR || code == CURLE_SSL_CONNECT_ERROR;
}

static bool set_body(struct pl_http *h, struct pl_span body)
{
    if (body.n == 0)
        return h->set(h->curl, CURLOPT_HTTPGET, 1L) == CURLE_OK;
    return h->set(h->curl, CURLOPT_POSTFIELDSIZE, (long)body.n) == CURLE_OK &&
           h->set(h->curl, CURLOPT_POSTFIELDS, body.p) == CURLE_OK;
}

/* libcurl only borrows the headers, so they are taken back before this returns. */
static CURLcode perform(struct pl_http *h, const struct pl_http_call *call)
{
    char type[] = "Content-Type: application/json";
    char *const wanted[] = {call->json.n ? type : NULL, call->line[0], call->line[1]};
    struct curl_slist lines[sizeof(wanted) / sizeof(*wanted)], *first = NULL;
    for (size_t i = sizeof(wanted) / sizeof(*wanted); i-- > 0;)
        if (wanted[i]) {
            lines[i] = (struct curl_slist){wanted[i], first};
            first = &lines[i];
        }
    CURLcode code = h->set(h->curl, CURLOPT_HTTPHEADER, first);
    h->call = call;
    if (code == CURLE_OK)
        code = h->perform(h->curl);
    h->call = NULL;
    (void)h->set(h->curl, CURLOPT_HTTPHEADER, NULL);
    return code;
}

pl_err pl_http_send(struct pl_http *h, struct pl_http_call *call)
{
    curl_off_t wait_s = 0;
    h->detail[0] = '\0';
    call->status = 0;
    call->body->n = 0;
    if (call->header)
        call->header->n = 0;
    PL_REQUIRE(h->set(h->curl, CURLOPT_URL, call->url) == CURLE_OK && set_body(h, call->json),
               FETCH_REFUSED);
    const CURLcode code = perform(h, call);
    PL_REQUIRE(h->info(h->curl, CURLINFO_RESPONSE_CODE, &call->status) == CURLE_OK &&
                   h->info(h->curl, CURLINFO_RETRY_AFTER, &wait_s) == CURLE_OK,
               FETCH_LIBRARY);
    call->retry_after_s = wait_s;
    PL_REQUIRE(!is_temporary(code), FETCH_UNREACHABLE);
    PL_REQUIRE(code != CURLE_WRITE_ERROR, FETCH_ANSWER);
    PL_REQUIRE(code == CURLE_OK, FETCH_REFUSED);
    return PL_OK;
}
