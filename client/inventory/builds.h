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
/* The unchecked text that the team's records have for this digest of an approved policy, if any. */
struct pl_span pl_builds_template(const struct pl_health *h, const uint8_t digest[static 32]);

#endif
