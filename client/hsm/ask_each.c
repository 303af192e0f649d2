/* One request about a key to each vault of its descriptor; see client/ask.h. */
#include "client/approval.h"
#include "client/ask.h"
#include "client/hsm/attempts.h"
#include "client/hsm/round.h"
#include "client/hsm/verdict.h"
#include "client/update.h"
#include "policy/team/roster.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct asking {
    struct pl_key_vaults key;
    struct pl_app *app;
    const struct pl_ask *ask;
    const uint8_t *team; /* the anchor's; NULL for a sole owner's */
    struct pl_answer *answer;
    struct pl_round_request request[PL_VAULTS_MAX];
    struct {
        struct pl_wr body;
        char version[24];
        char idempotency_key[33];
        pl_err unfit; /* why it gets no request, unless it cannot even be reached */
    } at[PL_VAULTS_MAX];
};

static void asking_free(struct asking **a)
{
    if (!*a)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_wr_free(&(*a)->at[i].body);
    pl_key_vaults_free(&(*a)->key);
    free(*a);
}

/* A team consents to a new key through its member's connection, so a sole owner who hands a key to
 * it must sign the request. Leaves `out` empty for any other change. */
static pl_err sign_adoption(struct pl_wr *out, const struct asking *a,
                            const struct pl_update_seat *s)
{
    const struct pl_app *app = a->app;
    if (!a->team || !s->next || a->key.files || !app->owner || !app->own_key ||
        app->owner_connects || pl_policy_team_owner(s->was, a->team) ||
        !pl_policy_team_owner(s->next, a->team))
        return PL_OK;
    pl_wr_u8(out, '[');
    PL_TRY(pl_owner_request_now(
        out, app, &(struct pl_approval_seat){.act = s->act, .policy = s->was, .next = s->next}));
    pl_wr_u8(out, ']');
    return pl_wr_end(out);
}

/* With `meant`, the vault notices a change since its policy was read. */
static pl_err prepare(struct asking *a, size_t i)
{
    const struct pl_update_seat *s = a->ask->meant ? &a->ask->meant->at[i] : NULL;
    struct pl_wr statements PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES + 2);
    struct pl_member member[PL_MEMBERS];
    memcpy(member, a->ask->member, sizeof(member));
    for (size_t m = 0; s && m < PL_MEMBERS && member[m].name; m++) {
        if (member[m].value.n)
            continue;
        if (!s->next)
            return s->why ? s->why : PL_FAIL(NET_DEADLINE);
        member[m].value = pl_policy_text(s->next);
    }
    if (s) {
        PL_REQUIRE(s->version, NET_DEADLINE); /* it did not answer when the policies were read */
        snprintf(a->at[i].version, sizeof(a->at[i].version), "%" PRIu64, s->version);
        a->request[i].if_match = a->at[i].version;
        PL_TRY(sign_adoption(&statements, a, s));
    }
    if (statements.n) /* the policy is the only other member */
        member[1] = (struct pl_member){.name = "statements", .value = pl_wr_span(&statements)};
    if (a->key.files || *a->ask->rest)
        PL_TRY(pl_key_vaults_body(&a->at[i].body, &a->key, a->app, i, member));
    a->request[i].body = pl_wr_span(&a->at[i].body);
    return PL_OK;
}

pl_err pl_reply_receipt(struct pl_api_receipt *out, struct pl_reply *reply)
{
    PL_TRY(pl_api_read_receipt(out, &reply->in));
    PL_REQUIRE(memcmp(out->handle, reply->key->d.m.vaults.v[reply->i].handle, 16) == 0,
               VAULT_ANSWER);
    if (out->pending)
        reply->row->why = PL_FAIL(KEYS_PENDING);
    return PL_OK;
}

static pl_err check_receipt(struct pl_reply *reply)
{
    const uint8_t *id = reply->ask->id;
    struct pl_api_receipt m;
    PL_TRY(pl_reply_receipt(&m, reply));
    PL_REQUIRE(m.has_id == (id != NULL) && (!id || memcmp(m.id, id, 32) == 0), VAULT_ANSWER);
    PL_REQUIRE(strcmp(m.state, "active") == 0 || strcmp(m.state, "frozen") == 0, VAULT_ANSWER);
    return PL_OK;
}

static pl_err take(const struct asking *a, struct pl_reply *reply, int status)
{
    if (a->request[reply->i].only_connect)
        return a->at[reply->i].unfit;
    if (a->ask->receipt)
        PL_TRY(check_receipt(reply));
    if (a->ask->take)
        PL_TRY(a->ask->take(reply));
    return a->answer ? pl_answer_keep(&a->answer[reply->i], status, reply->in.body) : PL_OK;
}

/* No repair activates a prepared share of a secret, so only a threshold key's member is waited for.
 */
static void note_failure(const struct pl_reply *reply, const struct pl_hsm_result *answer)
{
    const bool is_prepared = answer->diagnosis.cause == PL_API_CAUSE_PREPARED;
    if (is_prepared && !pl_descriptor_is_joint(&reply->key->d))
        return;
    reply->row->why = pl_judge_result(answer, false).error;
    if (is_prepared)
        (void)snprintf(
            reply->row->detail, sizeof(reply->row->detail),
            "the key's creation has not finished in this vault; run `pleiad repair --all`");
}

/* Whether a vault has refused the dates of approvals that are valid by this computer's clock. */
static bool disputes_dates(const struct asking *a, pl_err refusal)
{
    const enum pl_code code = pl_err_code(refusal);
    bool disputes =
        a->key.files && (code == PL_E_STATEMENT_EXPIRED || code == PL_E_STATEMENT_EARLY);
    for (size_t i = 0; disputes && i < a->key.files; i++)
        disputes = pl_statement_current(&a->key.file[i].statement, pl_clock_about(0)) == PL_OK;
    return disputes;
}

static bool answered(struct pl_round *r, size_t i)
{
    const struct asking *a = r->user;
    const struct pl_hsm_result *answer = r->answer[i];
    struct pl_arena *scratch = &a->app->secrets;
    struct pl_reply reply = {a->ask,
                             a->app,
                             &a->key,
                             i,
                             &r->report->vault[i],
                             {.body = pl_result_span(answer), .scratch = scratch}};
    const size_t mark = pl_arena_mark(scratch);
    if (answer->error == PL_OK)
        pl_round_reject(r, i, take(a, &reply, answer->status));
    else if (disputes_dates(a, answer->error)) /* a wrong clock is an outage of that vault */
        reply.row->why = pl_for_now(answer->error);
    else
        note_failure(&reply, answer);
    pl_arena_release(scratch, mark);
    return false;
}

static pl_err prepare_all(struct asking *a, struct pl_round *r, bool has_keys)
{
    for (size_t i = 0; i < r->report->vaults; i++) {
        const bool passed_over = a->ask->passed_over && a->ask->passed_over[i];
        if (a->key.replica[i].successor) /* the statement is its predecessor's */
            a->key.replica[i].signer.type = PL_PUB_NONE;
        a->at[i].unfit = passed_over ? PL_OK : prepare(a, i);
        a->request[i].only_connect = passed_over || a->at[i].unfit != PL_OK;
        r->vaults |= (uint64_t)!r->report->vault[i].why << i;
        if (has_keys) {
            PL_TRY(pl_hsm_idempotency_key(a->at[i].idempotency_key));
            a->request[i].idempotency_key = a->at[i].idempotency_key;
        }
    }
    return PL_OK;
}

/* The vaults that may do better if they are asked again. */
static uint64_t worth_asking(const struct asking *a, const struct pl_round *r, int64_t start_ms)
{
    uint64_t vaults = 0;
    for (size_t i = 0; i < r->report->vaults; i++) {
        const pl_err why = r->answer[i] ? r->answer[i]->error : PL_OK;
        const enum pl_outlook outlook = pl_err_outlook(why);
        const bool is_safe = outlook == PL_OUTLOOK_TEMPORARY || outlook == PL_OUTLOOK_DOUBTFUL ||
                             (outlook == PL_OUTLOOK_UNKNOWN && !r->once);
        const bool had_its_time = pl_err_code(why) == PL_E_NET_DEADLINE;
        if (is_safe && !had_its_time && a->at[i].unfit == PL_OK &&
            !pl_gives_up(a->app, &r->replica[i].place, (unsigned)(pl_now_ms() - start_ms)))
            vaults |= UINT64_C(1) << i;
    }
    return vaults;
}

static pl_err ask_patiently(struct asking *a, struct pl_round *r, const struct pl_anchor *anchor)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    const size_t needed = a->ask->needs_all ? r->report->vaults : r->need;
    pl_err e;
    pl_attempts_begin(&attempts, r->deadline_ms);
    do {
        PL_TRY(pl_round_run_as(r, a->app, anchor));
        r->vaults = worth_asking(a, r, attempts.start_ms);
        const size_t done = pl_answered(r->report), open = pl_count_bits(r->vaults);
        /* Once too few have answered, the vaults are restarting, and the others will follow. */
        const bool is_enough = done >= needed && !attempts.failed;
        e = is_enough || (a->ask->lifts && done) || !open || done + open < r->need
                ? PL_OK
                : r->answer[__builtin_ctzll(r->vaults)]->error;
    } while (pl_app_try_again(&attempts, a->app, &anchor, &e));
    return PL_OK;
}

pl_err pl_ask_each(struct pl_app *app, const struct pl_recover_order *order,
                   const struct pl_ask *ask, struct pl_answer *answer, struct pl_report *report)
{
    struct asking *a PL_CLEANUP(asking_free) = calloc(1, sizeof(*a));
    memset(report, 0, sizeof(*report));
    PL_REQUIRE(a, NO_MEMORY);
    PL_REQUIRE(!app->busy, WORK_BUSY);
    pl_app_say(app, "", "");
    a->app = app;
    a->ask = ask;
    a->team = order->anchor && order->anchor->team ? order->anchor->owner_sha256 : NULL;
    a->answer = answer;
    PL_TRY(pl_key_vaults_read(&a->key, app, order));
    const size_t k = a->key.d.m.k;
    PL_TRY(pl_key_vaults_check(&a->key, app, order, true, ask->threshold ? k : 1, report));
    const bool reads = strcmp(ask->method, "GET") == 0;
    /* Approvals are spent by the first request, so only a fixed idempotency key can repeat it. */
    const bool idempotent = reads || ask->needs_all || (ask->meant && !a->key.files);
    struct pl_round r PL_CLEANUP(pl_round_free) = {
        .replica = a->key.replica,
        .method = ask->method,
        .path = ask->rest,
        .each = a->request,
        .deadline_ms = order->deadline_ms ? order->deadline_ms : PL_RECOVER_MS,
        .once = !idempotent,
        .need = k,
        .answered = answered,
        .user = a,
        .report = report};
    PL_TRY(prepare_all(a, &r, idempotent && !reads));
    PL_TRY(ask_patiently(a, &r, order->anchor));
    return pl_answered(report) == report->vaults ? PL_OK : PL_FAIL(KEYS_SOME);
}

pl_err pl_one_answered(pl_err e, const struct pl_report *report)
{
    if (pl_err_code(e) != PL_E_KEYS_SOME)
        return e;
    return pl_answered(report) ? PL_OK : PL_FAIL(RECOVER_FEW);
}
