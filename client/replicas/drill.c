/* A drill asks each vault of a key four things: the key's description, its policy, how a use would
 * be decided, and the vault's status. None of them uses the key. */
#include "client/replicas/health.h"
#include "client/vault_list/list.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { EXPIRY_WARNING_S = 7 * 24 * 3600 };

struct drill {
    struct pl_hsm *hsm;
    struct pl_drill_order order;
    struct pl_descriptor d;
    struct pl_replica *replica;
    uint8_t commitment[PL_VAULTS_MAX][32]; /* as the verified descriptor has them */
    struct pl_survey survey;
    uint64_t witnessed; /* the vaults that have witnesses */
    int witness_margin;
    struct pl_health *report;
    struct pl_health_entry *entry;
};

static void drill_free(struct drill *d)
{
    pl_survey_free(&d->survey);
    pl_descriptor_free(&d->d);
    pl_health_free(d->report);
}

/* ---- The descriptor -------------------------------------------------------------------------- */

static pl_err locate(struct drill *d, struct pl_crypto *c, size_t i)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    struct pl_span text;
    struct pl_pub signer;
    const bool moved = pl_hsm_locate(&d->replica[i], d->hsm, &d->d, i);
    PL_TRY(pl_signed_read(c, &text, &signer, "pleiad-key-1", d->d.m.vaults.v[i].statement));
    PL_TRY(pl_parse(&parsed, PL_API_key_statement, &m, text));
    if (!moved)
        d->replica[i].signer = signer;
    memcpy(d->commitment[i], m.commitment, sizeof(m.commitment));
    d->entry->holder[i].place = &d->replica[i].place;
    return PL_OK;
}

static pl_err verify(struct drill *d, struct pl_app *app, struct pl_span text, const char *name)
{
    const struct pl_recover_order order = {.descriptor = text.p,
                                           .descriptor_bytes = text.n,
                                           .anchor = d->hsm->anchor,
                                           .bound = d->order.bound,
                                           .name = name};
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    const pl_err e = pl_descriptor_verify(info, app, &order);
    free(info);
    PL_TRY(e);
    PL_TRY(pl_descriptor_read(&d->d, app, text));
    PL_TRY(pl_health_begin(d->report, d->entry, &d->d));
    d->replica = pl_health_alloc(d->report, d->d.m.vaults.n * sizeof(*d->replica));
    PL_REQUIRE(d->replica, NO_MEMORY);
    for (size_t i = 0; i < d->d.m.vaults.n; i++)
        PL_TRY(locate(d, app->crypto, i));
    return PL_OK;
}

static pl_err load(struct drill *d)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    bool named = false;
    if (!d->order.key == !d->order.descriptor.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "give either a key or a descriptor");
    if (d->order.key) {
        PL_TRY(pl_hsm_folder_find(path, &named, d->hsm->folder, d->order.key));
        PL_TRY(pl_hsm_explain(pl_file_read(&file, path, PL_DESCRIPTOR_MAX), "%s", path));
    }
    const struct pl_span text = d->order.key ? pl_wr_span(&file) : pl_span_of(d->order.descriptor);
    struct pl_app *app = pl_hsm_lock(d->hsm);
    return pl_hsm_unlock(d->hsm, verify(d, app, text, named ? d->order.key : NULL));
}

/* ---- Custody --------------------------------------------------------------------------------- */

static void warn(struct drill *d, const char *text)
{
    const char **all = &d->entry->key.warning;
    if (!strstr(*all, text))
        *all = pl_health_text(d->report, "%s%s%s", *all, **all ? "; " : "", text);
}

static void warn_of_expiry(struct drill *d, const char *what, int64_t expires_s)
{
    char when[PL_TIME_LEN + 1] = "", text[128];
    if (expires_s - EXPIRY_WARNING_S > pl_app_now().latest_s)
        return;
    pl_time_format(when, expires_s);
    snprintf(text, sizeof(text), "%s expires at %s", what, when);
    warn(d, text);
}

static void check_description(struct drill *d, size_t i)
{
    const struct pl_observed *o = &d->survey.at[i];
    struct pl_holder_health *v = &d->entry->holder[i];
    if (o->error != PL_OK) {
        if (pl_err_code(o->error) != PL_E_DENIED) /* the caller may still be allowed to use it */
            pl_holder_fail(v, o->error, pl_health_text(d->report, "%s", o->detail));
        return;
    }
    v->state = pl_health_text(d->report, "%s", o->key.state);
    v->version = pl_observed_version(o);
    v->policy_version = o->key.policy_version;
    d->entry->handed_over |= (uint64_t)o->key.has_handed_over << i;
    if (!o->key.has_commitment || memcmp(o->key.commitment, d->commitment[i], 32) != 0)
        pl_holder_fail(v, PL_FAIL(ANCHOR_COMMITMENT), "");
    if (strcmp(v->state, "active") != 0)
        pl_holder_fail(v, PL_FAIL(STATE), pl_health_text(d->report, "it is %s", v->state));
    if (o->key.pending)
        warn(d, "a vault's operator can still undo the key's last change");
    if (o->policy && pl_policy_expired(o->policy, pl_app_now()) != PL_FALSE)
        pl_holder_fail(v, PL_FAIL(KEY_EXPIRED), "");
    else if (o->policy)
        warn_of_expiry(d, "the key", pl_policy_lifecycle(o->policy)->expires_s);
}

static void compare(struct drill *d, size_t i, size_t other)
{
    const struct pl_observed *a = &d->survey.at[i], *b = &d->survey.at[other];
    struct pl_holder_health *v = &d->entry->holder[i];
    const struct pl_short_id id = pl_short_id(&d->replica[other].place);
    const char *what = pl_observed_disagreement(a, b);
    char text[128];
    if (other < i && pl_observed_differ(a, b))
        pl_holder_fail(v, PL_FAIL(REPLICA_DIFFERS), pl_health_text(d->report, "vault %s", id.text));
    if (v->version && v->version < pl_observed_version(b))
        pl_holder_fail(v, PL_FAIL(REPLICA_LAGS), "it missed a rotation");
    if (!what)
        return;
    snprintf(text, sizeof(text), "the key's %s differs between its vaults", what);
    warn(d, text);
}

static pl_err check_vaults(struct drill *d)
{
    const size_t n = d->survey.n;
    struct pl_place *place = pl_health_alloc(d->report, n * sizeof(*place));
    struct pl_round r PL_CLEANUP(pl_round_free) = {.vaults = pl_survey_answered(&d->survey),
                                                   .path = "/v1/status",
                                                   .deadline_ms = d->survey.described.deadline_ms};
    PL_REQUIRE(place, NO_MEMORY);
    for (size_t i = 0; i < n; i++)
        place[i] = d->replica[i].place;
    PL_TRY(pl_round_get(&r, d->hsm, place, n));
    for (size_t i = 0; i < n; i++) {
        if (r.answer[i])
            pl_holder_fail(&d->entry->holder[i], pl_vault_serves(r.answer[i]), "");
        d->witnessed |= (uint64_t)pl_vault_has_witnesses(r.answer[i]) << i;
    }
    if (!d->witnessed)
        return PL_OK;
    const bool listed = d->hsm->places > 0;
    return pl_witness_margin(&d->witness_margin, d->hsm, listed ? d->hsm->place : place,
                             listed ? d->hsm->places : n, r.deadline_ms);
}

/* ---- Access ---------------------------------------------------------------------------------- */

/* Whether the policy lets the caller ask for this operation, apart from quotas. */
static bool may_ask(const struct pl_observed *o, const char *op)
{
    for (size_t i = 0; o->error == PL_OK && i < o->key.allowed.n; i++)
        if (pl_span_is(o->key.allowed.v[i], op))
            return true;
    return false;
}

/* The type's main operation, unless the caller is allowed only its second one. */
static const char *choose_operation(const struct drill *d)
{
    const enum pl_op *drill = pl_type_row(d->d.type)->drill;
    const char *const op[] = {pl_op_row(drill[0])->word, pl_op_row(drill[1])->word};
    for (size_t choice = 0; choice < 2; choice++)
        for (size_t i = 0; i < d->survey.n; i++)
            if (may_ask(&d->survey.at[i], op[choice]))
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

static void judge_access(struct drill *d, size_t i, pl_err e)
{
    const struct pl_observed *o = &d->survey.at[i];
    struct pl_holder_health *v = &d->entry->holder[i];
    v->permitted = e == PL_OK;
    if (pl_err_code(e) != PL_E_DENIED)
        pl_holder_fail(v, e, "");
    else if (o->error != PL_OK)
        pl_holder_fail(v, e, "it does not hold the key, or the caller may not describe it");
    else if (may_ask(o, d->entry->key.operation))
        pl_holder_fail(v, e, "a quota is used up");
    else if (d->order.require_access)
        pl_holder_fail(v, e, "the policy does not allow it to this caller, or needs approvals");
}

/* A vault notices that its witnesses are gone only when it needs them, so they are asked to cosign
 * this request. Adds to *out_older the vaults whose build cannot do that. */
static pl_err explain(uint64_t *out_older, struct drill *d, uint64_t vaults, bool witnessed)
{
    char body[64];
    snprintf(body, sizeof(body), "{\"op\":\"%s\"%s}", d->entry->key.operation,
             witnessed ? ",\"witnessed\":true" : "");
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = d->replica,
                                                   .vaults = vaults,
                                                   .method = "POST",
                                                   .path = "/policy/explain",
                                                   .body = pl_span_str(body),
                                                   .deadline_ms = d->survey.described.deadline_ms};
    PL_TRY(pl_round_run(&r, d->hsm));
    for (size_t i = 0; i < d->survey.n; i++) {
        if (r.answer[i] && witnessed && pl_err_code(r.answer[i]->error) == PL_E_JSON_UNKNOWN)
            *out_older |= UINT64_C(1) << i;
        else if (r.answer[i])
            judge_access(d, i, decision(r.answer[i]));
    }
    return PL_OK;
}

static pl_err check_access(struct drill *d)
{
    uint64_t older = 0;
    d->entry->key.operation = choose_operation(d);
    PL_TRY(explain(&older, d, d->witnessed, true));
    if (older)
        warn(d, "a vault's build is too old to prove that its witnesses are available");
    return explain(&older, d, (pl_survey_answered(&d->survey) & ~d->witnessed) | older, false);
}

static pl_err run(struct drill *d)
{
    const size_t n = d->d.m.vaults.n;
    const struct pl_vault_list *list = d->hsm->anchor->list;
    PL_TRY(pl_survey_run(&d->survey, d->hsm, d->replica, n, d->order.deadline_ms));
    PL_TRY(pl_survey_policies(&d->survey));
    for (size_t i = 0; i < n; i++) {
        check_description(d, i);
        for (size_t other = 0; other < n; other++)
            compare(d, i, other);
    }
    PL_TRY(check_vaults(d));
    PL_TRY(check_access(d));
    if (list && list->m.has_not_after)
        warn_of_expiry(d, "the vault list", list->m.not_after);
    pl_health_conclude(d->entry, d->witness_margin);
    PL_REQUIRE(!d->report->no_memory, NO_MEMORY);
    return PL_OK;
}

pl_err pl_hsm_drill(struct pl_health **out, struct pl_hsm *hsm, const struct pl_drill_order *order)
{
    struct drill d PL_CLEANUP(drill_free) = {.hsm = hsm, .witness_margin = INT_MAX};
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&d.order, sizeof(d.order), order));
    PL_TRY(pl_health_new(&d.report, 1));
    d.entry = d.report->entry;
    PL_TRY(load(&d));
    PL_TRY(run(&d));
    *out = d.report;
    d.report = NULL;
    return PL_OK;
}
