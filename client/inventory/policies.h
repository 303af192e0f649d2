/* The texts of the policies that an inventory's copies have. Holdings show only their digests. */
#ifndef PL_CLIENT_INVENTORY_POLICIES_H
#define PL_CLIENT_INVENTORY_POLICIES_H

#include "client/inventory/health.h"

/* A current copy that shows the digest of its policy, or NULL. */
const struct pl_copy_health *pl_entry_described_copy(const struct pl_health_entry *e);
/* Loads a text, unless it lacks this common digest. POLICY_VERSION. */
PL_CHECKED pl_err pl_policy_load_matching(struct pl_policy **out, const struct pl_health *h,
                                          struct pl_span text, const uint8_t wanted[static 32]);
/* Asks the copy's vault for its policy. POLICY_VERSION if that is not the one that it has listed.
 */
PL_CHECKED pl_err pl_copy_read_policy(struct pl_policy **out, const struct pl_health *h,
                                      const struct pl_copy_health *c);
/* The policy of a described copy, which lives as long as the report. NULL if it cannot be read. The
 * folder keeps each text, so a vault is asked only the first time that any item has a policy. */
const struct pl_policy *pl_copy_policy(struct pl_health *h, const struct pl_copy_health *c);
void pl_known_policies_free(struct pl_known_policy *all);

#endif
