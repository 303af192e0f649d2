/* pleiad key split and pleiad key recover with --application. */
#ifndef PL_TOOLS_KEY_GIVEN_H
#define PL_TOOLS_KEY_GIVEN_H

#include "tools/job.h"

enum { TOOL_SECRET_MAX = 64 * 1024 };

/* The secret of any split: standard input, or the random bytes of --generate. */
PL_CHECKED pl_err tool_split_secret(struct tool *t, struct pl_secret *out);

int tool_key_give(struct tool *t);
int tool_key_recover_given(struct tool *t);

#endif
