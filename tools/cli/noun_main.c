#include "tools/cli/noun_main.h"
#include "private/connections.h"
#include "tools/tool.h"

#include <stdlib.h>
#include <string.h>

int tool_main_of_noun(const char *name, int argc, char **argv)
{
    char noun[32];
    snprintf(noun, sizeof(noun), "%s", name);
    const int given = argc > 1 && strcmp(argv[1], noun) == 0 ? 2 : 1;
    char **words = calloc((size_t)argc + 3, sizeof(*words));
    struct tool t = {0};
    int n = 0;
    if (!words)
        return tool_fail(&t, noun, PL_FAIL(NO_MEMORY));
    words[n++] = argv[0];
    words[n++] = noun;
    for (int i = given; i < argc; i++)
        words[n++] = argv[i];
    int code = tool_parse(&t, n, words);
    pl_connections_share();
    if (code < 0)
        code = t.cmd->run(&t);
    pl_connections_end();
    const pl_err e = tool_out_end();
    if (e != PL_OK)
        code = tool_fail(&t, "standard output", e);
    free((void *)words);
    return code;
}
