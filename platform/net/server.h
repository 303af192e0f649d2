/* The server's threads: shared inside platform/net only. */
#ifndef PL_PLATFORM_NET_SERVER_H
#define PL_PLATFORM_NET_SERVER_H

#include "platform/net/peers.h"
#include "platform/net/wire.h"

#include <pthread.h>

enum {
    NET_WORKERS_MAX = 64,
    NET_INBOX = 1024,  /* accepted descriptors that wait for one worker */
    NET_TICK_MS = 250, /* how often deadlines of active connections are looked at */
};

/* Where a connection stands: one list each, ordered by since_ms, the oldest first. */
enum net_list {
    NET_HANDSHAKING = 0, /* since accept */
    NET_IDLE_STRANGER,   /* no certificate: first to go when room is needed */
    NET_IDLE_KNOWN,
    NET_ACTIVE, /* has streams or unsent bytes, or waits for its rate */
    NET_LISTS
};

struct pl_conn {
    struct net_wire wire; /* first: the wire of a connection is the connection */
    struct pl_worker *worker;
    pl_conn_id id;
    struct net_peer *peer;
    struct pl_conn *prev, *next; /* in its list */
    struct pl_conn *next_dirty, *next_dead;
    enum net_list list;
    uint64_t since_ms, weight; /* weight: pl_conn_relieve */
    uint64_t resume_ms;        /* it is past its rate, and not read until then; 0: it is read */
    uint32_t watch;            /* epoll events asked for */
    bool accepted;             /* by on_established */
    bool worked;               /* a request since it was put into its list */
    bool dirty, closing, dead;
    bool aside;        /* it is in the set of quiet ones; see quiet.c */
    unsigned moves;    /* into that set */
    uint64_t heard_ms; /* its last event */
    void *user;
};

struct net_accepted {
    int fd;
    struct pl_tls_ctx *tls; /* a reference */
    struct net_peer *peer;
};

struct pl_worker {
    struct pl_server *server;
    unsigned index;
    pthread_t thread;
    bool running; /* the thread exists */
    int epoll, event;
    void *arg;
    struct pl_crypto *crypto;
    uint64_t now_ms, timer_ms, tick_ms;
    uint64_t resume_ms; /* the earliest of its connections; 0: none */
    struct pl_h2_pool pool;
    struct net_scratch *scratch;
    struct net_links {
        struct pl_conn *first, *last;
    } lists[NET_LISTS];
    struct pl_conn *dirty, *dead;
    unsigned conns, conns_max;
    unsigned dealt; /* atomic: connections, those in the inbox too */
    struct net_slot {
        struct pl_conn *conn;
        uint32_t generation;
        uint32_t next_free;
        bool stirred; /* atomic: its connection may have an event in the set of quiet ones */
    } * slots; /* conns_max of them */
    uint32_t free_slot;
    unsigned aside;     /* how many of its connections are in the set of quiet ones */
    uint64_t sorted_ms; /* when it last looked for more of them */
    bool stirred;       /* atomic: one of its slots is */
    uint64_t weight[NET_PEERS];         /* of an address; pl_conn_relieve */
    bool woken, stopping, told_to_stop; /* woken: atomic; told_to_stop: atomic, by main */
    uint64_t stop_ms;                   /* when patience ends */
    pthread_mutex_t inbox_lock;
    unsigned inbox_n;
    struct net_accepted inbox[NET_INBOX];
};

struct net_counts { /* atomic, relaxed */
    uint64_t accepted, refused, handshakes, handshake_failures, requests, limited, paced;
    uint32_t connections;
};

struct pl_server {
    struct pl_server_config cfg; /* with defaults filled in */
    int listener, spare;         /* spare: a descriptor to give up when there are none left */
    uint16_t port;
    unsigned workers, next;
    struct pl_tls_ctx *tls;
    struct net_peers peers;
    struct net_counts counts;
    pthread_mutex_t start_lock;
    pthread_cond_t start_cond;
    unsigned started;
    pl_err start_err;
    struct pl_worker *worker[NET_WORKERS_MAX];
    struct net_quiet {
        int epoll, stop; /* negative outside a library OS */
        pthread_t thread;
        bool running;
    } quiet;
};

#define NET_COUNT(s, field) __atomic_add_fetch(&(s)->counts.field, 1, __ATOMIC_RELAXED)

/* worker.c */
pl_err pl_net_worker_new(struct pl_worker **out, struct pl_server *s, unsigned index);
pl_err pl_net_worker_launch(struct pl_worker *w);
void pl_net_worker_free(struct pl_worker *w); /* after its thread ended */
/* False when its inbox is full. Takes what is in `a`. Any thread. */
bool pl_net_worker_hand(struct pl_worker *w, const struct net_accepted *a);
void pl_net_worker_ring(struct pl_worker *w); /* ends its wait; any thread */

/* quiet.c. The thread starts before the workers, and stops after them but before they are freed. */
pl_err pl_quiet_start(struct pl_server *s);
void pl_quiet_stop(struct pl_server *s);
void pl_quiet_sort_out(struct pl_worker *w); /* sets quiet connections aside */
void pl_quiet_collect(struct pl_worker *w);  /* serves those of them that have an event */
/* Has the worker watch the connection again. False if it cannot. */
bool pl_quiet_take_back(struct pl_conn *c);

/* conn.c: all in the worker's thread */
void pl_conn_adopt(struct pl_worker *w, const struct net_accepted *a);
void pl_conn_discard(struct pl_worker *w, const struct net_accepted *a); /* refuses it */
void pl_conn_event(struct pl_conn *c, uint32_t events);
void pl_conn_mark(struct pl_conn *c); /* to be flushed at the end of this turn */
void pl_conn_flush_all(struct pl_worker *w);
void pl_conn_expire(struct pl_worker *w);
void pl_conn_relieve(struct pl_worker *w); /* at a turn's end, when all that can be sent is */
/* The next time pl_conn_expire has work; UINT64_MAX: none. */
uint64_t pl_conn_next_ms(const struct pl_worker *w);
void pl_conn_shutdown_all(struct pl_worker *w);
void pl_conn_end_all(struct pl_worker *w, pl_err why);
void pl_conn_bury(struct pl_worker *w); /* frees what ended in this turn */

#endif
