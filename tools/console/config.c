#include "tools/console/send.h"

#include <stdlib.h>

struct pl_inbox_config tool_console_config(const struct tool *t,
                                           char token_path[static PL_HSM_PATH_SIZE])
{
    const char *dir = tool_text(t, "dir") ? tool_text(t, "dir") : getenv("PLEIAD_HOME");
    const bool named = tool_takes(t, "console");
    const char *token = tool_text(t, named ? "console-token" : "to-token");
    snprintf(token_path, PL_HSM_PATH_SIZE, "%s/console/token", dir && *dir ? dir : ".pleiad");
    return (struct pl_inbox_config){.url = tool_text(t, named ? "console" : "to"),
                                    .token_file = token ? token : token_path,
                                    .ca_file = tool_text(t, named ? "console-ca" : "to-ca")};
}
