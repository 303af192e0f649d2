/* The HTTP client, for servers other than vaults. It uses libcurl, which pl_http_open() loads.
 * Redirections are not followed. One thread at a time may use a handle. */
#ifndef PL_PLATFORM_HTTP_H
#define PL_PLATFORM_HTTP_H

#include "base/base.h"

struct pl_http_options {
    const char *ca_file;   /* NULL: the system's CAs */
    struct pl_span ca_pem; /* if it is not empty, only these certificates are trusted */
    long timeout_s;        /* of one call */
    long connect_s;        /* the part of that for connecting; 0: libcurl's default */
    const char *socket;    /* a Unix socket to connect to instead of the URL's host; or NULL */
    bool direct;           /* ignore the environment's proxy */
};

struct pl_http;
/* FETCH_LIBRARY. Close *out also after an error. The options are copied. */
PL_CHECKED pl_err pl_http_open(struct pl_http **out, struct pl_http_options o);
void pl_http_close(struct pl_http *h); /* NULL is allowed */
static inline void pl_http_cleanup(struct pl_http **h) { pl_http_close(*h); }

struct pl_http_call {
    const char *url;
    struct pl_span json;     /* the body of a POST; empty for a GET */
    char *line[2];           /* further headers as whole lines, or NULL */
    struct pl_wr *body;      /* receives the answer, which its limit bounds */
    const char *header_name; /* a header of the answer whose name ends in this; or NULL */
    struct pl_wr *header;    /* receives its value */
    long status;             /* set by the call; 0 if no answer began */
    long long retry_after_s; /* likewise: what the header Retry-After asks for, or 0 */
};
/* Makes one attempt, which succeeds with any status. FETCH_UNREACHABLE if another attempt may
 * succeed, FETCH_ANSWER if the answer is too large, and otherwise FETCH_REFUSED. */
PL_CHECKED pl_err pl_http_send(struct pl_http *h, struct pl_http_call *call);
const char *pl_http_detail(const struct pl_http *h); /* libcurl's words for the last error */

#endif
