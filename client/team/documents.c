#include "client/team/documents.h"
#include "client/hsm/round.h"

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
static pl_err ask_vaults(struct survey **out, const struct pl_team *team,
                         const struct pl_api_roster *m, const char *route)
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
    return m->vaults.n ? pl_round_run_as(&s->round, team->app, NULL) : PL_OK;
}

static const char *annex_route(char out[static ROUTE_SIZE], const uint8_t sha256[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(sha256, 32));
    snprintf(out, ROUTE_SIZE, PL_ANNEX_ROUTE "%s", hex);
    return out;
}

pl_err pl_team_supports_annex(const struct pl_team *team, const struct pl_api_roster *m)
{
    struct survey *s PL_CLEANUP(survey_free) = NULL;
    char route[ROUTE_SIZE];
    uint8_t digest[32];
    if (m->vaults.n == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the team has no vaults yet, and is upgraded with its first ones");
    PL_TRY(pl_annex_digest(team->app->crypto, digest, PL_LIT(PL_ANNEX_EMPTY)));
    PL_TRY(ask_vaults(&s, team, m, annex_route(route, digest)));
    for (size_t i = 0; i < m->vaults.n; i++) {
        const pl_err e = s->round.answer[i]->error;
        if (e == PL_OK)
            continue;
        return pl_hsm_explain(
            PL_FAIL(TEAM_CHANGE), "the vault at %s %s", m->vaults.v[i].endpoint,
            pl_err_code(e) == PL_E_NO_ROUTE
                ? "runs an earlier release; first run `pleiad constellation update`"
                : "does not serve, so its release is unknown; first start or replace it");
    }
    return PL_OK;
}
