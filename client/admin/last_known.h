/* Saving a customer's changes for a recovery; see client/customers/last_known.h. Both functions
 * take the result of the change, and return it unless the change has succeeded and cannot be saved.
 * They do nothing for any other owner. */
#ifndef PL_CLIENT_ADMIN_LAST_KNOWN_H
#define PL_CLIENT_ADMIN_LAST_KNOWN_H

#include "client/admin/admin.h"

/* After the plan in a->update has been applied. */
PL_CHECKED pl_err pl_admin_save_policy(const struct pl_admin *a, pl_err result);
PL_CHECKED pl_err pl_admin_save_state(const struct pl_admin *a, enum pl_hsm_change change,
                                      pl_err result);

#endif
