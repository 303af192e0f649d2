/* What becomes of a threshold key whose creation was interrupted during its activation. */
#ifndef PL_CLIENT_KEYS_ACTIVATION_H
#define PL_CLIENT_KEYS_ACTIVATION_H

#include <stdbool.h>
#include <stddef.h>

struct pl_activation {
    size_t k, needed; /* members that give the key, and those that a creation must activate */
    size_t active;    /* members that are known to have been activated */
    bool uncertain;   /* one of the others has failed without a refusal */
    bool entitled;    /* the caller may activate any member, so those that refuse have lapsed */
};

enum pl_activation_outcome {
    PL_ACTIVATION_FAILED = 0, /* the error says whether the key has lapsed */
    PL_ACTIVATION_AWAITS_REPAIR,
    PL_ACTIVATION_COMPLETE,
};

/* A key gets its name only once fewer than k members can still be prepared, since those miss every
 * change, and could serve together if somebody activated them later. */
static inline enum pl_activation_outcome pl_activation_outcome(struct pl_activation a)
{
    if (a.active >= a.needed)
        return PL_ACTIVATION_COMPLETE;
    if (a.uncertain || a.active < a.k)
        return PL_ACTIVATION_FAILED;
    return a.entitled ? PL_ACTIVATION_COMPLETE : PL_ACTIVATION_AWAITS_REPAIR;
}

#endif
