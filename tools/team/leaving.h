/* What precedes a signed roster that removes vaults, so that their history is not lost unnoticed.
 */
#ifndef PL_TOOLS_TEAM_LEAVING_H
#define PL_TOOLS_TEAM_LEAVING_H

#include "tools/team/team.h"

/* The roster that the request proposes; empty if it is about a key. */
struct pl_span tool_next_roster(const struct pl_approval *request);
/* Whether that roster drops the vault with this hex id, without declaring it lost. */
bool tool_roster_removes(struct pl_span next, const char *vault_id);
/* If the team has an audit archive, waits until that has the entries of each vault that leaves and
 * still serves. Returns -1, or the exit code of an error that it has reported. */
int tool_await_archive(struct tool *t, const struct tool_team *team,
                       const struct pl_approval *request);
/* Records the vaults that leave without a successor, which later rosters would not show. */
void tool_record_leaving(const struct tool *t, const struct tool_team *team,
                         const struct pl_approval *request);

#endif
