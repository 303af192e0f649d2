#include "tools/cli/maintained.h"
#include "tools/tool.h"

#include <stdio.h>

void tool_describe_need(char out[static TOOL_NEED_SIZE], const char *name, size_t count,
                        int64_t until_s)
{
    char until[PL_TIME_LEN + 1], others[48] = "";
    pl_time_format(until, until_s);
    if (count > 1)
        (void)snprintf(others, sizeof(others), " and %zu more", count - 1);
    if (name)
        (void)snprintf(out, TOOL_NEED_SIZE,
                       "stays until %s, because later backups lack all or part of %.800s%s", until,
                       *name ? name : "a key that no record names", others);
    else
        (void)snprintf(out, TOOL_NEED_SIZE,
                       "stays until %s, because it cannot be compared with later backups", until);
}
