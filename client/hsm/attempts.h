/* The one rule for trying again. A blocking call that has several steps is written as:
 *
 *     struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
 *     pl_attempts_begin(&attempts, deadline_ms);
 *     do
 *         e = survey_and_act(...);
 *     while (pl_try_again(&attempts, hsm, &e));
 *
 * Whatever must happen only once, such as a version's number or an idempotency key, is fixed
 * outside the loop. A single request is repeated by the engine instead; see route.h. */
#ifndef PL_CLIENT_HSM_ATTEMPTS_H
#define PL_CLIENT_HSM_ATTEMPTS_H

#include "client/hsm/quorum.h"
#include "platform/retry.h"

struct pl_attempts {
    struct pl_attempts *outer; /* the thread's enclosing loop, whose deadline applies too */
    int64_t start_ms;          /* of the first attempt */
    int64_t began_ms;          /* of the present one */
    int64_t followed_ms;       /* the last change of the roster since the first; 0: none */
    unsigned deadline_ms;      /* 0: that of the pl_hsm */
    unsigned failed;           /* attempts */
    bool never_waits;          /* only a newer roster leads to another attempt */
    bool is_last;              /* see pl_attempts_commit() */
    struct pl_retry pauses;
    struct pl_meanwhile let_go; /* runs before each pause, to release what others wait for */
    struct pl_hsm *borrowed;    /* for pl_app_try_again(); NULL until an attempt fails */
};

void pl_attempts_begin(struct pl_attempts *a, unsigned deadline_ms);
void pl_attempts_end(struct pl_attempts *a);
/* Keeps the enclosing loops from repeating their present attempt, because it has done something
 * that only `a` can continue. */
void pl_attempts_commit(struct pl_attempts *a);

/* Returns whether to make another attempt after *e, having read the roster again and paused.
 * Otherwise the thread's failure is as it was, and *e has the outlook to report. */
bool pl_try_again(struct pl_attempts *a, struct pl_hsm *hsm, pl_err *e);
/* The same for a function that has only an app. *anchor becomes the newest one, which is valid
 * until pl_attempts_end(). */
bool pl_app_try_again(struct pl_attempts *a, struct pl_app *app, const struct pl_anchor **anchor,
                      pl_err *e);

#endif
