/* Opening the constellation as the caller that the options describe. */
#ifndef PL_TOOLS_CLI_SESSION_H
#define PL_TOOLS_CLI_SESSION_H

#include "private/key.h"
#include "tools/job.h"

/* The value of an option that the command may lack; NULL then. */
const char *tool_use_option(const struct tool *t, const char *name);
/* Completes `config` from the options. `identity` is the client key's file, or NULL. Returns -1, or
 * the exit code. Close *out in any case. */
int tool_connect(struct pl_hsm **out, struct tool *t, struct pl_hsm_config config,
                 const char *identity);

/* clang-format off */
#define TOOL_CALL_DEADLINE_OPT \
    {.name = "deadline", .arg = TOOL_NUMBER, .meta = "MS", .min = 100, .max = 600000, \
     .help = "give up after this time (default 15000, or 4000 if all vaults are down)"}
#define TOOL_CALLER_OPTS \
    TOOL_OWN_ANCHOR_OPT, TOOL_AS_OPT(TOOL_AS_DEFAULT), TOOL_IDENTITY_OPT, TOOL_TOKEN_OPT, \
    TOOL_CALL_DEADLINE_OPT, TOOL_HOME_OPT
#define TOOL_REPLICAS_OPT(text) \
    {.name = "replicas", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = PL_HSM_REPLICAS_MAX, \
     .help = (text)}
/* clang-format on */

#endif
