#include "client/earlier/gate.h"
#include "client/holds/holds.h"
#include "client/vault_list/team.h"

/* Every upgrade that adds numbered holds adds the other protections. */
pl_err pl_roster_require_protected(const struct pl_roster *roster)
{
    PL_REQUIRE(pl_roster_numbers_holds(roster), TEAM_UPGRADE);
    return PL_OK;
}

static bool is_behind(struct pl_app *app, const struct pl_anchor *anchor)
{
    const struct pl_roster *roster = anchor ? pl_anchor_roster(anchor) : NULL;
    if (!roster || pl_roster_numbers_holds(roster))
        return false;
    if (!pl_roster_has_annex(roster))
        return true;
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = {};
    struct pl_document_sources from = {.app = app, .folder = app->list_folder};
    if (app->locked_in)
        from = pl_hsm_sources(app->locked_in);
    from.vaults = &roster->m;
    from.anchor = anchor;
    if (pl_annex_obtain(&annex, from, roster) != PL_OK) {
        pl_failure_clear();
        return false;
    }
    return !pl_span_is(pl_json_member(pl_wr_span(&annex), PL_ANNEX_NUMBERED), "true");
}

pl_err pl_anchor_require_protected(struct pl_app *app, const struct pl_anchor *anchor)
{
    PL_REQUIRE(!is_behind(app, anchor), TEAM_UPGRADE);
    return PL_OK;
}

static bool is_hsm_behind(struct pl_hsm *hsm)
{
    if (!pl_anchor_roster(hsm->anchor))
        return false;
    struct pl_app *app = pl_hsm_lock(hsm);
    const bool result = is_behind(app, hsm->anchor);
    (void)pl_hsm_unlock(hsm, PL_OK);
    return result;
}

pl_err pl_hsm_require_protected(struct pl_hsm *hsm)
{
    if (!is_hsm_behind(hsm))
        return PL_OK;
    pl_hsm_refresh_urgently(hsm);
    PL_REQUIRE(!is_hsm_behind(hsm), TEAM_UPGRADE);
    return PL_OK;
}
