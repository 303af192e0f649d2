/* Requests: public reads at once, operations on keys as turns of the vault, and answers that leave
 * when the log is durable. */
#include "unlock.h"

#include "api/api.h"
#include "daemons/common/service.h"
#include "work.h"

#include <stdlib.h>
#include <string.h>

enum { TRIES = 3 };

/* ---- parked answers ---- */

static void arm(struct worker *w)
{
    const struct parked *first[] = {w->waiting.first, w->witnessed.first, w->hidden.first,
                                    w->held.first};
    for (size_t i = 0; i < sizeof(first) / sizeof(*first); i++)
        pl_worker_timer(w->w, first[i] ? first[i]->due_ms : 0);
}

/* When a stranger is told: counted from when the request came, not from when it was decided, and a
 * whole tick later at least, so that what deciding cost does not show. */
static uint64_t tick(const struct worker *w)
{
    return (pl_worker_now_ms(w->w) / STRANGER_TICK_MS + 2) * STRANGER_TICK_MS;
}

/* Answers that wait for the disk, or for witnesses, take memory: one address leaves half of it to
 * others. */
static bool crowds(const struct pl_conn *c, const struct worker *w)
{
    return w->parked_of[pl_conn_address(c)] > (PARKED_BYTES - w->parked_bytes) / 2;
}

static void note_round(const struct worker *w, struct client *cl, const struct parked *p)
{
    enum { ROUND_LIFE_MS = 5000 };
    if (!cl || p->held || !p->on.witnessed || p->on.size <= witnesses_cosigned(w->vd))
        return;
    cl->round_size = p->on.size;
    cl->round_until_ms = pl_worker_now_ms(w->w) + ROUND_LIFE_MS;
}

/* Takes the body over; without memory to wait with, the outcome stays unknown to the caller. */
static void park(struct worker *w, struct pl_conn *c, uint32_t stream, const struct parked *what)
{
    struct parked_list *list = what->held           ? &w->held
                               : what->hidden       ? &w->hidden
                               : what->on.witnessed ? &w->witnessed
                                                    : &w->waiting;
    bool room = what->body.cap <= PARKED_BYTES - w->parked_bytes;
    struct parked *p = room ? malloc(sizeof(*p)) : NULL;
    if (!p) {
        struct pl_wr body = what->body;
        struct pl_locked generation = what->generation;
        pl_wr_free(&body);
        pl_locked_unmap(&generation);
        answer_error(w, pl_conn_id_of(c), stream, PL_FAIL(OUTCOME_UNKNOWN));
        return;
    }
    *p = *what;
    note_round(w, pl_conn_user(c), p);
    w->parked_bytes += p->body.cap;
    p->address = pl_conn_address(c);
    w->parked_of[p->address] += (uint32_t)p->body.cap;
    p->conn = pl_conn_id_of(c);
    p->stream = stream;
    p->due_ms = p->hidden ? tick(w) : pl_worker_now_ms(w->w) + ANSWER_MS;
    p->next = NULL;
    *list->last = p;
    list->last = &p->next;
    arm(w);
}

static void unpark(struct worker *w, struct parked_list *list)
{
    struct parked *p = list->first;
    list->first = p->next;
    if (!list->first)
        list->last = &list->first;
    w->parked_bytes -= p->body.cap;
    w->parked_of[p->address] -= (uint32_t)p->body.cap;
    pl_wr_free(&p->body);
    pl_locked_unmap(&p->generation);
    free(p);
}

static void send_unknown(struct worker *w, const struct parked *p)
{
    uint64_t index = p->on.size - 1;
    atomic_fetch_add(&w->vd->parked_late, 1);
    send_problem(w, p->conn, p->stream, (struct pl_told){.code = PL_E_OUTCOME_UNKNOWN}, &index);
}

/* Answers leave when nobody can undo what they say; those that never will, or not in time, are told
 * so. Never "failed". */
static void release(struct worker *w, struct parked_list *list, const struct pl_known *k,
                    uint64_t now_ms)
{
    bool locked = pl_store_state(w->vd->store) == PL_STORE_LOCKED;
    for (const struct parked *p; (p = list->first); unpark(w, list)) {
        const enum pl_leaves now = pl_wait_over(&p->on, k);
        if (now == PL_STAYS && !locked && p->due_ms > now_ms)
            break;
        struct pl_response r = response_of(p->status, p->problem, pl_wr_span(&p->body));
        r.content_type = p->type ? pl_span_str(p->type) : r.content_type;
        r.spread = p->problem ? 0 : p->spread;
        if (now == PL_LEAVES)
            pl_answer(w->w, p->conn, p->stream, &r);
        else if (now == PL_OVERTAKEN && p->repeatable && pl_wait_is_outdated(&p->on, k))
            answer_error(w, p->conn, p->stream,
                         PL_FAIL(SESSION_EXPIRED)); /* so it is asked again */
        else
            send_unknown(w, p);
    }
}

static void give_up(struct worker *w, struct parked_list *list, uint64_t now_ms)
{
    for (const struct parked *p; (p = list->first) && p->due_ms <= now_ms; unpark(w, list))
        send_body(w, p->conn, p->stream, p->status, true, pl_wr_span(&p->body));
}

/* The disk counts as stalled from the first answer that it has made late until its next flush. */
static void note_overdue(struct vaultd *vd, const struct parked *p, const struct pl_known *k,
                         uint64_t now_ms)
{
    if (p && p->due_ms <= now_ms && p->on.size > k->durable &&
        p->on.size <= pl_store_appended(vd->store))
        vd->overdue_size = k->durable + 1;
}

static void release_parked(struct worker *w, uint64_t now_ms)
{
    const struct pl_known k = vaultd_known(w->vd);
    note_overdue(w->vd, w->waiting.first, &k, now_ms);
    note_overdue(w->vd, w->witnessed.first, &k, now_ms);
    note_overdue(w->vd, w->held.first, &k, now_ms);
    release(w, &w->waiting, &k, now_ms);
    release(w, &w->witnessed, &k, now_ms);
    give_up(w, &w->hidden, now_ms);
    give_up(w, &w->held, now_ms);
    arm(w);
}

/* ---- requests that hang on how late it is: vault/wait.h ---- */

/* Until a head that nobody has seen yet is cosigned. `asked` is NULL, or the job that has
 * started that round already, and has asked the source of the request's parcel. */
static void hold(struct worker *w, struct pl_conn *c, uint32_t stream, enum pl_op op,
                 const struct job *asked)
{
    const bool narrows = op != PL_OP_NONE && pl_op_row(op)->narrows;
    const struct pl_told told = {
        .code = vaultd_witnessed(w->vd) ? PL_E_TIME_UNKNOWN : PL_E_WITNESSES_AWAY,
        .detail = narrows ? "a team's key is not changed until witnesses confirm the roster; this "
                            "vault uses no key until they return, so repeat the command then"
                          : NULL};
    const struct pl_known k = vaultd_known(w->vd);
    struct parked p = {.held = true,
                       .status = pl_code_http(told.code),
                       .on = asked ? asked->on : pl_wait_hold(&k),
                       .body = pl_wr_heap(PL_NET_REQUEST_MAX)};
    if (write_problem(&p.body, told, NULL) != PL_OK)
        p.body.n = 0;
    if (asked)
        p.confirmation = asked->confirmation;
    p.generation = w->generation;
    w->generation = (struct pl_locked){0};
    witnesses_gather(w, p.on.size, op == PL_OP_CREATE);
    park(w, c, stream, &p);
}

/* Takes over the key that was generated for the request, if there is one. */
static void decide_again(struct worker *w, pl_conn_id conn, uint32_t stream,
                         struct pl_locked generation)
{
    w->generation = generation;
    pl_request_again(w->w, conn, stream);
    pl_locked_unmap(&w->generation);
}

/* Never from within a request. */
static void decide_held(struct worker *w)
{
    const struct pl_known k = vaultd_known(w->vd);
    struct pl_interval now;
    for (struct parked *p; (p = w->held.first) && pl_wait_proved(&p->on, &k, &now);) {
        const pl_conn_id conn = p->conn;
        const uint32_t stream = p->stream;
        const struct pl_locked generation = p->generation;
        const struct pl_confirmation confirmation = p->confirmation;
        p->generation = (struct pl_locked){0};
        unpark(w, &w->held);
        w->proved = &now;
        w->env.confirmation = &confirmation;
        decide_again(w, conn, stream, generation);
        w->env.confirmation = NULL;
        w->proved = NULL;
    }
}

/* Is the latest that it can be only assumed? */
static bool assumed(const struct worker *w) { return !w->proved && vaultd_witnessed(w->vd); }

static bool has_round(const struct worker *w, const struct client *cl)
{
    return pl_wait_continues(w->turn) && pl_worker_now_ms(w->w) < cl->round_until_ms &&
           cl->round_size <= witnesses_cosigned(w->vd);
}

static bool spend_round(const struct worker *w, struct client *cl)
{
    if (!has_round(w, cl))
        return false;
    cl->round_until_ms = 0;
    return true;
}

/* Must the prepared request wait for a fresh round of cosignatures? */
static bool needs_round(const struct worker *w, struct client *cl)
{
    return !w->proved && w->vd->witnesses.running &&
           ((team_awaits_round(w->vd, w->turn) && !spend_round(w, cl)) ||
            (assumed(w) && pl_wait_timed(w->turn)));
}

/* A locked log can have no round, but would keep even a removed member's restriction until it
 * resumes. The caller's hold takes its place. */
static bool lacks_round(const struct worker *w)
{
    return !w->proved && w->vd->witnesses.running && pl_wait_roster(w->turn) &&
           pl_store_state(w->vd->store) == PL_STORE_LOCKED;
}

/* The same as needs_round() before it is prepared, where that would be costly and in vain. */
static bool foresees_round(const struct worker *w, const struct client *cl)
{
    return !w->proved && w->vd->witnesses.running && pl_wait_foreseen(w->turn) &&
           !has_round(w, cl) && pl_store_state(w->vd->store) != PL_STORE_LOCKED;
}

/* ---- turns ---- */

static pl_err prepare_env(struct worker *w)
{
    uint8_t *chance = w->chance + w->chance_used;
    w->env.now = w->proved && vaultd_witnessed(w->vd) ? *w->proved : vaultd_now(w->vd);
    const struct pl_known k = vaultd_known(w->vd);
    w->latest_s = assumed(w) ? w->env.now.latest_s : INT64_MAX;
    w->env.settled = pl_known_settled(&k);
    w->env.generated = generation_in(&w->generation);
    if (w->chance_used == 0) /* for many turns at once */
        PL_TRY(pl_entropy(w->chance, sizeof(w->chance)));
    memcpy(w->env.entropy, chance, sizeof(w->env.entropy));
    pl_wipe(chance, sizeof(w->env.entropy));
    w->chance_used = (w->chance_used + PL_TURN_ENTROPY) % sizeof(w->chance);
    return PL_OK;
}

/* begin, prepare, commit; again when the record changed in between. On return the turn is begun. */
static pl_err decide(struct worker *w, const struct pl_call *call, struct client *cl,
                     uint64_t *out_wait)
{
    struct vaultd *vd = w->vd;
    for (int i = 0;; i++) {
        *out_wait = 0;
        pthread_mutex_lock(&vd->mutex);
        pl_turn_begin(vd->vault, w->turn, call, &cl->peer);
        pthread_mutex_unlock(&vd->mutex);
        if (foresees_round(w, cl))
            return PL_FAIL(TIME_UNKNOWN);
        pl_err e = prepare_env(w);
        if (e == PL_OK)
            e = pl_turn_prepare(w->turn, &w->env);
        if (e == PL_OK && lacks_round(w))
            e = PL_FAIL(LOG_LOCKED);
        if (e == PL_OK && needs_round(w, cl))
            return PL_FAIL(TIME_UNKNOWN);
        if (e == PL_OK && pl_wait_in_vain(w->turn, witnesses_away(vd)))
            e = PL_FAIL(WITNESSES_AWAY);
        pthread_mutex_lock(&vd->mutex);
        if (e == PL_OK)
            e = pl_turn_commit(vd->vault, w->turn, &vd->log, out_wait);
        else
            pl_turn_refused(vd->vault, w->turn, &vd->log, e, out_wait);
        pthread_mutex_unlock(&vd->mutex);
        if (pl_err_code(e) != PL_E_TURN_AGAIN || i == TRIES)
            return e;
        pthread_mutex_lock(&vd->mutex);
        pl_turn_end(vd->vault, w->turn);
        pthread_mutex_unlock(&vd->mutex);
    }
}

static void failed(struct worker *w, pl_err why, uint64_t *out_wait)
{
    struct vaultd *vd = w->vd;
    pthread_mutex_lock(&vd->mutex);
    pl_err e = pl_turn_failed(w->turn, &vd->log, why, out_wait);
    pthread_mutex_unlock(&vd->mutex);
    if (e != PL_OK)
        pl_event_error("failed-entry", NULL, e);
    /* A missing quorum was reported already, and wrong input is the caller's matter. */
    if (pl_err_code(why) != PL_E_WITNESSES_AWAY && pl_err_class(why) != PL_C_INVALID)
        pl_event_error("operation", NULL, why);
}

static bool reads_log(const struct pl_call *call)
{
    return call->op == PL_OP_AUDIT || call->history;
}

/* True: another thread answers, or it is decided later. */
static bool hand_on(struct pl_conn *c, uint32_t stream, const struct pl_call *call,
                    const struct parked *p, pl_err *e)
{
    struct worker *w = pl_worker_arg(pl_conn_worker(c));
    if (pl_err_code(*e) == PL_E_TIME_UNKNOWN && pl_confirm_is_due(w->turn)) {
        *e = confirm_queue(w, c, stream);
        return *e == PL_OK;
    }
    if (pl_err_code(*e) == PL_E_TIME_UNKNOWN) {
        hold(w, c, stream, call->op, NULL);
        return true;
    }
    if (pl_err_code(*e) == PL_E_KEY_GENERATING) {
        *e = generator_queue(w->vd, c, stream, w->env.order);
        return *e == PL_OK;
    }
    if (*e != PL_OK || !reads_log(call))
        return false;
    pl_conn_budget(c, PL_WORK_EVIDENCE); /* it reads a whole segment */
    *e = history_queue(w->vd, c, stream, w->turn, &p->on);
    w->place = *e != PL_OK;
    return *e == PL_OK;
}

/* To say why not costs more than to decide it. Whose address has no budget is told the verdict. */
static void refuse(struct pl_conn *c, struct worker *w, struct parked *p, pl_err e)
{
    const bool bare =
        pl_turn_known(w->turn) && pl_err_code(e) == PL_E_DENIED && !pl_conn_budget(c, 0);
    struct pl_told told = bare ? (struct pl_told){.code = PL_E_DENIED,
                                                  .detail = "too many requests from this address; "
                                                            "the reason is withheld for now"}
                               : told_compatibly(pl_turn_problem(w->turn, e));
    p->problem = true;
    p->hidden = told.hidden;
    p->status = pl_code_http(told.code);
    told.numbered = pl_turn_number(told.number, w->turn, &w->env, e) == PL_OK;
    if (write_problem(&p->body, told, NULL) != PL_OK)
        p->body.n = 0;
}

static bool looks(const struct pl_call *call)
{
    return call->explain || pl_op_row(call->op)->event == PL_EVENT_LOOK;
}

/* What is shown ahead of witnesses is counted. A log that was locked may have missed a hold, so
 * after it has resumed, uses wait for a round as they do after a start. */
static pl_err show(struct worker *w, struct parked *p)
{
    const struct pl_known k = vaultd_known(w->vd);
    if (pl_wait_ahead(&p->on, &k)) {
        struct pl_looks *ahead = &w->vd->witnesses.looks;
        const uint64_t resumed = pl_store_resumed(w->vd->store);
        pthread_mutex_lock(&w->vd->mutex);
        if (w->vd->witnesses.running && ahead->suspended_until < resumed)
            ahead->suspended_until = resumed;
        pl_err e = pl_wait_show(&p->on, ahead, w->turn, &k);
        pthread_mutex_unlock(&w->vd->mutex);
        PL_TRY(e);
    }
    p->spread = pl_turn_spread(w->turn);
    return pl_turn_finish(w->turn, &w->env, &p->body, &p->status);
}

/* Before anything of it is looked at. */
static pl_err admit(struct pl_conn *c, struct worker *w, const struct pl_call *call,
                    struct pl_wait *out)
{
    const bool dear = work_sent(call) || pl_call_rereads(call) || looks(call);
    PL_REQUIRE(!crowds(c, w) && (!dear || pl_conn_budget(c, 0)), PEER_BUDGET);
    PL_TRY(pl_wait_begin(out, call->op, witnesses_away(w->vd)));
    w->env.unwitnessed = out->pending;
    w->place = false;
    if (reads_log(call))
        PL_TRY(history_reserve(w->vd));
    w->place = reads_log(call);
    return PL_OK;
}

/* Call it once a request is allowed. A list or an explanation shows no authorisation, since any
 * caller may ask for one. */
static void note_caller(struct worker *w, struct client *cl, const struct pl_call *call)
{
    if (call->op != PL_OP_LIST && !call->explain && pl_turn_known(w->turn))
        peers_note_certificate(cl, pl_worker_now_ms(w->w));
}

/* A request that the answer to another one turns into: see pl_turn_follow_up(). */
struct follow_up {
    bool due, witnessed; /* the first request has to wait for witnesses */
    struct pl_call call;
    struct pl_wr body;
};

static void run_turn(struct pl_conn *c, uint32_t stream, const struct pl_call *call,
                     struct follow_up *next)
{
    struct worker *w = pl_worker_arg(pl_conn_worker(c));
    struct client *cl = pl_conn_user(c);
    struct parked p = {.body = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    w->began_ns = pl_clock_cpu_ns();
    pl_err e = admit(c, w, call, &p.on);
    if (e != PL_OK) {
        answer_error(w, pl_conn_id_of(c), stream, e);
        return;
    }
    e = decide(w, call, cl, &p.on.size);
    p.on.now.latest_s = w->latest_s;
    p.on.roster = pl_turn_roster(w->turn);
    p.on.holds = pl_turn_holds(w->turn);
    p.repeatable = call->op == PL_OP_EXPORT || call->op == PL_OP_REPLICATE || looks(call);
    const bool shown = e == PL_OK && (call->op != PL_OP_LIST || p.on.size);
    if (e == PL_OK) {
        note_caller(w, cl, call);
        e = show(w, &p);
        if (e != PL_OK)
            failed(w, e, &p.on.size);
    }
    bool later = hand_on(c, stream, call, &p, &e);
    if (e != PL_OK && !later)
        refuse(c, w, &p, e);
    pay_for_pass(c, w, call, (struct pass){.shown = shown, .refused = p.problem, .later = later});
    if (w->place)
        history_release(w->vd);
    p.on.witnessed |= next->witnessed;
    const bool provisional = pl_wait_is_provisional(w->turn);
    next->due = e == PL_OK && pl_turn_follow_up(w->turn, &next->call);
    pl_wipe(w->env.entropy, sizeof(w->env.entropy));
    pl_wipe(w->env.order->entropy, sizeof(w->env.order->entropy));
    pthread_mutex_lock(&w->vd->mutex);
    pl_turn_end(w->vd->vault, w->turn);
    pthread_mutex_unlock(&w->vd->mutex);
    if (next->due) {
        next->witnessed = p.on.witnessed;
        next->body = p.body;
        next->call.body = pl_wr_span(&next->body);
        return;
    }
    if (later) {
        pl_wr_free(&p.body);
        return;
    }
    p.on.witnessed &= e == PL_OK;
    if (p.on.witnessed)
        witnesses_gather(w, p.on.size, provisional);
    park(w, c, stream, &p);
    release_parked(w, pl_worker_now_ms(w->w));
}

pl_err serve_key(const struct routed *q, struct parked *p)
{
    const struct pl_request *r = q->r;
    struct pl_call call = {.body = r->body,
                           .idempotency_key = r->idempotency_key,
                           .authorization = r->authorization,
                           .if_match = r->if_match,
                           .on_behalf_of = r->on_behalf_of,
                           .item = r->item};
    struct follow_up next = {.due = false};
    (void)p;
    PL_TRY(pl_call_route(&call, r->method, r->path));
    if (pl_op_is_use(call.op))
        q->w->vd->witnesses.uses++;
    run_turn(q->c, q->stream, &call, &next);
    if (next.due)
        run_turn(q->c, q->stream, &next.call, &(struct follow_up){.witnessed = next.witnessed});
    pl_wr_free(&next.body);
    return PL_OK;
}

/* ---- public reads ---- */

/* The log, below its prefix /log: C2SP tlog-tiles. */
pl_err serve_checkpoint(const struct routed *q, struct parked *p)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    (void)p;
    PL_TRY(heads_checkpoint(q->w->vd, &body));
    pl_answer(q->w->w, pl_conn_id_of(q->c), q->stream,
              &(struct pl_response){.status = 200,
                                    .content_type = PL_LIT("text/plain; charset=utf-8"),
                                    .cache = PL_LIT("no-cache"),
                                    .body = pl_wr_span(&body)});
    return PL_OK;
}

/* A tile never changes; making it costs some hundred hashes. */
pl_err serve_tile(const struct routed *q, struct parked *p)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    (void)p;
    PL_REQUIRE(pl_conn_budget(q->c, 1), PEER_BUDGET);
    const pl_err e = heads_tile(q->w->vd, q->w->env.crypto, &body, q->argument);
    if (pl_err_code(e) == PL_E_STORE_TREE)
        pl_event_error("log-tile", "tree.*", e);
    PL_TRY(e);
    pl_answer(q->w->w, pl_conn_id_of(q->c), q->stream,
              &(struct pl_response){.status = 200,
                                    .content_type = PL_LIT("application/octet-stream"),
                                    .cache = PL_LIT("public, max-age=31536000, immutable"),
                                    .body = pl_wr_span(&body)});
    return PL_OK;
}

/* ---- the handler ---- */

/* A client sends secrets only after its session, so this refusal comes before they could be
 * recorded. */
static pl_err check_key_exchange(struct worker *w, struct pl_conn *c)
{
    PL_REQUIRE(pl_conn_peer(c)->post_quantum || !vaultd_requires_post_quantum(w->vd),
               TLS_POST_QUANTUM);
    return PL_OK;
}

pl_err serve_session(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    char pointer[PL_JSON_POINTER_MAX] = "";
    (void)p;
    pl_err e = check_key_exchange(w, q->c);
    if (e == PL_OK)
        e = peers_session(q->c, q->stream, q->r->body, pointer);
    atomic_fetch_add(e == PL_OK ? &w->vd->sessions : &w->vd->session_refusals, 1);
    if (e != PL_OK)
        send_problem(w, pl_conn_id_of(q->c), q->stream,
                     (struct pl_told){.code = pl_err_code(e), .pointer = pointer}, NULL);
    return PL_OK;
}

/* An approval, said again: no key is looked at, so nothing of this waits for the log, or for
 * witnesses, whom anybody could keep busy so. When it ends stands in what is signed. */
pl_err serve_reissue(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    struct client *cl = pl_conn_user(q->c);
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_RESPONSE_MAX);
    char pointer[PL_JSON_POINTER_MAX] = "";
    pthread_mutex_lock(&w->vd->mutex);
    struct pl_config *config = pl_vault_config(w->vd->vault);
    pthread_mutex_unlock(&w->vd->mutex);
    (void)p;
    pl_err e = !pl_conn_budget(q->c, work_of(q->r->body.n)) ? PL_FAIL(PEER_BUDGET) : prepare_env(w);
    if (e == PL_OK)
        e = pl_approval_reissue(&w->env, &cl->peer, config, q->r->body, &body, pointer);
    if (e == PL_OK)
        send_body(w, pl_conn_id_of(q->c), q->stream, 200, false, pl_wr_span(&body));
    else
        send_problem(w, pl_conn_id_of(q->c), q->stream,
                     (struct pl_told){.code = pl_err_code(e), .pointer = pointer}, NULL);
    pthread_mutex_lock(&w->vd->mutex);
    pl_config_put(config);
    pthread_mutex_unlock(&w->vd->mutex);
    return PL_OK;
}

/* ---- replies: see api/route.def ---- */

static pl_err reply_now(const struct routed *q, route_handler *serve)
{
    struct parked p = {.status = 200, .body = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    const pl_err e = serve(q, &p);
    if (e == PL_OK)
        send_body(q->w, pl_conn_id_of(q->c), q->stream, p.status, false, pl_wr_span(&p.body));
    pl_wr_free(&p.body);
    return e;
}

/* Takes over the body of *p, for which the handler has returned `e`. */
static pl_err reply_when_due(const struct routed *q, struct parked *p, pl_err e)
{
    if (e != PL_OK) {
        pl_wr_free(&p->body);
        return e;
    }
    park(q->w, q->c, q->stream, p);
    release_parked(q->w, pl_worker_now_ms(q->w->w));
    return PL_OK;
}

static pl_err reply_logged(const struct routed *q, route_handler *serve)
{
    struct parked p = {.status = 200, .body = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    return reply_when_due(q, &p, serve(q, &p));
}

/* A handler returns TIME_UNKNOWN to be called again when witnesses have cosigned once more. */
static pl_err reply_settled(const struct routed *q, route_handler *serve)
{
    struct worker *w = q->w;
    struct parked p = {
        .status = 200, .on.now = {0, INT64_MAX}, .body = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    const size_t mark = pl_arena_mark(&w->secrets);
    w->env.now = vaultd_now(w->vd);
    pl_err e = crowds(q->c, w) || !pl_conn_budget(q->c, 0) ? PL_FAIL(PEER_BUDGET) : serve(q, &p);
    pl_arena_release(&w->secrets, mark);
    if (e == PL_OK && p.on.witnessed && p.about_secret)
        witnesses_want_for_secret(w->vd, p.on.size);
    else if (e == PL_OK && p.on.witnessed)
        witnesses_want(w->vd, p.on.size);
    e = reply_when_due(q, &p, e);
    if (pl_err_code(e) == PL_E_TIME_UNKNOWN) {
        hold(w, q->c, q->stream, PL_OP_NONE, NULL);
        return PL_OK;
    }
    if (e != PL_OK && pl_err_code(e) != PL_E_OUTCOME_UNKNOWN) /* a stalled disk is no refusal */
        pl_conn_budget(q->c, work_of(q->r->body.n));
    return e;
}

static pl_err reply(const struct routed *q, const struct route *route)
{
    switch (route->reply) {
    case REPLY_NOW:
        return reply_now(q, route->serve);
    case REPLY_LOGGED:
        return reply_logged(q, route->serve);
    case REPLY_SETTLED:
        return reply_settled(q, route->serve);
    case REPLY_OWN:
        break;
    }
    return route->serve(q, NULL);
}

static void on_request(struct pl_conn *c, uint32_t stream, const struct pl_request *r)
{
    struct routed q = {.w = pl_worker_arg(pl_conn_worker(c)), .c = c, .stream = stream, .r = r};
    const pl_conn_id id = pl_conn_id_of(c);
    const struct route route = route_find(&q);
    const pl_err refusal = route_admit(&route, &q);
    const pl_err e = refusal == PL_OK ? reply(&q, &route) : refusal;
    if (e != PL_OK)
        answer_error(q.w, id, stream, e);
    if (pl_err_code(refusal) == PL_E_SESSION_EXPIRED)
        pl_conn_close(c);
}

static void wait_for_witnesses(struct worker *w, struct pl_conn *c, struct job *j)
{
    const struct parked p = {.status = 200, .on = j->on, .body = j->body};
    j->body = (struct pl_wr){0};
    witnesses_want(w->vd, p.on.size);
    park(w, c, j->stream, &p);
}

static void on_wake(struct pl_worker *pw)
{
    struct worker *w = pl_worker_arg(pw);
    struct job *jobs = atomic_exchange(&w->vd->finished[pl_worker_index(pw)], NULL);
    for (struct job *j = jobs; j; j = j->next) {
        struct pl_conn *c = pl_conn_find(pw, j->conn);
        if (c && j->err == PL_OK && j->generation.base) { /* only a wasted key is paid for */
            decide_again(w, j->conn, j->stream, j->generation);
            j->generation = (struct pl_locked){0};
            continue;
        }
        pl_address_charge(pw, j->address, j->work);
        if (c && j->confirmation.verdict)
            hold(w, c, j->stream, PL_OP_NONE, j);
        else if (c && j->err == PL_OK && j->on.witnessed)
            wait_for_witnesses(w, c, j);
        else if (j->err == PL_OK)
            send_body(w, j->conn, j->stream, 200, false, pl_wr_span(&j->body));
        else
            answer_error(w, j->conn, j->stream, j->err);
    }
    jobs_free(jobs);
    decide_held(w);
    release_parked(w, pl_worker_now_ms(pw));
}

static void on_timer(struct pl_worker *pw, uint64_t now_ms)
{
    witnesses_want_gathered(pl_worker_arg(pw), now_ms);
    release_parked(pl_worker_arg(pw), now_ms);
}

/* A worker that ends takes itself out: log and evidence threads outlive it. */
static void enlist(struct worker *w, struct worker *as)
{
    pthread_mutex_lock(&w->vd->wake_mutex);
    w->vd->workers[pl_worker_index(w->w)] = as;
    pthread_mutex_unlock(&w->vd->wake_mutex);
}

/* ---- workers ---- */

static void worker_free(struct worker *w)
{
    for (; w->held.first; unpark(w, &w->held))
        ;
    for (; w->witnessed.first; unpark(w, &w->witnessed))
        ;
    for (; w->waiting.first; unpark(w, &w->waiting))
        ;
    for (; w->hidden.first; unpark(w, &w->hidden))
        ;
    for (size_t i = 0; i <= PL_OFFER_HYBRID_ONLY; i++)
        pl_wr_free(&w->offers[i].key);
    pl_turn_free(w->turn);
    pl_writer_policies_free(&w->writer_policies);
    pl_locked_unmap(&w->locked);
    free(w);
}

/* Whose hardware this runs on, in the word that policies use. */
static const char *vendor_of(const struct pl_tee_self *self)
{
    const char *tee = self->tee;
    if (self->provider)
        return self->provider;
    for (unsigned t = 1; t < PL_TEE_COUNT; t++)
        if (strcmp(tee, pl_tee_text((enum pl_tee)t)) == 0)
            return pl_tee_vendor((enum pl_tee)t);
    return strncmp(tee, "sim-", 4) == 0 ? "sim" : "";
}

static pl_err on_start(void *arg, struct pl_worker *pw, void **out)
{
    struct vaultd *vd = arg;
    struct worker *w = calloc(1, sizeof(*w));
    PL_REQUIRE(w, NO_MEMORY);
    w->vd = vd;
    w->w = pw;
    w->waiting.last = &w->waiting.first;
    w->witnessed.last = &w->witnessed.first;
    w->hidden.last = &w->hidden.first;
    w->held.last = &w->held.first;
    pl_err e = pl_locked_map(&w->locked, WORKER_ARENA_BYTES);
    if (e == PL_OK)
        e = pl_turn_new(&w->turn);
    if (e != PL_OK) {
        worker_free(w);
        return e;
    }
    w->secrets = pl_locked_arena(&w->locked);
    w->env = (struct pl_env){.crypto = pl_worker_crypto(pw),
                             .keys = vd->keys,
                             .self = &vd->self,
                             .stamp_key = vd->stamp_key,
                             .point_check = vd->point_check,
                             .vendor = pl_span_str(vendor_of(pl_tee_self(vd->tee))),
                             .host_readable = pl_tee_self(vd->tee)->host_readable,
                             .vault_claims = peers_vault_claims,
                             .vault_line = peers_vault_line,
                             .vault_claims_arg = w,
                             .secrets = &w->secrets};
    w->env.order = (void *)pl_arena_take(&w->secrets, sizeof(*w->env.order));
    enlist(w, w);
    *out = w;
    return PL_OK;
}

static void on_stop(struct pl_worker *pw)
{
    struct worker *w = pl_worker_arg(pw);
    enlist(w, NULL);
    worker_free(w);
}

const struct pl_handler vaultd_handler = {
    .on_start = on_start,
    .on_stop = on_stop,
    .on_established = peers_established,
    .on_request = on_request,
    .on_closed = peers_closed,
    .on_wake = on_wake,
    .on_timer = on_timer,
};
