/* The vault's routes: finding the row of api/route.def for a request, and the handlers that the
 * rows name. That file explains the columns. */
#ifndef PL_DAEMONS_VAULTD_ROUTES_H
#define PL_DAEMONS_VAULTD_ROUTES_H

#include "vaultd.h"

/* A request, as its handler gets it. The spans borrow from `r`. */
struct routed {
    struct worker *w;      /* NULL while the vault is locked */
    struct locked *locked; /* NULL unless it is */
    struct pl_conn *c;
    uint32_t stream;
    const struct pl_request *r;
    struct pl_span argument; /* the path from its first {placeholder} on, without the query */
    struct pl_span query;    /* with its question mark; empty if there is none */
};

/* Fills *p, whose status is 200 and whose body is empty. The caller answers with an error that this
 * returns, and frees the body. A handler with the reply OWN gets no `p`, and has answered or will
 * answer if it succeeds. */
typedef pl_err route_handler(const struct routed *q, struct parked *p);

#define PL_ROUTE(method, path, suffix, when, session, reply, handler, ...)                         \
    PL_CHECKED route_handler serve_##handler;
#include "api/route.def"
#undef PL_ROUTE

struct route {
    const char *method, *path, *suffix;
    enum { WHEN_LOCKED = 1, WHEN_ALWAYS, WHEN_EARLY, WHEN_TEAM_EARLY, WHEN_WITNESSED } when;
    enum { ROUTE_SESSION = 1, ROUTE_NO_SESSION } session;
    enum { REPLY_NOW = 1, REPLY_LOGGED, REPLY_SETTLED, REPLY_OWN } reply;
    route_handler *serve;
};

/* Finds the row for q->r, and sets q->argument and q->query. Never NULL: a request that is not in
 * the table gets a row whose handler refuses it. */
struct route route_find(struct routed *q);
/* Whether the row may be served now, on this connection. VAULT_LOCKED, WITNESSES_AWAITED,
 * SESSION_EXPIRED or CONTENT_TYPE. */
PL_CHECKED pl_err route_admit(const struct route *route, const struct routed *q);
/* For calls to other vaults: the path of a handler's row, up to its first placeholder. */
struct pl_span route_path(route_handler *handler);

/* cosign.c. Appends what this vault has cosigned for the log with that id, as anybody may see it,
 * or nothing. It counts once *out_wait entries are durable. */
PL_CHECKED pl_err cosign_read_page(const struct routed *q, const uint8_t id[static 32],
                                   struct pl_wr *out, uint64_t *out_wait);

#endif
