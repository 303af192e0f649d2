#include "client/vault_list/agents.h"
#include "private/agent_policies.h"

#include <string.h>

/* The rest of a name that starts with KIND and a dot, or NULL. */
static const char *after_kind(const char *policy, const char *kind)
{
    const size_t n = strlen(kind);
    return strncmp(policy, kind, n) == 0 && policy[n] == '.' ? policy + n + 1 : NULL;
}

static bool approves(const struct pl_roster *r, const char *kind, const char *member)
{
    for (size_t i = 0; r && i < r->approved.n; i++) {
        const char *owner = after_kind(r->approved.v[i].name, kind);
        if (owner && strcmp(owner, member) == 0)
            return true;
    }
    return false;
}

bool pl_roster_has_own_policies(const struct pl_roster *r, const char *member)
{
    return approves(r, PL_POLICY_TRANSIT, member) && approves(r, PL_POLICY_KV, member);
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
