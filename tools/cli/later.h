/* Restrictions that are later than a request which would end them. Several families of commands
 * sign requests. tools/team/later.c has these functions, since they read the team's roster. */
#ifndef PL_TOOLS_CLI_LATER_H
#define PL_TOOLS_CLI_LATER_H

#include "private/approval.h"
#include "private/requests.h"
#include "private/roster_warnings.h"

struct tool;

/* For the signer of files: refuses a request about a key that has been restricted since. Returns
 * the exit code, or -1 to go on. */
int tool_check_overtaken(struct tool *t, struct pl_approval *const *request, size_t n,
                         const char *subject);
/* For somebody who has agreed to sign or apply a request for a roster: has them keep or end each
 * later hold that it would end. Returns the exit code, or -1 to go on. */
int tool_settle_later_holds(struct tool *t, struct pl_approval *request);
/* What that function will do with this command's options. */
enum pl_later_fate tool_later_fate(const struct tool *t);

/* For tool_change.request_roster. A hold outlasts the change that undoes its result, and only the
 * vaults know which copies are free of it. It would therefore stop the key again after their loss,
 * unless the same approval ends it. */
pl_err tool_request_end_of_holds(struct pl_approval **out, struct tool *t,
                                 const struct pl_waiting *keys, void *arg);

/* For the same change with approvals in files, which have no roster. */
void tool_warn_of_holds(const struct tool *t);

#endif
