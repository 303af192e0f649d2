/* pleiad-agent: turns the command line into the agent's configuration. */
#include "daemons/agent/agent.h"
#include "base/message.h"
#include "private/team.h"
#include "tools/agent/command.h"
#include "tools/cli/noun_main.h"
#include "tools/console/send.h"
#include "tools/cli/input.h"
#include "tools/move/command.h"

#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { APPROVAL_WAIT_S = 120, CLIENT_TIMEOUT_S = 10, DOCUMENT_MAX = 1 << 20, PARALLEL_VALUES = 6 };

const struct tool_noun tool_nouns[] = {
    {"agent", "serve keys to ssh, Transit and PKCS#11 clients", tool_agent},
    {"kv", "read and write the secrets of KV mounts, and migrate a mount", tool_kv},
    {"move", "copy the keys and secrets of a HashiCorp Vault to an agent", tool_move},
    {0},
};

/* The functions that return int give -1 to go on, or the exit code after reporting the error. */

static int read_user(const struct tool *t, uid_t *out, const char *text, size_t n)
{
    char name[LOGIN_NAME_MAX];
    uint64_t number = 0;
    snprintf(name, sizeof(name), "%.*s", (int)n, text);
    if (pl_undecimal(&number, pl_span(text, n)) == PL_OK && number < (uid_t)-1) {
        *out = (uid_t)number;
        return -1;
    }
    const struct passwd *entry = getpwnam(name);
    if (!entry)
        return tool_usage(t, "there is no user \"%s\"; give a login name or a number", name);
    *out = entry->pw_uid;
    return -1;
}

static int read_rules(const struct tool *t, struct agent_config *config, const char *option)
{
    const char *text;
    for (unsigned i = 0; (text = tool_nth(t, option, i)); i++) {
        const char *equals = strchr(text, '=');
        if (!equals || !equals[1])
            return tool_usage(t, "--%s takes USER=KEYS, such as www-data=web,web-*", option);
        PL_ASSERT(config->rules < AGENT_RULES_MAX); /* the parser takes fewer options */
        struct agent_rule *rule = &config->rule[config->rules++];
        *rule = (struct agent_rule){.keys = equals + 1, .manage = strcmp(option, "manage") == 0};
        const int code = read_user(t, &rule->user, text, (size_t)(equals - text));
        if (code >= 0)
            return code;
    }
    return -1;
}

static int read_network(const struct tool *t, struct agent_config *config)
{
    config->clients_file = tool_text(t, "clients");
    config->logins = tool_text(t, "logins");
    config->metrics = tool_text(t, "metrics");
    config->tls_cert = tool_text(t, "tls-cert");
    config->tls_key = tool_text(t, "tls-key");
    config->tls_client_ca = tool_text(t, "tls-client-ca");
    if ((config->clients_file || config->tls_cert) && !config->listen)
        return tool_usage(t, "--clients and --tls-cert go with --listen");
    if (config->logins && tool_text(t, "anchor"))
        return tool_usage(t, "--logins needs a member's folder, and does not go with --anchor");
    if (!config->tls_cert != !config->tls_key)
        return tool_usage(t, "give both --tls-cert and --tls-key");
    if (config->tls_client_ca && !(config->tls_cert && config->clients_file))
        return tool_usage(t, "--tls-client-ca goes with --tls-cert and --clients");
    return -1;
}

static int read_access(const struct tool *t, struct agent_config *config)
{
    const char *user = tool_text(t, "listen-user");
    if ((user || config->token_file) && !config->listen)
        return tool_usage(t, "--listen-user and --listen-token go with --listen");
    config->rule[config->rules++] = (struct agent_rule){geteuid(), "*,*/*", true};
    config->listen_user = geteuid();
    int code = user ? read_user(t, &config->listen_user, user, strlen(user)) : -1;
    if (code < 0)
        code = read_rules(t, config, "allow");
    return code < 0 ? read_rules(t, config, "manage") : code;
}

static int read_mounts(const struct tool *t, struct agent_config *config, unsigned kv_version)
{
    static const char *const options[] = {"mount", "kv-v1", "kv"};
    const char *text, *option = options[kv_version];
    for (unsigned i = 0; (text = tool_nth(t, option, i)); i++) {
        struct agent_mount m = {.kv_version = kv_version};
        if (!agent_mount_parse(&m, text))
            return tool_usage(t, "--%s takes " AGENT_MOUNT_RULE ", %s", option,
                              kv_version ? "such as secret"
                                         : "and optionally the start of a key name, such as "
                                           "billing/transit=billing-");
        for (size_t k = 0; kv_version && k < config->mounts; k++)
            if (agent_mounts_overlap(&m, &config->mount[k]))
                return tool_usage(t, "--%s %s overlaps another mount", option, text);
        PL_ASSERT(config->mounts < AGENT_RULES_MAX); /* the parser takes fewer options */
        config->mount[config->mounts++] = m;
        config->hsm.parallel_values = kv_version ? PARALLEL_VALUES : 0;
    }
    return -1;
}

int tool_agent_policy(const struct tool *t, struct pl_bytes *out, struct pl_wr *text,
                      const char *path)
{
    if (!path)
        return -1;
    const pl_err e = tool_document_read(text, path, DOCUMENT_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    if (text->n == 0) /* the SDK would take it for the default policy */
        return tool_fail_with(t, path, PL_FAIL(TRUNCATED), "the file is empty");
    if (!pl_text_from(pl_wr_span(text), "\"pleiad_policy\"").n)
        return tool_fail_with(t, path, PL_FAIL(CALL_ARGUMENT),
                              "it is no policy; `pleiad policy new` writes one");
    *out = (struct pl_bytes){text->p, text->n};
    return -1;
}

static int read_engines(const struct tool *t, struct agent_config *config, struct pl_wr *policy)
{
    int code = -1;
    config->ignore_namespaces = tool_flag(t, "ignore-namespaces");
    config->mount[config->mounts++] =
        (struct agent_mount){.path = "transit", .path_n = strlen("transit"), .prefix = ""};
    for (unsigned kv_version = 0; code < 0 && kv_version <= 2; kv_version++)
        code = read_mounts(t, config, kv_version);
    if (code < 0 && tool_text(t, "kv-policy") && !config->hsm.parallel_values)
        return tool_usage(t, "--kv-policy goes with --kv or --kv-v1");
    return code < 0 ? tool_agent_policy(t, &config->kv_policy, policy, tool_text(t, "kv-policy"))
                    : code;
}

static int read_new_key(const struct tool *t, struct pl_hsm_key_spec *spec, struct pl_wr *text)
{
    const char *policy = tool_text(t, "policy"), *grant = tool_text(t, "grant");
    if (policy && grant)
        return tool_usage(t, "a grant brings its own policy: give --grant or --policy");
    if (grant && spec->replicas > 1)
        return tool_usage(t,
                          "only the owner creates replicas: --replicas does not go with --grant");
    return tool_agent_policy(t, &spec->policy, text, policy);
}

const char *tool_agent_folder(const struct tool *t)
{
    const char *dir = tool_text(t, "dir") ? tool_text(t, "dir") : getenv("PLEIAD_HOME");
    return dir && *dir ? dir : ".pleiad";
}

static bool acts_as_owner(const struct tool *t)
{
    const char *as = tool_text(t, "as");
    if (as)
        return strcmp(as, "owner") == 0;
    return !tool_text(t, "anchor") && !tool_text(t, "identity") && !tool_text(t, "token");
}

/* A team's folder may be that of a server, whose keys are not all meant for SSH. */
static bool offers_every_key(const struct tool *t)
{
    return !pl_team_is_folder(tool_agent_folder(t));
}

int tool_agent_run(struct tool *t)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr kv_policy PL_CLEANUP(pl_wr_free) = {0};
    char detail[AGENT_DETAIL_SIZE], token_path[PL_HSM_PATH_SIZE];
    const struct pl_app_config app = {.client_key = tool_text(t, "identity"),
                                      .token = tool_text(t, "token")};
    struct agent_config config = {
        .socket_dir = tool_text(t, "socket-dir"),
        .hsm = PL_HSM_CONFIG(.folder = tool_agent_folder(t), .anchor = tool_text(t, "anchor"),
                             .as_owner = acts_as_owner(t), .app = &app,
                             .deadline_ms = (unsigned)tool_number(t, "deadline", 0)),
        .new_key = PL_HSM_KEY_SPEC(.replicas = tool_number(t, "replicas", 0)),
        .grant_file = tool_text(t, "grant"),
        .ssh_keys = tool_text(t, "ssh-keys") ?: (offers_every_key(t) ? "*" : NULL),
        .kms_key = tool_text(t, "kms-key"),
        .listen = tool_text(t, "listen"),
        .token_file = tool_text(t, "listen-token"),
        .approval_wait_s = (unsigned)tool_number(t, "approval-wait", APPROVAL_WAIT_S),
        .client_timeout_s = (unsigned)tool_number(t, "client-timeout", CLIENT_TIMEOUT_S),
        .console = tool_console_config(t, token_path),
        .fetches_policies = tool_flag(t, "fetch-policies"),
        .detach = tool_flag(t, "detach"),
        .json = t->json,
        .keys_read = tool_keys_end,
    };
    if (config.fetches_policies && (config.hsm.anchor || !pl_team_is_folder(config.hsm.folder)))
        return tool_usage(t, "--fetch-policies needs a folder from `pleiad join`, and no --anchor");
    int code = read_access(t, &config);
    if (code < 0)
        code = read_network(t, &config);
    if (code < 0)
        code = read_engines(t, &config, &kv_policy);
    if (code < 0)
        code = read_new_key(t, &config.new_key, &document);
    if (code >= 0)
        return code;
    tool_keys_begin();
    const pl_err e = agent_run(&config, detail);
    if (e != PL_OK && pl_detail_has_remedy(detail))
        return tool_fail_with(t, NULL, e, "%s", detail);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, *detail ? detail : "agent", e);
}

int main(int argc, char **argv)
{
    const bool other = argc > 1 && (strcmp(argv[1], "kv") == 0 || strcmp(argv[1], "move") == 0);
    return tool_main_of_noun(other ? argv[1] : "agent", argc, argv);
}
