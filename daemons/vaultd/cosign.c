/* This vault as a witness: below /witness it cosigns the logs of the other vaults that its
 * configuration lists (C2SP tlog-witness). What it cosigned is an entry of its own log, durable
 * before the answer, and part of its state: an older copy, which forgot it, is found out by its own
 * witnesses, and gives no cosignature before these have spoken. No such entry waits for a witness
 * or asks for a head, so that vaults who witness each other come to rest. */
#include "generation.h"

#include <string.h>

/* One request. */
struct asked {
    struct worker *w;
    struct pl_conn *c;
    struct pl_cosign x;
    struct pairing pairing; /* zero unless the request has a MAC */
    struct parked *p;       /* the answer */
};

static void read_page(struct worker *w, const uint8_t id[static 32], struct pl_wr *out,
                      uint64_t *out_wait)
{
    pthread_mutex_lock(&w->vd->mutex);
    pl_vault_page(w->vd->vault, id, out, out_wait);
    pthread_mutex_unlock(&w->vd->mutex);
}

static struct pl_cosigner cosigner(const struct vaultd *vd)
{
    return (struct pl_cosigner){.key = &vd->heads.witness,
                                .seed = vd->keys->use[PL_USE_WITNESS].raw,
                                .knows = witnesses_know(vd),
                                .now_s = vaultd_clock_s()};
}

pl_err cosign_read_page(const struct routed *q, const uint8_t id[static 32], struct pl_wr *out,
                        uint64_t *out_wait)
{
    enum { SIGNING_WORK = 2 };
    uint8_t memory[PL_WITNESS_PAGE_MAX];
    struct pl_wr page = pl_wr_fixed(memory, sizeof(memory));
    const struct pl_cosigner by = cosigner(q->w->vd);
    read_page(q->w, id, &page, out_wait);
    if (pl_cosign_is_deferred(pl_wr_span(&page), by.key))
        pl_conn_budget(q->c, SIGNING_WORK);
    PL_TRY(pl_cosign_complete(&page, q->w->vd->config, &by));
    pl_wr_bytes(out, pl_wr_span(&page));
    return pl_wr_end(out);
}

/* Under the mutex. The line may have moved to another disk since the request was verified. */
static pl_err settle_line(const struct asked *a, struct pl_span query)
{
    struct vaultd *vd = a->w->vd;
    struct pl_vault_line line;
    uint8_t id[32];
    if (!vault_of_log(id, a->x.log.keys))
        return PL_OK;
    pl_vault_line(&line, vd->vault, vd->keys, id);
    return generation_tag(line.key) == countersign_asked(&query)
               ? pl_vault_settle_line(vd->vault, &vd->log, id)
               : PL_OK;
}

/* The next page in place of the one that was judged from. */
static pl_err keep(struct asked *a, struct pl_span query)
{
    struct vaultd *vd = a->w->vd;
    pthread_mutex_lock(&vd->mutex);
    pl_err e = settle_line(a, query);
    if (e == PL_OK)
        e = pl_vault_cosign(vd->vault, &vd->log, a->x.id, pl_wr_span(&a->x.before),
                            pl_wr_span(&a->x.after), &a->p->on.size);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

static pl_err cosign(struct asked *a, struct pl_span query, struct pl_span body)
{
    const struct vaultd *vd = a->w->vd;
    struct pl_crypto *c = a->w->env.crypto;
    struct pl_cosigner by = cosigner(vd);
    PL_TRY(pl_cosign_read(&a->x, c, vd->config, by.key, body));
    if (paired_is_asked(query)) {
        a->pairing = (struct pairing){.vd = a->w->vd, .c = c, .peer = a->x.log.keys};
        PL_TRY(paired_check(&a->pairing, query, body));
        by.defers = pl_span_contains(query, PAIRED_PRIVATE);
    } else if (team_differs(a->w, query, &a->x, a->p)) {
        pl_conn_budget(a->c, 1 + team_work(a->p->body.n));
        return pl_wr_end(&a->p->body);
    }
    read_page(a->w, a->x.id, &a->x.before, &a->p->on.size);
    PL_TRY(pl_cosign_judge(&a->x, c, &by, &a->p->body));
    if (!a->x.after.n) /* what is known already: anybody can say that again */
        pl_conn_budget(a->c, 1);
    return a->x.after.n ? keep(a, query) : PL_OK;
}

static pl_err show(struct asked *a, const struct routed *q)
{
    const struct pl_span log = q->argument;
    const struct pl_span path = pl_span(log.p - 1, log.n + 1); /* with the slash before it */
    uint8_t id[PL_SHA256_BYTES];
    PL_TRY(pl_witness_path_read(id, path));
    PL_TRY(cosign_read_page(q, id, &a->p->body, &a->p->on.size));
    PL_REQUIRE(a->p->body.n, WITNESS_ORIGIN);
    return pl_wr_end(&a->p->body);
}

static pl_err route(struct asked *a, const struct routed *q, bool add)
{
    struct pl_conn *c = q->c;
    PL_REQUIRE(pl_conn_budget(c, 0), PEER_BUDGET);
    struct pl_span query = q->query;
    const pl_err e = add ? cosign(a, query, q->r->body) : show(a, q);
    if (a->pairing.peer)
        return e == PL_OK ? paired_answer(&a->p->body, &a->pairing) : e;
    const bool counts = e == PL_OK ? a->p->status == 200 : pl_err_code(e) == PL_E_WITNESS_STARTS;
    if (!counts || !countersign_asked(&query))
        return e;
    pl_conn_budget(c, !add);
    PL_TRY(countersign(a->w, &a->p->body));
    return e;
}

/* A refusal is an answer too, in the text of the witness protocol. */
static pl_err respond(const struct routed *q, struct parked *p, bool add)
{
    struct asked a = {.w = q->w, .c = q->c, .p = p};
    p->type = "text/plain; charset=utf-8";
    p->body = pl_wr_heap(PL_NET_RESPONSE_MAX);
    pl_err e = route(&a, q, add);
    if (e == PL_OK)
        return PL_OK;
    p->status = pl_code_http(pl_err_code(e));
    if (pl_err_code(e) == PL_E_WITNESS_STARTS) /* it goes with what this vault may say already */
        return PL_OK;
    pl_conn_budget(q->c, 1);
    p->on.size = p->body.n = 0;
    p->type = pl_witness_refuse(&p->body, e, a.x.log.head.size);
    return PL_OK;
}

pl_err serve_cosign(const struct routed *q, struct parked *p) { return respond(q, p, true); }

pl_err serve_cosigned(const struct routed *q, struct parked *p) { return respond(q, p, false); }
