/* What the draft of a roster needs to know about a team that lacks protections; see gate.h. */
#ifndef PL_CLIENT_EARLIER_UPGRADE_H
#define PL_CLIENT_EARLIER_UPGRADE_H

#include "client/team/team.h"

/* The gate for a draft that does more than keep the vaults running. A team without vaults has
 * stored nothing yet, so its draft gets the protections instead. TEAM_UPGRADE. */
PL_CHECKED pl_err pl_draft_require_protected(struct pl_team *team);
/* Adds the protections to a draft that cannot do without them: one with the team's first vaults, or
 * one for vaults that have a rival roster with an annex, and so refuse a roster without one. */
PL_CHECKED pl_err pl_draft_upgrade_if_due(struct pl_team *team, const struct pl_rivals *rivals);
/* If the request is an upgrade, has the draft make that too. */
PL_CHECKED pl_err pl_draft_repeat_upgrade(struct pl_team *team, const struct pl_roster *was,
                                          const struct pl_roster *is);

#endif
