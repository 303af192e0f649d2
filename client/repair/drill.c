/* A drill asks each vault of a key four things: the key's description, its policy, how a use would
 * be decided, and the vault's status. None of them uses the key. On request, trial.c then
 * uses a threshold key. */
#include "client/repair/trial.h"
#include "client/vault_list/list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct drill {
    struct pl_hsm *hsm;
    struct pl_drill_order order;
    struct pl_wr file;
    struct pl_span text; /* of the descriptor */
    struct pl_descriptor d;
    struct pl_replica *replica;
    uint8_t commitment[PL_VAULTS_MAX][32]; /* as the verified descriptor has them */
    struct pl_survey survey;
    struct pl_health *report;
    struct pl_health_entry *entry;
};

static void drill_free(struct drill *d)
{
    pl_survey_free(&d->survey);
    pl_descriptor_free(&d->d);
    pl_wr_free(&d->file);
    pl_health_free(d->report);
}

/* ---- The descriptor -------------------------------------------------------------------------- */

static pl_err locate(struct drill *d, struct pl_crypto *c, size_t i)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    struct pl_pub signer;
    const bool moved = pl_hsm_locate(&d->replica[i], d->hsm, &d->d, i);
    PL_TRY(pl_key_statement_read(&m, &parsed, &signer, c, d->d.m.vaults.v[i].statement));
    if (!moved)
        d->replica[i].signer = signer;
    memcpy(d->commitment[i], m.commitment, sizeof(m.commitment));
    return PL_OK;
}

static pl_err verify(struct drill *d, struct pl_app *app, struct pl_span text, const char *name)
{
    const struct pl_recover_order order = {.descriptor = text.p,
                                           .descriptor_bytes = text.n,
                                           .anchor = d->hsm->anchor,
                                           .bound = d->order.bound,
                                           .name = name};
    PL_TRY(pl_descriptor_check(app, &order));
    PL_TRY(pl_descriptor_read(&d->d, app, text));
    PL_TRY(pl_entry_of(&d->entry, d->report, &d->d));
    d->replica = pl_health_alloc(d->report, d->d.m.vaults.n * sizeof(*d->replica));
    PL_REQUIRE(d->replica, NO_MEMORY);
    for (size_t i = 0; i < d->d.m.vaults.n; i++)
        PL_TRY(locate(d, app->crypto, i));
    return PL_OK;
}

static pl_err load(struct drill *d)
{
    char path[PL_HSM_PATH_SIZE];
    bool named = false;
    if (!d->order.key == !d->order.descriptor.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "give either a key or a descriptor");
    if (d->order.key) {
        (void)!pl_hsm_sync(d->hsm, d->order.key);
        PL_TRY(pl_hsm_folder_find(path, &named, d->hsm->folder, d->order.key));
        PL_TRY(pl_hsm_explain(pl_file_read(&d->file, path, PL_DESCRIPTOR_MAX), "%s", path));
    }
    d->text = d->order.key ? pl_wr_span(&d->file) : pl_span_of(d->order.descriptor);
    struct pl_app *app = pl_hsm_lock(d->hsm);
    PL_TRY(pl_hsm_unlock(d->hsm, verify(d, app, d->text, named ? d->order.key : NULL)));
    /* A descriptor that is given as bytes may be that of a key in the folder. */
    if (!d->order.key &&
        (pl_hsm_folder_find(path, &named, d->hsm->folder, d->d.m.name) != PL_OK || !named))
        return PL_OK;
    struct pl_wanted wanted PL_CLEANUP(pl_wanted_free) = {0};
    pl_health_read_wanted(&wanted, d->report, d->entry, &d->d, path);
    return PL_OK;
}

/* ---- Custody --------------------------------------------------------------------------------- */

static void take_description(struct drill *d, size_t i)
{
    const struct pl_observed *o = &d->survey.at[i];
    struct pl_copy_health *c = &d->entry->copy[i];
    struct pl_holder_health *v = &c->holder;
    if (o->error != PL_OK) {
        if (pl_err_code(o->error) != PL_E_DENIED) /* the caller may still be allowed to use it */
            pl_holder_fail(v, o->error, pl_health_text(d->report, "%s", o->detail));
        if (!o->answered) /* so that it is not waited for again */
            c->vault->error = o->error;
        return;
    }
    pl_copy_describe(c->is, &o->key);
    pl_holder_set_state(c, pl_health_text(d->report, "%s", o->key.state),
                        o->key.has_handed_over ? "hand_over" : NULL);
    v->policy_version = o->key.policy_version;
    memcpy(c->is->policy, o->common, sizeof(o->common));
    c->expires_s = o->policy ? pl_policy_lifecycle(o->policy)->expires_s : 0;
    if (!o->key.has_commitment || memcmp(o->key.commitment, d->commitment[i], 32) != 0)
        pl_holder_fail(v, PL_FAIL(ANCHOR_COMMITMENT), "");
    if (o->key.pending)
        pl_health_warn(d->report, d->entry,
                       "a vault's operator can still undo the key's last change");
    for (size_t other = 0; other < i && !d->entry->key.threshold; other++)
        if (pl_observed_differ(o, &d->survey.at[other]))
            pl_holder_fail(
                v, PL_FAIL(REPLICA_DIFFERS),
                pl_health_text(d->report, "vault %s", pl_short_id(&d->replica[other].place).text));
}

/* ---- Access ---------------------------------------------------------------------------------- */

/* The type's main operation, unless the caller is allowed only its second one. */
static const char *choose_operation(const struct drill *d)
{
    const enum pl_op *drill = pl_type_row(d->d.type)->drill;
    const char *const op[] = {pl_op_row(drill[0])->word, pl_op_row(drill[1])->word};
    for (size_t choice = 0; choice < 2; choice++)
        for (size_t i = 0; i < d->survey.n; i++)
            if (pl_observed_allows(&d->survey.at[i], op[choice]))
                return op[choice];
    return op[0];
}

static pl_err decision(const struct pl_hsm_result *answer)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_explained m;
    PL_TRY(answer->error);
    PL_TRY(pl_parse(&parsed, PL_API_explained, &m, pl_span(answer->bytes, answer->n)));
    return strcmp(m.code, "ok") == 0 ? PL_OK : pl_told_err(pl_api_code_of(pl_span_str(m.code)));
}

/* Some holders may have no part of a quota left, or none at all, while others serve the key. */
static void judge_access(struct drill *d, size_t i, pl_err e, bool others_serve)
{
    const struct pl_observed *o = &d->survey.at[i];
    struct pl_holder_health *v = &d->entry->copy[i].holder;
    v->permitted = e == PL_OK;
    if (pl_err_code(e) != PL_E_DENIED)
        pl_holder_fail(v, e, "");
    else if (o->error != PL_OK)
        pl_holder_fail(v, e, "it does not hold the key, or the caller may not describe it");
    else if (pl_observed_allows(o, d->entry->key.operation))
        pl_holder_fail(v, others_serve ? PL_OK : e, "a quota is used up");
    else if (d->order.require_access)
        pl_holder_fail(v, e, "the policy does not allow it to this caller, or needs approvals");
}

/* A vault notices that its witnesses are gone only when it needs them, so they are asked to cosign
 * this request. */
static pl_err explain(struct drill *d, uint64_t vaults, bool witnessed)
{
    char body[64];
    snprintf(body, sizeof(body), "{\"op\":\"%s\"%s}", d->entry->key.operation,
             witnessed ? ",\"witnessed\":true" : "");
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = d->replica,
                                                   .vaults = vaults,
                                                   .method = "POST",
                                                   .path = "/policy/explain",
                                                   .body = pl_span_str(body),
                                                   .deadline_ms = d->survey.deadline_ms};
    PL_TRY(pl_round_run(&r, d->hsm));
    size_t serving = 0;
    for (size_t i = 0; i < d->survey.n; i++)
        serving += r.answer[i] && decision(r.answer[i]) == PL_OK;
    const bool others_serve = d->d.type != PL_KEY_RAW_SHARE && serving >= d->d.m.k;
    for (size_t i = 0; i < d->survey.n; i++)
        if (r.answer[i])
            judge_access(d, i, decision(r.answer[i]), others_serve);
    return PL_OK;
}

static pl_err check_access(struct drill *d)
{
    uint64_t ready = 0, witnessed = 0;
    for (size_t i = 0; i < d->survey.n; i++) {
        pl_health_judge(d->report, d->entry, i);
        ready |= (uint64_t)d->entry->copy[i].holder.ready << i;
        witnessed |= (uint64_t)(d->entry->copy[i].vault->witnesses > 0) << i;
    }
    PL_TRY(explain(d, ready & witnessed, true));
    return explain(d, ready & ~witnessed, false);
}

/* ---- Key-encryption keys --------------------------------------------------------------------- */

static void judge_kek(struct drill *d, size_t i, const struct pl_observed *kek,
                      const struct pl_hsm_result *explained)
{
    struct pl_copy_health *c = &d->entry->copy[i];
    const pl_err e = decision(explained);
    const int64_t expires_s = kek->policy ? pl_policy_lifecycle(kek->policy)->expires_s : INT64_MAX;
    if (!c->expires_s || expires_s < c->expires_s)
        c->expires_s = expires_s;
    if (kek->error == PL_OK)
        c->kek_state = pl_health_text(d->report, "%s", kek->key.state);
    pl_health_judge(d->report, d->entry, i);
    c->holder.permitted &= e == PL_OK;
    if (pl_err_code(explained->error) == PL_E_DENIED)
        pl_holder_fail(&c->holder, e,
                       "its key-encryption key is destroyed, or unknown to this caller");
    else if (pl_err_code(e) != PL_E_DENIED || pl_observed_allows(kek, "unwrap") ||
             d->order.require_access)
        pl_holder_fail(&c->holder, e, "its key-encryption key would not unwrap it");
}

/* A wrapped_blob is opened by another key of the same vault, whose handle it shows in place of a
 * public key. */
static pl_err check_keks(struct drill *d)
{
    struct pl_replica *kek = pl_health_alloc(d->report, d->survey.n * sizeof(*kek));
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {.hsm = d->hsm, .replica = kek};
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = kek,
                                                   .method = "POST",
                                                   .path = "/policy/explain",
                                                   .body = PL_LIT("{\"op\":\"unwrap\"}"),
                                                   .deadline_ms = d->report->deadline_ms};
    size_t holder[PL_VAULTS_MAX], n = 0;
    PL_REQUIRE(kek, NO_MEMORY);
    for (size_t i = 0; i < d->survey.n; i++) {
        const struct pl_observed *o = &d->survey.at[i];
        if (!d->entry->copy[i].holder.ready || !pl_observed_version(o) ||
            o->key.versions.v[0].public_key.n != sizeof(o->key.handle))
            continue;
        kek[n] = d->replica[i];
        pl_key_prefix(kek[n].prefix, o->key.versions.v[0].public_key.p, NULL);
        holder[n++] = i;
    }
    if (n == 0)
        return PL_OK;
    r.vaults = pl_first_vaults(n);
    PL_TRY(pl_survey_describe(&s, n, d->order.deadline_ms));
    PL_TRY(pl_survey_policies(&s));
    PL_TRY(pl_round_run(&r, d->hsm));
    for (size_t i = 0; i < n; i++)
        judge_kek(d, holder[i], &s.at[i], r.answer[i]);
    return PL_OK;
}

static pl_err run(struct drill *d)
{
    struct pl_health *h = d->report;
    const size_t n = d->d.m.vaults.n;
    d->survey = (struct pl_survey){
        .hsm = d->hsm, .replica = d->replica, .joint = pl_descriptor_is_joint(&d->d)};
    PL_TRY(pl_survey_describe(&d->survey, n, d->order.deadline_ms));
    PL_TRY(pl_survey_policies(&d->survey));
    for (size_t i = 0; i < n; i++)
        take_description(d, i);
    PL_TRY(pl_health_check_vaults(h));
    d->entry->key.operation = choose_operation(d);
    if (d->entry->key.threshold)
        pl_health_judge_members(h, d->entry);
    PL_TRY(check_access(d));
    if (d->entry->key.threshold && d->order.exercise)
        PL_TRY(pl_health_exercise_members(h, d->entry, &d->survey, d->text));
    if (d->d.type == PL_KEY_WRAPPED_BLOB)
        PL_TRY(check_keks(d));
    if (h->witness_margin < 0) /* the witnesses of a holder that is still ready have cosigned */
        h->witness_margin = 0;
    pl_entry_assess(h, d->entry);
    return pl_health_add(h, d->entry);
}

pl_err pl_hsm_drill(struct pl_health **out, struct pl_hsm *hsm, const struct pl_drill_order *order)
{
    struct drill d PL_CLEANUP(drill_free) = {.hsm = hsm, .file = pl_wr_heap(PL_DESCRIPTOR_MAX)};
    *out = NULL;
    pl_hsm_enter();
    d.order = PL_OR_DEFAULTS(order);
    PL_TRY(pl_health_new(&d.report, hsm, pl_round_ms(hsm, d.order.deadline_ms)));
    PL_TRY(load(&d));
    PL_TRY(run(&d));
    *out = d.report;
    d.report = NULL;
    return PL_OK;
}

static bool was_silent(void *report, const struct pl_place *vault, unsigned waited_ms)
{
    const struct pl_report *r = *(const struct pl_report **)report;
    (void)waited_ms;
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        if (memcmp(v->vault_id, vault->vault_id, PL_ID_BYTES) == 0)
            return v->why && (pl_err_code(v->why) == PL_E_NET_DEADLINE ||
                              pl_err_code(v->why) == PL_E_NET_CONNECT_TIME);
    return false;
}

pl_err pl_keys_health(struct pl_health **out, struct pl_app *app, const struct pl_list_order *order,
                      const struct pl_report *report, const char *folder,
                      struct pl_bytes descriptor)
{
    struct pl_hsm *hsm;
    pl_give_up_callback *const give_up = app->give_up;
    void *const give_up_arg = app->give_up_arg;
    const unsigned request_ms = order->deadline_ms ? order->deadline_ms : PL_RECOVER_MS;
    *out = NULL;
    PL_TRY(pl_hsm_borrow(&hsm, app, order->anchor, order->place, order->places));
    if (hsm->places == 0 && order->anchor->list)
        hsm->places = pl_anchor_places(order->anchor, hsm->place);
    hsm->folder = folder ? strdup(folder) : NULL;
    hsm->deadline_ms = 3 * request_ms;
    app->give_up = was_silent;
    app->give_up_arg = &report;
    const pl_err e =
        descriptor.n ? pl_hsm_drill(out, hsm, &(struct pl_drill_order){.descriptor = descriptor})
                     : pl_hsm_inventory(out, hsm, request_ms);
    app->give_up = give_up;
    app->give_up_arg = give_up_arg;
    pl_hsm_close(hsm);
    return e;
}
