/* A daemon that serves everybody over HTTP/2 and TLS, and is believed for what is signed in its
 * answers alone. So its certificate says nothing: it signs itself with a key of its own, holds for
 * a day and is made anew in time.
 *
 *     pl_service_start      certificate, listening socket, workers, metrics page
 *     pl_service_run        until SIGTERM or SIGINT
 *     pl_service_stop
 */
#ifndef PL_DAEMONS_COMMON_SERVICE_H
#define PL_DAEMONS_COMMON_SERVICE_H

#include "daemons/common/daemon.h"
#include "platform/net/net.h"

enum {
    PL_SERVICE_WORKERS_MAX = 16,
    PL_SERVICE_GRACE_MS = 3000, /* for open connections, at the end */
};

struct pl_service {
    const char *name;              /* in its certificate */
    const char *address, *metrics; /* metrics NULL: no such page */
    unsigned workers, rate;        /* requests a second from one address; twice as many at once */
    bool http1;                    /* also serve HTTP/1.1 */
    const struct pl_handler *handler;
    /* In the main thread, every minute and at SIGHUP: reads again what may have changed. */
    void (*upkeep)(void *arg, struct pl_crypto *c);
    void (*write_metrics)(void *arg, struct pl_wr *w); /* its own; those of the server follow */
    void *arg;
    struct pl_server *server; /* filled in by pl_service_start */
    int64_t leaf_to_s;        /* the last second of its certificate; filled in, too */
};

/* The options listen, metrics, workers and rate. False, after saying why, when one is no number. */
bool pl_service_options(struct pl_service *s, const struct pl_dopt *opts);
/* What failed is in the log already. */
PL_CHECKED pl_err pl_service_start(struct pl_service *s, struct pl_crypto *c);
void pl_service_run(struct pl_service *s, struct pl_crypto *c, int signals);
void pl_service_stop(struct pl_service *s); /* also after a start that failed */

/* pl_respond; what goes wrong is in the log, unless the peer can make it happen as often as he
 * likes: an answer that he did not wait for or has no room for. */
void pl_answer(struct pl_worker *w, pl_conn_id conn, uint32_t stream, const struct pl_response *r);

#endif
