/* Questions about the text of a policy. */
#ifndef PL_PRIVATE_RIGHTS_H
#define PL_PRIVATE_RIGHTS_H

#include "pleiad/key.h"

/* Whether a rule allows somebody this operation, such as "sign", and no unconditional denial
 * overrides that. It is false if the policy cannot be loaded. */
bool pl_policy_allows_somebody(struct pl_bytes policy, const char *op);

#endif
