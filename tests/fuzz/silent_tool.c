/* The command line's error reports without their output, for targets that link files of tools/. */
#include "tools/tool.h"

int tool_fail(const struct tool *t, const char *what, pl_err e)
{
    (void)t, (void)what, (void)e;
    return TOOL_USAGE;
}

void tool_fail_as(const struct tool *t, const char *what, pl_err e, const char *text, ...)
{
    (void)t, (void)what, (void)e, (void)text;
}

int tool_usage(const struct tool *t, const char *what, ...)
{
    (void)t, (void)what;
    return TOOL_USAGE;
}

void tool_note(const struct tool *t, const char *text, ...) { (void)t, (void)text; }

int tool_exit_of(enum pl_code c) { return c == PL_E_OK ? TOOL_DONE : TOOL_USAGE; }
