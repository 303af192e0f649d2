/* libpleiad: moving keys between vaults. The conventions of pleiad/key.h apply. */
#ifndef PLEIAD_CUSTODY_H
#define PLEIAD_CUSTODY_H

#include "key.h"

#ifdef __cplusplus
extern "C" {
#endif

enum pl_handed_over {
    PL_HANDED_OVER_ABSENT = 0, /* neither vault holds the key; nothing was done */
    PL_HANDED_OVER_ALREADY,    /* the descriptor names the target and not the source */
    PL_HANDED_OVER_MOVED,
};

/* Moves a typed key, or one share of a split key, from one vault to another, and rewrites its
 * descriptor. `from` and `to` are vault ids in hex, or their first 8 or more digits; `to` must be
 * one of the places of `hsm`. The caller must be the owner, and the target must satisfy the anchor
 * and one of the key's vault profiles. The source keeps a frozen copy.
 *
 * DESCRIPTOR.hand-over is the journal: after an interruption, the same call finishes the move.
 * Keys that are bound to something, such as a disk, are refused with ANCHOR_BOUND. */
PL_API_CHECKED pl_err pl_hsm_hand_over(enum pl_handed_over *out, struct pl_hsm *hsm,
                                       const char *name_or_path, const char *from, const char *to);

#ifdef __cplusplus
}
#endif

#endif
