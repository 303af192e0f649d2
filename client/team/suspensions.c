/* Listing a team's suspensions. */
#include "private/suspensions.h"
#include "client/holds/holds.h"
#include "client/team/team.h"

pl_err pl_team_each_suspension(const struct pl_team *team,
                               void (*each)(void *arg, const struct pl_suspension *s), void *arg)
{
    const pl_err e = pl_team_read_holds(team);
    const struct pl_hold_set *set = team->holds;
    for (size_t i = 0; i < set->n; i++) {
        const struct pl_hold *hold = set->at[i];
        const struct pl_roster_member *member = pl_hold_member(hold, set->roster);
        const struct pl_roster_member *by = pl_hold_signer(hold, set->roster);
        if (member || hold->m.subject == PL_API_HOLD_EVERYTHING)
            each(arg, &(struct pl_suspension){.member = member ? member->name : NULL,
                                              .by = by ? by->name : NULL,
                                              .date_s = hold->m.date});
    }
    return e;
}
