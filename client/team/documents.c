#include "client/team/documents.h"
#include "client/hsm/attempts.h"
#include "client/approvals/roster_request.h"
#include "client/vault_list/roster_round.h"

#include <stdio.h>

struct pl_document_sources pl_team_sources(const struct pl_team *team)
{
    return (struct pl_document_sources){
        .app = team->app, .folder = team->folder, .vaults = &pl_anchor_roster(team->anchor)->m};
}

void pl_config_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const struct pl_roster *of)
{
    (void)snprintf(out, PL_DOCUMENT_NAME_SIZE, "/configs/%s.json", pl_hex32(of->m.config).text);
}

pl_err pl_config_obtain(struct pl_wr *out, struct pl_document_sources from,
                        const struct pl_roster *of)
{
    struct pl_named_document w = {
        .by = of, .is_named = pl_roster_names_config, .member = "config", .route = "/v1/config"};
    pl_config_file_name(w.file, of);
    *out = pl_wr_heap(PL_LIMIT_CONFIG_BYTES);
    if (pl_document_obtain(out, from, &w) != PL_OK)
        pl_failure_clear();
    return pl_wr_end(out);
}

pl_err pl_team_keep_annexes(const struct pl_team *team)
{
    const struct pl_chain *chain = &team->anchor->list->chain;
    for (size_t i = 0; i < chain->n; i++) {
        const pl_err e = pl_annex_complete(chain->roster[i], pl_team_sources(team), PL_PART_LOGINS);
        PL_TRY(pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK);
        if (e != PL_OK)
            pl_failure_clear();
    }
    pl_annexes_keep(chain, team->app->crypto, team->folder);
    return PL_OK;
}

static pl_err complete_newest(const struct pl_team *team)
{
    const struct pl_chain *chain = &team->anchor->list->chain;
    if (pl_annex_is_complete(pl_chain_head(chain)))
        return PL_OK;
    PL_TRY(pl_annex_complete(pl_chain_head(chain), pl_team_sources(team), PL_PART_LOGINS));
    pl_annexes_keep(chain, team->app->crypto, team->folder);
    return PL_OK;
}

pl_err pl_team_require_annex(const struct pl_team *team)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    const struct pl_anchor *anchor = team->anchor;
    const struct pl_roster *now = pl_anchor_roster(anchor);
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    do {
        PL_REQUIRE(pl_anchor_roster(anchor)->m.serial == now->m.serial, ROSTER_STALE);
        e = complete_newest(team);
    } while (pl_app_try_again(&attempts, team->app, &anchor, &e));
    return pl_hsm_explain(e, "the annex that the roster names is missing; copy the files "
                             "annex.*.json into this folder from the newest backup or another "
                             "administrator's folder, or try again once a vault serves");
}
