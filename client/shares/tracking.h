/* Tracking an item whose descriptor is kept outside its owner's folders, when it is created and
 * when it moves. In a team, whoever splits a secret writes the record of that generation before any
 * share is activated. A sole owner's folder gets a file once the item is complete. */
#ifndef PL_CLIENT_SHARES_TRACKING_H
#define PL_CLIENT_SHARES_TRACKING_H

#include "client/records/kinds/tracked.h"
#include "private/inventory.h"

struct pl_tracking {
    struct pl_hsm *hsm; /* NULL: nothing is recorded in a team */
    const char *folder; /* a sole owner's; NULL: nothing is recorded there */
    char label[PL_TRACKED_LABEL_MAX + 1];
    struct pl_split_history history;
};

/* For a reshare of these shares. An application also records those if they have no record yet, and
 * a creator or sole owner continues only what is tracked. */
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
/* Records how a resumed first split has ended; a reshare records its own stages.
 * After a failure, the record goes on saying that the split is unfinished. */
void pl_tracking_settle(struct pl_app *app, const struct pl_split_order *order,
                        struct pl_span descriptor, enum pl_split_stage stage);

/* Refuses a new typed key without a named record, before its activation, if the caller of a team
 * could not track it. `policy` is the key's, by which an application may write a record. */
PL_CHECKED pl_err pl_tracking_require_right(struct pl_hsm *hsm, struct pl_span policy);
/* Tracks such a key, before its descriptor becomes usable at `path`. It does nothing for a named
 * key of a sole owner, or for a caller who has nowhere to track it. `policy` may be empty. */
PL_CHECKED pl_err pl_tracking_add_key(struct pl_hsm *hsm, const char *path,
                                      struct pl_span descriptor, struct pl_span policy);
/* Gives a tracked item the descriptor that names its new vaults. It does nothing if the item is not
 * tracked, or if the caller may not write its record. */
PL_CHECKED pl_err pl_tracking_update(struct pl_hsm *hsm, struct pl_span descriptor);

#endif
