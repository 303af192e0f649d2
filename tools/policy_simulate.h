/* pleiad policy simulate, and explanations for people. */
#ifndef PL_TOOLS_POLICY_SIMULATE_H
#define PL_TOOLS_POLICY_SIMULATE_H

#include "api/api.h"
#include "policy/policy.h"
#include "tools/tool.h"

/* Prints an `explained` of api.def, a line a reason. */
PL_CHECKED pl_err tool_explained(const struct tool *t, struct pl_span message);
int tool_policy_simulate_run(struct tool *t);

/* The principal GROUP/NAME, or NULL if the policy has none. */
const struct pl_principal *tool_policy_principal(const struct pl_policy *p, const char *name);
/* A request from a log. */
struct tool_question {
    struct pl_api_scenario_case request;
    const struct pl_roster *roster; /* NULL for a sole owner or a data owner */
    /* The caller and the approvers who are members, as in struct pl_audit_entry. */
    const char *member, *approved_by;
    bool was_refused;
};
/* One question, as a case of a scenario asks it: does the policy allow it? UNKNOWN if that depends
 * on facts that no log has. `mem` is used meanwhile. -1, or an exit code. */
int tool_policy_ask(struct tool *t, struct pl_policy *p, struct pl_crypto *c, struct pl_arena mem,
                    const struct tool_question *question, enum pl_tri *out_allowed);

#endif
