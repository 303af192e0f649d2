/* The status's advice on names, for commands after which a missing pin would matter. */
#ifndef PL_TOOLS_CLI_PINS_H
#define PL_TOOLS_CLI_PINS_H

#include "private/approval.h"
#include "private/inventory.h"

struct tool;

#define TOOL_PINS_LEAVE "a vault that leaves takes its pins with it, so correct that first"

/* Prints what is wrong with the pins of names, and then `consequence` if anything is. */
void tool_warn_of_names(const struct tool *t, const struct pl_health *h, const char *consequence);
/* pl_approval_check_pins(). Returns the exit code, or -1 to go on. */
int tool_check_pins(struct tool *t, const struct pl_approval *request, const struct pl_health *h,
                    bool forced);

#endif
