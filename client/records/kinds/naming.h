/* Who gets a name when an item comes back, or when a new value takes an old one's place. Only a
 * live item keeps a name from another. The loser is tracked as NAME.deleted-ID, or gets a memo. */
#ifndef PL_CLIENT_RECORDS_KINDS_NAMING_H
#define PL_CLIENT_RECORDS_KINDS_NAMING_H

#include "client/records/sync/bundle.h"
#include "client/records/sync/sync.h"

/* Whether `holder`, the descriptor in this record, keeps the name. It may be empty. It keeps the
 * name unless most of its vaults say that it is deleted or gone, and none says otherwise. */
bool pl_name_is_kept(const struct pl_sync *record, struct pl_span holder);

/* For the files of earlier shares that get a name back: lists the later shares that are left as
 * former ones, so that restrictions reach them and a repair ends them. */
PL_CHECKED pl_err pl_name_retire_holder(struct pl_bundle *files, struct pl_crypto *c,
                                        struct pl_span holder);

struct pl_claimant {
    struct pl_span descriptor;
    const struct pl_bundle *files; /* the agent's files are taken from these */
    const uint8_t *maker;          /* of its record, so that agents can manage the key again */
    bool outlasts_holder; /* the name has later shares of the same secret, which are lost */
};
/* Gives the claimant the name in its descriptor, and ends its tracking. If the record has this key
 * already, it stops asking for the key's deletion. NAME_TAKEN if another key keeps the name; the
 * claimant is then tracked. */
PL_CHECKED pl_err pl_name_give(struct pl_hsm *hsm, const struct pl_claimant *claimant);
/* The same for a key that was restored, with the files of its memo. Without one, it does nothing.
 */
PL_CHECKED pl_err pl_name_give_back(bool *out_named, struct pl_hsm *hsm, struct pl_span descriptor);

#endif
