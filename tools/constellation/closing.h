/* Ending the builds, the configuration and the debug mode that a team's approval has replaced. The
 * roster says what those are, so any administrator or maintainer can end them at any later time. */
#ifndef PL_TOOLS_CONSTELLATION_CLOSING_H
#define PL_TOOLS_CONSTELLATION_CLOSING_H

#include "tools/constellation/constellation.h"

/* These put into the draft which builds it replaces, if the team is upgraded. `next` has the
 * draft's profiles. An update replaces the builds of each kind of TEE that gets a new one. */
PL_CHECKED pl_err closing_mark_update(struct constellation *c, const struct profiles *next,
                                      const struct builds *wanted);
/* A change of vaults replaces the builds that only the leaving vaults run. */
PL_CHECKED pl_err closing_mark_retirees(struct constellation *c, const struct profiles *next);
/* After pl_team_upgrade(): has the draft end all that the vaults do not use. */
PL_CHECKED pl_err closing_draft_upgrade(struct constellation *c);

/* Whether the roster accepts a build that no vault runs, other than those that are `wanted`. */
PL_CHECKED pl_err closing_finds_unused(bool *out, const struct constellation *c,
                                       const struct builds *wanted);
/* Ends what is replaced and no longer needed, or says who can. The vaults that answer must have the
 * roster's configuration. A build and debug mode end only if every vault serves. */
int closing_end_replaced(struct constellation *c);
/* Commits a draft that only withdraws something, if this command has the keys of a quorum.
 * ROSTER_QUORUM otherwise. */
PL_CHECKED pl_err closing_commit_alone(struct constellation *c);
/* Says that the upgrade ends what a team that lacks it has replaced. */
void closing_advise_upgrade(const struct tool *t);
/* For the maintainer: the same as closing_end_replaced(), unless a change is still under way. */
int closing_attend(struct tool *t);

#endif
