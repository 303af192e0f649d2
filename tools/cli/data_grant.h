/* Showing a data owner's template or grant. */
#ifndef PL_TOOLS_CLI_DATA_GRANT_H
#define PL_TOOLS_CLI_DATA_GRANT_H

#include "pleiad/data_owner.h"
#include "tools/tool.h"

/* Prints what it says, who could read the data, and what it changes from `previous`, which may be
 * empty. Errors are those of pl_data_grant_describe(). */
PL_CHECKED pl_err tool_data_grant_print(FILE *to, struct pl_bytes document,
                                        struct pl_bytes previous);

#endif
