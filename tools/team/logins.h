/* What `pleiad team` does with logins documents. */
#ifndef PL_TOOLS_TEAM_LOGINS_H
#define PL_TOOLS_TEAM_LOGINS_H

#include "tools/team/team.h"

/* These change the draft, and return -1 to go on. */
int tool_logins_add(struct tool *t, struct tool_team *team, const char *name);
int tool_logins_remove(struct tool *t, struct tool_team *team, const char *name);

/* These return an exit code. */
int tool_logins_show(struct tool *t, const struct tool_team *team);
int tool_logins_secret_id(struct tool *t);

#endif
