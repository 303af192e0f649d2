/* The commands of `pleiad team` that have files of their own. */
#ifndef PL_TOOLS_TEAM_COMMANDS_H
#define PL_TOOLS_TEAM_COMMANDS_H

#include "tools/team/team.h"

int tool_team_add_replies(struct tool *t);
int tool_team_agents(struct tool *t);
int tool_team_anchor(struct tool *t);
int tool_team_found(struct tool *t);
int tool_team_init(struct tool *t);
int tool_team_invite(struct tool *t);
int tool_team_join(struct tool *t);
int tool_team_resume(struct tool *t);
int tool_team_suspend(struct tool *t);
int tool_team_upgrade(struct tool *t);

#endif
