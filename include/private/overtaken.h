/* For the signer of a request about a team's key that is in a file or in the console's inbox. */
#ifndef PL_PRIVATE_OVERTAKEN_H
#define PL_PRIVATE_OVERTAKEN_H

#include "private/approval.h"

/* Whether it unfreezes or restores a key, sets its minimum version or widens its policy. */
bool pl_approval_undoes_restriction(const struct pl_approval *a);
/* After pl_approval_resolve_key(): CHANGE_OVERTAKEN if the request would undo a freeze, a deletion,
 * a policy or a minimum version that is later than its date. The detail names that, and who made
 * it. It succeeds if the key is not known, or if its vaults do not show the caller its log. */
pl_err pl_approval_check_overtaken(const struct pl_approval *request, struct pl_hsm *hsm);

#endif
