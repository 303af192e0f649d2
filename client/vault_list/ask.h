/* The same request to several vaults at once. */
#ifndef PL_CLIENT_VAULT_LIST_ASK_H
#define PL_CLIENT_VAULT_LIST_ASK_H

#include "client/hsm/engine.h"
#include "client/vault_list/list.h"

struct pl_broadcast {
    const char *method, *path;
    struct pl_span body;
    const struct pl_anchor *anchor; /* NULL: any vault whose evidence verifies */
    struct pl_place place[PL_VAULTS_MAX];
    size_t places;
    size_t enough;        /* the call ends after this many good answers; 0: all */
    bool inspects;        /* without an anchor: connects PL_AS_INSPECTOR */
    bool redial;          /* wait for vaults that refuse the connection, while they are needed */
    unsigned deadline_ms; /* 0: 5000 */
    /* When a list is requested: the anchor that it is for, and the highest rank that is known. A
     * newer list ends the call, and the caller frees it. */
    const struct pl_anchor *owner;
    uint64_t rank;
    char known[PL_ROSTER_TAG_SIZE]; /* a vault with this roster does not send it; may be empty */
    struct pl_vault_list *newer;
    const uint8_t *shunned; /* the digest of a roster that is not taken; may be NULL */
    size_t same;            /* the vaults that have the anchor's newest roster */

    struct pl_wr *answer; /* receives the body from a single vault; may be NULL */

    struct pl_report report; /* the outcome at each vault */
    struct pl_app *app;
    struct pl_replica vault[PL_VAULTS_MAX];
};

/* A zeroed request, or NULL. */
struct pl_broadcast *pl_broadcast_new(void);
void pl_broadcast_free(struct pl_broadcast **b);
/* Errors of single vaults are only in the report. */
PL_CHECKED pl_err pl_broadcast_run(struct pl_broadcast *b, struct pl_app *app);

#endif
