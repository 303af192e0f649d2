/* The route /v1/backup/values. A worker decides the request, and the history thread reads the log
 * for it. */
#include "vault/records/logged_values.h"
#include "routes.h"

struct page {
    struct pl_wr values;
    uint64_t to;
    struct pl_interval now;
};

static bool add_entry(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    struct page *p = ctx;
    (void)epoch;
    return entry->index < p->to && pl_logged_values_add(&p->values, entry, p->now);
}

static void page_free(struct page *p) { pl_wr_free(&p->values); }

/* A page covers at most one file of the log, so it may be empty although more follows. */
pl_err logged_values_answer(struct vaultd *vd, struct pl_crypto *c, struct job *job)
{
    struct page p PL_CLEANUP(page_free) = {
        .values = pl_wr_heap(PL_VALUES_PAGE_BYTES), .to = job->to, .now = vaultd_now(vd)};
    uint64_t next = job->from;
    if (next < job->to) {
        PL_TRY(pl_store_wait(vd->store, job->to));
        PL_TRY(pl_store_read(vd->store, c, &next, add_entry, &p));
    }
    PL_TRY(pl_wr_end(&p.values));
    const struct pl_api_values_page m = {
        .next = next, .has_values = p.values.n > 0, .values = pl_wr_span(&p.values)};
    return pl_api_write_values_page(&job->body, &m);
}

static pl_err admit(struct job *job, const struct routed *q)
{
    struct vaultd *vd = q->w->vd;
    const struct client *cl = pl_conn_user(q->c);
    struct pl_api_values_request m;
    PL_TRY(pl_api_read_values_request(
        &m, &(struct pl_api_in){.body = q->r->body, .scratch = &q->w->secrets}));
    PL_REQUIRE(!witnesses_away(vd), WITNESSES_AWAY);
    job->wants_values = true;
    job->to = m.to;
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_logged_values_begin(&job->from, &job->on, vd->vault, &cl->peer, &m);
    pthread_mutex_unlock(&vd->mutex);
    PL_TRY(e);
    return history_reserve(vd);
}

pl_err serve_logged_values(const struct routed *q, struct parked *p)
{
    (void)p;
    PL_REQUIRE(pl_conn_budget(q->c, 0), PEER_BUDGET);
    struct job *job = job_new(q->c, q->stream, PL_NET_RESPONSE_MAX);
    PL_REQUIRE(job, NO_MEMORY);
    const size_t mark = pl_arena_mark(&q->w->secrets);
    const pl_err e = admit(job, q);
    pl_arena_release(&q->w->secrets, mark);
    if (e != PL_OK) {
        pl_conn_budget(q->c, 1);
        jobs_free(job);
        return e;
    }
    job_queue_push(&q->w->vd->history, job);
    return PL_OK;
}
