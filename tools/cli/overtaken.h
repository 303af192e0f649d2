#ifndef PL_TOOLS_CLI_OVERTAKEN_H
#define PL_TOOLS_CLI_OVERTAKEN_H

#include "pleiad/approval.h"

struct tool;

/* For the signer of files: refuses a request about a key that has been restricted since. Returns
 * the exit code, or -1 to go on. */
int tool_check_overtaken(struct tool *t, struct pl_approval *const *request, size_t n,
                         const char *subject);

#endif
