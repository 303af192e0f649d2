#include "tools/agent/command.h"
#include "tools/cli/launch.h"
#include "tools/move/command.h"

int tool_agent_run(struct tool *t) { return tool_launch(t, "pleiad-agent", "pleiad-agent"); }

int tool_kv_run(struct tool *t) { return tool_launch(t, "pleiad-agent", "pleiad-agent"); }

int tool_move_run(struct tool *t) { return tool_launch(t, "pleiad-agent", "pleiad-agent"); }
