#include "client/team/documents.h"
#include "client/holds/holds.h"
#include "client/hsm/older.h"
#include "client/approvals/roster_request.h"
#include "client/vault_list/roster_round.h"

#include <stdio.h>

pl_err pl_team_supports_annex(const struct pl_team *team, const struct pl_api_roster *m,
                              const char *annex, bool must_answer)
{
    struct pl_roster_round *r PL_CLEANUP(pl_roster_round_free) = NULL;
    const struct pl_document_sources from = {.app = team->app, .vaults = m};
    char route[PL_DOCUMENT_ROUTE_SIZE];
    uint8_t digest[32];
    if (m->vaults.n == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the team has no vaults yet, and is upgraded with its first ones");
    PL_TRY(pl_annex_digest(team->app->crypto, digest, pl_span_str(annex)));
    PL_TRY(pl_roster_round_new(&r, from, pl_annex_route(route, digest)));
    PL_TRY(pl_roster_round_run(r, from));
    for (size_t i = 0; i < m->vaults.n; i++) {
        const pl_err e = r->round.answer[i]->error;
        const bool is_older = pl_older_lacks(e, PL_NEW_ROUTE) || pl_err_code(e) == PL_E_ROSTER_NONE;
        if (e == PL_OK || (!must_answer && !is_older))
            continue;
        return pl_hsm_explain(
            PL_FAIL(TEAM_CHANGE), "the vault at %s %s", m->vaults.v[i].endpoint,
            is_older
                ? "runs a release that cannot serve an upgraded team; update it first"
                : "does not serve, so its release is unknown; try again when it serves, and run "
                  "`pleiad status` for the cause if that lasts");
    }
    return PL_OK;
}

struct pl_document_sources pl_team_sources(const struct pl_team *team)
{
    return (struct pl_document_sources){
        .app = team->app, .folder = team->folder, .vaults = &pl_anchor_roster(team->anchor)->m};
}

void pl_config_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const struct pl_roster *of)
{
    char root[65];
    pl_hex(root, PL_ARR(of->m.config));
    (void)snprintf(out, PL_DOCUMENT_NAME_SIZE, "/configs/%s.json", root);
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

static bool needs_annex(const struct pl_roster *r)
{
    return pl_roster_has_annex(r) && !pl_annex_is_known(r->annex);
}

/* The file is only a cache, so a folder that cannot be written is no error. */
static pl_err keep_annex(const struct pl_team *team, struct pl_roster *r, struct pl_span text)
{
    char name[PL_DOCUMENT_NAME_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_annex_offer(r, team->app->crypto, text));
    pl_annex_file_name(name, r->annex_sha256);
    PL_TRY(pl_hsm_join(path, team->folder, name));
    if (r->annex.n && !pl_file_there(path))
        (void)!pl_file_write(path, r->annex, 0644, PL_FILE_REPLACE);
    return PL_OK;
}

pl_err pl_team_keep_annexes(const struct pl_team *team)
{
    const struct pl_chain *chain = &team->anchor->list->chain;
    for (size_t i = 0; i < chain->n; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
        struct pl_roster *r = chain->roster[i];
        if (!needs_annex(r))
            continue;
        if (!r->annex.n && pl_annex_obtain(&text, pl_team_sources(team), r) != PL_OK)
            pl_failure_clear();
        PL_TRY(keep_annex(team, r, pl_wr_span(&text)));
    }
    return PL_OK;
}

pl_err pl_team_require_annex(const struct pl_team *team)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_annex_search s = {.from = pl_team_sources(team), .anchor = team->anchor};
    struct pl_roster *now = pl_chain_head(&team->anchor->list->chain);
    if (now->annex.n || !needs_annex(now))
        return PL_OK;
    const pl_err e = pl_annex_await(&text, &s);
    if (e == PL_OK)
        return keep_annex(team, now, pl_wr_span(&text));
    if (pl_err_code(e) == PL_E_ROSTER_STALE)
        return e;
    return pl_hsm_explain(e, "the annex that the roster names is missing; copy the files "
                             "annex.*.json into this folder from the newest backup or another "
                             "administrator's folder, or try again once a vault serves");
}
