/* The part of a data owner's template that depends on the team's vaults. */
#ifndef PL_TOOLS_POLICY_DATA_OWNER_H
#define PL_TOOLS_POLICY_DATA_OWNER_H

#include "private/team.h"
#include "tools/tool.h"

/* Appends `vault_profiles` and `lifecycle`: for sealed vaults if enough of them are listed, and
 * otherwise for unlockable ones. Returns -1, or the exit code of an error that it has reported. */
int tool_put_owned_placement(const struct tool *t, struct pl_wr *out, const struct pl_team *team);

#endif
