/* pleiad policy set --application: moves an application from literal builds to its list. */
#ifndef PL_TOOLS_POLICY_COMPAT_LITERAL_BUILDS_H
#define PL_TOOLS_POLICY_COMPAT_LITERAL_BUILDS_H

#include "tools/tool.h"

int tool_policy_move(struct tool *t); /* returns the exit code */

#endif
