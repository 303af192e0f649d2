/* Who can replace a lost share of an unlinkable secret. They must read the secret and write its
 * record, which only its maker and the administrators may do. */
#ifndef PL_CLIENT_SHARES_RESHARER_H
#define PL_CLIENT_SHARES_RESHARER_H

#include "policy/team/roster.h"

#define PL_NO_RESHARER_REMEDY                                                                      \
    "have the quorum run `pleiad key allow --key NAME --to ADMIN --op export`, and that "          \
    "administrator then runs `pleiad repair --all`"

/* Returns the maker's name if the policy lets them export, or else that of an administrator whom it
 * does, or NULL. The name is borrowed from the roster. */
const char *pl_find_resharer(const struct pl_policy *p, const struct pl_roster *roster,
                             const char *maker);

#endif
