/* The templates of a team's applications: the approved policies under which they create keys. */
#ifndef PL_PRIVATE_TEMPLATES_H
#define PL_PRIVATE_TEMPLATES_H

#include "pleiad/team.h"

/* Has the next roster approve a further policy under this name, and withdraws none. It is then that
 * name's newest. TEAM_CHANGE, POLICY_*. */
pl_err pl_team_add_template(struct pl_team *team, const char *name, struct pl_bytes policy);
/* Puts the templates that a request for a roster approves into the team's records. It does nothing
 * for a member who cannot write those, or before the team has vaults and an annex. RECORD_*. */
pl_err pl_team_share_templates(const struct pl_team *team, const struct pl_approval *request);

#endif
