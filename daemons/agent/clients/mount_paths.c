/* The paths at which an agent can serve a mount, and the mount that a path belongs to. */
#include "base/span.h"
#include "daemons/agent/clients/clients.h"

#include <string.h>

static bool is_within(const struct agent_mount *inner, const struct agent_mount *outer)
{
    return inner->path_n >= outer->path_n &&
           strncmp(inner->path, outer->path, outer->path_n) == 0 &&
           (inner->path_n == outer->path_n || inner->path[outer->path_n] == '/');
}

bool agent_mounts_overlap(const struct agent_mount *a, const struct agent_mount *b)
{
    return is_within(a, b) || is_within(b, a);
}

bool agent_mount_parse(struct agent_mount *m, const char *text)
{
    static const char allowed[] =
        "./_-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    const char *path = text + strspn(text, "/"), *end = path + strspn(path, allowed);
    const struct pl_span first = pl_span(path, strcspn(path, "/="));
    m->path = path;
    m->path_n = (size_t)(end - path);
    m->prefix = *end ? end + 1 : "";
    while (m->path_n && path[m->path_n - 1] == '/')
        m->path_n--;
    return m->path_n && m->path_n <= PL_HSM_NAME_MAX &&
           (!*end || (*end == '=' && !m->kv_version)) && !pl_span_is(first, "sys") &&
           !pl_span_is(first, "auth") && !strchr(m->prefix, '/') &&
           !m->prefix[strspn(m->prefix, allowed)] && !strspn(m->prefix, "._-");
}

struct pl_span agent_mount_path(const char *name_space, const struct agent_mount *m)
{
    const size_t n = strlen(name_space);
    return n < m->path_n && strncmp(m->path, name_space, n) == 0
               ? pl_span(m->path + n, m->path_n - n)
               : PL_LIT("");
}

const struct agent_mount *agent_mount_of(const struct agent_client *c, const char *name_space,
                                         const char *path)
{
    const struct agent_config *config = c->agent->config;
    const struct agent_mount *found = NULL;
    for (const struct agent_mount *m = config->mount; m < config->mount + config->mounts; m++) {
        const struct pl_span own = agent_mount_path(name_space, m);
        if (own.n && strncmp(path, (const char *)own.p, own.n) == 0 &&
            (path[own.n] == '/' || !path[own.n]) && (!found || m->path_n >= found->path_n))
            found = m;
    }
    return found;
}

const char *agent_below_mount(const char *name_space, const struct agent_mount *m, const char *path)
{
    return path + agent_mount_path(name_space, m).n;
}
