/* Requests: heads in, cosignatures out. Whoever connects is a stranger; a log proves itself by its
 * signature, and its cosigned head is for everybody. */
#include "witnessd.h"

#include <stdlib.h>
#include <string.h>

/* One request on its way to its answer. */
struct call {
    struct witnessd *d;
    struct pl_crypto *c;
    const struct pl_request *r;
    const char *type;                     /* of the answer */
    struct pl_wr body;                    /* the same */
    uint64_t conflict;                    /* the size that a 409 names */
    uint64_t now_ms;                      /* when this turn of the thread began */
    const struct witness_log_key *listed; /* its lines in the file of logs */
    size_t listed_n;
    struct pl_note_key ed25519[PL_LOG_KEYS_MAX];
    struct witness_turn *turn;
    bool mine; /* the turn */
};

static void call_free(struct call *k) { pl_wr_free(&k->body); }

/* This machine's time, or the latest stamp when the clock went back a little behind it. */
static pl_err stamp(struct witnessd *d, uint64_t *out_s)
{
    int64_t now_s;
    PL_TRY(pl_clock_wall(&now_s));
    PL_REQUIRE(now_s > 0, CLOCK);
    uint64_t newest_s = atomic_load(&d->newest_s);
    do
        *out_s = pl_witness_stamp((uint64_t)now_s, newest_s);
    while (!atomic_compare_exchange_weak(&d->newest_s, &newest_s, *out_s));
    return PL_OK;
}

/* ---- POST /add-checkpoint -------------------------------------------------------------------- */

/* What was cosigned last, if anything was. */
static pl_err read_kept(struct call *k, const char *id, struct pl_witnessed *log)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(WITNESS_HEAD_MAX);
    pl_err e = heads_read(&k->d->heads, id, &file);
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return PL_OK;
    PL_TRY(e);
    return pl_witness_recall(log, &k->d->self.key, pl_wr_span(&file));
}

/* Who writes the head of the log with this origin; false when nobody knows it. */
static bool find(struct call *k, struct pl_witnessed *log)
{
    const struct witness_logs *all = k->d->logs;
    k->listed_n = logs_find(all, log->origin, &k->listed);
    k->turn = all->turn + (k->listed_n ? k->listed - all->key : 0);
    return k->listed_n > 0;
}

/* Hands the log's Ed25519 keys to pl_witness_judge, and verifies its ECDSA signatures here. */
static pl_err take_keys(struct call *k, struct pl_witnessed *log, const struct pl_note *note)
{
    log->keys = k->ed25519;
    for (size_t i = 0; i < k->listed_n; i++)
        if (k->listed[i].spki_n)
            PL_TRY(ecdsa_verify(&log->verified_line, k->c, &k->listed[i], note));
        else
            k->ed25519[log->keys_n++] = k->listed[i].key;
    return PL_OK;
}

/* What was read leaves only when it is durable: so not while somebody else writes. */
static pl_err settle(struct call *k)
{
    PL_REQUIRE(k->mine || !atomic_load(&k->turn->taken), NET_RATE);
    return heads_settle(&k->d->heads);
}

/* What the request comes to by what is kept. k->body: the answer, where that is no other head and
 * needs no disk. */
static pl_err judge(struct call *k, const char *id, const struct pl_witness_request *r,
                    struct pl_witnessed *log, struct pl_witnessed *next)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(WITNESS_HEAD_MAX);
    uint64_t now_s;
    PL_TRY(read_kept(k, id, log));
    k->conflict = log->head.size;
    PL_TRY(stamp(k->d, &now_s));
    PL_TRY(pl_witness_judge(k->c, next, log, r, now_s));
    if (log->head.size != next->head.size || next->time_s - log->time_s >= WITNESS_AGAIN_S)
        return PL_OK;
    PL_TRY(heads_read(&k->d->heads, id, &file));
    struct pl_note kept;
    PL_TRY(pl_note_read(&kept, pl_wr_span(&file)));
    if (!pl_span_eq(kept.text, r->note.text)) /* a cosignature covers extension lines too */
        return PL_OK;
    PL_TRY(settle(k));
    pl_wr_bytes(&k->body, pl_witness_answer(pl_wr_span(&file)));
    return pl_wr_end(&k->body);
}

static pl_err keep(struct call *k, const char *id, const struct pl_witness_request *r,
                   const struct pl_witnessed *next)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(WITNESS_HEAD_MAX);
    PL_TRY(pl_witness_page(&file, next, &k->d->self.key, k->d->self.seed, r));
    pl_err e = heads_write(&k->d->heads, id, pl_wr_span(&file));
    k->turn->kept_ms = (uint64_t)pl_clock_mono_ms();
    PL_TRY(e);
    pl_wr_bytes(&k->body, pl_witness_answer(pl_wr_span(&file)));
    return pl_wr_end(&k->body);
}

/* A log that asks for the next head before it has its answer would have the others wait for its
 * disk: in this turn of the thread, or in another thread. */
static pl_err cosign(struct call *k, const char *id, const struct pl_witness_request *r,
                     struct pl_witnessed *log)
{
    struct pl_witnessed next;
    PL_TRY(take_keys(k, log, &r->note));
    pl_err e = judge(k, id, r, log, &next);
    if (e != PL_OK || k->body.n)
        return e;
    PL_REQUIRE(!atomic_exchange(&k->turn->taken, true), NET_RATE);
    k->mine = true;
    e = k->turn->kept_ms > k->now_ms ? PL_FAIL(NET_RATE) : judge(k, id, r, log, &next);
    if (e == PL_OK && !k->body.n)
        e = keep(k, id, r, &next);
    atomic_store(&k->turn->taken, false);
    return e;
}

static pl_err add(struct call *k)
{
    struct witnessd *d = k->d;
    struct pl_witness_request r;
    char id[WITNESS_ID_LEN + 1];
    PL_TRY(pl_witness_read(&r, k->r->body));
    PL_TRY(heads_id(k->c, id, r.checkpoint.origin));
    pthread_rwlock_rdlock(&d->logs_lock);
    struct pl_witnessed log = {.origin = r.checkpoint.origin};
    pl_err e = find(k, &log) ? cosign(k, id, &r, &log) : PL_FAIL(WITNESS_ORIGIN);
    pthread_rwlock_unlock(&d->logs_lock);
    return e;
}

/* ---- GET /<origin hash>/checkpoint ----------------------------------------------------------- */

static pl_err get(struct call *k, struct pl_span path)
{
    uint8_t hash[PL_SHA256_BYTES];
    char id[WITNESS_ID_LEN + 1];
    struct pl_witnessed log = {0};
    PL_TRY(pl_witness_path_read(hash, path));
    pl_hex(id, PL_ARR(hash));
    pl_err e = heads_read(&k->d->heads, id, &k->body);
    PL_REQUIRE(pl_err_code(e) != PL_E_FILE_MISSING, WITNESS_ORIGIN);
    PL_TRY(e);
    const struct pl_span page = pl_wr_span(&k->body);
    const uint8_t *line = memchr(page.p, '\n', page.n);
    log.origin = pl_span(page.p, line ? (size_t)(line - page.p) : 0);
    pthread_rwlock_rdlock(&k->d->logs_lock);
    e = find(k, &log) ? settle(k)
                      : heads_settle(&k->d->heads); /* nobody writes that one any more */
    pthread_rwlock_unlock(&k->d->logs_lock);
    return e;
}

/* ---- answers --------------------------------------------------------------------------------- */

static pl_err route(struct call *k)
{
    bool is_add = pl_span_is(k->r->path, "/add-checkpoint");
    PL_REQUIRE(pl_span_is(k->r->method, is_add ? "POST" : "GET"), METHOD);
    return is_add ? add(k) : get(k, k->r->path);
}

static int refuse(struct call *k, pl_err why)
{
    const enum pl_code code = pl_err_code(why);
    k->body.n = 0;
    k->type = pl_witness_refuse(&k->body, why, k->conflict);
    if (pl_span_is(k->r->method, "POST"))
        atomic_fetch_add(&k->d->refused, 1);
    if (pl_code_http(code) >= 500)
        pl_event_error("cosign", NULL, why);
    return pl_code_http(code);
}

static void on_request(struct pl_conn *c, uint32_t stream, const struct pl_request *r)
{
    struct pl_worker *w = pl_conn_worker(c);
    struct call k PL_CLEANUP(call_free) = {.d = pl_worker_arg(w),
                                           .c = pl_worker_crypto(w),
                                           .r = r,
                                           .now_ms = pl_worker_now_ms(w),
                                           .type = "text/plain; charset=utf-8",
                                           .body = pl_wr_heap(WITNESS_HEAD_MAX)};
    pl_err e = route(&k);
    int status = e == PL_OK ? 200 : refuse(&k, e);
    if (e == PL_OK && pl_span_is(r->method, "POST"))
        atomic_fetch_add(&k.d->cosigned, 1);
    const struct pl_response a = {.status = status,
                                  .content_type = pl_span_str(k.type),
                                  .retry_after_s = status == 429 || status == 503 ? 1 : 0,
                                  .body = pl_wr_span(&k.body)};
    pl_answer(w, pl_conn_id_of(c), stream, &a);
}

static pl_err on_established(struct pl_conn *c, bool *out_resumable)
{
    (void)c;
    *out_resumable = false;
    return PL_OK;
}

const struct pl_handler witnessd_handler = {
    .on_established = on_established,
    .on_request = on_request,
};
