/* Split secrets by name. */
#include "client/inventory/lost.h"
#include "client/keys/open.h"
#include "client/keys/shares.h"
#include "client/owner_grant.h"
#include "client/records/kinds/application.h"
#include "client/records/sync/sync.h"
#include "client/sdk/names.h"
#include "client/shares/given.h"
#include "private/key.h"
#include "private/splits.h"

#include <stdio.h>
#include <stdlib.h>

static pl_err resume_or_split(struct pl_app *app, const struct pl_split_order *order,
                              const struct pl_split_turn *turn, struct pl_report *report)
{
    enum pl_resumed earlier;
    PL_TRY(pl_split_in_turn(app, order, false, turn, &earlier, report));
    if (earlier != PL_RESUMED_DONE)
        return PL_OK;
    pl_app_say(app, "", "its interrupted creation is now complete");
    return PL_FAIL(NAME_TAKEN);
}

static pl_err split(struct pl_hsm *hsm, const struct pl_split_order *order, bool is_named)
{
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*report));
    struct pl_split_turn turn PL_CLEANUP(pl_split_turn_end) = {0};
    PL_REQUIRE(report, NO_MEMORY);
    PL_TRY(pl_split_turn_take(&turn, order->descriptor, hsm->deadline_ms));
    struct pl_app *app = pl_hsm_take_app(hsm, true);
    /* The team's record is written over the app's own connections, because nobody may wait for the
     * I/O thread while holding the pl_hsm's lock. */
    struct pl_hsm *locked_in = app->locked_in;
    app->locked_in = NULL;
    const pl_err e = pl_shares_explain(resume_or_split(app, order, &turn, report), app, report);
    app->locked_in = locked_in;
    pl_hsm_return_app(hsm, app, true);
    /* Another caller may have created it while this one waited for its turn. */
    if (pl_err_code(e) == PL_E_FILE_EXISTS && is_named && pl_file_there(order->descriptor))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", order->descriptor);
    return e;
}

/* An application first ends an interrupted split. Its name is refused after that. */
static pl_err find_path(char out[static PL_HSM_PATH_SIZE], const struct pl_hsm *hsm,
                        const struct pl_hsm_secret_spec *s)
{
    char recorded[PL_HSM_NAME_MAX + 1];
    const pl_err e = pl_sdk_new_path(out, hsm, s->name, s->descriptor);
    return pl_err_code(e) == PL_E_NAME_TAKEN && pl_application_record_of(recorded, hsm, out) ? PL_OK
                                                                                             : e;
}

pl_err pl_hsm_secret_create(struct pl_hsm *hsm, const struct pl_hsm_secret_spec *spec,
                            struct pl_bytes secret)
{
    struct pl_wr fallback PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_secret borrowed = {.p = (uint8_t *)(uintptr_t)secret.p, .n = secret.n};
    struct pl_hsm_secret_spec s;
    char path[PL_HSM_PATH_SIZE];
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&s, sizeof(s), spec));
    PL_REQUIRE(hsm && s.name, CALL_ARGUMENT);
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_REQUIRE(secret.p && secret.n, SECRET_EMPTY);
    PL_REQUIRE(secret.n <= PL_SECRET_MAX, SECRET_SIZE);
    PL_REQUIRE(s.threshold <= PL_VAULTS_MAX && s.shares <= PL_VAULTS_MAX &&
                   s.vendors <= PL_VAULTS_MAX,
               SHARE_PARAMS);
    if (s.grant.n && s.policy.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a grant brings its own policy");
    PL_TRY(find_path(path, hsm, &s));
    if (!s.grant.n && !s.policy.n) {
        PL_TRY(pl_owner_policy(&fallback, PL_KEY_RAW_SHARE, true));
        s.policy = (struct pl_bytes){fallback.p, fallback.n};
    }
    pl_hsm_refresh(hsm);
    struct pl_split_order order = pl_shares_order(hsm, (unsigned)s.threshold);
    if (s.shares)
        order.n = order.min_vaults = (unsigned)s.shares;
    if (order.n > order.places || order.k > order.places)
        return pl_hsm_explain(PL_FAIL(SPLIT_FEW),
                              "only %zu vaults are listed; ask for at most that many shares",
                              order.places);
    order.name = s.name;
    order.secret = &borrowed;
    order.descriptor = path;
    order.grant = s.grant.n ? s.grant.p : NULL;
    order.grant_bytes = s.grant.n;
    order.policy = s.policy.p;
    order.policy_bytes = s.policy.n;
    order.owner_name = "me";
    order.vendors = (unsigned)s.vendors;
    order.anew = true;
    return split(hsm, &order, !s.descriptor);
}

static pl_err find_descriptor(struct pl_hsm_result **out, struct pl_hsm *hsm, const char *name,
                              const struct pl_hsm_secret_options *o)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    if (!o->descriptor.n) {
        PL_TRY(pl_hsm_read_descriptor(&text, path, hsm, name));
        return pl_result_of(out, &text, 0);
    }
    PL_REQUIRE(o->descriptor.n <= PL_DESCRIPTOR_MAX, DESCRIPTOR_FORM);
    return pl_result_deliver(out, pl_result_new(pl_span_of(o->descriptor), 0));
}

static pl_err recover(struct pl_hsm_result **out, struct pl_hsm *hsm, const char *name,
                      const struct pl_hsm_result *descriptor, const struct pl_hsm_secret_options *o)
{
    struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SECRET_MAX);
    const struct pl_recover_order order = {.descriptor = descriptor->bytes,
                                           .descriptor_bytes = descriptor->n,
                                           .bound = o->bound,
                                           .name = name,
                                           .deadline_ms = o->deadline_ms,
                                           .approval = o->approval,
                                           .approvals = o->approvals};
    PL_TRY(pl_shares_recover(&secret, hsm, order, NULL));
    return pl_result_of(out, &secret, 0);
}

pl_err pl_hsm_secret_recover(struct pl_hsm *hsm, const char *name,
                             const struct pl_hsm_secret_options *options,
                             struct pl_hsm_result **out)
{
    struct pl_hsm_result *first PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *again PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_secret_options o;
    char detail[PL_DETAIL_SIZE];
    pl_hsm_enter();
    PL_REQUIRE(out, CALL_ARGUMENT);
    *out = NULL;
    PL_REQUIRE(hsm && name, CALL_ARGUMENT);
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(pl_hsm_copy_sized(&o, sizeof(o), options));
    PL_TRY(find_descriptor(&first, hsm, name, &o));
    const struct pl_anchor *anchor = hsm->anchor;
    const pl_err e = recover(out, hsm, name, first, &o);
    if (e == PL_OK)
        return PL_OK;
    /* A repair may have replaced the shares, or the vaults. */
    (void)snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (pl_err_code(e) != PL_E_DENIED)
        pl_hsm_refresh_urgently(hsm);
    if (!o.descriptor.n)
        (void)!pl_hsm_sync(hsm, name);
    if (find_descriptor(&again, hsm, name, &o) != PL_OK ||
        (anchor == hsm->anchor && pl_span_eq(pl_result_span(first), pl_result_span(again)))) {
        return pl_lost_explain_secret(pl_hsm_explain(e, "%s", detail), hsm, pl_result_span(first),
                                      name);
    }
    return pl_lost_explain_secret(recover(out, hsm, name, again, &o), hsm, pl_result_span(again),
                                  name);
}

/* ---- Secrets that the quorum has given to an application ------------------------------------- */

static pl_err fetch_given(struct pl_wr *out, struct pl_hsm *hsm, const char *stored)
{
    const pl_err e = pl_sync_fetch_unchecked(out, hsm, stored);
    if (pl_err_code(e) != PL_E_NAME_UNKNOWN)
        return e;
    return pl_hsm_explain(e, "the team has given the application no such secret, or the request of "
                             "`pleiad key split --application` still waits for `pleiad approve`");
}

static pl_err recover_given(struct pl_hsm_result **out, struct pl_hsm *hsm, const char *stored,
                            struct pl_span descriptor, unsigned deadline_ms)
{
    struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SECRET_MAX);
    const struct pl_recover_order order = {.descriptor = descriptor.p,
                                           .descriptor_bytes = descriptor.n,
                                           .name = stored,
                                           .deadline_ms = deadline_ms};
    struct pl_exclusions unconfirmed;
    PL_TRY(pl_given_check(&unconfirmed, hsm, stored, descriptor));
    PL_TRY(pl_shares_recover(&secret, hsm, order, &unconfirmed));
    return pl_result_of(out, &secret, 0);
}

pl_err pl_hsm_secret_given(struct pl_hsm *hsm, const char *name, unsigned deadline_ms,
                           struct pl_hsm_result **out)
{
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char stored[PL_HSM_NAME_MAX + 1];
    struct pl_failure failure;
    pl_hsm_enter();
    PL_REQUIRE(out, CALL_ARGUMENT);
    *out = NULL;
    PL_REQUIRE(hsm && name, CALL_ARGUMENT);
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    if (pl_app_name_stored(stored, name) != stored)
        return pl_hsm_explain(PL_FAIL(NAME_FORM), "call a given secret APPLICATION/NAME");
    PL_TRY(fetch_given(&first, hsm, stored));
    const struct pl_anchor *anchor = hsm->anchor;
    const pl_err e = recover_given(out, hsm, stored, pl_wr_span(&first), deadline_ms);
    if (e == PL_OK)
        return PL_OK;
    /* The quorum may have replaced the value meanwhile, or the vaults. */
    pl_failure_keep(&failure, e);
    pl_hsm_refresh_urgently(hsm);
    if (fetch_given(&again, hsm, stored) != PL_OK ||
        (anchor == hsm->anchor && pl_span_eq(pl_wr_span(&first), pl_wr_span(&again))))
        return pl_lost_explain_secret(pl_failure_restore(&failure), hsm, pl_wr_span(&first), name);
    pl_hsm_enter();
    return recover_given(out, hsm, stored, pl_wr_span(&again), deadline_ms);
}
