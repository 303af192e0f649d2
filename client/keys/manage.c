/* Requests for approval, through the functions that split keys use too. */
#include "client/custody/custody.h"
#include "client/custody/threshold.h"
#include "client/admin/admin.h"
#include "client/earlier/gate.h"
#include "client/keys/keys.h"
#include "client/threshold/joint.h"
#include "client/use_document.h"
#include "policy/params.h"

#include <stdlib.h>
#include <string.h>

/* ---- Asking for approvals -------------------------------------------------------------------- */

pl_err pl_first_failure(pl_err e, const struct pl_report *report)
{
    const enum pl_code code = pl_err_code(e);
    if (code != PL_E_KEYS_SOME && code != PL_E_RECOVER_FEW)
        return e;
    for (size_t i = 0; i < report->vaults; i++) {
        const struct pl_report_vault *v = &report->vault[i];
        char detail[PL_DETAIL_SIZE];
        if (!v->why || v->why == PL_OK)
            continue;
        pl_vault_detail(detail, v);
        return pl_hsm_explain(v->why, "%s", detail);
    }
    return e;
}

/* `params` has those of a rotation that adds a version, and is otherwise zero. */
static pl_err write_document(struct pl_wr *out, struct pl_crypto *c, const struct pl_encoded *e,
                             struct pl_params params)
{
    const enum pl_op op = pl_encoded_op(e);
    if (pl_op_is_use(op))
        PL_TRY(pl_params_of_use(c, &params, e->item, e->items));
    else if (e->op != PL_HSM_DESCRIBE && !params.summary[0])
        PL_TRY(pl_params_of_version(
            c, &params, op, e->op == PL_HSM_ROTATE ? e->options.min_version : e->options.version));
    if (!params.summary[0])
        return PL_OK;
    return pl_use_document_write(out, c, op, &params, e->item, pl_op_is_use(op) ? e->items : 0);
}

/* The SPKI hash of the key with which this process connects to `vault`; NULL: to every vault. */
static pl_err own_requester(uint8_t out[static 32], struct pl_app *app,
                            const struct pl_replica *vault)
{
    if (app->own_key) {
        memcpy(out, app->spki_sha256, 32);
        return PL_OK;
    }
    if (app->owner && vault)
        return pl_owner_sha256_at(out, app, vault->place.vault_id);
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                          "an approval names a client key, and this caller has none");
}

static pl_err describe_one(struct pl_wr *out, const struct pl_hsm_key *key,
                           const struct pl_replica *vault)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_descriptor_read(&d, NULL, pl_wr_span(&key->descriptor)));
    return pl_descriptor_write(out, &d, &d.m.vaults.v[vault - key->replica], 1);
}

static pl_err request(char **out_json, struct pl_app *app, const struct pl_hsm_key *key,
                      struct pl_encoded *e, const struct pl_params *rotation,
                      struct pl_approval_order order)
{
    uint8_t digests[PL_HSM_BATCH_MAX * PL_SHA256_BYTES];
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_USE_DOCUMENT_BYTES);
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*report));
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_recover_order key_order =
        pl_hsm_order(key, &PL_HSM_OPTIONS(.deadline_ms = e->options.deadline_ms));
    uint8_t requester[32];
    PL_REQUIRE(report, NO_MEMORY);
    if (e->vault) {
        PL_TRY(describe_one(&descriptor, key, e->vault));
        key_order.descriptor = descriptor.p;
        key_order.descriptor_bytes = descriptor.n;
    }
    if (!order.requester) {
        PL_TRY(own_requester(requester, app, e->vault));
        order.requester = requester;
    }
    PL_TRY(key->threshold ? pl_joint_approved_items(e, digests, app->crypto, key) : PL_OK);
    PL_TRY(write_document(&document, app->crypto, e, *rotation));
    order.key = &key_order;
    order.op = pl_op_row(pl_encoded_op(e))->word;
    order.document = document.p;
    order.document_bytes = document.n;
    return pl_first_failure(pl_approval_request(out_json, app, &order, report), report);
}

struct asking {
    struct pl_hsm_key *key;
    struct pl_encoded *encoded;
    struct pl_approval_order order;
    struct pl_params rotation;
    char **out_json;
};

/* With `vault` NULL, the request is for all of the key's vaults. */
static pl_err ask_at(void *arg, const struct pl_replica *vault)
{
    struct asking *a = arg;
    a->encoded->vault = vault;
    struct pl_app *app = pl_hsm_lock(a->key->hsm);
    return pl_hsm_unlock(a->key->hsm,
                         request(a->out_json, app, a->key, a->encoded, &a->rotation, a->order));
}

pl_err pl_hsm_approval_request(struct pl_hsm_key *key, const struct pl_hsm_call *calls, size_t n,
                               const uint8_t *requester, int64_t life_s, struct pl_hsm_result **out)
{
    struct pl_encoded e PL_CLEANUP(pl_encoded_free) = {0};
    char *json PL_CLEANUP(pl_heap_cleanup) = NULL;
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(key->hsm->engine), CALL_BLOCKING);
    key = pl_hsm_key_follow(key, true);
    PL_TRY(pl_encode(&e, key, calls, n, n > 1));
    if (e.op == PL_HSM_ROTATE)
        PL_TRY(pl_hsm_require_protected(key->hsm));
    struct asking a = {.key = key,
                       .encoded = &e,
                       .order = {.requester = requester, .life_s = life_s},
                       .out_json = &json};
    if (e.op == PL_HSM_ROTATE && key->threshold && !e.options.min_version)
        PL_TRY(pl_members_rotation_params(&a.rotation, key, e.options.fresh));
    /* Each vault records on its own that an approval is spent, so a use is approved at one. */
    const bool at_one = !key->threshold && (e.op != PL_HSM_ROTATE || key->replicas == 1);
    PL_TRY(at_one ? pl_hsm_at_one_replica(key, NULL, ask_at, &a) : ask_at(&a, NULL));
    if (!e.options.reason && !e.options.file_name)
        return pl_result_deliver(out, pl_result_new(pl_span_str(json), 0));
    struct pl_approval *claimed PL_CLEANUP(pl_approval_cleanup) = NULL;
    PL_TRY(pl_approval_open_claimed(&claimed, json, e.options.reason, e.options.file_name));
    return pl_result_deliver(out, pl_result_new(pl_span_of(pl_approval_bytes(claimed)), 0));
}

/* ---- State ----------------------------------------------------------------------------------- */

/* ---- Replicas -------------------------------------------------------------------------------- */

pl_err pl_hsm_key_replicate(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *name_or_path,
                            const struct pl_replicate_order *order)
{
    char path[PL_HSM_PATH_SIZE];
    if (out)
        *out = NULL;
    PL_TRY(pl_custody_replicate(path, hsm, name_or_path, order));
    return out ? pl_hsm_key_open(out, hsm, path) : PL_OK;
}
