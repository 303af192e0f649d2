/* pleiad-locksmith-oneshot: prints the decrypted secrets for a shell, or runs a command with them.
 */
#include "daemons/common/daemon.h"
#include "integrations/locksmith/env.h"
#include "integrations/locksmith/socket.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { OUTPUT_MAX = 64 << 20, TIMEOUT_MAX_S = 2000000 };
static const char program[] = "pleiad-locksmith-oneshot";

/* A shell evaluates, rejects or overwrites what is assigned to these, so they cannot be printed. */
static pl_err check_exportable(const char *name)
{
    static const char *const special[] = {"BASHOPTS",     "BASHPID",   "DIRSTACK",  "EPOCHREALTIME",
                                          "EPOCHSECONDS", "EUID",      "FUNCNAME",  "GROUPS",
                                          "HISTCMD",      "LINENO",    "MAILCHECK", "OPTIND",
                                          "PIPESTATUS",   "PPID",      "PS4",       "RANDOM",
                                          "SECONDS",      "SHELLOPTS", "SHLVL",     "SRANDOM",
                                          "UID",          "_"};
    bool reserved = strncmp(name, "BASH_", 5) == 0;
    for (size_t i = 0; i < sizeof(special) / sizeof(*special); i++)
        reserved |= strcmp(name, special[i]) == 0;
    PL_LS_REQUIRE(!reserved, VARIABLE_NAME,
                  "shells treat %s specially; rename it, or give the command after --", name);
    return PL_OK;
}

static pl_err run(const struct pl_ls_start *start, char *const *command)
{
    struct pl_ls_variables list PL_CLEANUP(pl_ls_variables_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(OUTPUT_MAX);
    PL_TRY(pl_ls_protect_memory());
    PL_TRY(pl_ls_start_load(&list, start));
    if (command)
        return pl_ls_start_exec(&list, command);
    for (size_t i = 0; i < list.n; i++)
        PL_TRY(check_exportable(list.at[i].name));
    pl_ls_env_export(&text, &list);
    PL_TRY(pl_wr_end(&text));
    return pl_fd_write(STDOUT_FILENO, pl_wr_span(&text));
}

int main(int argc, char **argv)
{
    struct pl_dopt opts[] = {
        {"socket", "PATH", "the key socket of pleiad-locksmithd", PL_LS_KEY_SOCKET, false},
        {"secrets", "DIR", "the folder of NAME.asc files", "/etc/caution/secrets", false},
        {"environment", "FILE", "public NAME=value lines to load first", NULL, false},
        {"no-secrets", NULL, "load only --environment", NULL, false},
        {"timeout", "SECONDS", "how long to wait for the unlock; 0: no limit", "0", false},
        {0},
    };
    int options = 1;
    bool ok = true;
    while (options < argc && strcmp(argv[options], "--") != 0)
        options++;
    int code = pl_daemon_options(
        opts, program, "print the secrets as export lines, or with `-- CMD...` run CMD with them",
        options, argv);
    if (code >= 0)
        return code;
    int timeout_s = (int)pl_daemon_number(opts, "timeout", 0, TIMEOUT_MAX_S, &ok);
    if (options + 1 == argc)
        fprintf(stderr, "%s: a command must follow --\n", program);
    if (!ok || options + 1 == argc)
        return 2;
    const struct pl_ls_start start = {
        .environment = pl_daemon_opt(opts, "environment"),
        .secrets = pl_daemon_opt(opts, "no-secrets") ? NULL : pl_daemon_opt(opts, "secrets"),
        .socket = pl_daemon_opt(opts, "socket"),
        .timeout_ms = timeout_s ? 1000 * timeout_s : PL_LS_FOREVER,
    };
    pl_err e = run(&start, options < argc ? argv + options + 1 : NULL);
    if (e == PL_OK)
        return 0;
    fprintf(stderr, "%s: %s\n", program, pl_ls_message(e));
    /* `eval "$(...)"` discards the exit status, so the text itself must fail. */
    if (options == argc && !isatty(STDOUT_FILENO))
        puts("false");
    return 1;
}
