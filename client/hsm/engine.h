/* The I/O thread of a pl_hsm. It keeps attested connections to vaults, multiplexes requests over
 * them, repeats what is safe to repeat, and fails over between the replicas of a key. */
#ifndef PL_CLIENT_HSM_ENGINE_H
#define PL_CLIENT_HSM_ENGINE_H

#include "client/base/common.h"
#include "client/internal.h"

#include <semaphore.h>

struct pl_policy;

/* A vault that can answer a request. */
struct pl_replica {
    struct pl_place place;
    char prefix[64];      /* of request paths: /v1/keys/HANDLE, or empty */
    struct pl_pub signer; /* the attestation key that the vault must have; PL_PUB_NONE: any */
    bool successor;       /* of the vault that the descriptor names; it may not have the key yet */
    bool has_share;       /* a successor has restored it; see recipients.h */
    const struct pl_policy *grant; /* a data owner's, which must accept the vault; may be NULL */
};

/* Who a connection is made as. */
enum pl_connect_as {
    PL_AS_CALLER = 0, /* with the client key if there is one, else with the owner's */
    PL_AS_OWNER,      /* with the owner's key if there is one */
    /* The same, to ask a vault that has left the list what it still holds. It must satisfy the
     * anchor's profiles. */
    PL_AS_SURVEYOR,
    /* To look at whatever vault is at the endpoint. Its evidence is verified, but no anchor
     * applies, so it is shown no token and no owner's key. */
    PL_AS_OBSERVER,
    /* The same, also at a vault that waits for its witnesses. Such a vault binds no session, so
     * only its certificate's evidence is verified. It may be an older copy, and confirms nothing.
     */
    PL_AS_INSPECTOR,
};
static inline bool pl_only_observes(enum pl_connect_as as) { return as >= PL_AS_OBSERVER; }

/* What spread.c knows about one operation of a key. Only the I/O thread uses it. */
struct pl_spread {
    uint32_t mark;     /* of the preferred replica's last response; 0: calls stay with it */
    uint8_t preferred; /* the replica that sent `mark` */
    uint8_t last;      /* the replica that got the last call */
    uint16_t calls;    /* answered so far, up to a limit */
    int64_t asked_ms;  /* when a call last went to the preferred replica */
    uint64_t excluded; /* the replicas that get no calls until `excluded_until_ms` */
    int64_t excluded_until_ms;
};

/* One request and its response. The submitter fills the first part, zeroes the rest, and keeps the
 * struct and what it points to alive until `done` is called. Without replicas it only calls `done`
 * in the I/O thread, once `due_ms` has come. */
struct pl_exchange {
    const struct pl_replica *replica; /* in order of preference */
    size_t replicas;
    enum pl_connect_as as;
    const char *method; /* NULL: it succeeds once there is a connection */
    const char *path;   /* follows the replica's prefix */
    struct pl_span body;
    char idempotency_key[33]; /* empty: none */
    bool repeatable;          /* it may be sent again when its response was lost */
    bool idempotent;          /* without a key, it is repeated like a request that has one */
    bool no_redial;           /* fail at once when the last replica refuses the connection */
    bool dispensable; /* others do the same work, so it does not wait for a vault that is down */
    bool reusable;    /* a recent response will do; `path` must be static. See reuse.c. */
    bool any_version; /* a mismatch may mean that the replica lacks the version */
    const char *if_match;      /* NULL: none */
    const char *if_none_match; /* likewise */
    int64_t deadline_ms;       /* on the clock of pl_now_ms() */
    int64_t redial_until_ms;   /* it fails then in an outage of all replicas; 0: at the deadline */
    unsigned timeout_ms; /* for a round: it fails once the vault has been silent this long; or 0 */
    char on_behalf_of[PL_LIMIT_ON_BEHALF_BYTES + 1]; /* empty: as the submitting thread has set */
    bool whole_item;                                 /* as the submitting thread has set */
    /* Each of these is filled in before `done` is called, unless it is NULL. */
    struct pl_report_vault *seen; /* if it fails */
    struct pl_claims *claims;     /* if a vault was reached */
    struct pl_vault_self *self;   /* likewise: its keys */
    bool *post_quantum;           /* likewise: whether the key exchange was */
    /* Runs in the I/O thread. On success `in` holds the response, else `detail` names the vault. */
    void (*done)(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail);
    /* These two run there too, and may be NULL. `follow` may replace the replicas before each
     * attempt, and then returns true; with `now` it must not rely on an earlier check. */
    bool (*follow)(struct pl_exchange *x, bool now);
    /* Judges a successful response before `done`. With REPLICA_LAGS the request goes on to other
     * replicas until its deadline, and with KEY_VERSION to those that are up. */
    pl_err (*judge)(struct pl_exchange *x, struct pl_api_in *in);
    uint64_t avoid;           /* the replicas to ask last, one bit each */
    struct pl_spread *spread; /* for these replicas; NULL: it goes to the preferred one */

    struct pl_exchange *next;
    size_t at;       /* the replica in use */
    uint64_t failed; /* the replicas that could not perform it in this round */
    uint64_t absent; /* of those, the ones that lack the key or a version that is known */
    uint64_t silent, unwitnessed, unconfirmed; /* why each last failed; see struct pl_outage */
    bool restarting;                           /* one of them seemed to be restarting */
    bool unexpected;                           /* one of them was not what the vault list says */
    int64_t doubted_ms;                        /* when that was first so; 0: never */
    bool list_checked; /* this round began after a later refresh of the list */
    pl_err refusal;    /* of a replica that lacks the key version; NULL: none */
    size_t refused_at;
    unsigned repeats;          /* after lost responses and expired sessions */
    unsigned generation_waits; /* see pl_anchor_accepts_request() */
    int64_t due_ms;            /* while it is delayed */
    pl_err delay_reason;       /* the error to report if the deadline passes first */
    enum pl_step step;         /* how far it has come */
    bool routed;               /* only its first attempt can be spread */
    bool diverted;             /* `at` is not the preferred replica, although that is up */
    int64_t sent_ms;
    int status;                    /* of the last response; 0: none */
    struct pl_diagnosis diagnosis; /* of the failure, when `done` is called */
    _Atomic bool cancelled;
    struct pl_pub signer; /* the attestation key of the vault that it was sent to */
};

/* The replica may have missed a rotation, or run with an older OpenSSL than the others. */
static inline bool pl_replica_is_outdated(const struct pl_exchange *x, enum pl_code code)
{
    return code == PL_E_KEY_VERSION || code == PL_E_NO_POST_QUANTUM ||
           (x->any_version && code == PL_E_BLOB_CONTEXT);
}

/* For `done`: a result with a copy of the response's body, or with the failure. */
struct pl_hsm_result *pl_exchange_result(const struct pl_exchange *x, pl_err e,
                                         const struct pl_api_in *in, const char *detail);

/* Names a vault and what it said, for an error's detail. */
void pl_vault_detail(char out[static PL_DETAIL_SIZE], const struct pl_report_vault *seen);

struct pl_engine;
struct pl_hsm;

/* Starts the thread, which is the only user of hsm->io_app until pl_engine_stop(). */
PL_CHECKED pl_err pl_engine_start(struct pl_engine **out, struct pl_hsm *hsm, unsigned connections);
/* An engine without a thread, on hsm->app, which runs only within pl_engine_wait(). The anchor may
 * be NULL if it only observes. */
PL_CHECKED pl_err pl_engine_borrow(struct pl_engine **out, struct pl_hsm *hsm);
/* Completes what is pending with NET_CANCELLED and frees the engine. NULL is allowed. */
void pl_engine_stop(struct pl_engine *engine);
/* Queues an exchange, from any thread. `done` is called if and only if this succeeds. CALL_QUEUE,
 * NET_CANCELLED. */
PL_CHECKED pl_err pl_engine_submit(struct pl_engine *engine, struct pl_exchange *x);
/* Makes a submitted exchange fail with NET_DEADLINE soon, unless it completes first. */
void pl_engine_cancel(struct pl_engine *engine, struct pl_exchange *x);
/* Waits until a callback has posted `ready`, and decrements it. False after timeout_ms. */
bool pl_engine_wait(struct pl_engine *engine, sem_t *ready, unsigned timeout_ms);
/* Ends a wait. An engine without a thread puts its connections into the app's pool. */
void pl_engine_rest(struct pl_engine *engine);
/* Whether the caller is a completion callback of this engine. */
bool pl_engine_is_current(const struct pl_engine *engine);

/* Generates a random idempotency key. */
PL_CHECKED pl_err pl_hsm_idempotency_key(char out[static 33]);

#endif
