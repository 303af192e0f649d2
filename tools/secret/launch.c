/* What `pleiad` has in place of the rest of this folder. */
#include "tools/cli/launch.h"
#include "tools/custodian/custodian.h"
#include "tools/secret/secret.h"

int tool_secret_run(struct tool *t) { return tool_launch(t, "pleiad-secret", "pleiad-locksmith"); }

int tool_pgp_open(struct tool_pgp **out, struct tool *t)
{
    *out = NULL;
    return tool_secret_run(t);
}
