/* Teams that lack a protection which every new team has. They serve and freeze their keys, keep
 * their vaults running, back up and restore, and refuse every other change with TEAM_UPGRADE. */
#ifndef PL_PRIVATE_UPGRADE_H
#define PL_PRIVATE_UPGRADE_H

#include "private/team.h"

/* That refusal, for a command that would otherwise meet it only after other steps. */
pl_err pl_team_require_protected(const struct pl_team *team);
/* Whether it also has the defaults of a new team, so that an upgrade would add nothing. */
bool pl_team_is_upgraded(const struct pl_team *team);
/* Has the next roster add all that the team lacks. That cannot be undone. */
pl_err pl_team_upgrade(struct pl_team *team);

#endif
