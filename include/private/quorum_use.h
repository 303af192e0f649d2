/* A use of a key that the vaults allow only with the approval of the team's quorum. */
#ifndef PL_PRIVATE_QUORUM_USE_H
#define PL_PRIVATE_QUORUM_USE_H

#include "pleiad/sdk.h"

/* Runs the call if the quorum has approved the caller's waiting request for it, and removes that
 * request. Otherwise it leaves a request in the team's records, and fails with TEAM_ROLE and a
 * detail that says who must do what. Approvers are shown the `reason` of the call's options, which
 * must not be NULL. The key's pl_hsm must be that of a member's folder. Blocks. */
[[nodiscard]] pl_err pl_use_with_quorum(struct pl_hsm_result **out, struct pl_hsm_key *key,
                                        const struct pl_hsm_call *call);

#endif
