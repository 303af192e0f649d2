/* What a program learns from the vaults' failures. client/hsm/verdict.h has the rules. */
#ifndef PL_PRIVATE_VERDICT_H
#define PL_PRIVATE_VERDICT_H

#include "private/admin.h"

/* Whether a vault that has failed like this may still give its answer later. */
bool pl_failure_is_absence(pl_err why);
/* Whether the vault itself has refused the request, and would do so again. */
bool pl_row_is_refusal(const struct pl_report_vault *row);
/* Whether such refusals make the failure of a call final that needs so many of the report's vaults.
 * `anchor` may be NULL. */
bool pl_report_is_refused(const struct pl_report *report, size_t needed,
                          const struct pl_anchor *anchor);
/* Whether all vaults but one had no need of the last change, so that the round had only that one.
 */
bool pl_admin_has_asked_one(const struct pl_admin *admin);
/* The error that explains why the last call has not reached every vault, and *out_row its row of
 * pl_admin_report(). PL_OK if no vault has failed. */
pl_err pl_admin_cause(size_t *out_row, const struct pl_admin *admin);

#endif
