/* What the signers of a restore know beyond its requests. Functions that return int give -1 to go
 * on, or else the exit code of an error that they have reported. */
#ifndef PL_TOOLS_TEAM_RESTORE_H
#define PL_TOOLS_TEAM_RESTORE_H

#include "private/restore.h"
#include "tools/team/team.h"

/* Whether the request confirms a restore, of a whole backup or of listed copies. */
bool tool_confirms_restore(const struct pl_approval *request);
/* If the request's roster awaits a restore, names the keys that the command's folder has as frozen,
 * since no vault can be told of them yet. */
void tool_warn_of_freezes(const struct tool *t, const struct pl_approval *request);
/* That, for a signer. If the request confirms a restore, it keeps those keys frozen or refuses, and
 * prints the losses that the report omits. */
int tool_review_as_signer(struct tool *t, const struct pl_approval *request);
/* Keeps frozen those items of a listed restore that have a later restriction, and prints what comes
 * back. `out` gets as much of that as a request's reason has room for. */
enum { TOOL_RETURNING_SIZE = 320 };
int tool_review_listed(char out[static TOOL_RETURNING_SIZE], struct tool *t, struct pl_hsm *hsm);
/* The comparison with a loss report, for each folder that has a key of --sign-with. `report` is a
 * loss report. */
int tool_review_for_cosigners(struct tool *t, const struct tool_team *team, const char *report);
/* Once the wait has begun: gives the new vaults the freezes of the team's folder and of each one
 * that has a cosigner's key, and names those that are left. */
void tool_pass_on_freezes(const struct tool *t, const struct tool_team *team);

#endif
