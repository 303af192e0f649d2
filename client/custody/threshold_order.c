/* The calls that reshare a threshold key on a person's order. */
#include "client/custody/threshold.h"
#include "client/hsm/attempts.h"

#include <string.h>

/* A vault that was replaced already is still recorded, so that a command can be repeated. */
static pl_err check_replaced(const struct pl_custody *c, const char *prefix)
{
    PL_EACH_COPY(copy, &c->plan)
        if (pl_id_starts_with(copy->vault_id, prefix))
            return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                          "neither a member nor a listed vault has an id that starts with %s",
                          prefix);
}

static pl_err open_key(struct pl_custody *c, struct pl_run *run, const char *key,
                       const struct pl_threshold_order *o, enum pl_custody_mode mode)
{
    PL_TRY(pl_require_id_prefixes(o->replace, o->replaced));
    PL_TRY(pl_require_id_prefixes(o->add, o->added));
    const struct pl_custody_order order = {.key = key,
                                           .mode = mode,
                                           .goals = PL_GOAL_ALL,
                                           .insists = true,
                                           .as = PL_AS_OWNER,
                                           .approval = o->approval,
                                           .approvals = o->approvals,
                                           .approved = PL_DO_RESHARE};
    PL_TRY(pl_custody_open(c, run, &order));
    if (!pl_plan_has_members(&c->plan))
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "it is not a threshold key");
    PL_REQUIRE(c->plan.owner, TRANSFER_OWNER);
    for (size_t i = 0; i < o->replaced; i++)
        PL_TRY(check_replaced(c, o->replace[i]));
    return PL_OK;
}

pl_err pl_threshold_reshare(struct pl_threshold_outcome *out, struct pl_run *run, const char *key,
                            const struct pl_threshold_order *order)
{
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    PL_TRY(open_key(&c, run, key, order, PL_CUSTODY_LOCKED));
    return pl_members_reshare(out, &c, order);
}

/* A run chooses the members by one roster, so it begins again if another has overtaken that. An
 * approval names the members, and would not fit others. Force could leave out restarting ones. */
static pl_err reshare_under_newest_roster(struct pl_threshold_outcome *out, struct pl_hsm *hsm,
                                          const char *key, const struct pl_threshold_order *order)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    attempts.never_waits = true;
    do {
        struct pl_run run PL_CLEANUP(pl_run_end) = {0};
        pl_run_begin(&run, hsm);
        e = pl_threshold_reshare(out, &run, key, order);
    } while (!order->approvals && !order->force && pl_try_again(&attempts, hsm, &e));
    return e;
}

pl_err pl_hsm_key_reshare(struct pl_threshold_outcome *out, struct pl_hsm *hsm,
                          const char *name_or_path, const struct pl_threshold_order *order)
{
    struct pl_threshold_outcome outcome = {};
    struct pl_threshold_order o = PL_OR_DEFAULTS(order);
    pl_hsm_enter();
    const pl_err e = reshare_under_newest_roster(&outcome, hsm, name_or_path, &o);
    if (out)
        *out = outcome;
    return e;
}

pl_err pl_hsm_key_reshare_request(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                  const char *name_or_path, const struct pl_threshold_order *order)
{
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct pl_threshold_order o = PL_OR_DEFAULTS(order);
    *out = NULL;
    pl_run_begin(&run, hsm);
    pl_hsm_enter();
    PL_TRY(open_key(&c, &run, name_or_path, &o, PL_CUSTODY_READING));
    return pl_members_request(out, &c, &o);
}
