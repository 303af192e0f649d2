/* pl_signer_check() for the commands that sign. --force accepts whatever it would refuse. */
#ifndef PL_TOOLS_CLI_SIGNER_H
#define PL_TOOLS_CLI_SIGNER_H

#include "private/signer_checks.h"

struct tool;

/* Runs these checks as the member whose folder this is. */
[[nodiscard]] pl_err tool_run_signers_checks(const struct tool *t, const char *folder,
                                             struct pl_approval *const *request, size_t n,
                                             unsigned checks);
/* Runs all checks but the one of a removal, for which commands have tool_check_losses(). Returns
 * the exit code of the error that it has reported, or -1 to go on. */
int tool_check_as_signer(struct tool *t, struct pl_approval *const *request, size_t n);

#endif
