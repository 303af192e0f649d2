/* Sending one request through the engine, and waiting for its result. */
#include "client/hsm/channel.h"
#include "client/hsm/round.h"
#include "client/hsm/verdict.h"
#include "client/vault_list/team.h"
#include "policy/data_owner.h"

#include <string.h>

void pl_waiter_wake(void *arg, struct pl_hsm_result *result)
{
    struct pl_waiter *w = arg;
    w->result = result;
    sem_post(&w->ready);
}

pl_err pl_waiter_init(struct pl_waiter *w, const struct pl_hsm *hsm)
{
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    w->engine = hsm->engine;
    PL_REQUIRE(sem_init(&w->ready, 0, 0) == 0, NET_SYSTEM);
    return PL_OK;
}

struct pl_hsm_result *pl_waiter_finish(struct pl_waiter *w, pl_err started)
{
    while (started == PL_OK && !pl_engine_wait(w->engine, &w->ready, 60000))
        continue;
    pl_engine_rest(w->engine);
    sem_destroy(&w->ready);
    return started == PL_OK ? w->result : pl_result_of_failure(started);
}

/* In an outage, vaults get the time for a restart, unless the caller chose a deadline. */
void pl_hsm_set_deadline(struct pl_exchange *x, const struct pl_hsm *hsm, unsigned chosen_ms)
{
    const int64_t now_ms = pl_now_ms();
    x->deadline_ms = now_ms + (chosen_ms ? chosen_ms : hsm->deadline_ms);
    x->redial_until_ms = !chosen_ms && hsm->default_deadline ? now_ms + PL_RESTART_MS : 0;
}

pl_err pl_replica_accepts(const struct pl_replica *replica, const struct connection *c)
{
    const struct pl_channels *all = c->channel->all;
    const struct pl_pub *signer = &c->self.use[PL_USE_ATTESTATION];
    PL_REQUIRE(replica->signer.type == PL_PUB_NONE ||
                   (replica->signer.type == signer->type &&
                    memcmp(replica->signer.raw, signer->raw, sizeof(signer->raw)) == 0),
               ANCHOR_STATEMENT);
    if (!replica->grant)
        return PL_OK;
    return pl_data_owner_accepts_vault(all->app->crypto, replica->grant,
                                       pl_anchor_roster(all->hsm->anchor),
                                       pl_session_claims(&c->session), pl_app_now());
}

struct pl_hsm_result *pl_exchange_result(const struct pl_exchange *x, pl_err e,
                                         const struct pl_api_in *in, const char *detail)
{
    struct pl_hsm_result *r =
        e == PL_OK ? pl_result_new(in->body, 0) : pl_result_diagnosed(e, detail, x->diagnosis);
    if (pl_err_code(r->error) != PL_E_NO_MEMORY) /* that result is shared */
        r->status = x->status;
    return r;
}

/* ---- Any request ----------------------------------------------------------------------------- */

struct raw_call {
    struct pl_exchange exchange; /* first */
    struct pl_waiter waiter;
};

static void on_raw_done(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct raw_call *c = (struct raw_call *)(void *)x;
    pl_waiter_wake(&c->waiter, pl_exchange_result(x, e, in, detail));
}

pl_err pl_hsm_exchange_with(struct pl_hsm *hsm, struct pl_exchange *x,
                            struct pl_meanwhile meanwhile, struct pl_hsm_result **out)
{
    struct raw_call c = {.exchange = *x};
    c.exchange.at = 0;
    c.exchange.repeatable = true;
    c.exchange.done = on_raw_done;
    if (!x->deadline_ms)
        pl_hsm_set_deadline(&c.exchange, hsm, 0);
    if (strcmp(x->method, "GET") != 0 && !x->repeatable)
        PL_TRY(pl_hsm_idempotency_key(c.exchange.idempotency_key));
    PL_TRY(pl_waiter_init(&c.waiter, hsm));
    const pl_err started = pl_engine_submit(hsm->engine, &c.exchange);
    if (meanwhile.run)
        meanwhile.run(meanwhile.arg);
    struct pl_hsm_result *r = pl_waiter_finish(&c.waiter, started);
    x->at = c.exchange.at;
    x->signer = c.exchange.signer;
    return pl_result_deliver(out, r);
}

pl_err pl_hsm_exchange(struct pl_hsm *hsm, struct pl_exchange *x, struct pl_hsm_result **out)
{
    return pl_hsm_exchange_with(hsm, x, (struct pl_meanwhile){0}, out);
}

/* Finds the first untried replica that answers, so that a silent one causes little delay. */
static pl_err choose_replica(size_t *out, const struct pl_hsm_key *key, uint64_t tried)
{
    struct pl_replica vault[PL_VAULTS_MAX];
    size_t number[PL_VAULTS_MAX];
    struct pl_exchange x = {.replica = vault, .method = "GET", .path = "/v1/status"};
    for (size_t i = 0; i < key->replicas; i++) {
        if (tried >> i & 1)
            continue;
        x.avoid |= (key->lagging >> i & 1) << x.replicas;
        number[x.replicas] = i;
        vault[x.replicas++] = (struct pl_replica){.place = key->replica[i].place,
                                                  .successor = key->replica[i].successor};
    }
    PL_TRY(pl_hsm_exchange(key->hsm, &x, NULL));
    *out = number[x.at];
    return PL_OK;
}

pl_err pl_hsm_at_one_replica(const struct pl_hsm_key *key, const struct pl_hsm_options *o,
                             pl_replica_step *step, void *arg)
{
    struct pl_statements s PL_CLEANUP(pl_statements_free) = {0};
    if (key->replicas == 1)
        return step(arg, key->replica);
    if (o && o->approvals) {
        PL_TRY(pl_statements_read(&s, key, o));
        return step(arg, s.vault);
    }
    size_t chosen;
    PL_TRY(choose_replica(&chosen, key, 0));
    for (uint64_t tried = 0;;) {
        const pl_err e = step(arg, &key->replica[chosen]);
        tried |= UINT64_C(1) << chosen;
        const bool may_differ = e == pl_used_up() || (e != PL_OK && pl_err_is_outage(e));
        if (!may_differ || pl_count_bits(tried) == key->replicas)
            return e;
        struct pl_failure at_replica;
        pl_failure_keep(&at_replica, e);
        if (choose_replica(&chosen, key, tried) != PL_OK)
            return pl_failure_restore(&at_replica);
    }
}
