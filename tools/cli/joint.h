/* Only one request can replace a roster. A member who asks for several changes therefore also signs
 * joint requests: one with all of them, and one without each, in case that one is declined. */
#ifndef PL_TOOLS_CLI_JOINT_H
#define PL_TOOLS_CLI_JOINT_H

#include "tools/cli/requests.h"

/* Brings the member's joint requests up to date with their waiting changes of the team. A failure
 * is only reported, because each change can still be approved by itself. */
void tool_join_requests(struct tool_requests *r);

#endif
