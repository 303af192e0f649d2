/* A custodian's drill, and the vaults' record of it. */
#include "attest/carrier.h"
#include "base/message.h"
#include "client/custodians/custodian.h"
#include "client/custodians/unlock.h"
#include "client/vault_list/roster_round.h"

#include <stdlib.h>
#include <string.h>

enum { SURVEY_MS = 2000, CLOCK_SKEW_S = 300 };

/* Sends a PUT of `body`, or a GET, to all of the roster's vaults. The statements verify themselves.
 * If no request succeeds, a refusal says more than a silence. */
static pl_err exchange(struct pl_roster_round **out, const struct pl_team *team,
                       struct pl_span body)
{
    const struct pl_roster *roster = pl_anchor_roster(team->anchor);
    const struct pl_document_sources from = {
        .app = team->app, .vaults = &roster->m, .deadline_ms = body.n ? PL_RECOVER_MS : SURVEY_MS};
    PL_TRY(pl_roster_round_new(out, from, PL_DRILLS_PATH));
    struct pl_roster_round *x = *out;
    x->round.method = body.n ? "PUT" : "GET";
    x->round.body = body;
    x->round.as = PL_AS_OBSERVER;
    if (!x->round.vaults)
        return PL_OK;
    PL_TRY(pl_roster_round_run(x, from));
    pl_err e = x->round.answer[0]->error;
    for (size_t i = 1; e != PL_OK && i < roster->m.vaults.n; i++)
        if (!pl_code_is_silence(pl_err_code(x->round.answer[i]->error)))
            e = x->round.answer[i]->error;
    return e;
}

pl_err pl_custodian_drills(const struct pl_team *team,
                           struct pl_custodian_drilled out[PL_CUSTODIANS_MAX])
{
    const struct pl_roster *roster = pl_anchor_roster(team->anchor);
    struct pl_roster_round *x PL_CLEANUP(pl_roster_round_free) = NULL;
    struct pl_drills drills = {0};
    pl_hsm_enter();
    memset(out, 0, PL_CUSTODIANS_MAX * sizeof(*out));
    PL_TRY(exchange(&x, team, (struct pl_span){0}));
    for (size_t i = 0; i < roster->m.vaults.n; i++) {
        const struct pl_hsm_result *a = x->round.answer[i];
        if (a->error == PL_OK)
            pl_drills_merge(&drills, team->app->crypto, roster, pl_result_span(a),
                            pl_clock_about(CLOCK_SKEW_S).latest_s);
    }
    for (size_t i = 0; i < PL_CUSTODIANS_MAX; i++)
        out[i] = (struct pl_custodian_drilled){drills.of[i].date_s, drills.of[i].vaults};
    return PL_OK;
}

static pl_err check_vault(struct pl_custodian_vault *out, struct pl_custodian *c,
                          const struct pl_api_team_vault *vault)
{
    struct pl_unlock_view *view PL_CLEANUP(pl_unlock_view_cleanup) = calloc(1, sizeof(*view));
    PL_REQUIRE(view, NO_MEMORY);
    PL_TRY(pl_unlock_look(view, c->team->app, vault));
    const struct pl_parts *parts = &view->request.parts;
    out->state = view->m.has_request ? PL_CUSTODIAN_LOCKED : PL_CUSTODIAN_OPEN;
    if (!view->m.unlockable && !parts->memory) {
        out->state = PL_CUSTODIAN_SEALED;
        return PL_OK;
    }
    PL_REQUIRE(parts->memory && parts->m.has_machine &&
                   pl_parts_fit_custodians(parts, pl_anchor_roster(c->team->anchor)),
               CUSTODIAN_PARTS);
    out->quorum = (unsigned)parts->m.custodian_quorum;
    return pl_custodian_check(c, parts);
}

static pl_err record(const struct pl_team *team, const struct pl_holder_keys *keys,
                     struct pl_spans vaults)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_roster_round *x PL_CLEANUP(pl_roster_round_free) = NULL;
    struct pl_api_custodian_drill m = {.vaults = vaults};
    memcpy(m.team, team->info.id, sizeof(m.team));
    PL_TRY(pl_clock_wall(&m.date));
    PL_TRY(pl_api_write_custodian_drill(&text, &m));
    PL_TRY(pl_signed_make(team->app->crypto, &envelope, &keys->signing, PL_DRILL_TYP,
                          pl_wr_span(&text)));
    return pl_hsm_explain(exchange(&x, team, pl_wr_span(&envelope)),
                          "no vault has recorded the drill");
}

pl_err pl_custodian_drill(struct pl_custodian *c, struct pl_custodian_vault out[PL_VAULTS_MAX],
                          size_t *out_n)
{
    const struct pl_roster *roster = pl_anchor_roster(c->team->anchor);
    const struct pl_api_team_custodian *entry = pl_roster_custodian(&roster->m, c->fingerprint);
    const struct pl_holder_keys *keys;
    struct pl_span passed[PL_VAULTS_MAX];
    size_t n = 0;
    *out_n = 0;
    pl_hsm_enter();
    if (!entry)
        return pl_hsm_explain(PL_FAIL(CUSTODIAN_UNKNOWN), "it is that of a former custodian");
    PL_TRY(pl_custodian_verify(c->team, entry, c->openpgp));
    PL_TRY(pl_custodian_entry_keys(&keys, c, entry));
    for (; *out_n < roster->m.vaults.n; ++*out_n) {
        const struct pl_api_team_vault *vault = &roster->m.vaults.v[*out_n];
        struct pl_custodian_vault *row = &out[*out_n];
        *row = pl_custodian_row(vault);
        row->error = check_vault(row, c, vault);
        if (row->error == PL_OK && row->state != PL_CUSTODIAN_SEALED)
            passed[n++] = PL_ARR(vault->vault_id);
    }
    if (n == 0)
        return pl_hsm_explain(PL_FAIL(CUSTODIAN_PARTS),
                              "the recovery key is intact, but opened no part");
    return record(c->team, keys, (struct pl_spans){passed, n});
}
