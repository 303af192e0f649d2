/* pleiad restore: the options. */
#include "tools/cli/from_backup.h"
#include "tools/cli/keys.h"
#include "tools/constellation/constellation.h"
#include "tools/constellation/ssh.h"
#include "tools/constellation/tpms.h"
#include "tools/custodian/custodian.h"
#include "tools/restore/restore.h"

#include <string.h>

static int restore(struct tool *t)
{
    static const char *const leaders[] = {"from",        "out",   "ssh",       "list-tpms",
                                          "measurement", "build", "sign-with", "reason",
                                          "identity",    "tcb",   "min-tcb"};
    if (!tool_text(t, "open") && tool_text(t, "custodian"))
        return tool_usage(t, "--custodian goes with --open");
    if (!tool_text(t, "open"))
        return t->n_args && (tool_is_folder(t->args[0]) || !tool_exists(t->args[0]))
                   ? restore_lead(t, NULL, 0)
                   : tool_usage(t, "name the folder of backups, or as a custodian, give "
                                   "--open with the restore file");
    for (size_t i = 0; i < sizeof(leaders) / sizeof(*leaders); i++)
        if (tool_text(t, leaders[i]))
            return tool_usage(t, "--%s does not go with --open", leaders[i]);
    return t->n_args ? tool_usage(t, "--open needs neither backups nor hosts") : restore_open(t);
}

static const struct tool_opt restore_opts[] = {
    {.name = "team",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "the team's id from a colleague, if this computer has no folder yet"},
    {.name = "identity",
     .arg = TOOL_FILE,
     .meta = "KEY",
     .help = "your administrator's key, if this computer has no folder yet"},
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the restore file, which is read first if it exists (default: restore.json)"},
    {.name = "from",
     .arg = TOOL_FILE,
     .meta = "SOURCE",
     .repeats = true,
     .help = "also take rosters from this colleague's file, invitation or folder"},
    SSH_OPT,
    LIST_TPMS_OPT,
    {.name = "measurement",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .repeats = true,
     .help = "the measurement of a build that you trust (default: those of the roster)"},
    {.name = "build",
     .arg = TOOL_FILE,
     .meta = "PROFILE",
     .repeats = true,
     .help = "the same from a profile, such as that of a vault image"},
    TCB_OPT,
    MIN_TCB_OPT,
    {.name = "open",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "as a custodian, send the new vaults your parts for this restore file"},
    TOOL_CUSTODIAN_OPT,
    TOOL_ROSTER_REASON_OPT,
    TOOL_SIGN_WITH_OPT,
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation"},
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "restore whatever is intact, although a file, roster or vault is missing"},
    {.name = "wait",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .min = 1,
     .max = 3600,
     .help = "how long to wait for the vaults at each step (default 120)"},
    TOOL_HOME_OPT,
    {0},
};

const struct tool_cmd tool_restore[] = {
    {.verb = "",
     .summary = "take the next step of restoring lost vaults, and say whose turn it is",
     .args = "[BACKUPS [HOST...]]",
     .max_args = 1 + MEMBERS_MAX,
     .opts = restore_opts,
     .example = "pleiad restore backups --ssh",
     .run = restore},
    {0},
};

static const struct tool_opt *find_option(const struct tool_opt *option, const char *name)
{
    while (option->name && strcmp(option->name, name) != 0)
        option++;
    return option->name ? option : NULL;
}

/* These name the items and the backups. A restore always acts as the folder's member, which is also
 * the default of --as. */
static bool is_consumed(const char *option)
{
    return strcmp(option, "key") == 0 || strcmp(option, "descriptor") == 0 ||
           strcmp(option, "from") == 0 || strcmp(option, "as") == 0;
}

int restore_items(const struct tool *t, const char *backups, const char *const *name, size_t names)
{
    char folder[PATH_MAX], *args[] = {folder, NULL};
    struct tool_cmd command = *t->cmd;
    struct tool inner = *t;
    (void)snprintf(folder, sizeof(folder), "%s", backups);
    command.opts = restore_opts;
    inner.cmd = &command;
    inner.args = args;
    inner.n_args = 1;
    inner.n_given = 0;
    for (unsigned i = 0; i < t->n_given; i++) {
        const char *given = t->given[i].opt->name;
        const struct tool_opt *option = find_option(restore_opts, given);
        if (is_consumed(given) || !find_option(t->cmd->opts, given))
            continue;
        if (!option || strcmp(given, "identity") == 0)
            return tool_usage(t, "--%s does not go with --from", given);
        inner.given[inner.n_given] = t->given[i];
        inner.given[inner.n_given++].opt = option;
    }
    return restore_lead(&inner, name, names);
}
