/* HTTP requests, through libcurl, which is loaded by http_open. */
#ifndef PL_TOOLS_COLLATERAL_HTTP_H
#define PL_TOOLS_COLLATERAL_HTTP_H

#include "tools/tool.h"

enum { HTTP_WAIT_MAX_S = 120 };

struct http_options {
    const char *ca_file; /* NULL: the system's CAs */
    unsigned retries;
    long timeout_s;     /* of one attempt */
    const char *socket; /* a Unix socket to connect to instead of the URL's host; or NULL */
    bool direct;        /* ignore the environment's proxy */
};

struct http;
PL_CHECKED pl_err http_open(struct http **out, const struct tool *t, struct http_options o);
void http_close(struct http *h); /* NULL allowed */

struct http_request {
    const char *url;
    struct pl_wr *body;      /* its limit bounds the answer */
    const char *header_name; /* a header whose name ends in this is required; or NULL */
    struct pl_wr *header;    /* its value */
};
/* Retries after a network error, 408, 429 or 5xx. It waits 1, 2, 4, ... seconds, or as long as
 * Retry-After asks; if that is more than HTTP_WAIT_MAX_S it gives up. Redirects are not followed.
 * FETCH_UNREACHABLE, FETCH_REFUSED, FETCH_ANSWER. */
PL_CHECKED pl_err http_get(struct http *h, const struct http_request *r);

struct http_message {
    struct pl_span body; /* of a POST; empty for a GET */
    char *header[2];     /* whole lines, or NULL */
};
/* One attempt, which succeeds with any status. *out_status is 0 if no response began. Errors are
 * those of http_get(), which must not be used with the same handle afterwards. */
PL_CHECKED pl_err http_send(struct http *h, const struct http_request *r,
                            const struct http_message *m, long *out_status);
const char *http_detail(const struct http *h); /* of the last error */

#endif
