/* The routes below /v1/team/records/. */
#include "vault/records/guarded_batch.h"
#include "vault/team/application.h"
#include "vault/holds/holds.h"
#include "vault/team/signer.h"
#include "vault/team/team.h"
#include "routes.h"
#include "policy/team/closing.h"

#include <stdlib.h>
#include <string.h>

struct request {
    struct pl_register_call call;
    struct pl_register_answer answer;
    struct worker *w;
    bool away;                /* too few witnesses answer */
    struct pl_roster *roster; /* by which a policy or promises were checked */
    struct pl_retired_builds *retired;
    /* The rest serves a change of a guarded record. */
    uint8_t vault_id[PL_VOTERS_MAX][32];
    struct pl_api_record_promise promise;
    struct pl_wr key_list, shown;
    alignas(max_align_t) uint8_t scratch[];
};

static void release_roster(struct request *q)
{
    if (!q->roster)
        return;
    pthread_mutex_lock(&q->w->vd->mutex);
    pl_roster_put(q->roster);
    pl_retired_builds_put(q->retired);
    pthread_mutex_unlock(&q->w->vd->mutex);
    q->roster = NULL;
}

static void request_free(struct request **request)
{
    struct request *q = *request;
    if (!q)
        return;
    release_roster(q);
    pl_wr_free(&q->answer.values);
    pl_wr_free(&q->key_list);
    pl_wr_free(&q->shown);
    free(q);
}

/* The segment after "records" in a route's path names the operation. */
static enum pl_register_op op_of(const struct routed *routed)
{
    const size_t start = strlen("/v1/team/records/");
    const struct pl_span rest =
        pl_span_sub(routed->r->path, start, routed->r->path.n - routed->query.n - start);
    const uint8_t *slash = memchr(rest.p, '/', rest.n);
    return pl_register_op_of(pl_span(rest.p, slash ? (size_t)(slash - rest.p) : rest.n));
}

/* Under the mutex. */
static pl_err identify(struct request *q)
{
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(q->w->vd->vault));
    const struct pl_peer *peer = q->call.peer;
    const struct pl_roster_member *who =
        peer->has_key ? pl_roster_by_key(roster, peer->spki_sha256) : NULL;
    PL_TRY(pl_register_caller(&q->call.by, q->w->env.crypto, roster, who));
    pl_chain_fence(&q->call.by.serial, q->call.by.roster, pl_vault_rosters(q->w->vd->vault));
    q->call.by.vault_listed = pl_roster_vault(roster, q->w->vd->self.vault_id) != NULL;
    q->call.by.attested = peer->claims != NULL;
    return q->call.application
               ? pl_register_act_as(&q->call.by, q->w->env.crypto, q->call.application)
               : PL_OK;
}

/* ---- Guarded records ------------------------------------------------------------------------- */

static pl_err find_key(void *env, struct pl_pub *out, const uint8_t vault_id[static 32],
                       struct pl_span key_list)
{
    return pl_signer_find(out, env, vault_id, key_list);
}

static pl_err sign_promise(struct request *q)
{
    const struct pl_env *env = &q->w->env;
    const struct pl_priv *key;
    struct pl_api_record_page *m = &q->answer.m;
    PL_TRY(pl_signer_own(&key, &q->key_list, env));
    q->promise = (struct pl_api_record_promise){.has_key_list = q->key_list.n > 0,
                                                .key_list = pl_wr_span(&q->key_list)};
    memcpy(q->promise.vault_id, env->self->vault_id, sizeof(q->promise.vault_id));
    m->has_promise = true;
    m->promise.v = &q->promise;
    m->promise.n = 1;
    return pl_promise_sign(&q->promise, &q->shown, env->crypto, key, &q->call.m, m);
}

static pl_err check_application(struct worker *w, struct pl_register_call *call,
                                const struct pl_roster *roster)
{
    struct pl_writer_conditions conditions = {0};
    PL_TRY(pl_application_check_writer(&conditions, call, &w->env, roster));
    if (!call->m.has_voucher)
        return PL_OK;
    pthread_mutex_lock(&w->vd->mutex);
    const pl_err e = pl_application_confirm_writer(w->vd->vault, &conditions);
    pthread_mutex_unlock(&w->vd->mutex);
    return e;
}

/* Checks the policy or the promises without the mutex. The request names its roster, so it is
 * refused later if that has changed meanwhile. */
static pl_err check_rights(struct request *q)
{
    struct pl_register_call *call = &q->call;
    struct worker *w = q->w;
    release_roster(q); /* of the previous request of a batch */
    pthread_mutex_lock(&w->vd->mutex);
    q->roster = pl_vault_roster(w->vd->vault);
    call->retired = q->retired = q->roster ? pl_vault_retired(w->vd->vault) : NULL;
    const pl_err e = identify(q);
    pthread_mutex_unlock(&w->vd->mutex);
    PL_TRY(e);
    PL_REQUIRE(call->m.has_id ? call->by.member : q->roster && call->by.attested, DENIED);
    PL_REQUIRE(memcmp(call->m.roster, call->by.roster, 32) == 0, RECORD_ROSTER);
    w->env.now = call->now;
    if (!call->m.has_id)
        return check_application(w, call, q->roster);
    for (size_t i = 0; i < q->roster->m.vaults.n; i++)
        memcpy(q->vault_id[i], q->roster->m.vaults.v[i].vault_id, sizeof(*q->vault_id));
    call->voters = (struct pl_voters){q->roster->m.vaults.n, (const uint8_t(*)[32])q->vault_id};
    PL_TRY(pl_guarded_check_writer(call, w->env.crypto, q->roster, &w->writer_policies));
    return pl_guarded_check_copy(call, w->env.crypto, &(struct pl_promise_keys){find_key, &w->env});
}

/* ---- Requests -------------------------------------------------------------------------------- */

/* A value is accepted only after witnesses have confirmed the roster. Otherwise a former member's
 * host could keep the new roster from its vault, and plant a value there that a later write adopts.
 * The round that the prepare waited for serves for one accept. */
static pl_err decide(struct request *q, uint64_t settled)
{
    const struct pl_register_call *call = &q->call;
    struct vaultd *vd = q->w->vd;
    PL_TRY(identify(q));
    if (call->op >= PL_REGISTER_PREPARE && (call->by.creator || call->m.has_id)) {
        PL_REQUIRE(!q->away, WITNESSES_AWAY);
        PL_REQUIRE(call->op == PL_REGISTER_PREPARE || q->w->proved || !vd->witnesses.running ||
                       pl_register_is_confirmed(vd->vault, call, settled),
                   TIME_UNKNOWN);
    }
    return pl_vault_register(&q->answer, vd->vault, &vd->log, call);
}

static pl_err perform(void *request)
{
    struct request *q = request;
    const struct pl_register_call *call = &q->call;
    struct vaultd *vd = q->w->vd;
    const bool brings_proof = call->m.has_id || call->m.has_policy;
    PL_TRY(brings_proof && call->op >= PL_REGISTER_PREPARE ? check_rights(q) : PL_OK);
    const struct pl_known k = vaultd_known(vd);
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = decide(q, pl_known_settled(&k));
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

static struct request *request_new(const struct routed *routed, size_t scratch_bytes)
{
    struct worker *w = routed->w;
    const struct client *cl = pl_conn_user(routed->c);
    struct request *q = malloc(sizeof(*q) + scratch_bytes);
    if (!q)
        return NULL;
    q->w = w;
    q->away = witnesses_away(w->vd);
    q->roster = NULL;
    q->retired = NULL;
    q->key_list = pl_wr_heap(PL_KEY_LIST_BYTES);
    q->shown = pl_wr_heap(PL_SHOWN_BYTES);
    q->answer.values = (struct pl_wr){0};
    q->answer.wait = 0;
    q->call = (struct pl_register_call){.op = op_of(routed),
                                        .despite_loss = routed->query.n > 0,
                                        .now = vaultd_now(w->vd),
                                        .peer = &cl->peer,
                                        .vendor = w->env.vendor,
                                        .allowance = {PL_LIMIT_SECRETS, PL_LIMIT_SECRETS_BYTES}};
    return q;
}

/* Makes the answer wait for the log entries below q->answer.wait. `e` is the request's outcome. */
static pl_err await_entries(struct parked *p, const struct routed *routed, struct request *q,
                            pl_err e)
{
    const struct pl_known k = vaultd_known(q->w->vd);
    /* A client asks every vault, so it would wait for a stalled disk in each of its rounds. */
    const bool needs_flush =
        e == PL_OK ? q->answer.wait > k.durable : pl_err_code(e) == PL_E_TIME_UNKNOWN;
    PL_REQUIRE(!needs_flush || k.durable >= q->w->vd->overdue_size, OUTCOME_UNKNOWN);
    PL_TRY(e);
    const bool unsettled = q->answer.wait > pl_known_settled(&k);
    q->answer.m.pending = unsettled && q->away;
    p->on = (struct pl_wait){
        .size = q->answer.wait, .witnessed = unsettled && !q->away, .now = {0, INT64_MAX}};
    p->about_secret = q->call.m.has_id;
    if (q->call.by.member || q->call.by.application)
        pl_conn_allowed(routed->c);
    return PL_OK;
}

pl_err serve_record(const struct routed *routed, struct parked *p)
{
    const size_t scratch_bytes = pl_api_scratch(PL_API_record_request);
    struct request *q PL_CLEANUP(request_free) = request_new(routed, scratch_bytes);
    PL_REQUIRE(q, NO_MEMORY);
    struct pl_arena scratch = pl_arena(q->scratch, scratch_bytes);
    const struct pl_api_record_request *m = &q->call.m;
    PL_TRY(pl_api_read_record_request(
        &q->call.m, &(struct pl_api_in){.body = routed->r->body, .scratch = &scratch}));
    PL_TRY(await_entries(p, routed, q, perform(q)));
    if (q->call.op == PL_REGISTER_PREPARE && m->has_id && m->has_copies && q->answer.m.granted)
        PL_TRY(sign_promise(q));
    return pl_api_write_record_page(&p->body, &q->answer.m);
}

/* No page of a batch is `pending`, since decide() refuses copies while the witnesses are away. */
pl_err serve_record_batch(const struct routed *routed, struct parked *p)
{
    const struct pl_env *env = &routed->w->env;
    struct request *q PL_CLEANUP(request_free) = request_new(routed, 0);
    PL_REQUIRE(q, NO_MEMORY);
    struct pl_record_batch batch PL_CLEANUP(pl_record_batch_free) = {.crypto = env->crypto,
                                                                     .call = &q->call,
                                                                     .answer = &q->answer,
                                                                     .perform = perform,
                                                                     .arg = q};
    struct pl_promise_signer signer = {.vault_id = env->self->vault_id};
    const pl_err e = pl_record_batch_perform(&batch, routed->r->body);
    q->answer.wait = batch.wait;
    PL_TRY(await_entries(p, routed, q, e));
    if (q->call.op == PL_REGISTER_PREPARE)
        PL_TRY(pl_signer_own(&signer.key, &q->key_list, env));
    signer.key_list = pl_wr_span(&q->key_list);
    return pl_record_batch_answer(&p->body, &batch, &signer);
}
