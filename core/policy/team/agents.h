/* How a roster shows whose keys an agent has.
 *
 * An agent's keys and secrets belong to an owner, for whom the roster approves the two policies
 * transit.OWNER and kv.OWNER. The owner is the agent itself, or a group of agents that stand in for
 * each other. The group `agents` is older than that rule: its policies are called `transit` and
 * `kv`, and its members are also in PL_GROUP_AGENTS. */
#ifndef PL_POLICY_TEAM_AGENTS_H
#define PL_POLICY_TEAM_AGENTS_H

#include "policy/team/roster.h"

/* The OWNER within a policy's name KIND.OWNER, or NULL. */
const char *pl_policy_name_owner(const char *policy, const char *kind);
/* The approved policy KIND.OWNER, or NULL. `r` may be NULL. */
const struct pl_api_team_policy *pl_roster_owners_policy(const struct pl_roster *r,
                                                         const char *kind, const char *owner);
/* Whether the roster approves both policies for this member or group, which may have left. */
bool pl_roster_has_own_policies(const struct pl_roster *r, const char *owner);
/* The group whose keys and records this member shares, or NULL. For the group `agents`, it is
 * PL_GROUP_AGENTS. */
const char *pl_roster_agents_group(const struct pl_roster *r, const struct pl_roster_member *who);
/* Whether the policy allows anything to an agent, or to a name that a later agent could get. The
 * member `except`, who may be NULL, and the agents of its group do not count. */
bool pl_policy_reaches_agents(const struct pl_policy *p, const struct pl_roster *r,
                              const struct pl_roster_member *except);

#endif
