/* Listing a team's suspensions. */
#ifndef PL_PRIVATE_SUSPENSIONS_H
#define PL_PRIVATE_SUSPENSIONS_H

#include "private/team.h"

struct pl_suspension {
    const char *member; /* NULL: all keys and secrets are suspended */
    const char *by;     /* NULL: a former administrator */
    int64_t date_s;
};
/* Asks the vaults, and reports each suspension in force. After ROSTER_UNCONFIRMED, it has reported
 * those that are known. */
pl_err pl_team_each_suspension(const struct pl_team *team,
                               void (*each)(void *arg, const struct pl_suspension *s), void *arg);

#endif
