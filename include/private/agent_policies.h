/* The approved policies that agents fetch. A roster has only their digests, so their texts travel
 * in the team's records, and each folder that has seen one keeps a copy. */
#ifndef PL_PRIVATE_AGENT_POLICIES_H
#define PL_PRIVATE_AGENT_POLICIES_H

#include "private/team.h"

/* Their names in the roster. */
#define PL_POLICY_TRANSIT "transit"
#define PL_POLICY_KV      "kv"
/* The group of agents whose policies have just those names. */
#define PL_FIRST_AGENTS "agents"
/* The format for those of any other group or agent, from one of the above and its name. */
#define PL_OWN_POLICY "%s.%s"

/* The name of this agent or of its group, whichever owns its keys. NULL if it is no agent. */
const char *pl_team_keys_owner(const struct pl_team *team, const char *member);
/* Whether the agents in this group share their keys and secrets. */
bool pl_team_is_agents_group(const struct pl_team *team, const char *group);

/* Puts those that a request for a roster carries into the folder, and into the records if the team
 * has vaults. Otherwise the next repair from this folder does the latter. With NULL it takes those
 * of the present roster from the folder, and fails if the records then still lack one. */
pl_err pl_team_share_policies(const struct pl_team *team, const struct pl_approval *request);

/* TEAM_MEMBER unless the newest roster lists the caller. */
pl_err pl_hsm_check_member(const struct pl_hsm *hsm);
/* The same, and SUSPENDED if a hold stops the caller or the whole team. Vaults that do not answer
 * within the deadline are no error. Blocks. */
pl_err pl_hsm_check_standing(struct pl_hsm *hsm, unsigned deadline_ms);
/* The policy of this kind that the caller has as an agent, from the folder or from the
 * records. It has the roster's digest. NAME_UNKNOWN, RECORD_*. */
pl_err pl_hsm_approved_policy(struct pl_hsm *hsm, const char *kind, struct pl_hsm_result **out);

#endif
