/* Compares the keys of each application with its template, its list and its retired builds. A key
 * that was created under an older template lacks the later builds. */
#ifndef PL_CLIENT_INVENTORY_BUILDS_H
#define PL_CLIENT_INVENTORY_BUILDS_H

#include "client/inventory/health.h"

/* Takes each newer value of a record. Returns whether it is a template's or a retirement's memo. */
bool pl_builds_take(struct pl_health *h, const struct pl_value *v);
bool pl_builds_knows_retired(const struct pl_health *h, const char *build);
/* Reads each distinct policy of the items once, unless the team has never changed a build. It also
 * names the builds that holds have retired. */
void pl_builds_warn(struct pl_health *h);
/* Asks the copy's vault for its policy. POLICY_VERSION if that is not the one that it has listed.
 */
PL_CHECKED pl_err pl_copy_read_policy(struct pl_policy **out, const struct pl_health *h,
                                      const struct pl_copy_health *c);

#endif
