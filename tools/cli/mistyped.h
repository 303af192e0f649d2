/* Usage errors that suggest what was meant. Each function prints one, and returns its exit code. */
#ifndef PL_TOOLS_CLI_MISTYPED_H
#define PL_TOOLS_CLI_MISTYPED_H

#include "tools/tool.h"

/* Prints the commands of t->noun, or else the nouns, on standard error. */
int tool_missing_command(const struct tool *t);
int tool_unknown_noun(const struct tool *t, const char *word);
int tool_unknown_verb(const struct tool *t, const char *word);
/* Names the successor if `word`, which may be NULL, completes a row of removed.def. Otherwise it
 * returns -1. */
int tool_refuse_removed(const struct tool *t, const char *word);
/* `word` has its hyphens, and may end in =VALUE. */
int tool_unknown_option(const struct tool *t, const char *word);
int tool_unknown_choice(const struct tool *t, const struct tool_opt *o, const char *value);

#endif
