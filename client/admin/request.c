/* Requesting an approval for an operation on a handle's key. */
#include "client/admin/admin.h"
#include "client/approval.h"
#include "client/earlier/gate.h"

#include <string.h>

static pl_err own_requester(uint8_t out[static 32], struct pl_admin *a)
{
    if (a->app->own_key) {
        memcpy(out, a->app->spki_sha256, 32);
        return PL_OK;
    }
    if (a->app->owner && a->info.vaults == 1)
        return pl_owner_sha256_at(out, a->app, a->info.vault[0].place.vault_id);
    return pl_admin_refuse(a->app, PL_FAIL(CALL_ARGUMENT),
                           "an approval names a client key, and this caller has none");
}

/* Whether the operation is a change that does more than freeze a key or keep its copies. */
static bool is_gated(const char *word)
{
    const enum pl_op op = pl_op_of(pl_span_str(word));
    return op && pl_op_row(op)->changes && op != PL_OP_FREEZE &&
           pl_op_row(op)->binds != PL_BINDS_TARGET;
}

static pl_err request(char **out_json, struct pl_admin *a, const struct pl_request_spec *spec)
{
    const struct pl_recover_order key = pl_admin_order(a, NULL);
    struct pl_approval_order order = {
        .key = &key, .op = spec->op, .requester = spec->requester, .life_s = spec->life_s};
    uint8_t requester[32];
    if (!order.op && !a->apply)
        return pl_admin_refuse(a->app, PL_FAIL(CALL_ARGUMENT),
                               "name an operation, or make a plan first");
    if (!order.op) {
        order.op = a->plan.op;
        order.document = a->plan.document.p;
        order.document_bytes = a->plan.document.n;
    }
    if (is_gated(order.op))
        PL_TRY(pl_anchor_require_protected(a->app, key.anchor));
    if (!order.requester) {
        PL_TRY(own_requester(requester, a));
        order.requester = requester;
    }
    /* A plan relies on the report of the call that made it. */
    struct pl_report *report = a->apply ? &a->step : &a->report;
    if (a->is_part_of_widening)
        return pl_approval_request_part(out_json, a->app, &order, report);
    return pl_approval_request(out_json, a->app, &order, report);
}

pl_err pl_admin_request(struct pl_admin *admin, const struct pl_request_spec *spec,
                        struct pl_approval **out)
{
    char *json PL_CLEANUP(pl_heap_cleanup) = NULL;
    struct pl_request_spec s = PL_OR_DEFAULTS(spec);
    *out = NULL;
    PL_TRY(pl_admin_enter(admin));
    PL_TRY(pl_admin_leave(admin, request(&json, admin, &s)));
    PL_ASSERT(json);
    return pl_approval_open_claimed(out, json, s.reason, s.file_name);
}
