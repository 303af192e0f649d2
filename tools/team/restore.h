/* What the signers of a restore know beyond its requests. Functions that return int give -1 to go
 * on, or else the exit code of an error that they have reported. */
#ifndef PL_TOOLS_TEAM_RESTORE_H
#define PL_TOOLS_TEAM_RESTORE_H

#include "pleiad/restore.h"
#include "tools/team/team.h"

/* If the request's roster awaits a restore, names the keys that the command's folder has as frozen,
 * since no vault can be told of them yet. */
void tool_warn_of_freezes(const struct tool *t, const struct pl_approval *request);
/* That, for a signer. If the request confirms a restore, it keeps those keys frozen or refuses, and
 * prints the losses that the report omits. */
int tool_review_as_signer(struct tool *t, const struct pl_approval *request);
/* The latter, for each folder that has a key of --sign-with. `report` is a loss report. */
int tool_review_for_cosigners(struct tool *t, const struct tool_team *team, const char *report);
/* Once the wait has begun: gives the new vaults the freezes of the team's folder and of each one
 * that has a cosigner's key, and names those that are left. */
void tool_pass_on_freezes(const struct tool *t, const struct tool_team *team);

#endif
