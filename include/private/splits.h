/* Creating a split secret, as the command and the SDK do. */
#ifndef PL_PRIVATE_SPLITS_H
#define PL_PRIVATE_SPLITS_H

#include "pleiad/pleiad.h"

/* pl_split_resume(), and then pl_split() unless that has completed an earlier split. In that case
 * *out is PL_RESUMED_DONE, and the order's secret was not stored. Threads and processes that name
 * one descriptor take turns, so none takes another's running split for an interrupted one.
 * DESCRIPTOR_BUSY if the turn does not come within the order's deadline. */
pl_err pl_split_in_turn(struct pl_app *app, const struct pl_split_order *order,
                        enum pl_resumed *out, struct pl_report *report);

#endif
