#include "client/hsm/round.h"
#include "client/hsm/pool.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROUNDS = 3, POLL_MS = 50 };

/* The request to one vault. */
struct call {
    struct pl_exchange x; /* first */
    sem_t *completed;
    enum { IDLE = 0, SENT, REFUSED, ANSWERED, FAILED } state;
    _Atomic bool done; /* the engine has set `result` and `seen` */
    struct pl_hsm_result *result;
    struct pl_report_vault seen;
    int64_t deadline_ms, redial_ms;
};

struct run {
    struct pl_round *r;
    struct pl_hsm *hsm;
    struct call *call;
    size_t n, in_flight;
    sem_t completed; /* posted once for each request in flight */
    int64_t start_ms;
    unsigned timeout_ms; /* of each request */
    bool locked;         /* the caller holds the lock of `hsm` */
};

unsigned pl_round_ms(const struct pl_hsm *hsm, unsigned deadline_ms)
{
    return (deadline_ms ? deadline_ms : hsm->deadline_ms) / ROUNDS + 1;
}

static void on_done(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct call *c = (struct call *)(void *)x;
    sem_t *completed = c->completed;
    c->result = pl_exchange_result(x, e, in, detail);
    c->done = true;
    sem_post(completed);
}

static bool caller_gives_up(const struct run *run, size_t i, int64_t waited_ms)
{
    const struct pl_app *app = run->hsm->app; /* these members are constant */
    if (run->hsm->borrowed)                   /* perhaps by a refresh */
        return pl_gives_up(app, &run->r->replica[i].place, (unsigned)waited_ms);
    return app->give_up &&
           app->give_up(app->give_up_arg, &run->r->replica[i].place, (unsigned)waited_ms);
}

static bool needs_idempotency_key(const struct pl_round *r)
{
    return r->method && strcmp(r->method, "GET") != 0 && !r->repeatable && !r->once;
}

static pl_err submit(struct run *run, size_t i)
{
    const struct pl_round *r = run->r;
    const struct pl_round_request own = r->each ? r->each[i] : (struct pl_round_request){0};
    struct call *c = &run->call[i];
    c->x = (struct pl_exchange){.replica = &r->replica[i],
                                .replicas = 1,
                                .method = own.only_connect ? NULL : r->method,
                                .path = own.path ? own.path : r->path,
                                .body = own.body.n ? own.body : r->body,
                                .if_match = own.if_match ? own.if_match : r->if_match,
                                .if_none_match = r->if_none_match,
                                .as = own.as ? own.as : r->as,
                                .idempotent = r->idempotent,
                                .repeatable = !r->once,
                                .reusable = r->reusable,
                                .no_redial = true,
                                .deadline_ms = c->deadline_ms,
                                .timeout_ms = run->timeout_ms,
                                .seen = &c->seen,
                                .self = r->self ? &r->self[i] : NULL,
                                .claims = r->claims ? &r->claims[i] : NULL,
                                .post_quantum = r->post_quantum ? &r->post_quantum[i] : NULL,
                                .done = on_done};
    PL_REQUIRE(!r->stop && !caller_gives_up(run, i, 0), NET_DEADLINE);
    const char *key = own.idempotency_key ? own.idempotency_key : r->idempotency_key;
    if (key)
        snprintf(c->x.idempotency_key, sizeof(c->x.idempotency_key), "%s", key);
    else if (needs_idempotency_key(r))
        PL_TRY(pl_hsm_idempotency_key(c->x.idempotency_key));
    return pl_engine_submit(run->hsm->engine, &c->x);
}

static void send_request(struct run *run, size_t i)
{
    struct call *c = &run->call[i];
    char detail[PL_DETAIL_SIZE];
    pl_hsm_result_free(c->result);
    *c = (struct call){.completed = &run->completed,
                       .state = SENT,
                       .seen = pl_report_row(&run->r->replica[i].place),
                       .deadline_ms =
                           c->state == REFUSED ? c->deadline_ms : pl_now_ms() + run->timeout_ms};
    c->seen.step = PL_STEP_CONNECT;
    if (run->r->report)
        run->r->report->vault[i] = c->seen;
    const pl_err e = submit(run, i);
    run->in_flight++;
    if (e == PL_OK)
        return;
    pl_vault_detail(detail, &c->seen);
    on_done(&c->x, e, NULL, detail);
}

static void conclude(struct run *run, size_t i)
{
    struct pl_round *r = run->r;
    struct call *c = &run->call[i];
    const pl_err e = c->result->error;
    c->state = e == PL_OK ? ANSWERED : FAILED;
    c->seen.why = e == PL_OK ? NULL : e;
    c->seen.step = e == PL_OK ? PL_STEP_VERIFIED : c->seen.step;
    c->seen.ms = (unsigned)(pl_now_ms() - run->start_ms);
    if (r->report)
        r->report->vault[i] = c->seen;
    pl_hsm_result_free(r->answer[i]);
    r->answer[i] = c->result;
    c->result = NULL;
    if (r->answered && r->answered(r, i))
        send_request(run, i);
    else if (r->report) /* `answered` may have changed the row */
        c->state = r->report->vault[i].step == PL_STEP_VERIFIED ? ANSWERED : FAILED;
}

static bool worth_redialling(const struct run *run, const struct call *refused)
{
    size_t answered = 0, possible = 0;
    for (const struct call *c = run->call; c < run->call + run->n; c++) {
        answered += c->state == ANSWERED;
        possible += c->state != IDLE && c->state != FAILED;
    }
    return answered < run->r->need && possible >= run->r->need &&
           refused->redial_ms + PL_REDIAL_MS < refused->deadline_ms;
}

static void watch_request(struct run *run, size_t i, bool unwanted)
{
    struct call *c = &run->call[i];
    if (!c->done) {
        if (unwanted && !c->x.cancelled)
            pl_engine_cancel(run->hsm->engine, &c->x);
    } else if (pl_err_code(c->result->error) == PL_E_NET_CONNECT) {
        c->state = REFUSED;
        c->redial_ms = pl_now_ms() + PL_REDIAL_MS;
    } else {
        conclude(run, i);
    }
}

/* Returns whether the vault's outcome is still open. */
static bool advance(struct run *run, size_t i)
{
    struct call *c = &run->call[i];
    const int64_t now_ms = pl_now_ms(), waited_ms = now_ms - run->start_ms;
    if (c->state != SENT && c->state != REFUSED)
        return false;
    const bool unwanted = run->r->stop || (waited_ms > 0 && caller_gives_up(run, i, waited_ms));
    if (c->state == SENT)
        watch_request(run, i, unwanted);
    if (c->state == REFUSED && (unwanted || !worth_redialling(run, c)))
        conclude(run, i);
    else if (c->state == REFUSED && now_ms >= c->redial_ms)
        send_request(run, i);
    return c->state == SENT || c->state == REFUSED;
}

/* Other threads use the app while it is unlocked, and each sets these members for its own call. */
static bool wait_for_one(struct run *run)
{
    struct pl_app *app = run->hsm->app;
    if (!run->locked)
        return pl_engine_wait(run->hsm->engine, &run->completed, POLL_MS);
    const bool owner_connects = app->owner_connects, no_redial = app->no_redial;
    const bool approvable = app->approvable;
    app->owner_connects = app->no_redial = false;
    pl_hsm_unlock(run->hsm, PL_OK);
    const bool completed = pl_engine_wait(run->hsm->engine, &run->completed, POLL_MS);
    pl_hsm_lock(run->hsm);
    app->owner_connects = owner_connects;
    app->no_redial = no_redial;
    app->approvable = approvable;
    return completed;
}

static void wait_for_all(struct run *run)
{
    const struct pl_app *app = run->hsm->app;
    for (;;) {
        bool open = false;
        for (size_t i = 0; i < run->n; i++)
            open |= advance(run, i);
        if (!open && !run->in_flight)
            return;
        if (open && app->progress && run->r->report)
            app->progress(app->progress_arg, run->r->report);
        run->in_flight -= wait_for_one(run);
    }
}

static pl_err run_round(struct pl_round *r, struct pl_hsm *hsm, bool locked)
{
    struct run run = {.r = r,
                      .hsm = hsm,
                      .start_ms = pl_now_ms(),
                      .timeout_ms = r->deadline_ms ? r->deadline_ms : hsm->deadline_ms,
                      .locked = locked};
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    while (run.n < PL_VAULTS_MAX && r->vaults >> run.n)
        run.n++;
    run.call = calloc(run.n + 1, sizeof(*run.call));
    PL_REQUIRE(run.call, NO_MEMORY);
    sem_init(&run.completed, 0, 0); /* cannot fail with these arguments */
    if (r->report && r->report->vaults < run.n)
        r->report->vaults = run.n;
    for (size_t i = 0; i < run.n; i++)
        if (r->vaults >> i & 1)
            send_request(&run, i);
    if (r->meanwhile.run)
        r->meanwhile.run(r->meanwhile.arg);
    wait_for_all(&run);
    pl_engine_rest(hsm->engine);
    if (r->report)
        r->report->ms = (unsigned)(pl_now_ms() - run.start_ms);
    sem_destroy(&run.completed);
    free(run.call);
    return PL_OK;
}

pl_err pl_round_run(struct pl_round *r, struct pl_hsm *hsm) { return run_round(r, hsm, false); }

pl_err pl_round_get(struct pl_round *r, struct pl_hsm *hsm, const struct pl_place *place, size_t n)
{
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*vault));
    PL_REQUIRE(vault, NO_MEMORY);
    for (size_t i = 0; i < n; i++)
        vault[i].place = place[i];
    r->replica = vault;
    r->method = "GET";
    const pl_err e = pl_round_run(r, hsm);
    r->replica = NULL;
    return e;
}

static pl_err run_as(struct pl_round *r, struct pl_app *app, const struct pl_anchor *anchor)
{
    struct pl_hsm *borrowed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_hsm *hsm = app->locked_in;
    if (app->owner_connects && r->as == PL_AS_CALLER)
        r->as = PL_AS_OWNER;
    if (app->no_redial)
        r->need = 0;
    if (hsm && (pl_hsm_has_anchor(hsm, anchor) || pl_only_observes(r->as)))
        return run_round(r, hsm, true);
    PL_TRY(pl_hsm_borrow(&borrowed, app, anchor, NULL, 0));
    return pl_round_run(r, borrowed);
}

pl_err pl_round_run_as(struct pl_round *r, struct pl_app *app, const struct pl_anchor *anchor)
{
    const pl_err e = run_as(r, app, anchor);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        app->approvable |= r->answer[i] && r->answer[i]->diagnosis.approvable;
    return e;
}

struct pl_hsm_result *pl_get_if_connected(struct pl_app *app, const char *endpoint,
                                          const char *path, unsigned deadline_ms)
{
    struct pl_replica vault = {};
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = &vault,
                                                   .vaults = 1,
                                                   .method = "GET",
                                                   .path = path,
                                                   .deadline_ms = deadline_ms,
                                                   .as = PL_AS_INSPECTOR};
    (void)snprintf(vault.place.endpoint, sizeof(vault.place.endpoint), "%s", endpoint);
    if (!pl_pool_reaches(app, endpoint) || pl_round_run_as(&r, app, NULL) != PL_OK ||
        !r.answer[0]->status)
        return NULL;
    struct pl_hsm_result *response = r.answer[0];
    r.answer[0] = NULL;
    return response;
}

void pl_round_reject(struct pl_round *r, size_t i, pl_err why)
{
    if (why == PL_OK)
        return;
    r->report->vault[i].why = why;
    r->report->vault[i].step =
        r->each && r->each[i].only_connect ? PL_STEP_SESSION : PL_STEP_REQUEST;
}

void pl_round_accept(struct pl_round *r, size_t i)
{
    r->report->vault[i].why = NULL;
    r->report->vault[i].step = PL_STEP_VERIFIED;
}

void pl_round_free(struct pl_round *r)
{
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_hsm_result_free(r->answer[i]);
        r->answer[i] = NULL;
    }
}
