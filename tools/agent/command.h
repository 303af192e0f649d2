/* `pleiad agent` is a program of its own, pleiad-agent, so that `pleiad` does not load an HTTP
 * server at every start. Both link command.c for help and completion. In `pleiad`, tool_agent_run
 * (launch.c) executes the other program; there (main.c) it runs the agent. */
#ifndef PL_TOOLS_AGENT_COMMAND_H
#define PL_TOOLS_AGENT_COMMAND_H

#include "tools/tool.h"

extern const struct tool_cmd tool_agent[];
int tool_agent_run(struct tool *t);
/* The directory of the requests that wait in the agent that PLEIAD_AGENT names; NULL without one.
 */
const char *tool_agent_waiting(void);

/* `pleiad kv` needs the agent's KV engine, so it runs in pleiad-agent too (kv.c). */
extern const struct tool_cmd tool_kv[];
int tool_kv_run(struct tool *t);

/* These two exist only in pleiad-agent. */
struct pl_bytes;
const char *tool_agent_folder(const struct tool *t);
/* Reads a policy into `text`, unless `path` is NULL. Returns -1, or an exit code. */
int tool_agent_policy(const struct tool *t, struct pl_bytes *out, struct pl_wr *text,
                      const char *path);

#endif
