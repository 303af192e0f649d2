/* The verbs of `pleiad profile` for an application's list of builds, which --app without keys
 * selects. Each returns an exit code. */
#ifndef PL_TOOLS_PROFILE_LISTS_H
#define PL_TOOLS_PROFILE_LISTS_H

#include "tools/tool.h"

bool tool_names_build_list(const struct tool *t);
int tool_list_show(struct tool *t);
int tool_list_stage(struct tool *t);
int tool_list_review(struct tool *t);
int tool_list_promote(struct tool *t);
int tool_list_revoke(struct tool *t);
int tool_list_retire(struct tool *t);

#endif
