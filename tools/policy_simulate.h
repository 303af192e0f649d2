/* pleiad policy simulate, and explanations for people. */
#ifndef PL_TOOLS_POLICY_SIMULATE_H
#define PL_TOOLS_POLICY_SIMULATE_H

#include "api/api.h"
#include "policy/policy.h"
#include "tools/tool.h"

/* Prints an `explained` of api.def, a line a reason. */
PL_CHECKED pl_err tool_explained(const struct tool *t, struct pl_span message);
int tool_policy_simulate_run(struct tool *t);

/* Has the policy a principal GROUP/NAME? */
bool tool_policy_names(const struct pl_policy *p, const char *name);
/* How a log names a member of the team, in a list of principals. */
#define TOOL_MEMBER_PREFIX "team/"
/* A request from a log. With a roster, its approvers may include members by name. */
struct tool_question {
    struct pl_api_scenario_case request;
    const struct pl_roster *roster; /* NULL for a sole owner */
    const char *member;             /* the caller, or NULL if they were no member */
};
/* One question, as a case of a scenario asks it: does the policy allow it? `mem` is used meanwhile.
 * -1, or an exit code. */
int tool_policy_ask(struct tool *t, struct pl_policy *p, struct pl_crypto *c, struct pl_arena mem,
                    const struct tool_question *question, bool *out_allowed);

#endif
