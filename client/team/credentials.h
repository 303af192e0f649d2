/* Whether a roster changes whom a suspension stops, or who may sign one. */
#ifndef PL_CLIENT_TEAM_CREDENTIALS_H
#define PL_CLIENT_TEAM_CREDENTIALS_H

struct pl_roster;

bool pl_roster_may_end_suspension(const struct pl_roster *now, const struct pl_roster *next);

#endif
