#include "client/team/documents.h"
#include "client/hsm/older.h"
#include "client/hsm/round.h"
#include "client/approvals/roster_request.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROUTE_SIZE = sizeof(PL_ANNEX_ROUTE) + 64 };

struct survey {
    struct pl_replica vault[PL_VAULTS_MAX];
    struct pl_round round;
};

static void survey_free(struct survey **s)
{
    if (*s)
        pl_round_free(&(*s)->round);
    free(*s);
}

/* A digest authenticates each document, so the vaults may run any build. */
static pl_err ask_vaults(struct survey **out, struct pl_app *app, const struct pl_api_roster *m,
                         const char *route)
{
    struct survey *s = *out = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    for (size_t i = 0; i < m->vaults.n; i++) {
        struct pl_place *place = &s->vault[i].place;
        memcpy(place->vault_id, m->vaults.v[i].vault_id, PL_ID_BYTES);
        snprintf(place->endpoint, sizeof(place->endpoint), "%s", m->vaults.v[i].endpoint);
    }
    s->round = (struct pl_round){.replica = s->vault,
                                 .vaults = pl_first_vaults(m->vaults.n),
                                 .method = "GET",
                                 .path = route,
                                 .deadline_ms = PL_RECOVER_MS,
                                 .as = PL_AS_INSPECTOR,
                                 .repeatable = true};
    return m->vaults.n ? pl_round_run_as(&s->round, app, NULL) : PL_OK;
}

static const char *annex_route(char out[static ROUTE_SIZE], const uint8_t sha256[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(sha256, 32));
    snprintf(out, ROUTE_SIZE, PL_ANNEX_ROUTE "%s", hex);
    return out;
}

pl_err pl_team_supports_annex(const struct pl_team *team, const struct pl_api_roster *m,
                              bool must_answer)
{
    struct survey *s PL_CLEANUP(survey_free) = NULL;
    char route[ROUTE_SIZE];
    uint8_t digest[32];
    if (m->vaults.n == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the team has no vaults yet, and is upgraded with its first ones");
    PL_TRY(pl_annex_digest(team->app->crypto, digest, PL_LIT(PL_ANNEX_EMPTY)));
    PL_TRY(ask_vaults(&s, team->app, m, annex_route(route, digest)));
    for (size_t i = 0; i < m->vaults.n; i++) {
        const pl_err e = s->round.answer[i]->error;
        if (e == PL_OK || (!must_answer && !pl_older_lacks(e, PL_NEW_ROUTE)))
            continue;
        return pl_hsm_explain(
            PL_FAIL(TEAM_CHANGE), "the vault at %s %s", m->vaults.v[i].endpoint,
            pl_older_lacks(e, PL_NEW_ROUTE)
                ? "runs a release that cannot serve an upgraded team; update it first"
                : "does not serve, so its release is unknown; try again when it serves, and run "
                  "`pleiad status` for the cause if that lasts");
    }
    return PL_OK;
}

/* ---- Finding a document ---------------------------------------------------------------------- */

struct wanted {
    const struct pl_roster *by;
    bool (*is_named)(const struct pl_roster *by, struct pl_crypto *c, struct pl_span text);
    const char *member; /* of the file or answer that is the document; NULL: all of it */
    char file[PL_DOCUMENT_NAME_SIZE], route[ROUTE_SIZE];
};

static void consider(struct pl_wr *out, struct pl_crypto *c, const struct wanted *w,
                     struct pl_span found)
{
    const struct pl_span text = w->member ? pl_json_member(found, w->member) : found;
    if (!out->n && w->is_named(w->by, c, text))
        pl_wr_bytes(out, text);
}

/* Does nothing if *out has the document already. */
static pl_err obtain(struct pl_wr *out, struct pl_document_sources from, const struct wanted *w)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_CONFIG_BYTES);
    struct survey *s PL_CLEANUP(survey_free) = NULL;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, from.folder, w->file));
    if (!out->n && pl_file_read(&file, path, PL_LIMIT_CONFIG_BYTES) == PL_OK) {
        pl_input_canonical(&file);
        consider(out, from.app->crypto, w, pl_wr_span(&file));
    }
    if (out->n)
        return pl_wr_end(out);
    PL_TRY(ask_vaults(&s, from.app, from.vaults, w->route));
    for (size_t i = 0; i < from.vaults->vaults.n; i++) {
        const struct pl_hsm_result *answer = s->round.answer[i];
        if (answer->error == PL_OK)
            consider(out, from.app->crypto, w, pl_span(answer->bytes, answer->n));
    }
    return pl_wr_end(out);
}

struct pl_document_sources pl_team_sources(const struct pl_team *team)
{
    return (struct pl_document_sources){team->app, team->folder,
                                        &pl_anchor_roster(team->anchor)->m};
}

pl_err pl_config_obtain(struct pl_wr *out, struct pl_document_sources from,
                        const struct pl_roster *of)
{
    struct wanted w = {
        .by = of, .is_named = pl_roster_names_config, .member = "config", .route = "/v1/config"};
    char hex[65];
    pl_hex(hex, PL_ARR(of->m.config));
    snprintf(w.file, sizeof(w.file), "/configs/%s.json", hex);
    *out = pl_wr_heap(PL_LIMIT_CONFIG_BYTES);
    return obtain(out, from, &w);
}

void pl_annex_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const uint8_t sha256[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(sha256, 32));
    snprintf(out, PL_DOCUMENT_NAME_SIZE, "/annex.%s.json", hex);
}

static bool names_annex(const struct pl_roster *r, struct pl_crypto *c, struct pl_span text)
{
    uint8_t digest[32];
    return pl_annex_digest(c, digest, text) == PL_OK && memcmp(digest, r->annex_sha256, 32) == 0;
}

pl_err pl_annex_obtain(struct pl_wr *out, struct pl_document_sources from,
                       const struct pl_roster *of)
{
    struct wanted w = {.by = of, .is_named = names_annex};
    pl_annex_file_name(w.file, of->annex_sha256);
    annex_route(w.route, of->annex_sha256);
    *out = pl_wr_heap(PL_ANNEX_BYTES);
    consider(out, from.app->crypto, &w, PL_LIT(PL_ANNEX_EMPTY));
    return obtain(out, from, &w);
}

/* The file is only a cache, so a folder that cannot be written is no error. */
static pl_err keep_annex(const struct pl_team *team, struct pl_roster *r)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char name[PL_DOCUMENT_NAME_SIZE], path[PL_HSM_PATH_SIZE];
    if (!pl_roster_has_annex(r) || pl_span_is(r->annex, PL_ANNEX_EMPTY))
        return PL_OK;
    PL_TRY(r->annex.n ? PL_OK : pl_annex_obtain(&text, pl_team_sources(team), r));
    PL_TRY(pl_annex_offer(r, team->app->crypto, pl_wr_span(&text)));
    pl_annex_file_name(name, r->annex_sha256);
    PL_TRY(pl_hsm_join(path, team->folder, name));
    if (r->annex.n && !pl_file_there(path))
        (void)!pl_file_write(path, r->annex, 0644, PL_FILE_REPLACE);
    return PL_OK;
}

pl_err pl_team_keep_annexes(const struct pl_team *team)
{
    const struct pl_chain *chain = &team->anchor->list->chain;
    for (size_t i = 0; i < chain->n; i++)
        PL_TRY(keep_annex(team, chain->roster[i]));
    return PL_OK;
}
