#include "crypto/crypto.h"
#include "private/aftermath.h"
#include "private/connections.h"
#include "private/progress.h"
#include "tools/cli/input.h"
#include "tools/job.h"

#include <stdio.h>

/* The name tool_secret belongs to a function of tool.h. */
#define tool_secret tool_secret_commands

#define GROUP(...)
#define NOUN(name, summary)          NOUN_AS(name, #name, summary)
#define NOUN_AS(name, word, summary) extern const struct tool_cmd tool_##name[];
#include "tools/nouns.def"
#undef NOUN_AS

const struct tool_noun tool_nouns[] = {
#define NOUN_AS(name, word, summary) {word, summary, tool_##name},
#include "tools/nouns.def"
#undef NOUN_AS
    {0},
};

static void show_progress(void *t, const char *doing, uint64_t done, uint64_t total)
{
    if (doing)
        tool_progress(t, doing, done, total);
    else
        tool_progress_end(t);
}

int main(int argc, char **argv)
{
    struct tool t = {0};
    pl_crypto_skip_exit_cleanup();
    pl_follow_restores_with(pl_hsm_follow_disks);
    pl_progress_watch(show_progress, &t);
    tool_keys_begin();
    pl_connections_share();
    int code = tool_parse(&t, argc, argv);
    if (code < 0)
        code = tool_apply_defaults(&t);
    if (code < 0)
        code = t.cmd->run(&t);
    pl_connections_end();
    tool_keys_end();
    tool_progress_end(&t);
    pl_err e = tool_out_end();
    return e == PL_OK ? code : tool_fail(&t, "standard output", e);
}
