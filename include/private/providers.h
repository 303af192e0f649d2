/* The signers' check that a change of vaults exposes no split secret or threshold key to a cloud
 * provider. */
#ifndef PL_PRIVATE_PROVIDERS_H
#define PL_PRIVATE_PROVIDERS_H

#include "private/approval.h"

/* Whether the request is a roster with a new successor that may be at a provider. */
bool pl_approval_concerns_providers(const struct pl_approval *a);
/* Asks the vaults of such a roster where they are, and blocks meanwhile. `hsm` is a member's.
 * APPROVAL_REFUSED if a provider that has fewer than k shares of a secret could then get k. A vault
 * that cannot be verified counts for each provider. Any other error means that the
 * secrets could not be checked. */
[[nodiscard]] pl_err pl_approval_check_providers(const struct pl_approval *a, struct pl_hsm *hsm);

#endif
