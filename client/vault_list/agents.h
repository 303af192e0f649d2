/* How a roster shows who its agents are. Most share the policies `transit` and `kv`, and stand in
 * for each other. An agent with keys of its own is in none of their groups, and instead has the
 * approved policies transit.NAME and kv.NAME. */
#ifndef PL_CLIENT_VAULT_LIST_AGENTS_H
#define PL_CLIENT_VAULT_LIST_AGENTS_H

#include "policy/team/roster.h"

/* Whether the roster approves both policies for this member, who may have left. */
bool pl_roster_has_own_policies(const struct pl_roster *r, const char *member);
/* If the approved policy is one of those, the member's name within `policy`. Otherwise NULL. */
const char *pl_roster_policy_agent(const struct pl_roster *r, const char *policy);
/* Whether the approved policy is a shared or an own policy of agents, and so no application's. */
bool pl_roster_is_agents_policy(const struct pl_roster *r, const char *policy);
bool pl_roster_is_agent(const struct pl_roster *r, const struct pl_roster_member *who);
/* The approved KV policy of this agent: its own, or else the shared one. NULL for anybody else. */
const char *pl_roster_kv_policy(const struct pl_roster *r, const struct pl_roster_member *who);
/* The NAME within a policy's name kv.NAME, even if the roster has withdrawn it. Otherwise NULL. */
const char *pl_kv_policy_agent(const char *policy);

/* Who has the secrets under a KV key. */
enum pl_kv_owner {
    PL_KV_OF_OTHERS = 0, /* no agent with keys of its own, or it is no KV key */
    PL_KV_OF_AGENT,
    PL_KV_OF_FORMER_AGENT, /* it has left, or its policy is withdrawn, so nobody can remove them */
};
enum pl_kv_owner pl_roster_kv_owner(const struct pl_roster *r, const char *key);

#endif
