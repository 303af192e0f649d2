/* The change of the roster that goes with a change of an application's keys: new templates, a first
 * list of builds, and the end of retirements. Functions that return int give -1 to go on, or the
 * exit code. */
#ifndef PL_TOOLS_TEAM_TEMPLATES_H
#define PL_TOOLS_TEAM_TEMPLATES_H

#include "private/approval.h"
#include "private/builds.h"
#include "private/templates.h"
#include "tools/cli/each_key.h"

/* ---- applications.c: which applications a command is about ----------------------------------- */

/* Whether --key has no pattern. */
bool tool_names_single_keys(const struct tool_each *e);
/* Whether --all or a pattern selects every key that the template of this name can have. */
bool tool_selects_application(const struct tool_each *e, const char *name);
/* Whether this pattern does so for any template, and the caller may retire builds. */
bool tool_pattern_names_template(const struct tool_each *e, const char *pattern);
/* The start of a name such as billing/orders, or "". A creator chooses it, so it proves nothing. */
void tool_application_label(char out[static PL_TEMPLATE_NAME_SIZE],
                            const struct tool_each_key *key);
/* Finds the next retirement, from position *at of `builds`, that stops the literal profile i in the
 * key's policy `p`. *out is NULL if there is none. */
PL_CHECKED pl_err tool_next_retirement(const struct pl_build **out, size_t *at,
                                       const struct pl_builds *builds, struct pl_admin *admin,
                                       const struct pl_policy *p, size_t i);

/* ---- templates.c ----------------------------------------------------------------------------- */

struct tool_templates {
    struct tool_template {
        char name[PL_TEMPLATE_NAME_SIZE];
        char *policy;
    } draft[PL_TEMPLATES_MAX];
    size_t n;
    bool adds; /* the present templates stay approved; otherwise the drafts replace them */
    struct pl_builds *builds; /* read for the first promoted key */
    bool has_read_builds;
    const struct pl_build *readmitted[PL_TEMPLATES_MAX]; /* retired ones among those */
    size_t readmissions;
};
void tool_templates_free(struct tool_templates *all);

/* Adds a draft, unless the name has one. */
PL_CHECKED pl_err tool_templates_put(struct tool_templates *all, const char *name,
                                     struct pl_span policy);
/* Adds the draft for the handle's plan, if it calls for one. A failure is only reported. */
void tool_templates_add(struct tool_templates *all, const struct tool *t, struct pl_admin *admin);
/* Likewise adds the end of the retirements that would stop the build which the plan promotes. */
void tool_templates_readmit(struct tool_templates *all, const struct tool *t,
                            struct pl_admin *admin);
/* Writes each draft to the member's folder, says how to approve it, and forgets it. The file of an
 * approved template is replaced only if a build is retired from its whole application. */
void tool_templates_offer(struct tool_templates *all, const struct tool_each *each);
/* Signs the request for the roster, and writes the drafts to the folder. *out is NULL if the roster
 * needs no change. Close it in any case. */
PL_CHECKED pl_err tool_templates_draft(struct pl_approval **out, const struct tool_templates *all,
                                       struct tool *t, const char *folder);
/* Brings such a request into force, once the quorum has signed it. */
int tool_templates_enact(struct tool *t, const struct pl_approval *request);
/* Both steps. If others must sign, it leaves the request for them. */
int tool_templates_commit(const struct tool_templates *all, struct tool *t);
/* Adds that request to a folder of requests. */
int tool_templates_request(const struct tool_templates *all, struct tool *t, const char *folder);
/* Brings the roster of such a folder into force, if it has one, and then forgets the change. */
int tool_templates_apply(struct tool_templates *all, struct tool *t, const char *folder);

#endif
