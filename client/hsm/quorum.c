#include "client/hsm/quorum.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { POLL_MS = 1000, BRIEF_MS = 20, HINT_MS = 100 };

/* The caller and each open request have a reference. */
struct flight {
    atomic_size_t refs;
    sem_t completed;
    atomic_long unawaited; /* so many more answers need not wake the caller */
    size_t n, open;        /* requests that were submitted, and those that are not yet heard */
    uint64_t unasked, answered;
    enum pl_patience patience; /* after the last answer */
    struct request {
        struct pl_exchange x; /* first */
        struct flight *flight;
        size_t vault;
        struct pl_replica replica;
        struct pl_wr body;
        struct pl_hsm_result *_Atomic answer; /* until the caller takes it */
    } request[];
};

static void release(struct flight *f)
{
    if (--f->refs)
        return;
    for (size_t i = 0; i < f->n; i++) {
        pl_wr_free(&f->request[i].body);
        pl_hsm_result_free(f->request[i].answer);
    }
    sem_destroy(&f->completed);
    free(f);
}

static void on_done(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct request *q = (struct request *)(void *)x;
    q->answer = pl_exchange_result(x, e, in, detail);
    if (--q->flight->unawaited < 0 || e != PL_OK)
        sem_post(&q->flight->completed);
    release(q->flight);
}

static void submit(struct flight *f, const struct pl_quorum_round *r, struct pl_hsm *hsm, size_t i)
{
    struct request *q = &f->request[f->n++];
    f->open++;
    q->flight = f;
    q->vault = i;
    q->replica = r->replica[i];
    q->body = r->body[i];
    r->body[i] = (struct pl_wr){0};
    q->x = (struct pl_exchange){.replica = &q->replica,
                                .replicas = 1,
                                .method = "POST",
                                .path = r->path,
                                .body = pl_wr_span(&q->body),
                                .repeatable = true,
                                .no_redial = true,
                                .dispensable = r->skips_down,
                                .deadline_ms = pl_now_ms() + r->deadline_ms,
                                .timeout_ms = r->deadline_ms,
                                .done = on_done};
    f->refs++;
    const pl_err e = pl_engine_submit(hsm->engine, &q->x);
    if (e == PL_OK)
        return;
    f->refs--;
    f->unawaited = 0;
    q->answer = pl_result_failed(e, "");
}

static void ask(struct flight *f, const struct pl_quorum_round *r, struct pl_hsm *hsm,
                uint64_t vaults)
{
    f->unasked &= ~vaults;
    for (; vaults; vaults &= vaults - 1)
        submit(f, r, hsm, (size_t)__builtin_ctzll(vaults));
}

/* Returns whether there were new answers. */
static bool hear(struct flight *f, const struct pl_quorum_round *r)
{
    const size_t open = f->open;
    for (struct request *q = f->request; q < f->request + f->n; q++) {
        struct pl_hsm_result *answer = atomic_exchange(&q->answer, NULL);
        if (!answer)
            continue;
        f->open--;
        f->answered |= (uint64_t)(answer->error == PL_OK && f->patience != PL_WAIT_NO_LONGER)
                       << q->vault;
        f->patience = r->heard(r->arg, q->vault, answer);
    }
    return f->open < open;
}

/* Returns whether the caller has heard enough by `limit_ms`. An engine without a thread delivers
 * nothing once this returns, so it waits for every answer. */
static bool listen_to(struct flight *f, const struct pl_quorum_round *r, struct pl_hsm *hsm,
                      int64_t limit_ms)
{
    const int64_t start_ms = pl_now_ms();
    int64_t until_ms = limit_ms;
    for (;;) {
        if (hear(f, r) && !hsm->borrowed)
            until_ms = f->patience == PL_WAIT_FULLY     ? limit_ms
                       : f->patience == PL_WAIT_BRIEFLY ? 2 * pl_now_ms() - start_ms + BRIEF_MS
                                                        : 0;
        const int64_t left_ms = until_ms - pl_now_ms();
        if (!f->open || left_ms <= 0)
            return f->patience == PL_WAIT_NO_LONGER;
        pl_engine_wait(hsm->engine, &f->completed, left_ms < POLL_MS ? (unsigned)left_ms : POLL_MS);
    }
}

/* One round in each HINT_MS asks all vaults, as does any round after a pause. */
static uint64_t first_to_ask(const struct pl_quorum_round *r, int64_t now_ms)
{
    const uint64_t first = r->hint->first & r->vaults;
    if (now_ms < r->hint->at_ms + HINT_MS && pl_count_bits(first) >= r->fewest)
        return first;
    r->hint->at_ms = now_ms;
    return r->vaults;
}

static void run(struct flight *f, const struct pl_quorum_round *r, struct pl_hsm *hsm)
{
    struct pl_quorum_hint *hint = hsm->borrowed ? NULL : r->hint;
    const int64_t start_ms = pl_now_ms();
    ask(f, r, hsm, hint ? first_to_ask(r, start_ms) : r->vaults);
    if (r->meanwhile.run)
        r->meanwhile.run(r->meanwhile.arg);
    if (hint && f->unasked) {
        if (listen_to(f, r, hsm, start_ms + 2 * hint->took_ms + BRIEF_MS))
            return;
        hint->first = 0;
        ask(f, r, hsm, f->unasked);
        const int64_t brief_ms = 2 * (pl_now_ms() - start_ms) + BRIEF_MS;
        (void)listen_to(f, r, hsm,
                        f->patience == PL_WAIT_FULLY ? INT64_MAX : pl_now_ms() + brief_ms);
    } else if (listen_to(f, r, hsm, INT64_MAX) && hint) {
        hint->took_ms = pl_now_ms() - start_ms;
        hint->first = f->answered;
    }
}

pl_err pl_quorum_round_run(const struct pl_quorum_round *r, struct pl_hsm *hsm)
{
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    const size_t n = pl_count_bits(r->vaults);
    struct flight *f = calloc(1, sizeof(*f) + n * sizeof(*f->request));
    PL_REQUIRE(f, NO_MEMORY);
    f->refs = 1;
    sem_init(&f->completed, 0, 0); /* cannot fail with these arguments */
    f->unasked = r->vaults;
    f->unawaited = (long)(r->fewest < n ? r->fewest : n) - 1;
    run(f, r, hsm);
    pl_engine_rest(hsm->engine);
    release(f);
    return PL_OK;
}
