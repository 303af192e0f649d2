/* Creating a split secret, as the command and the SDK do. Threads and processes that name one
 * descriptor take turns, so none takes another's running split for an interrupted one. */
#ifndef PL_PRIVATE_SPLITS_H
#define PL_PRIVATE_SPLITS_H

#include "private/app.h"
#include "private/key.h"

struct pl_split_turn {
    bool is_taken, follows_kill;
    int fd;
    char lock[PL_HSM_PATH_SIZE];
};
/* Waits for the turn, so the caller should hold no lock that others need. End a zeroed *out in any
 * case. DESCRIPTOR_BUSY after `patience_ms`; 0 is the default deadline of a split. */
pl_err pl_split_turn_take(struct pl_split_turn *out, const char *descriptor, unsigned patience_ms);
void pl_split_turn_end(struct pl_split_turn *turn);

/* pl_split_resume(), and then pl_split() unless that has completed an earlier split. In that case
 * *out is PL_RESUMED_DONE, and the order's secret was not stored. With `unlinkable`, no vault is
 * told the other shares, k or n, and a completed split that lacks this property is FILE_EXISTS. */
pl_err pl_split_in_turn(struct pl_app *app, const struct pl_split_order *order, bool unlinkable,
                        const struct pl_split_turn *turn, enum pl_resumed *out,
                        struct pl_report *report);

#endif
