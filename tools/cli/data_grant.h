/* Showing a data owner's template or grant. */
#ifndef PL_TOOLS_CLI_DATA_GRANT_H
#define PL_TOOLS_CLI_DATA_GRANT_H

#include "private/data_owner.h"
#include "tools/tool.h"

/* Prints what the owner decides, and who else could read the data. With `previous`, which may be
 * empty, the decision is about what changes. The details are the terms, the measurements and the
 * differences of the policy. Errors are those of pl_data_grant_describe(). */
PL_CHECKED pl_err tool_data_grant_print(FILE *to, struct pl_bytes document,
                                        struct pl_bytes previous, bool with_details);

#endif
