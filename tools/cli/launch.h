/* Commands that are programs of their own, so that `pleiad` does not load their libraries. */
#ifndef PL_TOOLS_CLI_LAUNCH_H
#define PL_TOOLS_CLI_LAUNCH_H

#include "tools/tool.h"

/* Executes a program that is installed with `pleiad`, with this command line. It returns only on
 * failure, with the exit code. `package` is the Debian package to name if the program is missing.
 */
int tool_launch(struct tool *t, const char *program, const char *package);

#endif
