/* The names in the roster of a member's folder. */
#ifndef PL_PRIVATE_TEAM_NAMES_H
#define PL_PRIVATE_TEAM_NAMES_H

#include "private/team.h"

enum { PL_NAMES_MEMBERS = 1, PL_NAMES_GROUPS = 2, PL_NAMES_APPLICATIONS = 4 };

/* Calls `each` once for every name of these kinds, without asking any vault. The names that the
 * team reserves for itself are left out. TEAM_FOLDER, ROSTER_*, FILE_*. */
pl_err pl_team_each_name(const char *folder, unsigned kinds, void (*each)(const char *name));

#endif
