/* The connections to one vault and the requests that wait for them. Only the I/O thread uses this.
 */
#ifndef PL_CLIENT_HSM_CHANNEL_H
#define PL_CLIENT_HSM_CHANNEL_H

#include "client/hsm/hsm.h"

struct pl_queue {
    struct pl_exchange *first, *last;
    size_t n;
};
void pl_queue_push(struct pl_queue *q, struct pl_exchange *x);
struct pl_exchange *pl_queue_pop(struct pl_queue *q);           /* NULL when it is empty */
static inline struct pl_queue pl_queue_take(struct pl_queue *q) /* all of it */
{
    const struct pl_queue all = *q;
    *q = (struct pl_queue){0};
    return all;
}

enum { KEPT_RESPONSES = 3 };
struct kept_response {
    const char *path; /* NULL: the entry is free */
    int64_t asked_ms;
    struct pl_wr body;
};

struct connection {
    struct connection *next;
    struct pl_channel *channel;
    struct pl_link *link;
    struct pl_link_terms terms;
    struct pl_session_state session;
    struct pl_vault_self self;
    int64_t opened_ms, used_ms;
    int64_t heard_ms; /* its last response, or the first request after it was idle */
    bool retired;     /* it takes no more requests, and closes after its last response */
    bool suspected;   /* a round has waited long enough on it to have the vault probed */
    struct kept_response kept[KEPT_RESPONSES];
    size_t streams, body_bytes;
    struct {
        uint32_t id;
        struct pl_exchange *exchange; /* NULL: it has moved to another replica */
    } stream[PL_NET_STREAMS_MAX];
};

/* A connection that is being opened. */
struct attempt {
    struct pl_fan fan;
    struct pl_report report;
    int64_t begun_ms;
};

struct pl_channel {
    struct pl_channel *next;
    struct pl_channels *all;
    struct pl_place place;
    enum pl_connect_as as;
    struct pl_silence *silence; /* shared by the channels to one endpoint */
    bool watches;               /* it connects again and again while that lasts */
    struct pl_queue waiting;
    struct connection *first;
    struct attempt *attempt;
    int64_t backoff_until_ms, failed_ms;
    int64_t stale_since_ms; /* since when it is behind the roster's administrators; 0: it is not */
    bool down;              /* requests prefer other replicas, until a new connection is bound */
    bool probe;             /* a request could have used it: connect in the background */
    int64_t latency_us, measured_ms; /* of uses of keys, smoothed; when the last one ended */
};

/* All channels of an engine. */
struct pl_channels {
    _Atomic bool watches_list; /* see pl_hsm_watch_vaults() */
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
/* Whether it has a connection, or is opening one. */
bool pl_channels_are_connected(const struct pl_channels *all);
/* Puts the connections that no request is using into the pool, and goes on probing vaults. */
void pl_channels_release(struct pl_channels *all);
/* Puts them into the pool, and closes the others. Nothing may be pending. */
void pl_channels_rest(struct pl_channels *all);
/* The same for good. It completes every exchange with NET_CANCELLED. */
void pl_channels_close(struct pl_channels *all);

/* exchange.c: ANCHOR_STATEMENT or GRANT_VAULT unless the connection's vault may get the request. */
PL_CHECKED pl_err pl_replica_accepts(const struct pl_replica *replica, const struct connection *c);

/* ---- reuse.c --------------------------------------------------------------------------------- */

/* Keeps a successful response, if its exchange is `reusable`. */
void pl_reuse_keep(struct connection *c, const struct pl_exchange *x, struct pl_span body);
/* Completes such an exchange with a kept response, or returns false. */
bool pl_reuse_answers(struct connection *c, struct pl_exchange *x, int64_t now_ms);
void pl_reuse_forget(struct connection *c);

/* ---- spread.c -------------------------------------------------------------------------------- */

/* x->at is the preferred replica. Changes it to another one if the call is to be spread. */
void pl_spread_choose(struct pl_channels *all, struct pl_exchange *x);
/* Learns from a response. False if it is to be dropped, and the call routed again. */
bool pl_spread_accepts(struct pl_channel *ch, struct pl_exchange *x, const struct pl_response *r);

#endif
