/* A restriction that changes nothing is still a decision. A DELETE of this route has a vault count
 * it, which voids the earlier approvals of a widening, an unfreeze or a restore. */
#ifndef PL_CLIENT_HOLDS_REVOCATION_H
#define PL_CLIENT_HOLDS_REVOCATION_H

#include "base/base.h"

#define PL_APPROVALS_ROUTE "/approvals"

/* A vault of release 0.6.0 lacks the route, and must not fail commands during its update. */
static inline bool pl_revocation_has_failed(pl_err e)
{
    return e && e != PL_OK && pl_err_code(e) != PL_E_NO_ROUTE;
}

#endif
