/* pleiad team init --adopt: a team takes over a sole owner's folder.
 *
 *  1. The folder becomes a team's, whose first roster names the owner.
 *  2. The operator's key signs a last configuration, which makes the team the vaults' authority.
 *  3. A roster lists the vaults.
 *  4. Each key gets a policy in which the team is its owner.
 *
 * No journal is kept: a repeated command sees in the roster, the vaults and the policies what is
 * left. Functions that return int give -1 to go on, or else the exit code. */
#ifndef PL_TOOLS_TEAM_ADOPT_H
#define PL_TOOLS_TEAM_ADOPT_H

#include "tools/team/team.h"

/* Refuses, before anything changes, unless the folder and its vaults can be adopted. It completes
 * the spec, which then borrows from `owner`. */
int adopt_prepare(struct tool *t, const struct tool_home *h, struct pl_team_spec *spec,
                  uint8_t owner[static PL_PUBLIC_KEY_SPKI_MAX]);
/* Steps 2 to 4. Returns the exit code. */
int adopt(struct tool *t, const struct tool_home *h);

/* tools/constellation/adopt.c: steps 2 and 3 for the vaults of `pleiad constellation`. */
int constellation_hand_to_team(struct tool *t);

struct adoption {
    char team[65];      /* its id in hex */
    const char *member; /* who adopts */
};
/* Two changes, because the owner must sign the second, and a signed change has to be short. */
enum adoption_step { ADOPT_PREPARE, ADOPT_OWNER };
/* adopt_policy.c. `owner_key` is the owner's SPKI hash in that policy, in hex, and out_owner
 * becomes the name that it has there. TEAM_CHANGE if that owner cannot be replaced. Free *out in
 * any case.
 */
PL_CHECKED pl_err adopted_policy(struct pl_wr *out, char out_owner[static 32],
                                 struct pl_span policy, const char *owner_key,
                                 const struct adoption *a, enum adoption_step step);

#endif
