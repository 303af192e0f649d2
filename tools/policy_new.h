/* pleiad policy new: a starting policy, written from key files and profiles. */
#ifndef PL_TOOLS_POLICY_NEW_H
#define PL_TOOLS_POLICY_NEW_H

#include "tools/tool.h"

extern const struct tool_opt tool_policy_new_opts[];
int tool_policy_new_run(struct tool *t);

struct tool_team;
struct tool_client {
    const char *kind; /* "group" or "member" */
    const char *name;
};
/* What `pleiad policy new KIND --client NAME` writes once the team has that client, and with
 * `has_auditors` the group `auditors` too. Returns -1, or the exit code of an error that it has
 * reported. Free *out in any case. */
int tool_policy_for_client(struct tool *t, struct pl_wr *out, const struct tool_team *team,
                           const char *kind, struct tool_client client, bool has_auditors);
/* Likewise for `pleiad policy new KIND --application NAME`. */
int tool_policy_for_application(struct tool *t, struct pl_wr *out, const struct tool_team *team,
                                const char *kind, const char *application);

#endif
