/* What a command says about the vaults at which its call has failed. */
#ifndef PL_TOOLS_CLI_FAILURES_H
#define PL_TOOLS_CLI_FAILURES_H

#include "tools/job.h"

/* Prints a line for each vault on standard error. If all have failed for the same cause, it prints
 * that once, unless the command was given --report. */
void tool_print_report(const struct tool *t, const struct pl_report *report);

/* A successor that lacks a key answers as it does to a caller without rights. This tests whether
 * the key of --descriptor was lost instead, or awaits a restore; pl_hsm_detail() then says so.
 * It may ask the vaults for the team's report of losses. */
bool tool_key_was_lost(const struct tool *t, const struct tool_job *j);

#endif
