#include "client/records/register/parallel.h"
#include "client/base/workers.h"
#include "private/progress.h"

#include <pthread.h>
#include <stdio.h>

enum { THREADS_MAX = 64, ITEMS_PER_THREAD = 2, FAILURES_IN_A_ROW = 64 };

struct shared {
    struct pl_parallel *work;
    const struct pl_register *reg;
    pthread_t caller;
    size_t due;
    atomic_size_t next, failing, visited;
    _Atomic pl_err failure; /* the first; NULL: none */
    char detail[PL_DETAIL_SIZE];
};

static void note(struct shared *s, pl_err e)
{
    pl_err none = NULL;
    const bool general = pl_err_code(e) == PL_E_RECORD_ROSTER || pl_err_code(e) == PL_E_DENIED ||
                         (e != PL_OK && pl_err_class(e) == PL_C_AGAIN);
    s->failing = general ? s->failing + 1 : 0;
    if (e != PL_OK && atomic_compare_exchange_strong(&s->failure, &none, e))
        (void)snprintf(s->detail, sizeof(s->detail), "%s", pl_hsm_detail());
}

static bool is_due(const struct pl_parallel *w, size_t item)
{
    return !w->is_due || w->is_due(w->arg, item);
}

static void visit_items(struct shared *s, struct pl_crypto *crypto, struct pl_steps *steps)
{
    struct pl_parallel *w = s->work;
    struct pl_register reg = *s->reg;
    reg.crypto = crypto;
    for (size_t item, shown = 0; s->failing < FAILURES_IN_A_ROW && (item = s->next++) < w->items;) {
        if (!is_due(w, item))
            continue;
        note(s, w->visit(w->arg, &reg, item));
        const size_t visited = ++s->visited;
        if (w->doing && pl_progress_tell(w->doing, visited, s->due))
            continue;
        for (; steps && shown < w->done; shown++)
            pl_steps_count(steps, w->doing);
    }
    pl_wipe(&reg, sizeof(reg));
}

static void *work_in_thread(void *arg)
{
    struct shared *s = arg;
    struct pl_crypto *crypto = NULL;
    if (pthread_equal(pthread_self(), s->caller))
        visit_items(s, s->reg->crypto, s->work->steps);
    else if (pl_crypto_new(&crypto) == PL_OK)
        visit_items(s, crypto, NULL);
    pl_crypto_free(crypto);
    return NULL;
}

pl_err pl_parallel_run(struct pl_parallel *work, const struct pl_register *reg)
{
    struct shared s = {.work = work, .reg = reg, .caller = pthread_self()};
    for (size_t item = 0; item < work->items; item++)
        s.due += is_due(work, item);
    pl_run_workers(reg->threads < THREADS_MAX ? reg->threads + 1 : THREADS_MAX,
                   1 + s.due / ITEMS_PER_THREAD, work_in_thread, &s);
    if (work->doing && s.due)
        (void)pl_progress_tell(NULL, 0, 0);
    return s.failure ? pl_hsm_explain(s.failure, "%s", s.detail) : PL_OK;
}
