/* Repeating a restriction of a handle's key; see client/holds/revocation.h. */
#ifndef PL_CLIENT_ADMIN_REVOCATION_H
#define PL_CLIENT_ADMIN_REVOCATION_H

#include "client/admin/admin.h"

/* Has the vaults of the set `vaults` count a restriction. A vault's failure goes into a->report,
 * and makes the result KEYS_SOME. Call it between pl_admin_enter() and pl_admin_leave(). */
PL_CHECKED pl_err pl_admin_revoke_approvals(struct pl_admin *a, uint64_t vaults,
                                            const struct pl_admin_options *o);
/* The same at the vaults that had deleted the key before a->report was made. */
PL_CHECKED pl_err pl_admin_revoke_if_deleted(struct pl_admin *a, const struct pl_admin_options *o);

#endif
