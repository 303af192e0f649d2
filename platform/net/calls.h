/* One request to each of several servers that are NOT authenticated, on a connection of its own.
 * Requests and answers must be public, signed or sealed. The caller runs `client`. */
#ifndef PL_PLATFORM_NET_CALLS_H
#define PL_PLATFORM_NET_CALLS_H

#include "platform/net/net.h"

enum { PL_CALLS_MAX = 16, PL_CALL_CONNECT_MS = 2000, PL_CALL_MS = 3000 };

struct pl_calls {
    struct pl_request request;
    /* Once for each call that was started: an answer, or NULL and the reason. */
    void (*answered)(void *arg, size_t i, const struct pl_response *answer, pl_err why);
    void *arg;
    /* Zeroed at first. */
    struct pl_client *client;
    struct pl_tls_ctx *tls;
    struct pl_calls_one {
        struct pl_calls *all;
        bool busy, told;
    } call[PL_CALLS_MAX];
};
/* Close it in any case. */
PL_CHECKED pl_err pl_calls_open(struct pl_calls *k, struct pl_crypto *c);
void pl_calls_start(struct pl_calls *k, size_t i, const char *address); /* unless i is still busy */
void pl_calls_close(struct pl_calls *k); /* open calls end without `answered` */

#endif
