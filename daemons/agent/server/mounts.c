/* What Vault's clients ask about the mounts that the options give. */
#include "daemons/agent/server/server.h"

#include <stdio.h>
#include <string.h>

static json_t *options_of(const struct agent_mount *m)
{
    return m->kv_version ? json_pack("{ss}", "version", pl_num(m->kv_version)) : json_null();
}

static json_t *describe(const struct agent_mount *m)
{
    return json_pack("{ss ss sb sb so s{si si}}", "type", m->kv_version ? "kv" : "transit",
                     "description", "", "local", false, "seal_wrap", false, "options",
                     options_of(m), "config", "default_lease_ttl", 0, "max_lease_ttl", 0);
}

pl_err transit_list_mounts(struct transit_exchange *x)
{
    const struct agent_config *config = x->client->agent->config;
    x->data = json_object();
    for (const struct agent_mount *m = config->mount; m < config->mount + config->mounts; m++) {
        char path[PL_HSM_NAME_MAX + 2];
        const struct pl_span own = agent_mount_path(x->http->name_space, m);
        snprintf(path, sizeof(path), "%.*s/", (int)own.n, (const char *)own.p);
        PL_REQUIRE(!own.n || json_object_set_new(x->data, path, describe(m)) == 0, NO_MEMORY);
        /* From this, `pleiad move` learns which mounts share their keys. */
        if (own.n && !m->kv_version && x->client->socket != AGENT_TCP)
            PL_REQUIRE(json_object_set_new(json_object_get(x->data, path), "key_prefix",
                                           json_string(m->prefix)) == 0,
                       NO_MEMORY);
    }
    return PL_OK;
}

static pl_err no_such_mount(void)
{
    return TRANSIT_INVALID("the agent has only the engines that its options --mount, --kv and "
                           "--kv-v1 name");
}

/* The mount that a path below sys/mounts names, and what follows it. */
static const struct agent_mount *named_mount(const char **out_rest,
                                             const struct transit_exchange *x)
{
    const char *path = x->http->path + strlen("/v1/sys/mounts/");
    const struct agent_mount *m = agent_mount_of(x->client, x->http->name_space, path);
    *out_rest = m ? agent_below_mount(x->http->name_space, m, path) : path;
    *out_rest += strspn(*out_rest, "/");
    return m;
}

pl_err transit_read_mount(struct transit_exchange *x)
{
    const char *rest;
    const struct agent_mount *m = named_mount(&rest, x);
    if (!m || (*rest && strcmp(rest, "tune") != 0))
        return no_such_mount();
    x->data =
        !*rest ? describe(m)
               : json_pack("{ss si si sb so}", "description", "", "default_lease_ttl", 0,
                           "max_lease_ttl", 0, "force_no_cache", false, "options", options_of(m));
    return PL_OK;
}

/* `vault kv` asks this first, to learn the version of a path's engine. */
pl_err transit_find_mount(struct transit_exchange *x)
{
    const char *path = x->http->path + strlen("/v1/sys/internal/ui/mounts/");
    const struct agent_mount *m = agent_mount_of(x->client, x->http->name_space, path);
    if (!m)
        return no_such_mount();
    x->data = describe(m);
    json_t *own = json_sprintf("%.*s/", (int)agent_mount_path(x->http->name_space, m).n, path);
    PL_REQUIRE(json_object_set_new(x->data, "path", own) == 0, NO_MEMORY);
    return PL_OK;
}

/* Set-up scripts enable the engine before they use it. */
pl_err transit_enable_mount(struct transit_exchange *x)
{
    const char *rest, *type = "";
    const struct agent_mount *m = named_mount(&rest, x);
    uint32_t version = 1;
    PL_TRY(transit_text(&type, x->request.body, "type"));
    PL_TRY(transit_number(&version, json_object_get(x->request.body, "options"), "version"));
    const bool transit = strcmp(type, "transit") == 0;
    version = strcmp(type, "kv-v2") == 0 ? 2 : strcmp(type, "kv") == 0 ? version : 0;
    x->status = TRANSIT_NO_CONTENT;
    return m && !*rest && (transit || version) && version == m->kv_version ? PL_OK
                                                                           : no_such_mount();
}
