/* What a maintainer's folder of backups has, for the commands that share it. */
#ifndef PL_TOOLS_CLI_MAINTAINED_H
#define PL_TOOLS_CLI_MAINTAINED_H

#include <stddef.h>
#include <stdint.h>

/* It names the last backup that pleiad maintain has finished. */
#define TOOL_MAINTAINED_FILE "/.maintained"
enum { TOOL_MAINTAINED_HOURS = 24, TOOL_MAINTAINED_DAYS = 30 }; /* one backup of each stays */

enum { TOOL_NEED_SIZE = 1024 };
/* Says why a backup stays, from the arguments of pl_backup_order.needed. */
void tool_describe_need(char out[static TOOL_NEED_SIZE], const char *name, size_t count,
                        int64_t until_s);

#endif
