/* The gate for a team whose roster lacks a protection of release 0.6.0. Such a team uses and
 * freezes its keys, keeps their copies, replaces and updates its vaults, and backs up and restores.
 * Every other change passes this gate first, so the code behind it can rely on all protections.
 *
 * The gate protects users from a mistake. It is no defence, since the vaults do not enforce it. */
#ifndef PL_CLIENT_EARLIER_GATE_H
#define PL_CLIENT_EARLIER_GATE_H

#include "client/hsm/hsm.h"
#include "policy/team/roster.h"

/* TEAM_UPGRADE. The roster must have the annex that it names. */
PL_CHECKED pl_err pl_roster_require_protected(const struct pl_roster *roster);
/* The same for the team of an anchor. It passes any other anchor, and NULL. It also passes if
 * neither the folder nor a vault has the annex, and leaves it to the change to report the outage.
 * It may contact the vaults, like pl_round_run_as(). */
PL_CHECKED pl_err pl_anchor_require_protected(struct pl_app *app, const struct pl_anchor *anchor);
/* The same, but it looks for a newer roster before it refuses. Do not hold the pl_hsm's lock. */
PL_CHECKED pl_err pl_hsm_require_protected(struct pl_hsm *hsm);

#endif
