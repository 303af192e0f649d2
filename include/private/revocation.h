/* Decisions that change no key, but void the approvals that would widen, unfreeze or restore it. */
#ifndef PL_PRIVATE_REVOCATION_H
#define PL_PRIVATE_REVOCATION_H

#include "private/admin.h"
#include "private/requests.h"

/* For a key that pl_admin_status() has just found deleted at all its vaults. KEYS_SOME, with the
 * causes in the handle's report. */
pl_err pl_admin_repeat_deletion(struct pl_admin *admin, const struct pl_admin_options *options);
/* For a request that is declined or withdrawn. *out_is_void is false if a copy of some part stays
 * valid: because that part undoes no restriction, or a vault is silent or refuses this caller. */
pl_err pl_waiting_revoke(bool *out_is_void, struct pl_waiting *w, struct pl_hsm *hsm,
                         const struct pl_team *team);

#endif
