/* Questions about the text of a policy. */
#ifndef PL_PRIVATE_RIGHTS_H
#define PL_PRIVATE_RIGHTS_H

#include "pleiad/key.h"

enum { PL_CAVEAT_BYTES = 512 };
struct pl_admin;
/* Whether the planned policy adds approvals to a use of a threshold key whose size lets a caller
 * spend one more than once. If so, `out` has the line of pl_hsm_key_caveat(). Contacts no vault. */
bool pl_admin_plan_caveat(char out[static PL_CAVEAT_BYTES], const struct pl_admin *admin);

struct pl_approval;
/* Whether pl_approval_missing() cannot tell, because the key is a team's, and pl_team_check() has
 * not supplied that team's members and quorum. */
bool pl_approval_is_uncounted(const struct pl_approval *request);

#endif
