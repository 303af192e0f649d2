#include "client/custodians/unlock.h"
#include "client/hsm/round.h"
#include "client/inventory/generations.h"
#include "platform/net/calls.h"
#include "platform/retry.h"

#include <stdlib.h>
#include <string.h>

struct answer {
    struct pl_wr *body;
    pl_err error;
};

static pl_err refusal(struct pl_span body)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_problem problem;
    PL_REQUIRE(pl_parse(&parsed, PL_API_problem, &problem, body) == PL_OK, VAULT_ANSWER);
    const enum pl_code code = pl_api_code_of(pl_span_str(problem.code));
    PL_REQUIRE(code > PL_E_OK, VAULT_ANSWER);
    return pl_told_err(code);
}

static void answered(void *arg, size_t i, const struct pl_response *r, pl_err why)
{
    struct answer *a = arg;
    (void)i;
    a->error = !r ? why : r->status == 200 ? PL_OK : refusal(r->body);
    if (r && a->error == PL_OK)
        pl_wr_bytes(a->body, r->body);
}

static pl_err call_once(struct pl_wr *out, struct pl_app *app, const char *endpoint,
                        const char *path, struct pl_span body)
{
    struct answer a = {out, PL_FAIL(NET_DEADLINE)};
    struct pl_calls calls PL_CLEANUP(pl_calls_close) = {
        .request = {.method = pl_span_str(body.n ? "POST" : "GET"),
                    .path = pl_span_str(path),
                    .content_type = body.n ? PL_LIT("application/json") : (struct pl_span){0},
                    .body = body},
        .answered = answered,
        .arg = &a};
    PL_TRY(pl_calls_open(&calls, app->crypto));
    pl_calls_start(&calls, 0, endpoint);
    pl_client_run(calls.client, NULL, NULL, PL_CALL_CONNECT_MS + PL_CALL_MS);
    PL_TRY(a.error);
    return pl_wr_end(out);
}

/* A vault that is down is not waited for, but one that limits this address's requests is. */
pl_err pl_unlock_call(struct pl_wr *out, struct pl_app *app, const char *endpoint, const char *path,
                      struct pl_span body)
{
    struct pl_hsm_result *known PL_CLEANUP(pl_result_cleanup) =
        body.n ? NULL : pl_get_if_connected(app, endpoint, path, PL_CALL_MS);
    if (known) {
        PL_TRY(known->error);
        pl_wr_bytes(out, pl_result_span(known));
        return pl_wr_end(out);
    }
    struct pl_retry retry = pl_retry_within(PL_CALL_MS, PL_REDIAL_MS);
    pl_err e;
    do
        e = call_once(out, app, endpoint, path, body);
    while (pl_err_code(e) == PL_E_PEER_BUDGET && pl_retry_pause(&retry));
    return e;
}

pl_err pl_unlock_look(struct pl_unlock_view *out, struct pl_app *app,
                      const struct pl_api_team_vault *vault)
{
    const struct pl_verifier v = pl_app_vault_verifier(app, pl_app_now());
    struct pl_parts *parts = &out->request.parts;
    memset(out, 0, sizeof(*out));
    out->text = pl_wr_heap(PL_NET_REQUEST_MAX);
    PL_TRY(pl_unlock_call(&out->text, app, vault->endpoint, "/v1/unlock", (struct pl_span){0}));
    PL_TRY(pl_parse(&out->parsed, PL_API_unlock_status, &out->m, pl_wr_span(&out->text)));
    if (out->m.has_request)
        PL_TRY(pl_unlock_request_read(&out->request, &v, out->m.request));
    else if (out->m.has_parts)
        PL_TRY(pl_parts_load(parts, app->crypto, out->m.parts));
    PL_REQUIRE(!parts->memory || memcmp(parts->m.vault_id, vault->vault_id, PL_ID_BYTES) == 0,
               VAULT_OTHER);
    return PL_OK;
}

void pl_unlock_view_free(struct pl_unlock_view *view)
{
    pl_parts_free(&view->request.parts);
    pl_parsed_free(&view->parsed);
    pl_wr_free(&view->text);
}

static void count_holders(struct pl_unlock_info *out, const struct pl_unlock_view *view,
                          const struct pl_roster *roster)
{
    const struct pl_parts *parts = &view->request.parts;
    const size_t others = roster->m.vaults.n - 1;
    out->peers.holding = pl_parts_listed_peers(parts, roster);
    out->peers.quorum = (unsigned)parts->m.peer_quorum;
    /* A vault that has yet to follow the basis is about to replace these parts. */
    const bool behind = pl_roster_has_annex(roster) && !view->m.has_request &&
                        parts->m.serial < roster->m.serial &&
                        memcmp(parts->m.basis, roster->basis, sizeof(roster->basis)) != 0;
    out->peers.current = !behind && out->peers.holding == parts->m.peers.n &&
                         out->peers.holding == (others < PL_PARTS_PEERS ? others : PL_PARTS_PEERS);
    for (size_t i = 0; i < roster->m.custodians.n; i++)
        out->custodians.holding += pl_parts_find(parts, roster->m.custodians.v[i].key) != NULL;
    out->custodians.quorum = (unsigned)parts->m.custodian_quorum;
    out->custodians.current = pl_parts_fit_custodians(parts, roster);
    for (size_t i = 0; i < view->m.received.n; i++) {
        const struct pl_api_root_part *part = pl_parts_find(parts, view->m.received.v[i].p);
        if (part)
            (part->has_endpoint ? &out->peers : &out->custodians)->received++;
    }
}

void pl_unlock_view_cleanup(struct pl_unlock_view **view)
{
    if (*view)
        pl_unlock_view_free(*view);
    free(*view);
}

static pl_err problem_of(const struct pl_api_unlock_status *m)
{
    const enum pl_code code = m->has_problem ? pl_code_named(m->problem) : PL_E_OK;
    return code > PL_E_OK ? pl_told_err(code) : NULL;
}

pl_err pl_unlock_status(struct pl_unlock_info *out, const struct pl_team *team,
                        const uint8_t vault_id[PL_ID_BYTES])
{
    const struct pl_roster *roster = pl_anchor_roster(team->anchor);
    const struct pl_api_team_vault *vault = pl_roster_vault(roster, vault_id);
    struct pl_unlock_view *view PL_CLEANUP(pl_unlock_view_cleanup) = calloc(1, sizeof(*view));
    pl_hsm_enter();
    *out = (struct pl_unlock_info){};
    PL_REQUIRE(view, NO_MEMORY);
    PL_REQUIRE(vault, UNLOCK_UNLISTED);
    PL_TRY(pl_unlock_look(view, team->app, vault));
    out->unlockable = view->m.unlockable;
    out->locked = view->m.has_request;
    out->problem = problem_of(&view->m);
    if (view->request.parts.memory)
        count_holders(out, view, roster);
    if (!out->locked)
        return PL_OK;
    struct pl_wr text = pl_wr_fixed(out->evidence, sizeof(out->evidence) - 1);
    struct pl_jw j = pl_jw(&text);
    out->verdict = pl_unlock_check(team->app->crypto, &view->request, roster, pl_app_now());
    pl_show_claims(&j, team->app->crypto, &view->request.claims, &view->request.parts.self);
    return pl_wr_end(&text);
}
