/* The health of the constellation's vaults. */
#include "client/admin/admin.h"

const struct pl_place *pl_hsm_vault_at(const struct pl_hsm *hsm, size_t i)
{
    return i < hsm->places ? &hsm->place[i] : NULL;
}

static pl_err read_status(struct pl_wr *out, struct pl_hsm *hsm, const struct pl_place *vault)
{
    char *health PL_CLEANUP(pl_heap_cleanup) = NULL;
    struct pl_answer answer PL_CLEANUP(pl_answer_free) = {0};
    const struct pl_call_order call = {
        .place = vault, .anchor = hsm->anchor, .method = "GET", .path = "/v1/status"};
    struct pl_jw j = pl_jw(out);
    PL_TRY(pl_vault_health(hsm->app, vault->endpoint, &health));
    const pl_err trusted = pl_vault_call(hsm->app, &call, &answer, NULL);
    pl_jw_open(&j, '{');
    pl_put_text(&j, "error", trusted == PL_OK ? "" : pl_error_name(trusted));
    pl_put_json(&j, "evidence", pl_bytes_of(pl_json_member(pl_span_str(health), "evidence")));
    pl_put_json(&j, "status", pl_bytes_of(pl_json_member(pl_span_str(health), "status")));
    pl_jw_put_bool(&j, "trusted", trusted == PL_OK);
    pl_jw_close(&j, '}');
    return PL_OK;
}

void pl_app_redial(struct pl_app *app, bool redial) { app->no_redial = !redial; }

pl_err pl_hsm_vault_status(struct pl_hsm *hsm, const struct pl_place *vault,
                           struct pl_hsm_result **out)
{
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_NET_REQUEST_MAX);
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(vault, CALL_ARGUMENT);
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    struct pl_app *app = pl_hsm_lock(hsm);
    const bool no_redial = app->no_redial;
    app->no_redial = true;
    const pl_err e = pl_hsm_explain(read_status(&json, hsm, vault), "%s", vault->endpoint);
    app->no_redial = no_redial;
    PL_TRY(pl_hsm_unlock(hsm, e));
    return pl_result_of(out, &json, 0);
}
