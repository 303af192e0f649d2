/* Which keys and secrets a client may use. */
#include "daemons/agent/clients/clients.h"

#include <fnmatch.h>
#include <string.h>

/* Only a pattern with a slash matches a path, so that `*` gives keys and no secrets. */
static bool any_matches(const char *patterns, const char *name, bool is_path)
{
    char pattern[PL_KV_PATH_MAX];
    for (struct pl_span item; pl_text_item(&item, &patterns, ", ");) {
        if (item.n == 0 || item.n >= sizeof(pattern))
            continue;
        memcpy(pattern, item.p, item.n);
        pattern[item.n] = '\0';
        if ((!is_path || strchr(pattern, '/')) && fnmatch(pattern, name, 0) == 0)
            return true;
    }
    return false;
}

bool agent_name_matches(const char *patterns, const char *name)
{
    return any_matches(patterns, name, false);
}

static bool list_matches(const json_t *patterns, const char *value)
{
    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (agent_name_matches(json_string_value(json_array_get(patterns, i)), value))
            return true;
    return false;
}

/* The clients of the file, and the roles of version 1, have the patterns of fnmatch(3). */
static bool has_vaults_rules(const json_t *peer)
{
    return json_integer_value(json_object_get(peer, "version")) > 1;
}

static bool peer_permits(const json_t *peer, const char *name, const char *operation)
{
    if (has_vaults_rules(peer))
        return agent_rules_permit_key(peer, name, operation);
    const json_t *rules = json_object_get(peer, "allow");
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        if (list_matches(json_object_get(rule, "operations"), operation) &&
            list_matches(json_object_get(rule, "keys"), name))
            return true;
    }
    return false;
}

/* A path may have commas and spaces, so each string is one pattern. */
static bool peer_permits_path(const struct agent_client *c, const char *path, const char *right)
{
    if (has_vaults_rules(c->peer)) {
        const struct agent_mount *mount = agent_mount_of(c, "", path);
        return agent_rules_permit_path(c->peer, path, right, mount ? mount->kv_version : 0);
    }
    const json_t *rules = json_object_get(c->peer, "allow");
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i), *paths = json_object_get(rule, "paths");
        if (!list_matches(json_object_get(rule, "operations"), right))
            continue;
        for (size_t k = 0; k < json_array_size(paths); k++)
            if (fnmatch(json_string_value(json_array_get(paths, k)), path, 0) == 0)
                return true;
    }
    return false;
}

/* A NULL name asks whether the client may use any key. */
bool agent_permits(const struct agent_client *c, const char *name, bool manage)
{
    const struct agent_config *config = c->agent->config;
    if (c->peer) /* encrypting creates a missing key */
        return !name || peer_permits(c->peer, name,
                                     manage && strcmp(c->operation, "encrypt") == 0 ? "create"
                                                                                    : c->operation);
    for (size_t i = 0; i < config->rules; i++) {
        const struct agent_rule *rule = &config->rule[i];
        if (rule->user == c->user && (rule->manage || !manage) &&
            (!name || agent_name_matches(rule->keys, name)))
            return true;
    }
    return false;
}

bool agent_permits_path(const struct agent_client *c, const char *path, const char *right)
{
    const struct agent_config *config = c->agent->config;
    const bool manage = strcmp(right, "read") != 0 && strcmp(right, "list") != 0;
    if (c->peer)
        return peer_permits_path(c, path, right);
    for (const struct agent_rule *rule = config->rule; rule < config->rule + config->rules; rule++)
        if (rule->user == c->user && (rule->manage || !manage) &&
            any_matches(rule->keys, path, true))
            return true;
    return false;
}
