/* The descriptors of retired copies: keys/NAME.key.retired-ID for shares that a reshare has
 * replaced, and keys/NAME.key.removed-ID for a replica that was moved or replaced. */
#ifndef PL_TOOLS_CLI_RETIRED_H
#define PL_TOOLS_CLI_RETIRED_H

#include "tools/tool.h"

struct tool_retired {
    struct tool_retired_file {
        char *key, *path; /* `key` is the name of their key */
    } *file;
    size_t n;
};

/* Lists those of the command's folder, which need not exist. Free a zeroed *out in any case. */
PL_CHECKED pl_err tool_retired_list(struct tool_retired *out, const struct tool *t);
void tool_retired_free(struct tool_retired *list); /* leaves an empty list */

#endif
