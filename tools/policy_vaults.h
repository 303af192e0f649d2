/* Verbs of pleiad policy that speak to the vaults of a key: policy_vaults.c,
 * policy_explain.c. */
#ifndef PL_TOOLS_POLICY_VAULTS_H
#define PL_TOOLS_POLICY_VAULTS_H

#include "tools/job.h"

int tool_policy_explain_run(struct tool *t);
int tool_policy_simulate_log(struct tool *t);
int tool_policy_set_run(struct tool *t);
int tool_policy_render_key(struct tool *t);
extern const struct tool_opt tool_policy_explain_opts[], tool_policy_simulate_opts[],
    tool_policy_set_opts[], tool_policy_render_opts[];

#endif
