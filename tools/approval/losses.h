#ifndef PL_TOOLS_APPROVAL_LOSSES_H
#define PL_TOOLS_APPROVAL_LOSSES_H

#include "pleiad/restore.h"
#include "tools/tool.h"

/* If the request confirms a restore, prints the losses that its report omits to standard error. */
void tool_show_further_losses(const struct tool *t, const struct pl_approval *request);

#endif
