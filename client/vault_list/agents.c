#include "client/vault_list/agents.h"
#include "client/store/kv_names.h"
#include "private/agent_policies.h"
#include "private/mounts.h"

#include <stdio.h>
#include <string.h>

/* The rest of a name that starts with KIND and a dot, or NULL. */
static const char *after_kind(const char *policy, const char *kind)
{
    const size_t n = strlen(kind);
    return strncmp(policy, kind, n) == 0 && policy[n] == '.' ? policy + n + 1 : NULL;
}

/* The name of the policy KIND.MEMBER if the roster approves it, or NULL. */
static const char *approved(const struct pl_roster *r, const char *kind, const char *member)
{
    for (size_t i = 0; r && i < r->approved.n; i++) {
        const char *owner = after_kind(r->approved.v[i].name, kind);
        if (owner && strcmp(owner, member) == 0)
            return r->approved.v[i].name;
    }
    return NULL;
}

bool pl_roster_has_own_policies(const struct pl_roster *r, const char *member)
{
    return approved(r, PL_POLICY_TRANSIT, member) && approved(r, PL_POLICY_KV, member);
}

const char *pl_roster_policy_agent(const struct pl_roster *r, const char *policy)
{
    const char *member = after_kind(policy, PL_POLICY_TRANSIT);
    if (!member)
        member = after_kind(policy, PL_POLICY_KV);
    return member && pl_roster_has_own_policies(r, member) ? member : NULL;
}

bool pl_roster_is_agents_policy(const struct pl_roster *r, const char *policy)
{
    return strcmp(policy, PL_POLICY_TRANSIT) == 0 || strcmp(policy, PL_POLICY_KV) == 0 ||
           pl_roster_policy_agent(r, policy);
}

bool pl_roster_is_agent(const struct pl_roster *r, const struct pl_roster_member *who)
{
    return !who->admin_bit && (pl_roster_in_group(r, who, PL_LIT(PL_GROUP_AGENTS)) ||
                               pl_roster_has_own_policies(r, who->name));
}

const char *pl_roster_kv_policy(const struct pl_roster *r, const struct pl_roster_member *who)
{
    if (!who || who->admin_bit)
        return NULL;
    if (pl_roster_in_group(r, who, PL_LIT(PL_GROUP_AGENTS)))
        return PL_POLICY_KV;
    return approved(r, PL_POLICY_KV, who->name);
}

const char *pl_kv_policy_agent(const char *policy) { return after_kind(policy, PL_POLICY_KV); }

enum pl_kv_owner pl_roster_kv_owner(const struct pl_roster *r, const char *key)
{
    char policy[PL_POLICY_NAME + 1];
    if (!r || !pl_kv_is_key_name(key))
        return PL_KV_OF_OTHERS;
    const char *start = key + strlen(PL_KV_KEY_PREFIX), *end = strrchr(key, '.');
    (void)snprintf(policy, sizeof(policy), "%.*s", end > start ? (int)(end - start) : 0, start);
    const char *agent = pl_kv_policy_agent(policy);
    if (!agent)
        return PL_KV_OF_OTHERS;
    if (!approved(r, PL_POLICY_KV, agent))
        return PL_KV_OF_FORMER_AGENT;
    /* Without the second policy, the team may have chosen this name for other clients. */
    if (!pl_roster_named(r, pl_span_str(agent)) && approved(r, PL_POLICY_TRANSIT, agent))
        return PL_KV_OF_FORMER_AGENT;
    return PL_KV_OF_AGENT;
}
