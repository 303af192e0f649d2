/* Showing an approval to people and programs. */
#ifndef PL_TOOLS_APPROVAL_SHOW_H
#define PL_TOOLS_APPROVAL_SHOW_H

#include "private/summary.h"
#include "private/team.h"
#include "tools/tool.h"

enum { TOOL_APPROVAL_JSON = 16 << 20 };

#define TOOL_DETAILS_OPT                                                                           \
    {.name = "details",                                                                            \
     .arg = TOOL_FLAG,                                                                             \
     .help = "also show the signed text, the vaults and the unchanged policy"}

PL_CHECKED pl_err tool_approval_summarise(FILE *out, const struct pl_summary_spec *spec);
/* Whether this is a standard output that is no terminal. Its text stays the same in all releases.
 */
bool tool_approval_is_for_scripts(const FILE *out);
/* Prints the summary, and as details the signed text and the vaults. */
void tool_approval_show(FILE *out, struct pl_approval *a);
/* Prints the signed text, with each change of policy on a line of its own. */
void tool_approval_show_display(FILE *out, const struct pl_approval *a);
/* Whether this command shows details: it was given --details, or does not take that flag. */
bool tool_approval_wants_details(const struct tool *t);
/* Has the output leave out the details from now on, unless this command shows them. */
void tool_approval_choose_details(const struct tool *t);
/* Whether this stream gets the details, which scripts always do. */
bool tool_approval_shows_details(const FILE *out);
/* Prints the summary of n > 0 requests for keys. They have passed pl_team_check() unless `team` is
 * NULL. retired[i] says that request i acts only on retired shares. */
PL_CHECKED pl_err tool_approval_show_many(FILE *out, struct pl_approval *const *request,
                                          const bool *retired, size_t n,
                                          const struct pl_team *team);
/* Prints the policy once for each distinct one, since a faulty vault may claim another. */
PL_CHECKED pl_err tool_approval_show_policy(FILE *out, const struct pl_approval *a);
/* Writes the object of pl_approval_describe(), with the member `file` added. */
PL_CHECKED pl_err tool_approval_json(struct pl_jw *j, const struct pl_approval *a,
                                     const char *file);
/* approval.c. Checks one request and shows it to its signer. Returns -1, or an exit code. */
int tool_approval_present(struct tool *t, struct pl_approval *a, const char *path);

#endif
