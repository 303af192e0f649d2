/* The new templates that go with a promotion or retirement of an application's build. Functions
 * that return int give -1 to go on, or the exit code. */
#ifndef PL_TOOLS_TEAM_TEMPLATES_H
#define PL_TOOLS_TEAM_TEMPLATES_H

#include "pleiad/approval.h"
#include "pleiad/policy.h"
#include "tools/tool.h"

struct tool_templates {
    struct tool_template {
        char name[32];
        struct pl_hsm_result *policy;
    } draft[64]; /* as many as a roster approves */
    size_t n;
    bool adds; /* the present templates stay approved; otherwise the drafts replace them */
};
void tool_templates_free(struct tool_templates *all);

/* Adds the draft for the handle's plan, if it calls for one. A failure is only reported. */
void tool_templates_add(struct tool_templates *all, const struct tool *t, struct pl_admin *admin);
/* Writes each draft to the member's folder, and says how to approve it. */
int tool_templates_offer(const struct tool_templates *all, const struct tool *t);
/* Signs the request for a roster with these templates, and writes them to the folder. *out is NULL
 * if the roster needs no change. Close it in any case. */
PL_CHECKED pl_err tool_templates_draft(struct pl_approval **out, const struct tool_templates *all,
                                       struct tool *t, const char *folder);
/* Brings that roster into force, or leaves its request for colleagues. */
int tool_templates_commit(const struct tool_templates *all, struct tool *t);
/* Adds that request to a folder of requests. */
int tool_templates_request(const struct tool_templates *all, struct tool *t, const char *folder);
/* Brings that roster into force. If the folder has none, this is tool_templates_offer(). */
int tool_templates_apply(const struct tool_templates *all, struct tool *t, const char *folder);

#endif
