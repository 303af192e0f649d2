/* Keeping newcomers from what others have had; see policy/team/withdrawn.h.
 *
 * A chain omits most rosters. Until the team's upgrade, the folder of each requester and signer
 * therefore keeps the roster before each withdrawal, in withdrawn/. The upgrade moves what its
 * requester knows into the annex, and every signer still checks requests against their own folder.
 */
#ifndef PL_CLIENT_TEAM_NEWCOMERS_H
#define PL_CLIENT_TEAM_NEWCOMERS_H

#include "client/team/team.h"

/* Refuses a roster that brings back a withdrawn name or key, or that moves an agent into a group of
 * other agents, with TEAM_CHANGE. Both rosters need their annexes. */
PL_CHECKED pl_err pl_team_check_newcomers(const struct pl_team *team, const struct pl_roster *now,
                                          const struct pl_roster *next);
/* Has the folder remember what `next` withdraws, unless its annex does. A folder that cannot be
 * written is no error. */
void pl_team_remember_withdrawn(const struct pl_team *team, const struct pl_roster *now,
                                const struct pl_roster *next);
/* Has the draft's annex list what the draft withdraws, if the team is upgraded or the draft
 * upgrades it. `next` is the loaded draft. */
PL_CHECKED pl_err pl_draft_list_withdrawn(struct pl_team *team, const struct pl_roster *next);

#endif
