/* A team's keys are in its backups unless their policy says otherwise. To a vault, a policy without
 * lifecycle.recoverable forbids backups, so clients never leave that field to chance. */
#ifndef PL_CLIENT_VAULT_LIST_RECOVERABLE_H
#define PL_CLIENT_VAULT_LIST_RECOVERABLE_H

#include "base/base.h"

struct pl_roster;

/* Returns whether this policy, as pl_team_fill() writes it, omits the field although backups could
 * have its keys: the team has custodians, owns the keys alone, and may open their vaults. */
bool pl_policy_forgets_backups(const struct pl_roster *roster, struct pl_span policy);
/* Appends the policy with lifecycle.recoverable set to true. */
PL_CHECKED pl_err pl_policy_with_backups(struct pl_wr *out, struct pl_span policy);

#endif
