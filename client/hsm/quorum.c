#include "client/hsm/quorum.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { POLL_MS = 1000, BRIEF_MS = 20 };

/* The caller and each open request have a reference. */
struct flight {
    atomic_size_t refs;
    sem_t completed;
    size_t n;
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
    q->answer = e == PL_OK ? pl_result_new(in->body, 0) : pl_result_failed(e, detail);
    sem_post(&q->flight->completed);
    release(q->flight);
}

static void submit(struct flight *f, const struct pl_quorum_round *r, struct pl_hsm *hsm, size_t i)
{
    struct request *q = &f->request[f->n++];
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
    q->answer = pl_result_failed(e, "");
}

/* An engine without a thread delivers nothing once this returns, so it waits for every answer. */
static void listen_to(struct flight *f, const struct pl_quorum_round *r, struct pl_hsm *hsm)
{
    const int64_t start_ms = pl_now_ms();
    int64_t until_ms = INT64_MAX;
    for (size_t open = f->n;;) {
        for (struct request *q = f->request; q < f->request + f->n; q++) {
            struct pl_hsm_result *answer = atomic_exchange(&q->answer, NULL);
            if (!answer)
                continue;
            open--;
            const enum pl_patience patience = r->heard(r->arg, q->vault, answer);
            if (patience == PL_WAIT_FULLY || hsm->borrowed)
                until_ms = INT64_MAX;
            else
                until_ms = patience == PL_WAIT_BRIEFLY ? 2 * pl_now_ms() - start_ms + BRIEF_MS : 0;
        }
        const int64_t left_ms = until_ms - pl_now_ms();
        if (!open || left_ms <= 0)
            return;
        pl_engine_wait(hsm->engine, &f->completed, left_ms < POLL_MS ? (unsigned)left_ms : POLL_MS);
    }
}

pl_err pl_quorum_round_run(const struct pl_quorum_round *r, struct pl_hsm *hsm)
{
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    const size_t n = (size_t)__builtin_popcountll(r->vaults);
    struct flight *f = calloc(1, sizeof(*f) + n * sizeof(*f->request));
    PL_REQUIRE(f, NO_MEMORY);
    f->refs = 1;
    sem_init(&f->completed, 0, 0); /* cannot fail with these arguments */
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        if (r->vaults >> i & 1)
            submit(f, r, hsm, i);
    if (r->meanwhile.run)
        r->meanwhile.run(r->meanwhile.arg);
    listen_to(f, r, hsm);
    pl_engine_rest(hsm->engine);
    release(f);
    return PL_OK;
}
