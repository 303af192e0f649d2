/* `pleiad secret` is a program of its own, pleiad-secret, so that `pleiad` does not load GPGME,
 * librnp and libcurl at every start. That program is `pleiad` with this folder in place of
 * launch.c, since custodians' commands need those libraries too. In `pleiad`, tool_secret_run
 * (launch.c) executes the other program; there (run.c) it runs the command. */
#ifndef PL_TOOLS_SECRET_SECRET_H
#define PL_TOOLS_SECRET_SECRET_H

#include "tools/tool.h"

extern const struct tool_cmd tool_secret_commands[];
int tool_secret_run(struct tool *t);

#endif
