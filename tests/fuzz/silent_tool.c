/* For targets that link files of tools/: the command line's error reports without their output, and
 * its paths without the folder. */
#include "tools/cli/screen.h"
#include "tools/home.h"

#include <stdarg.h>
#include <stdio.h>

void tool_path(char out[static PATH_MAX], const struct tool_home *h, const char *format, ...)
{
    va_list ap;
    (void)h;
    va_start(ap, format);
    vsnprintf(out, PATH_MAX, format, ap);
    va_end(ap);
}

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

bool tool_is_brief(const struct tool *t)
{
    (void)t;
    return false;
}

struct tool_line tool_line(int indent)
{
    (void)indent;
    return (struct tool_line){0};
}

void tool_line_end(struct tool_line line, const char *format, ...) { (void)line, (void)format; }
