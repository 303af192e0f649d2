/* Giving a team, in one roster, every protection that it lacks. */
#include "client/earlier/upgrade.h"
#include "client/earlier/gate.h"
#include "client/team/draft.h"
#include "private/upgrade.h"

#include <string.h>

pl_err pl_team_require_upgraded(const struct pl_team *team)
{
    PL_TRY(pl_team_require_annex(team));
    return pl_roster_require_upgraded(pl_anchor_roster(team->anchor));
}

/* The annex is listed as a policy. If the roster's list is full, the last policy moves to the place
 * after the annex, and so into a supplement. */
static pl_err add_annex(struct pl_team *team)
{
    struct pl_roster_draft *d = team->draft;
    const size_t at = d->m.policies.n < PL_ROSTER_LIST ? d->m.policies.n : PL_ROSTER_LIST - 1;
    memmove(&d->policy[at + 1], &d->policy[at], (d->m.policies.n++ - at) * sizeof(*d->policy));
    d->policy[at] = (struct pl_api_team_policy){.name = PL_ANNEX_POLICY};
    d->new_basis = true;
    return pl_team_draft_set_annex(team, PL_LIT(PL_ANNEX_FIRST));
}

pl_err pl_team_upgrade(struct pl_team *team)
{
    pl_hsm_enter();
    PL_TRY(pl_draft_open(team));
    team->draft->has_passed_gate = true;
    if (!pl_team_draft_annex(team).n)
        return add_annex(team);
    if (!pl_json_member(pl_team_draft_annex(team), "holds").n)
        PL_TRY(pl_team_draft_annex_member(team, "holds", PL_LIT("{}")));
    PL_TRY(pl_team_draft_annex_member(team, "strict", PL_LIT("true")));
    return pl_team_draft_annex_member(team, PL_ANNEX_NUMBERED, PL_LIT("true"));
}

static bool has_stored_nothing(const struct pl_team *team)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    return !now->m.vaults.n && !pl_roster_has_annex(now);
}

pl_err pl_draft_require_upgraded(struct pl_team *team)
{
    return has_stored_nothing(team) ? pl_team_upgrade(team) : pl_team_require_upgraded(team);
}

pl_err pl_draft_upgrade_if_due(struct pl_team *team, const struct pl_rivals *rivals)
{
    /* An upgrade cannot be undone, and such a vault could not follow it. */
    const bool upgrades = pl_json_member(pl_team_draft_annex(team), PL_ANNEX_NUMBERED).n &&
                          !pl_roster_numbers_holds(pl_anchor_roster(team->anchor));
    PL_REQUIRE(!(upgrades && rivals->has_older_vault), VAULT_RELEASE);
    const bool gets_vaults = has_stored_nothing(team) && team->draft->m.vaults.n;
    if (pl_team_draft_annex(team).n || !(gets_vaults || rivals->has_annex))
        return PL_OK;
    return pl_team_upgrade(team);
}

pl_err pl_draft_repeat_upgrade(struct pl_team *team, const struct pl_roster *was,
                               const struct pl_roster *is)
{
    const bool upgrades = (pl_roster_has_annex(is) && !pl_roster_has_annex(was)) ||
                          (pl_roster_takes_holds(is) && !pl_roster_takes_holds(was)) ||
                          (is->strict && !was->strict) ||
                          (is->numbered_holds && !was->numbered_holds);
    if (!upgrades)
        return PL_OK;
    /* Its signers have not seen the protections that an earlier release's request leaves out. */
    PL_TRY(pl_roster_require_upgraded(is));
    return pl_team_upgrade(team);
}
