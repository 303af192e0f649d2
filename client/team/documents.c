#include "client/team/documents.h"
#include "client/hsm/attempts.h"
#include "client/hsm/compat/older.h"
#include "client/approvals/roster_request.h"
#include "client/vault_list/roster_round.h"

#include <stdio.h>

/* `novelty` is what the vaults must be able to serve. They need `feature`, unless that is
 * PL_FEATURE_COUNT. */
struct requirement {
    const char *annex, *novelty;
    enum pl_feature feature;
    bool must_answer;
};

static bool is_older(const struct pl_hsm_result *answer, enum pl_feature feature)
{
    if (answer->error == PL_OK)
        return feature != PL_FEATURE_COUNT && !pl_features_have(answer->features, feature);
    return pl_older_lacks(answer->error, PL_NEW_ROUTE) ||
           pl_err_code(answer->error) == PL_E_ROSTER_NONE;
}

static pl_err require(const struct pl_team *team, const struct pl_api_roster *m,
                      struct requirement q)
{
    struct pl_roster_round *r PL_CLEANUP(pl_roster_round_free) = NULL;
    const struct pl_document_sources from = {.app = team->app, .vaults = m};
    char route[PL_DOCUMENT_ROUTE_SIZE];
    uint8_t digest[32];
    if (m->vaults.n == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the team has no vaults yet, and is upgraded with its first ones");
    PL_TRY(pl_annex_digest(team->app->crypto, digest, pl_span_str(q.annex)));
    PL_TRY(pl_roster_round_new(&r, from, pl_annex_route(route, digest)));
    PL_TRY(pl_roster_round_run(r, from));
    for (size_t i = 0; i < m->vaults.n; i++) {
        const char *endpoint = m->vaults.v[i].endpoint;
        if (is_older(r->round.answer[i], q.feature))
            return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                                  "the vault at %s runs a release that cannot serve %s; update it "
                                  "first",
                                  endpoint, q.novelty);
        if (q.must_answer && r->round.answer[i]->error != PL_OK)
            return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                                  "the vault at %s does not serve, so its release is unknown; try "
                                  "again when it serves, and run `pleiad status` for the cause if "
                                  "that lasts",
                                  endpoint);
    }
    return PL_OK;
}

pl_err pl_team_supports_annex(const struct pl_team *team, const struct pl_api_roster *m,
                              const char *annex, bool must_answer)
{
    return require(team, m,
                   (struct requirement){annex, "an upgraded team", PL_FEATURE_COUNT, must_answer});
}

pl_err pl_team_supports_feature(const struct pl_team *team, const struct pl_api_roster *m,
                                enum pl_feature feature, bool must_answer)
{
    static const char *const novelty[PL_FEATURE_COUNT] = {
        [PL_FEATURE_SUPPLEMENTS] = "a team with more than 63 policies or 48 KiB of logins",
        [PL_FEATURE_THRESHOLD_P256] = "threshold P-256 keys",
        [PL_FEATURE_LINE_MINIMUMS] = "profiles with mitigations or processor lines",
        [PL_FEATURE_CUSTOMERS] = "customers",
        [PL_FEATURE_NUMBERED_HOLDS] = "a team with numbered holds"};
    return require(team, m,
                   (struct requirement){PL_ANNEX_EMPTY, novelty[feature], feature, must_answer});
}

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
