/* A round that ends as soon as the caller has heard enough. Unlike those of round.h, its other
 * requests are not cancelled: a slow vault still gets each write, and keeps its connection. */
#ifndef PL_CLIENT_HSM_QUORUM_H
#define PL_CLIENT_HSM_QUORUM_H

#include "client/hsm/hsm.h"

/* Work for the caller's thread while a round's requests are under way. It may contact vaults. */
struct pl_meanwhile {
    void (*run)(void *arg); /* NULL: there is none */
    void *arg;
};

/* How long to wait for the missing answers. "Briefly" is about as long again as the round took. */
enum pl_patience { PL_WAIT_FULLY = 0, PL_WAIT_BRIEFLY, PL_WAIT_NO_LONGER };

/* What frequent rounds learn from each other. Zero it at first; threads may share it. */
struct pl_quorum_hint {
    _Atomic uint64_t first; /* the vaults whose answers ended the last round that asked all */
    _Atomic int64_t took_ms, at_ms;
};

/* Bit i of `vaults` selects replica[i] and body[i]. Each request is a POST that may be repeated. */
struct pl_quorum_round {
    const struct pl_replica *replica;
    uint64_t vaults;
    const char *path;   /* a constant */
    struct pl_wr *body; /* the round takes them over */
    unsigned deadline_ms;
    bool skips_down; /* a vault that is known to be down fails at once */
    /* `heard` ends no round with fewer answers, so these wake the caller only once. */
    size_t fewest;
    /* For requests that change nothing; may be NULL. While rounds are frequent, they ask the vaults
     * that were first, and the others only if those are slow or do not suffice. */
    struct pl_quorum_hint *hint;
    struct pl_meanwhile meanwhile;
    /* Runs in the caller's thread, and takes the answer over. */
    enum pl_patience (*heard)(void *arg, size_t i, struct pl_hsm_result *answer);
    void *arg;
};

/* The failure of a vault is no error. Do not hold the pl_hsm's lock. */
PL_CHECKED pl_err pl_quorum_round_run(const struct pl_quorum_round *r, struct pl_hsm *hsm);

#endif
