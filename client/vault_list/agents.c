#include "client/vault_list/agents.h"
#include "client/store/kv_names.h"
#include "private/agent_policies.h"
#include "private/mounts.h"

#include <stdio.h>
#include <string.h>

const char *pl_roster_policy_agent(const struct pl_roster *r, const char *policy)
{
    const char *member = pl_policy_name_owner(policy, PL_POLICY_TRANSIT);
    if (!member)
        member = pl_policy_name_owner(policy, PL_POLICY_KV);
    return member && pl_roster_has_own_policies(r, member) ? member : NULL;
}

bool pl_roster_is_agents_policy(const struct pl_roster *r, const char *policy)
{
    return strcmp(policy, PL_POLICY_TRANSIT) == 0 || strcmp(policy, PL_POLICY_KV) == 0 ||
           pl_roster_policy_agent(r, policy);
}

bool pl_roster_is_agents_group(const struct pl_roster *r, const char *group)
{
    return strcmp(group, PL_FIRST_AGENTS) == 0 || pl_roster_has_own_policies(r, group);
}

const char *pl_roster_keys_owner(const struct pl_roster *r, const struct pl_roster_member *who)
{
    if (!who || who->admin_bit)
        return NULL;
    if (pl_roster_in_group(r, who, PL_LIT(PL_GROUP_AGENTS)))
        return PL_FIRST_AGENTS;
    return pl_roster_has_own_policies(r, who->name) ? who->name : pl_roster_agents_group(r, who);
}

bool pl_roster_is_agent(const struct pl_roster *r, const struct pl_roster_member *who)
{
    return pl_roster_keys_owner(r, who) != NULL;
}

const struct pl_api_team_policy *pl_roster_agents_policy(const struct pl_roster *r,
                                                         const char *kind, const char *owner)
{
    if (strcmp(owner, PL_FIRST_AGENTS) != 0)
        return pl_roster_owners_policy(r, kind, owner);
    for (size_t i = 0; r && i < r->approved.n; i++)
        if (strcmp(r->approved.v[i].name, kind) == 0)
            return &r->approved.v[i];
    return NULL;
}

const char *pl_roster_kv_policy(const struct pl_roster *r, const struct pl_roster_member *who)
{
    if (!who || who->admin_bit)
        return NULL;
    const char *owner = pl_roster_keys_owner(r, who);
    if (owner && strcmp(owner, PL_FIRST_AGENTS) == 0)
        return PL_POLICY_KV;
    const struct pl_api_team_policy *policy =
        pl_roster_owners_policy(r, PL_POLICY_KV, owner ? owner : who->name);
    return policy ? policy->name : NULL;
}

const char *pl_kv_policy_agent(const char *policy)
{
    return pl_policy_name_owner(policy, PL_POLICY_KV);
}

/* Whether the roster has this member, or this group with any member. */
static bool has_anybody(const struct pl_roster *r, const char *owner)
{
    for (size_t i = 0; i < r->m.groups.n; i++)
        if (strcmp(r->m.groups.v[i].name, owner) == 0)
            return r->m.groups.v[i].members.n > 0;
    return pl_roster_named(r, pl_span_str(owner)) != NULL;
}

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
    if (!pl_roster_owners_policy(r, PL_POLICY_KV, agent))
        return PL_KV_OF_FORMER_AGENT;
    /* Without the second policy, the team may have chosen this name for other clients. */
    if (!has_anybody(r, agent) && pl_roster_owners_policy(r, PL_POLICY_TRANSIT, agent))
        return PL_KV_OF_FORMER_AGENT;
    return PL_KV_OF_AGENT;
}
