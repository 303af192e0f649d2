/* pleiad team upgrade: gives the roster of an earlier release its annex. */
#include "tools/constellation/constellation.h"
#include "tools/custodian/custodian.h"
#include "tools/team/commands.h"

static int propose(struct tool *t, struct tool_team *team)
{
    const pl_err e = pl_team_change(team->team, &PL_TEAM_CHANGE(.upgrade = true));
    if (e != PL_OK)
        return tool_use_fail(t, "upgrade", e);
    const int code = tool_team_commit(t, team);
    if (code < 0)
        parts_await(team);
    return code;
}

int tool_team_upgrade(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    if (tool_text(t, "to") && tool_text(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    if (pl_team_about(team.team)->upgraded)
        tool_note(t, "the team is upgraded already");
    else
        code = propose(t, &team);
    if (code >= 0)
        return code;
    tool_custodians_warn(t, team.team);
    return tool_team_print(t, &team, false);
}
