/* `pleiad move` needs the agent's readers of Vault's JSON, so it runs in pleiad-agent (run.c). */
#ifndef PL_TOOLS_MOVE_COMMAND_H
#define PL_TOOLS_MOVE_COMMAND_H

#include "tools/tool.h"

extern const struct tool_cmd tool_move[];
int tool_move_run(struct tool *t);

#endif
