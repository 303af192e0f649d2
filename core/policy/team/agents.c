#include "policy/team/agents.h"

#include <string.h>

const char *pl_policy_name_owner(const char *policy, const char *kind)
{
    const size_t n = strlen(kind);
    return pl_span_starts(pl_span_str(policy), kind) && policy[n] == '.' ? policy + n + 1 : NULL;
}

const struct pl_api_team_policy *pl_roster_owners_policy(const struct pl_roster *r,
                                                         const char *kind, const char *owner)
{
    for (size_t i = 0; r && i < r->approved.n; i++) {
        const char *named = pl_policy_name_owner(r->approved.v[i].name, kind);
        if (named && strcmp(named, owner) == 0)
            return &r->approved.v[i];
    }
    return NULL;
}

bool pl_roster_has_own_policies(const struct pl_roster *r, const char *owner)
{
    return pl_roster_owners_policy(r, "transit", owner) && pl_roster_owners_policy(r, "kv", owner);
}

const char *pl_roster_agents_group(const struct pl_roster *r, const struct pl_roster_member *who)
{
    if (!who || who->role != PL_API_ROLE_CREATOR)
        return NULL;
    if (pl_roster_in_group(r, who, PL_LIT(PL_GROUP_AGENTS)))
        return PL_GROUP_AGENTS;
    for (size_t i = 0; i < r->m.groups.n; i++) {
        const char *group = r->m.groups.v[i].name;
        if (pl_roster_in_group(r, who, pl_span_str(group)) && pl_roster_has_own_policies(r, group))
            return pl_roster_has_own_policies(r, who->name) ? NULL : group;
    }
    return NULL;
}
