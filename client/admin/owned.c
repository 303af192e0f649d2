/* Reading the state and the log of a data owner's key. Its descriptor names only the first holders,
 * so every listed vault that the grant accepts is asked. */
#include "client/admin/admin.h"
#include "client/hsm/data_owner.h"
#include "client/hsm/round.h"

#include <stdio.h>
#include <string.h>

static pl_err take_state(struct pl_report_vault *row, const struct pl_hsm_key *key,
                         const struct pl_hsm_result *answer)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    PL_TRY(pl_parse(&parsed, PL_API_key, &m, pl_result_span(answer)));
    PL_REQUIRE(memcmp(m.handle, key->handle, sizeof(m.handle)) == 0, VAULT_ANSWER);
    PL_REQUIRE(m.has_commitment && memcmp(m.commitment, key->commitment, sizeof(m.commitment)) == 0,
               GRANT_OTHER);
    (void)snprintf(row->state, sizeof(row->state), "%s", m.state);
    row->policy_version = m.policy_version;
    row->pending = m.pending;
    return PL_OK;
}

static bool answered(struct pl_round *r, size_t i)
{
    if (r->answer[i]->error == PL_OK)
        pl_round_reject(r, i, take_state(&r->report->vault[i], r->user, r->answer[i]));
    return false;
}

static pl_err ask_states(struct pl_admin *a)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = a->owned->replica,
                                                   .vaults = pl_first_vaults(a->owned->replicas),
                                                   .method = "GET",
                                                   .path = "",
                                                   .deadline_ms = a->key.deadline_ms,
                                                   .answered = answered,
                                                   .user = a->owned,
                                                   .report = &a->report};
    a->report.vaults = a->owned->replicas;
    return pl_round_run_as(&r, a->app, a->key.anchor);
}

pl_err pl_admin_owned_status(struct pl_admin *a)
{
    PL_TRY(ask_states(a));
    return pl_answered(&a->report) ? PL_OK : PL_FAIL(RECOVER_FEW);
}

/* A first holder is always reported. Another vault is left out only if it denies the request or the
 * grant does not accept it, since a silent one may have a copy. */
static bool may_hold(const struct pl_replica *replica, const struct pl_report_vault *row)
{
    const enum pl_code code = row->why ? pl_err_code(row->why) : PL_E_OK;
    return !replica->successor || (code != PL_E_DENIED && code != PL_E_GRANT_VAULT);
}

pl_err pl_admin_find_owned(struct pl_admin *a)
{
    PL_TRY(pl_hsm_key_new(&a->owned, a->hsm, pl_wr_span(&a->descriptor), a->key.name,
                          pl_wr_span(&a->hsm->grant)));
    PL_TRY(ask_states(a));
    struct pl_hsm_key *key = a->owned;
    size_t n = 0;
    for (size_t i = 0; i < key->replicas; i++) {
        if (!may_hold(&key->replica[i], &a->report.vault[i]))
            continue;
        key->replica[n] = key->replica[i];
        a->info.vault[n].place = key->replica[n].place;
        memcpy(a->info.vault[n++].handle, key->handle, sizeof(key->handle));
    }
    if (!n)
        return pl_hsm_explain(PL_FAIL(DENIED),
                              "no vault that the grant accepts shows this key to this caller; if "
                              "the owner asks with their newest grant, it has no copy left");
    key->replicas = a->info.vaults = n;
    a->info.k = 1;
    a->info.n = pl_policy_lifecycle(key->grant)->replicas;
    (void)snprintf(a->info.name, sizeof(a->info.name), "%s", key->name);
    memcpy(a->info.key_id, key->commitment, sizeof(a->info.key_id));
    a->report = (struct pl_report){0};
    return PL_OK;
}

pl_err pl_admin_owned_get(struct pl_answer *out, struct pl_admin *a, size_t i, const char *path)
{
    const struct pl_replica vault = {.place = a->owned->replica[i].place, .grant = a->owned->grant};
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = &vault,
                                                   .vaults = 1,
                                                   .method = "GET",
                                                   .path = path,
                                                   .deadline_ms = a->key.deadline_ms,
                                                   .report = &a->step};
    PL_TRY(pl_round_run_as(&r, a->app, a->key.anchor));
    a->report.vault[i] = a->step.vault[0];
    PL_TRY(pl_result_check(r.answer[0]));
    return pl_answer_keep(out, r.answer[0]->status, pl_result_span(r.answer[0]));
}

pl_err pl_admin_owned_explain(struct pl_admin *a, const char *refused)
{
    uint8_t body[96];
    struct pl_wr w = pl_wr_fixed(body, sizeof(body));
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "refused", refused);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = a->owned->replica,
                                                   .vaults = pl_first_vaults(a->owned->replicas),
                                                   .method = "POST",
                                                   .path = "/policy/explain",
                                                   .body = pl_wr_span(&w),
                                                   .repeatable = true,
                                                   .deadline_ms = a->key.deadline_ms,
                                                   .report = &a->step};
    a->step = (struct pl_report){.vaults = a->owned->replicas};
    PL_TRY(pl_round_run_as(&r, a->app, a->key.anchor));
    for (size_t i = 0; i < a->owned->replicas; i++) {
        const struct pl_hsm_result *got = r.answer[i];
        pl_answer_free(&a->answer[i]);
        if (!a->step.vault[i].why)
            PL_TRY(pl_answer_keep(&a->answer[i], got->status, pl_result_span(got)));
    }
    return PL_OK;
}
