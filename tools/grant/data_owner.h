/* The commands for a data owner's key. Each function returns an exit code. */
#ifndef PL_TOOLS_GRANT_DATA_OWNER_H
#define PL_TOOLS_GRANT_DATA_OWNER_H

#include "tools/cli/data_grant.h"
#include "tools/use/use.h"

/* `grant issue`, `grant show` and `key create`, for such a template or grant. */
int tool_data_grant_issue(struct tool *t, struct pl_bytes template);
int tool_data_grant_show(struct tool *t, struct pl_bytes document);
int tool_owned_key_create(struct tool *t, struct tool_use *u, const struct pl_hsm_key_spec *spec);

int tool_grant_amend(struct tool *t);
int tool_grant_apply(struct tool *t);
extern const struct tool_opt tool_grant_amend_opts[], tool_grant_apply_opts[];

#define TOOL_DATA_OWNER_KEY_OPT                                                                    \
    {                                                                                              \
        .name = "identity", .arg = TOOL_FILE, .meta = "KEY",                                       \
        .help = "the data owner's key: a file, ssh-agent:FILE.pub or a pkcs11: URI (default: the " \
                "folder's)"                                                                        \
    }
#define TOOL_DATA_OWNER_DETAILS_OPT \
    {.name = "details", .arg = TOOL_FLAG, .help = "also show a data owner the measurements and the changes of the policy"}

#endif
