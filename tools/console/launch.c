#include "tools/cli/launch.h"
#include "tools/console/command.h"

int tool_console_run(struct tool *t) { return tool_launch(t, "pleiad-console", "pleiad-console"); }
