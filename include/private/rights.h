/* Questions about the text of a policy. */
#ifndef PL_PRIVATE_RIGHTS_H
#define PL_PRIVATE_RIGHTS_H

#include "private/key.h"

enum { PL_CAVEAT_BYTES = 512 };
struct pl_admin;

/* Those of a list of operations, as in struct pl_access_spec, that the key's type cannot do and a
 * plan therefore leaves out. The result has their PL_OP_BIT(). Contacts no vault. */
uint64_t pl_admin_unfit_operations(struct pl_admin *admin, const char *list);

struct pl_approval;
/* Whether pl_approval_missing() cannot tell, because the key is a team's, and pl_team_check() has
 * not supplied that team's members and quorum. */
bool pl_approval_is_uncounted(const struct pl_approval *request);

#endif
