#include "tools/cli/launch.h"
#include "tools/proc.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The parser has rearranged argv, so the command line is rebuilt from its result. */
static bool rebuild(char **argv, const struct tool *t)
{
    size_t n = 0;
    argv[n++] = strdup("pleiad");
    argv[n++] = strdup(t->noun->name);
    if (*t->cmd->verb)
        argv[n++] = strdup(t->cmd->verb);
    for (unsigned i = 0; i < t->n_given; i++) {
        const struct tool_opt *opt = t->given[i].opt;
        if (asprintf(&argv[n++], "--%s%s%s", opt->name, opt->arg == TOOL_FLAG ? "" : "=",
                     t->given[i].value) < 0)
            argv[n - 1] = NULL;
    }
    argv[n++] = strdup("--");
    for (unsigned i = 0; i < t->n_args; i++)
        argv[n++] = strdup(t->args[i]);
    while (n && argv[n - 1])
        n--;
    return n == 0;
}

int tool_launch(struct tool *t, const char *program, const char *package)
{
    char path[PATH_MAX];
    size_t n = 4 + (size_t)t->n_given + t->n_args;
    char **argv = calloc(n + 1, sizeof(*argv));
    pl_err e = argv && rebuild(argv, t) ? tool_program(path, program) : PL_FAIL(NO_MEMORY);
    if (e == PL_OK) {
        execv(path, argv);
        e = PL_FAIL(LAUNCH_PROGRAM);
    }
    for (size_t i = 0; argv && i < n; i++)
        free(argv[i]);
    free((void *)argv);
    if (pl_err_code(e) != PL_E_DEV_PROGRAM)
        return tool_fail(t, program, e);
    tool_fail_as(t, program, e, "this program is not installed; install the package %s", package);
    return tool_exit_of(PL_E_DEV_PROGRAM);
}
