/* What clients ask of a roster about its agents; see policy/team/agents.h. */
#ifndef PL_CLIENT_VAULT_LIST_AGENTS_H
#define PL_CLIENT_VAULT_LIST_AGENTS_H

#include "policy/team/agents.h"

/* The OWNER within `policy`, if it is one of an owner's two approved policies. Otherwise NULL. */
const char *pl_roster_policy_agent(const struct pl_roster *r, const char *policy);
/* Whether the approved policy is one of agents, and so no application's. */
bool pl_roster_is_agents_policy(const struct pl_roster *r, const char *policy);
/* Whether the agents in this group share their keys and secrets. */
bool pl_roster_is_agents_group(const struct pl_roster *r, const char *group);
/* The name of this agent or of its group, whichever owns its keys. NULL for anybody else. */
const char *pl_roster_keys_owner(const struct pl_roster *r, const struct pl_roster_member *who);
/* That owner's approved policy of one kind, or NULL. */
const struct pl_api_team_policy *pl_roster_agents_policy(const struct pl_roster *r,
                                                         const char *kind, const char *owner);
bool pl_roster_is_agent(const struct pl_roster *r, const struct pl_roster_member *who);
/* The name of this agent's KV policy. NULL for anybody else. */
const char *pl_roster_kv_policy(const struct pl_roster *r, const struct pl_roster_member *who);
/* The NAME within a policy's name kv.NAME, even if the roster has withdrawn it. Otherwise NULL. */
const char *pl_kv_policy_agent(const char *policy);

/* Who has the secrets under a KV key. */
enum pl_kv_owner {
    PL_KV_OF_OTHERS = 0, /* no owner with a policy kv.OWNER, or it is no KV key */
    PL_KV_OF_AGENT,
    PL_KV_OF_FORMER_AGENT, /* it has left, or its policy is withdrawn, so nobody can remove them */
};
enum pl_kv_owner pl_roster_kv_owner(const struct pl_roster *r, const char *key);

#endif
