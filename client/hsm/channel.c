/* Connections to vaults. client/vault.c opens and verifies each one; it is taken over here once the
 * session is bound in both directions, so no request can reach an unverified vault. */
#include "client/hsm/channel.h"
#include "api/protocol.h"
#include "api/api.h"
#include "client/hsm/failover.h"
#include "client/hsm/pool.h"
#include "client/hsm/route.h"
#include "client/hsm/silence.h"
#include "client/hsm/verdict.h"
#include "client/vault_list/list.h"
#include "policy/holds/numbered.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK_MS = 50,             /* resolution of delays, and of deadlines in a queue */
    AUDIT_MS = 1000,          /* between checks that the vaults' evidence is still acceptable */
    SILENT_BACKOFF_MS = 5000, /* a vault that was silent or locked is avoided for this long */
    BUSY_STREAMS = 48,        /* another connection is opened when each has this many requests */
    TOGETHER_STREAMS = 4,
    BODY_BYTES = PL_NET_CONN_BODY_MAX / 4, /* of requests in flight on one connection */
    REPEATS_MAX = 3,
    LIST_AGE_MS = 3600 * 1000, /* after which the vault list is read again in any case */
    LIST_WATCH_MS = 8000,      /* the same if it is watched; no call then has to wait for it */
};

/* ---- Responses ------------------------------------------------------------------------------- */

/* The idle connections to that vault have probably ended in the same way. */
static void retire_broken(struct connection *c)
{
    c->retired = true;
    pl_pool_drop(c->channel->all->app, c->channel->place.endpoint);
}

static void on_lost(struct connection *c, struct pl_exchange *x, pl_err why)
{
    struct pl_channels *all = c->channel->all;
    const enum pl_code code = pl_err_code(why);
    if (code == PL_E_NET_STREAMS && pl_route_delay(all, x, TICK_MS, why)) /* refused unread */
        return;
    retire_broken(c); /* after a timeout too: the peer may be gone without a reset */
    if (all->stopping)
        pl_route_fail(all, x, PL_FAIL(NET_CANCELLED));
    else if (code != PL_E_NET_DEADLINE && x->repeatable && x->repeats++ < REPEATS_MAX)
        pl_channels_route(all, x);
    else
        pl_route_fail(all, x, why);
}

/* Each replica has a part of a quota. */
static bool may_have_room(const struct pl_exchange *x, const struct pl_report_vault *seen)
{
    return seen->why == pl_used_up() &&
           pl_count_bits(x->failed | UINT64_C(1) << x->at) < x->replicas;
}

/* Another replica is tried only if the cause lies with this vault and not with the request. */
static void on_refusal(struct pl_channel *ch, struct pl_exchange *x,
                       const struct pl_report_vault *seen)
{
    const enum pl_code code = pl_err_code(seen->why);
    const bool locked = pl_err_class(seen->why) == PL_C_LOCKED;
    const bool unknown = code == PL_E_OUTCOME_UNKNOWN && x->repeatable;
    const bool absent =
        code == PL_E_REPLICA_LAGS || (code == PL_E_DENIED && x->replica[x->at].successor);
    if (absent && pl_count_bits(x->absent) + 1 < x->replicas) {
        x->absent |= UINT64_C(1) << x->at;
        x->failed = x->absent; /* the outcome is that of the other replicas */
        pl_channels_route(ch->all, x);
    } else if (x->replicas > 1 && (pl_replica_is_outdated(x, code) || may_have_room(x, seen))) {
        x->refusal = seen->why;
        x->refused_at = x->at;
        pl_route_fail_over(ch->all, x, seen);
    } else if (locked || unknown || x->diagnosis.cause == PL_API_CAUSE_HANDED_OVER) {
        if (x->replicas > 1)
            pl_route_mark_down(ch, SILENT_BACKOFF_MS);
        pl_route_fail_over(ch->all, x, seen);
    } else if (pl_route_follow(x, true)) { /* this copy may just have been retired */
        pl_channels_route(ch->all, x);
    } else {
        pl_route_fail_with(ch->all, x, *seen);
    }
}

/* A vault drops a response that does not fit beside the others on its connection. */
static bool await_room(struct pl_channels *all, struct pl_exchange *x, pl_err why)
{
    enum { TRIES = 8, PAUSE_MS = 100 };
    return pl_err_code(why) == PL_E_NET_UNANSWERED && x->repeatable && x->repeats++ < TRIES &&
           pl_route_delay(all, x, PAUSE_MS, why);
}

static bool await_retry(struct pl_channels *all, struct pl_exchange *x, const struct pl_response *r,
                        pl_err why)
{
    const enum pl_code code = pl_err_code(why);
    if (code == PL_E_GENERATION_AWAITED)
        return x->generation_waits++ < PL_GENERATION_TRIES &&
               pl_route_delay(all, x, PL_GENERATION_MS, why);
    const int64_t retry_ms = 1000 * (int64_t)(r->retry_after_s ? r->retry_after_s : 1);
    return r->status == 429 && pl_code_retry(code) && pl_route_delay(all, x, retry_ms, why);
}

static void on_problem(struct connection *c, struct pl_exchange *x, const struct pl_response *r,
                       struct pl_api_in *in)
{
    struct pl_channels *all = c->channel->all;
    struct pl_report_vault seen = {0};
    seen.why = pl_problem_read(&seen, &x->diagnosis, in);
    const enum pl_code code = pl_err_code(seen.why);
    const bool expired = code == PL_E_SESSION_EXPIRED;
    const bool unknown = code == PL_E_OUTCOME_UNKNOWN;
    if (expired)
        retire_broken(c);
    if (await_retry(all, x, r, seen.why))
        return;
    if ((expired || (unknown && (x->idempotency_key[0] || x->idempotent))) &&
        x->repeats++ < REPEATS_MAX)
        pl_channels_route(all, x);
    else if (!await_room(all, x, seen.why))
        on_refusal(c->channel, x, &seen);
}

static struct pl_exchange *take_stream(struct connection *c, uint32_t id)
{
    size_t i = 0;
    while (i < c->streams && c->stream[i].id != id)
        i++;
    PL_ASSERT(i < c->streams);
    struct pl_exchange *x = c->stream[i].exchange;
    c->stream[i] = c->stream[--c->streams];
    c->body_bytes -= x ? x->body.n : 0;
    return x;
}

static void on_response(struct pl_link *l, uint32_t id, const struct pl_response *r, pl_err why)
{
    struct connection *c = pl_link_user(l);
    struct pl_channels *all = c->channel->all;
    struct pl_exchange *x = take_stream(c, id);
    c->heard_ms = pl_now_ms();
    c->suspected = false;
    if (r)
        pl_silence_end(c->channel->silence);
    if (!x)
        return;
    if (!r) {
        on_lost(c, x, why);
        return;
    }
    if (!pl_spread_accepts(c->channel, x, r)) {
        pl_channels_route(all, x);
        return;
    }
    struct pl_api_in in = {.body = r->body, .scratch = &all->scratch};
    x->status = r->status;
    const bool good = r->status >= 200 && r->status < 300;
    const pl_err verdict = good && x->judge ? x->judge(x, &in) : PL_OK;
    if (!good) {
        pl_reuse_forget(c);
        on_problem(c, x, r, &in);
    } else if (verdict != PL_OK) {
        on_refusal(c->channel, x, &(struct pl_report_vault){.why = verdict});
    } else {
        pl_reuse_keep(c, x, r->body);
        all->pending--;
        x->done(x, PL_OK, &in, "");
    }
    pl_arena_release(&all->scratch, 0);
}

static void forget(struct connection *c)
{
    struct connection **at = &c->channel->first;
    PL_ASSERT(c->streams == 0); /* each has had its on_response */
    while (*at != c)
        at = &(*at)->next;
    *at = c->next;
    pl_reuse_forget(c);
    free(c);
}

static void on_closed(struct pl_link *l, pl_err why)
{
    (void)why;
    forget(pl_link_user(l));
}

/* ---- Connecting ------------------------------------------------------------------------------ */

static size_t usable_connections(const struct pl_channel *ch)
{
    size_t n = 0;
    for (const struct connection *c = ch->first; c; c = c->next)
        n += !c->retired;
    return n;
}

static void on_bound(struct pl_vc *vc)
{
    static const struct pl_link_events events = {.on_response = on_response,
                                                 .on_closed = on_closed};
    struct pl_channel *ch = vc->fan->user;
    struct connection *c = calloc(1, sizeof(*c));
    if (!c) {
        pl_vc_fail(vc, PL_FAIL(NO_MEMORY));
        return;
    }
    c->next = ch->first;
    c->channel = ch;
    c->link = vc->link;
    c->terms = vc->terms;
    c->session = vc->session;
    c->self = vc->self;
    c->opened_ms = vc->born_ms;
    c->used_ms = pl_now_ms();
    c->retired = usable_connections(ch) >= ch->all->connections; /* it was only a probe */
    ch->first = c;
    ch->down = false;
    pl_silence_connected(ch->silence,
                         vc->kept ? c->used_ms - c->terms.took_ms : ch->attempt->begun_ms, NULL);
    pl_link_hand_over(c->link, &events, c);
    vc->link = NULL;
    pl_vc_done(vc);
}

static void connect_failed(struct pl_channel *ch, const struct pl_report_vault *seen)
{
    ch->failed_ms = pl_now_ms();
    ch->backoff_until_ms = ch->failed_ms + PL_BACKOFF_MS;
    if (usable_connections(ch) > 0)
        return;
    ch->down = true;
    struct pl_queue waiting = pl_queue_take(&ch->waiting);
    for (struct pl_exchange *x; (x = pl_queue_pop(&waiting));)
        pl_route_fail_over(ch->all, x, seen);
    pl_hsm_refresh_start(ch->all->hsm, false); /* it may have been replaced */
}

static bool by_client_key(const struct pl_channel *ch)
{
    return ch->all->app->own_key && ch->as != PL_AS_OWNER &&
           (ch->as != PL_AS_SURVEYOR || !ch->all->app->owner);
}

static const struct pl_anchor *anchor_of(const struct pl_channel *ch)
{
    return pl_only_observes(ch->as) ? NULL : ch->all->hsm->anchor;
}

static void end_attempt(struct pl_channel *ch)
{
    pl_fan_close(&ch->attempt->fan);
    free(ch->attempt);
    ch->attempt = NULL;
}

static bool is_idle(const struct connection *c)
{
    for (size_t i = 0; i < c->streams; i++)
        if (c->stream[i].exchange)
            return false;
    return !c->retired;
}

static void put_into_pool(struct connection *c)
{
    struct pl_vc vc = {.fan = &(struct pl_fan){.app = c->channel->all->app},
                       .place = c->channel->place,
                       .link = c->link,
                       .terms = c->terms,
                       .born_ms = c->opened_ms,
                       .state = PL_VC_DONE,
                       .session = c->session,
                       .self = c->self};
    pl_pool_put(&vc);
    if (vc.link)
        return;
    c->streams = 0;
    forget(c);
}

/* An attempt that has become a probe stays, because it measures the vault's silence. */
static void release(struct pl_channel *ch)
{
    if (ch->waiting.first)
        return;
    for (struct connection *c = ch->first, *next; c; c = next) {
        next = c->next;
        if (is_idle(c))
            put_into_pool(c);
    }
    if (!ch->attempt || ch->down || ch->watches || pl_fan_settled(&ch->attempt->fan) ||
        pl_now_ms() - ch->attempt->fan.vc->born_ms >= PL_SILENT_MS)
        return;
    end_attempt(ch);
    if (!ch->silence->down)
        pl_silence_end(ch->silence);
}

/* Another channel may have a connection that serves this one too. */
static void release_siblings(const struct pl_channel *ch)
{
    for (struct pl_channel *other = ch->all->first; other; other = other->next)
        if (other != ch && other->silence == ch->silence &&
            by_client_key(other) == by_client_key(ch))
            release(other);
}

static void begin_attempt(struct pl_channel *ch, int64_t deadline_ms)
{
    static const struct pl_fan_events events = {.ready = on_bound};
    struct attempt *a = calloc(1, sizeof(*a));
    if (a)
        a->fan = (struct pl_fan){
            .events = &events, .user = ch, .report = &a->report, .deadline_ms = deadline_ms};
    if (!a || pl_fan_open(&a->fan, ch->all->app, ch->all->hsm->anchor, 1) != PL_OK) {
        free(a);
        connect_failed(ch, &(struct pl_report_vault){.why = PL_FAIL(NO_MEMORY)});
        return;
    }
    if (pl_only_observes(ch->as))
        a->fan.anchor = NULL; /* an observer takes only the authorities from it */
    a->fan.by_client_key = by_client_key(ch);
    a->fan.inspects = ch->as == PL_AS_INSPECTOR;
    a->fan.probes = !ch->waiting.first && (ch->down || ch->watches);
    a->fan.accepts_unlisted = ch->as == PL_AS_SURVEYOR;
    a->begun_ms = pl_now_ms();
    ch->attempt = a;
    release_siblings(ch);
    pl_fan_place(&a->fan, 0, &ch->place);
    pl_fan_connect(&a->fan, 0);
}

static void step_attempt(struct pl_channel *ch)
{
    pl_fan_step(&ch->attempt->fan);
    if (!pl_fan_settled(&ch->attempt->fan))
        return;
    const struct pl_report_vault seen = ch->attempt->report.vault[0];
    /* A busy vault makes the attempt connect again, and only the last connection has failed. */
    const int64_t born_ms = ch->attempt->fan.vc[0].born_ms, begun_ms = ch->attempt->begun_ms;
    if (seen.why)
        pl_silence_connected(ch->silence, born_ms > begun_ms ? born_ms : begun_ms, seen.why);
    ch->watches |= seen.why != NULL;
    end_attempt(ch);
    if (seen.why)
        connect_failed(ch, &seen);
}

/* ---- Sending --------------------------------------------------------------------------------- */

/* A few requests stay together on the oldest connection. They then reach the vault in order, and
 * the round of witnesses for one can serve the next. */
static size_t load_of(const struct connection *c)
{
    return c->streams < TOGETHER_STREAMS && !c->suspected ? 0 : c->streams + 1;
}

static struct connection *least_busy(const struct pl_channel *ch)
{
    struct connection *best = NULL;
    for (struct connection *c = ch->first; c; c = c->next)
        if (!c->retired && c->streams < PL_NET_STREAMS_MAX && c->body_bytes < BODY_BYTES &&
            (!best || load_of(c) <= load_of(best)))
            best = c;
    return best;
}

/* A request omits the headers whose text is NULL or empty. */
static struct pl_span header_of(const char *text)
{
    return text && *text ? pl_span_str(text) : (struct pl_span){0};
}

static pl_err send_request(struct connection *c, struct pl_exchange *x, int64_t now_ms)
{
    const struct pl_replica *replica = &x->replica[x->at];
    uint8_t text[128];
    struct pl_wr path = pl_wr_fixed(text, sizeof(text));
    PL_REQUIRE(now_ms < x->deadline_ms && !x->cancelled, NET_DEADLINE);
    x->step = PL_STEP_SESSION;
    if (x->self)
        *x->self = c->self;
    if (x->post_quantum)
        *x->post_quantum = pl_link_peer(c->link)->post_quantum;
    x->signer = c->self.use[PL_USE_ATTESTATION];
    if (x->claims)
        *x->claims = *pl_session_leaf_claims(&c->session);
    PL_TRY(pl_replica_accepts(replica, c));
    c->used_ms = now_ms;
    if (!x->method) {
        c->channel->all->pending--;
        x->done(x, PL_OK, &(struct pl_api_in){0}, "");
        return PL_OK;
    }
    pl_wr_str(&path, replica->prefix);
    pl_wr_str(&path, x->path);
    PL_TRY(pl_wr_end(&path));
    PL_TRY(pl_anchor_accepts_request(anchor_of(c->channel), &c->session, pl_wr_span(&path)));
    if (c->channel->stale_since_ms &&
        pl_anchor_accepts_request(anchor_of(c->channel), &c->session, PL_LIT("")) == PL_OK)
        c->channel->stale_since_ms = 0;
    if (pl_reuse_answers(c, x, now_ms))
        return PL_OK;
    const struct pl_request r = {
        .method = pl_span_str(x->method),
        .path = pl_wr_span(&path),
        .content_type = x->body.n ? PL_LIT("application/json") : (struct pl_span){0},
        .idempotency_key = header_of(x->idempotency_key),
        .if_match = header_of(x->if_match),
        .if_none_match = header_of(x->if_none_match),
        .authorization = anchor_of(c->channel)
                             ? pl_token_for(c->channel->all->app, replica->place.vault_id)
                             : (struct pl_span){0},
        .on_behalf_of = header_of(x->on_behalf_of),
        .item = x->whole_item ? PL_LIT(PL_ITEM_WHOLE) : (struct pl_span){0},
        .protocol = PL_LIT(PL_PROTOCOL),
        .body = x->body,
    };
    PL_TRY(pl_link_request(c->link, &c->stream[c->streams].id, &r,
                           (unsigned)(x->deadline_ms - now_ms)));
    if (c->streams == 0)
        c->heard_ms = now_ms;
    c->stream[c->streams++].exchange = x;
    c->body_bytes += x->body.n;
    x->step = PL_STEP_REQUEST;
    x->sent_ms = now_ms;
    return PL_OK;
}

/* A vault gets a moment to follow a new roster, once for all requests. */
static bool stays_behind(struct pl_channel *ch)
{
    if (ch->stale_since_ms <= ch->all->hsm->changed_ms)
        ch->stale_since_ms = pl_now_ms();
    return pl_now_ms() - ch->stale_since_ms >= (int64_t)PL_GENERATION_TRIES * PL_GENERATION_MS;
}

/* Either side may be behind the other's roster, or the connection may be older than both. */
static bool awaits_generation(struct connection *c, struct pl_exchange *x, pl_err why)
{
    struct pl_channels *all = c->channel->all;
    if (pl_err_code(why) != PL_E_GENERATION_STALE)
        return false;
    c->retired = true;
    pl_hsm_refresh_start(all->hsm, false);
    if (x->generation_waits > 0 && x->replicas > 1)
        pl_route_mark_down(c->channel, PL_BACKOFF_MS);
    return x->generation_waits < (stays_behind(c->channel) ? 1 : PL_GENERATION_TRIES) &&
           pl_route_delay(all, x, x->generation_waits++ ? PL_GENERATION_MS : 0, why);
}

static void send_waiting(struct pl_channel *ch, int64_t now_ms)
{
    for (struct connection *c; ch->waiting.first && (c = least_busy(ch));) {
        struct pl_exchange *x = pl_queue_pop(&ch->waiting);
        pl_err e = send_request(c, x, now_ms);
        if (pl_err_code(e) == PL_E_NET_CLOSED) {
            c->retired = true;
            pl_queue_push(&ch->waiting, x);
        } else if (pl_err_code(e) == PL_E_NET_STREAMS && pl_route_delay(ch->all, x, TICK_MS, e)) {
            return;
        } else if (e != PL_OK && !awaits_generation(c, x, e)) {
            pl_route_fail_over(ch->all, x, &(struct pl_report_vault){.why = e});
        }
    }
}

static void probe_while_silent(struct pl_channel *ch, int64_t now_ms)
{
    ch->watches = ch->watches && !ch->all->hsm->borrowed && pl_silence_lasts(ch->silence);
    if (ch->watches && !ch->attempt && !ch->waiting.first && now_ms >= ch->backoff_until_ms)
        begin_attempt(ch, now_ms + ch->silence->probe_ms);
}

static void connect_if_needed(struct pl_channel *ch, int64_t now_ms)
{
    const size_t usable = usable_connections(ch);
    const bool probe = ch->probe && now_ms >= ch->backoff_until_ms;
    ch->probe = false;
    if (probe && usable > 0) /* it was locked; only a request can tell whether it still is */
        ch->down = false;
    if (ch->attempt || usable >= ch->all->connections)
        return;
    if (usable == 0) {
        if (ch->waiting.first)
            begin_attempt(ch, ch->waiting.last->deadline_ms);
        else if (probe)
            begin_attempt(ch, now_ms + PL_RECOVER_MS);
        return;
    }
    const struct connection *c = least_busy(ch);
    if ((!c || c->streams >= BUSY_STREAMS) && now_ms >= ch->backoff_until_ms)
        begin_attempt(ch, now_ms + PL_RECOVER_MS);
}

/* ---- Time ------------------------------------------------------------------------------------ */

static void review_waiting(struct pl_channel *ch, int64_t now_ms)
{
    struct pl_queue waiting = pl_queue_take(&ch->waiting);
    for (struct pl_exchange *x; (x = pl_queue_pop(&waiting));)
        if (now_ms >= x->deadline_ms || x->cancelled || pl_route_is_hopeless(ch, x) ||
            pl_route_is_dispensed(ch, x))
            pl_route_fail(ch->all, x, x->delay_reason ? x->delay_reason : PL_FAIL(NET_DEADLINE));
        else if (ch->down && pl_failover_has_alternative(ch->all, x))
            pl_channels_route(ch->all, x);
        else
            pl_queue_push(&ch->waiting, x);
}

static bool can_move(const struct pl_exchange *x) { return x && x->replicas > 1 && x->repeatable; }

static bool is_dispensable(const struct pl_exchange *x) { return x && x->dispensable; }

static bool has_movable(const struct connection *c)
{
    for (size_t i = 0; i < c->streams; i++)
        if (can_move(c->stream[i].exchange) || is_dispensable(c->stream[i].exchange))
            return true;
    return false;
}

/* Sends the requests of a silent connection to other replicas; late responses are dropped. */
static void abandon(struct connection *c)
{
    struct pl_channels *all = c->channel->all;
    if (!c->channel->down)
        pl_route_mark_down(c->channel, SILENT_BACKOFF_MS);
    retire_broken(c);
    for (size_t i = 0; i < c->streams; i++) {
        struct pl_exchange *x = c->stream[i].exchange;
        if (!is_dispensable(x) && (!can_move(x) || !pl_failover_has_alternative(all, x)))
            continue;
        c->stream[i].exchange = NULL;
        c->body_bytes -= x->body.n;
        pl_channels_route(all, x);
    }
}

static void detect_silence(struct pl_channel *ch, int64_t now_ms)
{
    if (ch->attempt && !usable_connections(ch))
        pl_silence_begin(ch->silence);
    if (ch->attempt && now_ms - ch->attempt->begun_ms >= PL_SILENT_MS && !usable_connections(ch))
        ch->down = true;
    for (struct connection *c = ch->first; c; c = c->next)
        if (now_ms - c->heard_ms >= PL_SILENT_MS && has_movable(c))
            abandon(c);
}

/* A request may be slow at a vault that is well, so only a probe can show that it is silent. */
static void suspect(struct connection *c, const struct pl_exchange *x, int64_t now_ms)
{
    struct pl_channel *ch = c->channel;
    if (!x || !x->timeout_ms || c->suspected || ch->all->hsm->borrowed ||
        now_ms - c->heard_ms < pl_silence_limit_ms(ch->silence, x->timeout_ms) / 4)
        return;
    c->suspected = ch->watches = true;
    pl_silence_begin(ch->silence);
}

/* Late responses are dropped. If they do not come soon, the connection is retired. */
static void review_streams(struct connection *c, int64_t now_ms)
{
    for (size_t i = 0; i < c->streams; i++) {
        struct pl_exchange *x = c->stream[i].exchange;
        suspect(c, x, now_ms);
        const bool hopeless = x && pl_route_is_hopeless(c->channel, x);
        const bool is_dropped = !x || x->cancelled || hopeless;
        if (!c->retired && (hopeless || (is_dropped && now_ms - c->heard_ms >= PL_SILENT_MS)))
            retire_broken(c);
        if (!x || !is_dropped)
            continue;
        c->stream[i].exchange = NULL;
        c->body_bytes -= x->body.n;
        pl_route_fail(c->channel->all, x, PL_FAIL(NET_DEADLINE));
    }
}

static void tick(struct pl_channels *all, int64_t now_ms)
{
    struct pl_queue delayed = pl_queue_take(&all->delayed);
    all->next_tick_ms = now_ms + TICK_MS;
    for (struct pl_exchange *x; (x = pl_queue_pop(&delayed));)
        if (now_ms < x->due_ms && !x->cancelled)
            pl_queue_push(&all->delayed, x);
        else
            pl_channels_route(all, x);
    for (struct pl_channel *ch = all->first; ch; ch = ch->next) {
        for (struct connection *c = ch->first; c; c = c->next)
            review_streams(c, now_ms);
        detect_silence(ch, now_ms);
        review_waiting(ch, now_ms);
    }
}

static bool is_stale(const struct connection *c, int64_t now_ms)
{
    const struct pl_anchor *anchor = anchor_of(c->channel);
    if (!anchor)
        return now_ms - c->opened_ms >= PL_KEPT_LIFE_MS;
    const struct pl_session_profiles any = {anchor->profile, anchor->profiles};
    return (anchor->follows && !pl_vault_list_find(anchor->list, c->channel->place.vault_id)) ||
           now_ms - c->used_ms >= PL_KEPT_MS || now_ms - c->opened_ms >= PL_KEPT_LIFE_MS ||
           pl_session_match(pl_session_claims(&c->session), any, pl_app_now(), NULL) != PL_OK;
}

/* Retires connections that are idle or old, or that were verified under replaced collateral. */
static void audit(struct pl_channels *all, int64_t now_ms)
{
    const struct pl_trust_set *before = all->app->trust;
    all->next_audit_ms = now_ms + AUDIT_MS;
    pl_app_renew(all->app);
    const bool watched = all->watches_list && now_ms - all->hsm->attempted_ms >= LIST_WATCH_MS;
    if (watched || now_ms - all->hsm->refreshed_ms >= LIST_AGE_MS)
        pl_hsm_refresh_start(all->hsm, watched);
    for (struct pl_channel *ch = all->first; ch; ch = ch->next)
        for (struct connection *c = ch->first; c; c = c->next)
            c->retired = c->retired || all->app->trust != before || is_stale(c, now_ms);
}

void pl_channels_advance(struct pl_channels *all)
{
    const int64_t now_ms = pl_now_ms();
    if (now_ms >= all->next_audit_ms)
        audit(all, now_ms);
    if (atomic_exchange(&all->cancelled, false) || now_ms >= all->next_tick_ms)
        tick(all, now_ms);
    for (struct pl_channel *ch = all->first; ch; ch = ch->next) {
        if (ch->attempt)
            step_attempt(ch);
        send_waiting(ch, now_ms);
        probe_while_silent(ch, now_ms);
        connect_if_needed(ch, now_ms);
        if (pl_only_observes(ch->as) && ch->first) /* the pool judges it again for the next one */
            release(ch);
        for (struct connection *c = ch->first; c; c = c->next)
            if (c->retired && c->streams == 0)
                pl_link_close(c->link);
    }
}

static bool can_proceed(const struct pl_channel *ch)
{
    if (ch->attempt &&
        (ch->attempt->fan.vc->state == PL_VC_BIND || pl_fan_settled(&ch->attempt->fan)))
        return true;
    return ch->waiting.first && (least_busy(ch) || (!ch->attempt && !usable_connections(ch)));
}

int pl_channels_timeout_ms(const struct pl_channels *all)
{
    bool ticking = all->delayed.first != NULL, connected = false;
    for (const struct pl_channel *ch = all->first; ch; ch = ch->next) {
        if (can_proceed(ch))
            return 0;
        ticking = ticking || ch->attempt || ch->waiting.first || ch->watches;
        connected = connected || ch->first;
        for (const struct connection *c = ch->first; c; c = c->next)
            ticking = ticking || c->streams > 0;
    }
    if (ticking)
        return TICK_MS;
    return all->watches_list ? AUDIT_MS : connected ? PL_KEPT_MS / 4 : -1;
}

bool pl_channels_are_connected(const struct pl_channels *all)
{
    for (const struct pl_channel *ch = all->first; ch; ch = ch->next)
        if (ch->first || ch->attempt)
            return true;
    return false;
}

void pl_channels_release(struct pl_channels *all)
{
    for (struct pl_channel *ch = all->first; ch; ch = ch->next)
        release(ch);
}

static void close_channel(struct pl_channel *ch)
{
    if (ch->attempt)
        end_attempt(ch);
    release(ch);
    while (ch->first) {
        for (struct connection *c = ch->first; c; c = c->next)
            pl_link_close(c->link);
        pl_client_step(ch->all->app->loop);
    }
    for (struct pl_exchange *x; (x = pl_queue_pop(&ch->waiting));)
        pl_route_fail(ch->all, x, PL_FAIL(NET_CANCELLED));
}

void pl_channels_rest(struct pl_channels *all)
{
    for (struct pl_channel *ch = all->first; ch; ch = ch->next) {
        if (!ch->silence->down) /* the wait was cut short */
            pl_silence_end(ch->silence);
        close_channel(ch);
    }
}

void pl_channels_close(struct pl_channels *all)
{
    PL_ASSERT(all->stopping);
    for (struct pl_channel *ch = all->first; ch; ch = ch->next)
        close_channel(ch);
    for (struct pl_exchange *x; (x = pl_queue_pop(&all->delayed));)
        pl_route_fail(all, x, PL_FAIL(NET_CANCELLED));
    while (all->first) {
        struct pl_channel *ch = all->first;
        all->first = ch->next;
        free(ch);
    }
}
