/* The other generations of a team's split secret whose descriptor is kept outside, such as a
 * disk's.
 *
 * Its user may read it, but may neither freeze nor delete the shares that a reshare leaves behind.
 * It records each generation instead (shares/tracking.h), and only then checks that the old shares
 * are unchanged and activates the new ones. A restriction is made first, and then reads the
 * records. So one of the two always notices the other. */
#ifndef PL_CLIENT_CUSTODY_GENERATIONS_H
#define PL_CLIENT_CUSTODY_GENERATIONS_H

#include "client/custody/custody.h"
#include "client/inventory/health.h"

/* After the holders have made a change that takes access away, with the outcome `so_far`: gives it
 * to the other generations, or freezes them. KEYS_SOME names one that it has not reached. Otherwise
 * it returns `so_far` with its detail. It adds a warning to *out if it cannot read the records. */
PL_CHECKED pl_err pl_generations_reach(struct pl_warning *out, struct pl_custody *c,
                                       enum pl_action_kind change, pl_err so_far);
/* STATE if the shares are known to be replaced, since they may have missed changes of policy. */
PL_CHECKED pl_err pl_generations_require_current(struct pl_custody *c);
/* STATE if the shares may be lost, and their deletion would take earlier ones along. */
PL_CHECKED pl_err pl_generations_require_removable(struct pl_custody *c);
/* Whether the vaults say that they have none of the former shares that this file names. */
bool pl_generation_is_absent(const struct pl_custody *c, const char *path);
/* Freezes the shares of one tracked item. KEYS_SOME names a vault that did not. */
PL_CHECKED pl_err pl_generation_freeze(struct pl_run *run, const struct pl_health_entry *e);
/* Deletes those that their application has frozen, and fails likewise. */
PL_CHECKED pl_err pl_generation_delete(struct pl_run *run, const struct pl_health_entry *e);
/* After a change that has succeeded. Once its vaults are lost, nothing shows that a tracked item
 * was deleted, so this stops tracking it if they all confirm that now. Advice goes to *out. */
void pl_generation_update_tracking(struct pl_warning *out, struct pl_custody *c,
                                   enum pl_hsm_change change);

/* unrecorded.c. KEYS_SOME if active shares without a record may be another generation of the key.
 * `knows_first`: those of generation 0 cannot be. */
PL_CHECKED pl_err pl_generations_require_recorded(const struct pl_custody *c,
                                                  const struct pl_health *h, bool knows_first);

#endif
