/* A team's record of each generation of a split secret whose descriptor is kept outside its
 * folders. Whoever splits the secret writes it before any share is activated. */
#ifndef PL_CLIENT_SHARES_TRACKING_H
#define PL_CLIENT_SHARES_TRACKING_H

#include "client/records/kinds/tracked.h"
#include "private/inventory.h"

struct pl_tracking {
    struct pl_hsm *hsm; /* NULL: nothing is recorded */
    char label[PL_TRACKED_LABEL_MAX + 1];
    struct pl_split_history history;
};

/* For a reshare of these shares. An application also records those if they have no record yet, and
 * a creator continues only what is tracked. */
PL_CHECKED pl_err pl_tracking_continue(struct pl_tracking *out, struct pl_hsm *hsm,
                                       struct pl_span present);
/* Gives the record of a new split this stage. A finished split and an abandoned reshare stay as
 * they are. */
PL_CHECKED pl_err pl_tracking_record(const struct pl_tracking *t, struct pl_span descriptor,
                                     enum pl_split_stage stage);
/* The same for the descriptor in a file. */
PL_CHECKED pl_err pl_tracking_record_file(const struct pl_tracking *t, const char *path,
                                          enum pl_split_stage stage);
/* For a descriptor whose copies are all deleted: removes its record, if it has one. */
PL_CHECKED pl_err pl_tracking_end(struct pl_hsm *hsm, struct pl_span descriptor);
/* Whether the vaults say that it has none. */
bool pl_tracking_is_absent(struct pl_hsm *hsm, struct pl_span descriptor);
/* Records how an application's resumed first split has ended; a reshare records its own stages.
 * After a failure, the record goes on saying that the split is unfinished. */
void pl_tracking_settle(struct pl_app *app, const struct pl_split_order *order,
                        struct pl_span descriptor, enum pl_split_stage stage);

#endif
