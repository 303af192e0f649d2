/* Only one request can replace a roster. A member who asks for several changes therefore also signs
 * joint requests: one with all of them, and one without each, in case that one is declined. */
#ifndef PL_TOOLS_CLI_JOINT_H
#define PL_TOOLS_CLI_JOINT_H

#include "tools/cli/requests.h"

/* Brings the member's joint requests up to date with the waiting changes of the team that this
 * folder has asked for. `made` is the one that the member has just seen and posted, or NULL. A
 * failure is only reported, because each change can still be approved by itself. */
void tool_join_requests(struct tool_requests *r, const struct pl_waiting *made);
/* Before a request is withdrawn: keeps it and its parts from being joined if they are put back. */
PL_CHECKED pl_err tool_never_join(const struct tool_requests *r,
                                  const struct pl_waiting_info *info);

#endif
