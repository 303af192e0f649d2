/* The names of keys, members and applications that shell completion offers. */
#ifndef PL_TOOLS_CLI_COMPLETION_H
#define PL_TOOLS_CLI_COMPLETION_H

#include "tools/tool.h"

/* The argument with which `pleiad completion` prints the values of an option, or a command's
 * arguments. NULL if they are no names. */
const char *completion_names_of_option(const struct tool_opt *o);
const char *completion_names_of_arguments(const struct tool_noun *noun, const struct tool_cmd *cmd);

/* pleiad completion KIND */
int completion_print_names(struct tool *t);

#endif
