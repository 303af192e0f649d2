/* Giving a team, in one roster, every protection that it lacks. */
#include "client/earlier/upgrade.h"
#include "client/earlier/gate.h"
#include "client/hsm/round.h"
#include "client/team/draft.h"
#include "client/vault_list/documents.h"
#include "private/creation.h"
#include "private/upgrade.h"

#include <string.h>

pl_err pl_team_require_protected(const struct pl_team *team)
{
    PL_TRY(pl_team_require_annex(team));
    return pl_roster_require_protected(pl_anchor_roster(team->anchor));
}

bool pl_team_is_upgraded(const struct pl_team *team)
{
    return pl_roster_is_upgraded(pl_anchor_roster(team->anchor));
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

/* A team that has given up its threshold has chosen whole keys. One that never had any has not. */
static bool has_had_threshold(const struct pl_team *team)
{
    const struct pl_chain *chain = &team->anchor->list->chain;
    for (size_t i = 0; i < chain->n; i++)
        if (chain->roster[i]->m.has_threshold)
            return true;
    return team->draft->m.has_threshold;
}

pl_err pl_team_upgrade(struct pl_team *team)
{
    pl_hsm_enter();
    PL_TRY(pl_draft_open(team));
    team->draft->has_passed_gate = true;
    if (!pl_team_is_upgraded(team) && !has_had_threshold(team)) {
        team->draft->m.has_threshold = true;
        team->draft->m.threshold = PL_DEFAULT_THRESHOLD;
    }
    if (!pl_team_draft_annex(team).n)
        return add_annex(team);
    if (!pl_json_member(pl_team_draft_annex(team), "holds").n)
        PL_TRY(pl_team_draft_annex_member(team, "holds", PL_LIT("{}")));
    PL_TRY(pl_team_draft_annex_member(team, "strict", PL_LIT("true")));
    PL_TRY(pl_team_draft_annex_member(team, PL_ANNEX_NUMBERED, PL_LIT("true")));
    return pl_team_draft_annex_member(team, PL_ANNEX_SAFE, PL_LIT("true"));
}

static bool has_stored_nothing(const struct pl_team *team)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    return !now->m.vaults.n && !pl_roster_has_annex(now);
}

pl_err pl_draft_require_protected(struct pl_team *team)
{
    return has_stored_nothing(team) ? pl_team_upgrade(team) : pl_team_require_protected(team);
}

/* An upgrade cannot be undone, so it is refused while a vault answers that could not follow it.
 * Only a vault that could follow it knows the annex of a new team. */
static pl_err require_current_vaults(const struct pl_team *team)
{
    const struct pl_api_roster *now = &pl_anchor_roster(team->anchor)->m;
    struct pl_replica vault[PL_VAULTS_MAX] = {};
    char path[PL_DOCUMENT_ROUTE_SIZE];
    uint8_t annex[PL_SHA256_BYTES];
    if (!now->vaults.n)
        return PL_OK;
    for (size_t i = 0; i < now->vaults.n; i++)
        vault[i].place = pl_roster_place(&now->vaults.v[i]);
    PL_TRY(pl_annex_digest(team->app->crypto, annex, PL_LIT(PL_ANNEX_FIRST)));
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = vault,
                                                   .vaults = pl_first_vaults(now->vaults.n),
                                                   .method = "GET",
                                                   .path = pl_annex_route(path, annex),
                                                   .as = PL_AS_INSPECTOR,
                                                   .repeatable = true};
    PL_TRY(pl_round_run_as(&r, team->app, NULL));
    for (size_t i = 0; i < now->vaults.n; i++) {
        const enum pl_code code = pl_err_code(r.answer[i]->error);
        if (code == PL_E_ROSTER_NONE || code == PL_E_VAULT_RELEASE)
            return pl_hsm_explain(PL_FAIL(CONSTELLATION_MEMBER),
                                  "the vault at %s runs an earlier release; update or replace "
                                  "every vault before you upgrade the team",
                                  vault[i].place.endpoint);
    }
    return PL_OK;
}

pl_err pl_draft_upgrade_if_due(struct pl_team *team, const struct pl_rivals *rivals)
{
    if (pl_json_member(pl_team_draft_annex(team), PL_ANNEX_SAFE).n && !pl_team_is_upgraded(team))
        PL_TRY(require_current_vaults(team));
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
                          (is->numbered_holds && !was->numbered_holds) ||
                          (is->safe_defaults && !was->safe_defaults);
    if (!upgrades)
        return PL_OK;
    /* Its signers have not seen the protections that an earlier release's request leaves out. */
    PL_REQUIRE(pl_roster_is_upgraded(is), TEAM_UPGRADE);
    return pl_team_upgrade(team);
}
