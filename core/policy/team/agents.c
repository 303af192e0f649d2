#include "policy/team/agents.h"
#include "policy/rights.h"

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

/* The name of the agent or group that owns this member's keys, or "". */
static const char *owner_of(const struct pl_roster *r, const struct pl_roster_member *who)
{
    const char *group = pl_roster_agents_group(r, who);
    if (group)
        return strcmp(group, PL_GROUP_AGENTS) == 0 ? "agents" : group;
    return who && pl_roster_has_own_policies(r, who->name) ? who->name : "";
}

/* Whether an agent that the team adds later can be this principal without anybody's intent. */
static bool is_open(const struct pl_roster *r, struct pl_span name)
{
    char group[PL_POLICY_NAME + 1] = "";
    if (pl_roster_named(r, name))
        return false;
    if (!pl_roster_has_group(r, name))
        return true;
    memcpy(group, name.p, name.n);
    return pl_span_is(name, PL_GROUP_CREATORS) || pl_span_is(name, "agents") ||
           pl_roster_has_own_policies(r, group);
}

static uint64_t agents_principals(const struct pl_policy *p, const struct pl_roster *r,
                                  const char *except)
{
    uint64_t set = 0;
    for (size_t i = 0; i < r->m.members.n; i++) {
        const uint64_t is = pl_member_principals(p, r, &r->member[i]);
        const char *owner = is & ~set ? owner_of(r, &r->member[i]) : "";
        if (*owner && strcmp(owner, except) != 0)
            set |= is;
    }
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *one = pl_policy_principal(p, i);
        if (one->kind != PL_KIND_MEMBER && one->kind != PL_KIND_TEAM_GROUP)
            continue;
        const struct pl_span name = pl_principal_team_name(p, one);
        if (!pl_span_is(name, except) && is_open(r, name))
            set |= UINT64_C(1) << i;
    }
    return set;
}

bool pl_policy_reaches_agents(const struct pl_policy *p, const struct pl_roster *r,
                              const struct pl_roster_member *except)
{
    const uint64_t agents = agents_principals(p, r, owner_of(r, except));
    for (size_t i = 0; i < pl_policy_rules(p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(p, i);
        if (!rule.deny && (rule.to & agents))
            return true;
    }
    return false;
}
