/* One request to several vaults at once: the only fan-out apart from split and recovery. */
#ifndef PL_CLIENT_HSM_ROUND_H
#define PL_CLIENT_HSM_ROUND_H

#include "client/hsm/quorum.h"

/* What differs at one vault. A member that is zero takes the round's value. */
struct pl_round_request {
    const char *path, *if_match, *idempotency_key;
    struct pl_span body;
    enum pl_connect_as as;
    bool only_connect;
};

/* Bit i of `vaults` selects replica[i], and element i of every other array. */
struct pl_round {
    const struct pl_replica *replica;
    uint64_t vaults;
    const char *method; /* NULL: only connect */
    const char *path, *if_match, *if_none_match;
    struct pl_span body;
    const struct pl_round_request *each; /* may be NULL */
    unsigned deadline_ms;                /* of each request; 0: that of the pl_hsm */
    enum pl_connect_as as;
    bool reusable; /* as in struct pl_exchange */

    /* Anything but a GET is sent with a random idempotency key, unless one of these is set. */
    bool repeatable; /* no key; it is sent again if the response is lost */
    bool idempotent; /* with `repeatable`: also if a new roster makes the vault withhold it */
    bool once;       /* no key; it is not sent again */
    const char *idempotency_key; /* this key */

    /* A vault that refuses the connection is tried again until the deadline, while fewer than this
     * many have answered and that number can still be reached. */
    size_t need;
    /* Runs in the caller's thread when answer[i] and row i are set. Returning true asks that vault
     * again, as each[i] says then. It may set `stop`, and must not contact a vault. May be NULL. */
    bool (*answered)(struct pl_round *r, size_t i);
    void *user;
    bool stop; /* cancels the requests that are still open */
    struct pl_meanwhile
        meanwhile; /* runs once the requests are submitted; not with an app's lock */

    /* Receives a row for each selected vault; `detail` is the vault's own text. May be NULL. */
    struct pl_report *report;
    struct pl_claims *claims;                    /* of each vault that was reached; may be NULL */
    struct pl_vault_self *self;                  /* likewise: its keys */
    bool *post_quantum;                          /* likewise: whether the key exchange was */
    struct pl_hsm_result *answer[PL_VAULTS_MAX]; /* NULL for a vault that is not selected */
};

/* Waits for every answer, but for a silent vault only once; see silence.h. The failure of a vault
 * is no error. Do not hold the pl_hsm's lock. */
PL_CHECKED pl_err pl_round_run(struct pl_round *r, struct pl_hsm *hsm);
/* The same for a GET of r->path at places, without the prefix of a key. */
PL_CHECKED pl_err pl_round_get(struct pl_round *r, struct pl_hsm *hsm, const struct pl_place *place,
                               size_t n);
/* pl_round_run() for a function that has only an app. If the app is from pl_hsm_lock(), the round
 * runs on that pl_hsm, whose lock is released while it waits; otherwise on a borrowed one. */
PL_CHECKED pl_err pl_round_run_as(struct pl_round *r, struct pl_app *app,
                                  const struct pl_anchor *anchor);
/* Sends a GET for something signed or public, if the pool has a connection to the endpoint. Returns
 * the response, whatever its status, or else NULL: the caller then opens an unverified connection,
 * which also a locked vault accepts. */
struct pl_hsm_result *pl_get_if_connected(struct pl_app *app, const char *endpoint,
                                          const char *path, unsigned deadline_ms);
/* For `answered`: records in row i that the answer is unacceptable, unless `why` is success. */
void pl_round_reject(struct pl_round *r, size_t i, pl_err why);
/* Likewise: records that the vault's refusal is as good as an answer. */
void pl_round_accept(struct pl_round *r, size_t i);
void pl_round_free(struct pl_round *r);
/* pl_hsm_exchange(), and `meanwhile` once the request is submitted. */
PL_CHECKED pl_err pl_hsm_exchange_with(struct pl_hsm *hsm, struct pl_exchange *x,
                                       struct pl_meanwhile meanwhile, struct pl_hsm_result **out);

static inline uint64_t pl_first_vaults(size_t n) { return n < 64 ? (UINT64_C(1) << n) - 1 : ~0ull; }
/* The time for one round of a call that has several. deadline_ms 0: that of the pl_hsm. */
unsigned pl_round_ms(const struct pl_hsm *hsm, unsigned deadline_ms);

#endif
