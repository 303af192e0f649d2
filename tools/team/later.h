/* Restrictions that are later than a request which would end them. These functions return the exit
 * code, or -1 to go on. */
#ifndef PL_TOOLS_TEAM_LATER_H
#define PL_TOOLS_TEAM_LATER_H

#include "pleiad/approval.h"

struct tool;

/* For the signer of files: refuses a request about a key that has been restricted since. */
int tool_check_overtaken(struct tool *t, struct pl_approval *const *request, size_t n,
                         const char *subject);
/* For somebody who has agreed to sign or apply the request: looks for such restrictions again, and
 * has that person keep or end each one. It does nothing for a request about a key. */
int tool_settle_later_holds(struct tool *t, struct pl_approval *request);

#endif
