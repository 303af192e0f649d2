/* Numbered holds (policy/holds/numbered.h) in the library. Vaults make them. Backups store them, a
 * restore copies those into the leader's folder, and its review judges restored copies by them. */
#ifndef PL_CLIENT_HOLDS_NUMBERED_H
#define PL_CLIENT_HOLDS_NUMBERED_H

#include "client/holds/holds.h"
#include "platform/failure.h"
#include "policy/holds/numbered.h"

#define PL_NUMBERED_FILE PL_HOLDS_DIRECTORY "/numbered"

/* Whether the team's vaults keep such holds. False if the roster's annex cannot be found. */
bool pl_hsm_numbers_holds(struct pl_hsm *hsm);

/* For each tag and subject, the hold with the highest number among those that were added. */
struct pl_numbered_set {
    struct pl_numbered *at;
    size_t n;
};
void pl_numbered_set_free(struct pl_numbered_set *set);
/* NULL if there is none. */
const struct pl_numbered *pl_numbered_set_find(const struct pl_numbered_set *set,
                                               const uint8_t tag[static PL_HANDLE_BYTES],
                                               enum pl_numbered_subject subject);
/* Adds the holds of the team's vaults. Unless `out_unread` is NULL, it gets the id of each vault
 * that has not given all of them. */
PL_CHECKED pl_err pl_numbered_set_fetch(struct pl_numbered_set *set, struct pl_wr *out_unread,
                                        struct pl_hsm *hsm);
/* Adds those of a folder or a backup, if it has any. BACKUP_DAMAGED. */
PL_CHECKED pl_err pl_numbered_set_read(struct pl_numbered_set *set, const char *folder);
/* Sets *out to the contents of PL_NUMBERED_FILE. Free it in any case. */
PL_CHECKED pl_err pl_numbered_set_write(struct pl_wr *out, const struct pl_numbered_set *set);
/* Stores them in a folder. */
PL_CHECKED pl_err pl_numbered_set_keep(const struct pl_numbered_set *set, const char *folder);

/* Freezes a restored copy, even if it is frozen, so that the confirmation does not unfreeze it.
 * `freeze` names the later policy and minimum version that the copy lacks, or is NULL. The vault
 * makes holds of those. */
PL_CHECKED pl_err pl_review_freeze(struct pl_hsm *hsm, const struct pl_replica *copy,
                                   const struct pl_api_operation *freeze);
/* One vault's failure must not keep an item's other copies from being frozen, so a review calls
 * this after each vault and goes on. `kept` starts with PL_OK. It prefers a failure that may pass,
 * because the review is then repeated. */
void pl_review_keep_failure(struct pl_failure *kept, pl_err e);

#endif
