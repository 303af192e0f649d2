#include "tools/launch.h"
#include "tools/secret/secret.h"

int tool_secret_run(struct tool *t) { return tool_launch(t, "pleiad-secret", "pleiad-locksmith"); }
