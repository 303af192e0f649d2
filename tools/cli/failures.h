/* What a command says about the vaults at which its call has failed. */
#ifndef PL_TOOLS_CLI_FAILURES_H
#define PL_TOOLS_CLI_FAILURES_H

#include "private/drill.h"
#include "tools/job.h"

/* Prints a line for each vault on standard error. If all have failed for the same cause, it prints
 * that once, unless the command was given --report. */
void tool_print_report(const struct tool *t, const struct pl_report *report);

/* A successor that lacks a key answers as it does to a caller without rights. If a loss explains
 * why the call has failed with `e`, or may explain it, this prints that and returns true. It may
 * ask the vaults what they hold. The second function takes the key of --descriptor. */
bool tool_fail_if_lost(const struct tool *t, const struct tool_job *j, const char *name,
                       struct pl_bytes descriptor, pl_err e);
bool tool_fail_if_key_lost(const struct tool *t, const struct tool_job *j, pl_err e);
/* Whether the report has a denial without a reason, and a drill of the key then finds it lost. */
bool tool_denial_is_loss(struct pl_hsm *hsm, const char *key, const struct pl_report *report);

#endif
