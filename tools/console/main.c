/* pleiad-console: turns the command line into the console's configuration. */
#include "integrations/console/console.h"
#include "private/import.h"
#include "tools/cli/noun_main.h"
#include "tools/console/command.h"
#include "tools/cli/input.h"

#include <stdlib.h>
#include <unistd.h>

enum { DEADLINE_MS = 5000 };

const struct tool_noun tool_nouns[] = {
    {"console", "serve the web console", tool_console},
    {0},
};

static bool has_file(const char *folder, const char *name)
{
    char path[PL_HSM_PATH_SIZE];
    snprintf(path, sizeof(path), "%s/%s", folder, name);
    return access(path, F_OK) == 0;
}

/* A console that serves a team is the owner only on request. */
static bool acts_as_owner(const struct tool *t, const char *folder)
{
    if (tool_flag(t, "as-owner"))
        return true;
    if (tool_text(t, "url") || (has_file(folder, "owner.pub") && !has_file(folder, "owner.pem")))
        return false;
    return !tool_text(t, "anchor") && !tool_text(t, "identity") && !tool_text(t, "token");
}

static const char *find_conflict(const struct console_config *config)
{
    if (!config->tls_cert != !config->tls_key)
        return "--tls-cert and --tls-key go together";
    if (config->tls_cert && !config->url)
        return "--tls-cert needs --url with the certificate's host name";
    if (config->name && !config->invite)
        return "--name goes with --invite";
    if (config->allow_freeze && !config->add_auditor)
        return "--allow-freeze goes with --add-auditor";
    if (!!config->export + !!config->add_auditor + (config->invite || config->sign_out_all) > 1)
        return "--export and --add-auditor are commands of their own";
    return NULL;
}

int tool_console_run(struct tool *t)
{
    char detail[CONSOLE_DETAIL_SIZE] = "";
    const char *dir = tool_text(t, "dir") ? tool_text(t, "dir") : getenv("PLEIAD_HOME");
    const char *folder = dir && *dir ? dir : ".pleiad";
    const struct pl_app_config app = {.client_key = tool_text(t, "identity"),
                                      .token = tool_text(t, "token")};
    const struct console_config config = {
        .hsm = PL_HSM_CONFIG(.folder = folder, .anchor = tool_text(t, "anchor"),
                             .as_owner = acts_as_owner(t, folder), .app = &app,
                             .deadline_ms = (unsigned)tool_number(t, "deadline", DEADLINE_MS)),
        .listen = tool_text(t, "listen") ? tool_text(t, "listen") : "127.0.0.1:8780",
        .url = tool_text(t, "url"),
        .tls_cert = tool_text(t, "tls-cert"),
        .tls_key = tool_text(t, "tls-key"),
        .metrics = tool_text(t, "metrics"),
        .state = tool_text(t, "state"),
        .invite = tool_text(t, "invite"),
        .name = tool_text(t, "name"),
        .data_owners = tool_text(t, "data-owners"),
        .export = tool_text(t, "export"),
        .add_auditor = tool_text(t, "add-auditor"),
        .allow_freeze = tool_flag(t, "allow-freeze"),
        .sign_out_all = tool_flag(t, "sign-out-all"),
        .json = t->json,
        .keys_read = tool_keys_end,
    };
    const char *conflict = find_conflict(&config);
    if (conflict)
        return tool_usage(t, "%s", conflict);
    tool_keys_begin();
    const pl_err e = console_run(&config, detail);
    if (e == PL_OK)
        return TOOL_DONE;
    return *detail ? tool_fail_with(t, "console", e, "%s", detail) : tool_fail(t, "console", e);
}

int main(int argc, char **argv) { return tool_main_of_noun("console", argc, argv); }
