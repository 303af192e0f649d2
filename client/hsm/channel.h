/* The connections to one vault and the requests that wait for them. Only the I/O thread uses this.
 */
#ifndef PL_CLIENT_HSM_CHANNEL_H
#define PL_CLIENT_HSM_CHANNEL_H

#include "client/hsm/hsm.h"

struct pl_queue {
    struct pl_exchange *first, *last;
};
void pl_queue_push(struct pl_queue *q, struct pl_exchange *x);
struct pl_exchange *pl_queue_pop(struct pl_queue *q); /* NULL when it is empty */

/* All channels of an engine. */
struct pl_channels {
    struct pl_app *app;
    struct pl_hsm *hsm;
    unsigned connections; /* of one channel, at most */
    struct pl_channel *first;
    struct pl_queue delayed; /* until their due_ms */
    struct pl_arena scratch; /* for reading one response */
    _Atomic size_t pending;  /* submitted and not completed */
    _Atomic bool cancelled;  /* some exchange is, since the last advance */
    int64_t next_tick_ms, next_audit_ms;
    bool stopping;
};

/* Queues an exchange for its current replica. */
void pl_channels_route(struct pl_channels *all, struct pl_exchange *x);
/* Connects, sends and expires whatever is due, without blocking on the network. */
void pl_channels_advance(struct pl_channels *all);
/* How long the thread may sleep if no socket becomes ready; -1: indefinitely. */
int pl_channels_timeout_ms(const struct pl_channels *all);
/* Hands the idle connections to the app and closes the others. Nothing may be pending. */
void pl_channels_rest(struct pl_channels *all);
/* Closes every connection and completes every exchange with NET_CANCELLED. */
void pl_channels_close(struct pl_channels *all);

#endif
