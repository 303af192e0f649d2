/* HTTP/1.1 (RFC 9112) for servers that set pl_tls_config.http1. It is a gateway in front of the
 * connection's HTTP/2 engine, so limits, rates and handlers are the same for both versions.
 *
 * Requests are served one at a time. A body needs Content-Length: Transfer-Encoding gets 411. After
 * a malformed or oversized request the connection is closed. Inside platform/net only.
 */
#ifndef PL_PLATFORM_NET_H1_H
#define PL_PLATFORM_NET_H1_H

#include "platform/net/h2.h"

enum {
    PL_H1_HEAD_MAX = 8 * 1024,  /* request line and headers; more: 431 */
    PL_H1_BODY_MAX = 48 * 1024, /* more: 413 */
};

struct pl_h1;

/* `server` and `pool` are borrowed. */
PL_CHECKED pl_err pl_h1_new(struct pl_h1 **out, struct pl_h2 *server, struct pl_h2_pool *pool,
                            uint64_t now_ms);
void pl_h1_free(struct pl_h1 *h); /* NULL allowed */
/* As pl_h2_recv. NET_FLOOD when more than one whole request is waiting. */
PL_CHECKED pl_err pl_h1_recv(struct pl_h1 *h, struct pl_span plain);
/* As pl_h2_send. When the connection should end, the HTTP/2 engine is shut down. */
bool pl_h1_send(struct pl_h1 *h, struct pl_wr *out, uint64_t now_ms);

#endif
