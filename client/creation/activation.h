/* What becomes of a threshold key whose creation was interrupted during its activation. */
#ifndef PL_CLIENT_CREATION_ACTIVATION_H
#define PL_CLIENT_CREATION_ACTIVATION_H

#include <stddef.h>

/* Members that are in none of the three counts have lapsed, or their vaults have left the team. */
struct pl_activation {
    size_t k, needed; /* members that give the key, and those that a creation must activate */
    size_t active;    /* members that are known to have been activated */
    size_t prepared;  /* those that say that they still await that */
    size_t silent;    /* those that have failed without a refusal, and so may be either */
    bool entitled;    /* the caller is one who may activate members of another's creation */
};

enum pl_activation_outcome {
    PL_ACTIVATION_UNCERTAIN = 0,
    PL_ACTIVATION_LAPSED,
    PL_ACTIVATION_AWAITS_REPAIR,
    PL_ACTIVATION_COMPLETE,
};

/* A key gets its name only once fewer than k members can still be prepared, since those miss every
 * change, and could serve together if somebody activated them later. A caller who could never
 * activate prepared members does not wait for them to lapse before it gives up an unusable key. */
static inline enum pl_activation_outcome pl_activation_outcome(struct pl_activation a)
{
    const size_t uncertain = a.silent + (a.entitled ? a.prepared : 0);
    if (a.active >= a.needed)
        return PL_ACTIVATION_COMPLETE;
    if (a.active < a.k)
        return a.active + uncertain < a.k ? PL_ACTIVATION_LAPSED : PL_ACTIVATION_UNCERTAIN;
    if (!a.entitled)
        return PL_ACTIVATION_AWAITS_REPAIR;
    return uncertain < a.k ? PL_ACTIVATION_COMPLETE : PL_ACTIVATION_UNCERTAIN;
}

#endif
