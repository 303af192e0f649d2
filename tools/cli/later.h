/* Restrictions that are later than a request which would end them. Several families of commands
 * sign requests. tools/team/later.c has these functions, since they read the team's roster. */
#ifndef PL_TOOLS_CLI_LATER_H
#define PL_TOOLS_CLI_LATER_H

#include "pleiad/approval.h"

struct tool;

/* For the signer of files: refuses a request about a key that has been restricted since. Returns
 * the exit code, or -1 to go on. */
int tool_check_overtaken(struct tool *t, struct pl_approval *const *request, size_t n,
                         const char *subject);
/* For somebody who has agreed to sign or apply a request for a roster: has them keep or end each
 * later hold that it would end. Returns the exit code, or -1 to go on. */
int tool_settle_later_holds(struct tool *t, struct pl_approval *request);

#endif
