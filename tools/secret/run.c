/* Runs a command of `pleiad secret`. */
#include "base/message.h"
#include "platform/failure.h"
#include "tools/secret/internal.h"

#include <string.h>

static const struct {
    const char *verb;
    pl_err (*run)(struct tool *t);
} commands[] = {
    {"new", secret_new},
    {"add", secret_add},
    {"inspect", secret_inspect},
    {"send", secret_send},
    {"rotate-holders", secret_rotate},
    {"status", secret_status},
    {"derive", secret_derive},
    {"exec", secret_exec},
};

int tool_secret_run(struct tool *t)
{
    size_t i = 0;
    while (strcmp(commands[i].verb, t->cmd->verb) != 0)
        PL_ASSERT(++i < sizeof(commands) / sizeof(*commands));
    if (tool_takes(t, "env-file") && !tool_text(t, "env-file") == !t->n_args)
        return tool_usage(t, "give either a NAME or --env-file");
    pl_err e = pl_ls_protect_memory();
    if (e == PL_OK)
        e = commands[i].run(t);
    if (e == PL_OK)
        return TOOL_DONE;
    fflush(stdout);
    char message[PL_MESSAGE_SIZE];
    pl_message(message, sizeof(message), pl_err_code(e), pl_failure_detail(e));
    tool_fail_as(t, NULL, e, "%s", message);
    return tool_exit_of(pl_err_code(e));
}
