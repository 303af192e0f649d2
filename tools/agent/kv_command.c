/* The options of `pleiad kv`. */
#include "tools/agent/command.h"
#include "tools/home.h"

/* clang-format off */
#define POLICY_OPT \
    {.name = "policy", .arg = TOOL_FILE, .meta = "FILE", \
     .help = "the approved KV policy (default: the mount's, or the usual one that names you)"}
#define DEADLINE_OPT \
    {.name = "deadline", .arg = TOOL_NUMBER, .meta = "MS", .min = 1, .max = 3600000, \
     .help = "how long to wait for the vaults in each step (default: 15000)"}
#define MOUNT_OPT \
    {.name = "mount", .arg = TOOL_TEXT, .meta = "PATH", \
     .help = "the agents' mount, whose settings apply (default: the path's first segment)"}
/* clang-format on */

static const struct tool_opt get_opts[] = {
    {.name = "field", .arg = TOOL_TEXT, .meta = "NAME", .help = "print only this field's value"},
    {.name = "version",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = UINT32_MAX,
     .help = "the version to read (default: the current one)"},
    DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};

static const struct tool_opt put_opts[] = {
    {.name = "in",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the secret, as a JSON object (default: standard input)"},
    {.name = "field",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the input is text, which becomes the secret's only field"},
    {.name = "cas",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .max = INT32_MAX,
     .help = "write only if this is the current version; 0 stands for a new secret"},
    MOUNT_OPT,
    {.name = "unversioned",
     .arg = TOOL_FLAG,
     .help = "create the secret for a mount that agents serve with --kv-v1"},
    POLICY_OPT,
    DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};

static const struct tool_opt delete_opts[] = {
    {.name = "all",
     .arg = TOOL_FLAG,
     .help = "remove all its versions and its metadata; only the quorum can bring them back"},
    POLICY_OPT,
    DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};

static const struct tool_opt restore_opts[] = {
    {.name = "from",
     .arg = TOOL_DIR,
     .meta = "FOLDER",
     .required = true,
     .help = "the team's backups, or one of them"},
    {.name = "version",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = UINT32_MAX,
     .help = "the version to bring back (default: the last one that was backed up)"},
    {.name = "earlier",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = UINT32_MAX,
     .help = "go back N further values, as after an unversioned write or a reuse of the path"},
    {.name = "force", .arg = TOOL_FLAG, .help = "write even if the secret has a current value"},
    MOUNT_OPT,
    POLICY_OPT,
    DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};

static const struct tool_opt migrate_opts[] = {POLICY_OPT, DEADLINE_OPT, TOOL_HOME_OPT, {0}};

const struct tool_cmd tool_kv[] = {
    {"get", "print a secret, or list a mount or a folder that ends in a slash", "MOUNT[/PATH]", 1,
     1, get_opts, "pleiad kv get secret/db --field password", tool_kv_run},
    {"put", "store a new version of a secret", "MOUNT/PATH", 1, 1, put_opts,
     "pleiad kv put secret/db --in db.json", tool_kv_run},
    {"delete", "delete the current version of a secret, or all of it", "MOUNT/PATH", 1, 1,
     delete_opts, "pleiad kv delete secret/db --all", tool_kv_run},
    {"restore", "bring a secret back from a backup, as a new version", "MOUNT/PATH", 1, 1,
     restore_opts, "pleiad kv restore secret/db --from backups", tool_kv_run},
    {"migrate", "convert a mount to the new format, or to the newest version of its key", "MOUNT",
     1, 1, migrate_opts, "pleiad kv migrate secret", tool_kv_run},
    {0},
};
