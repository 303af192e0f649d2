/* A vault whose seal no longer opens. It has no identity key, so it shows evidence with the epoch 0
 * and no proof of identity, asks its peers for their shares, and takes those that custodians bring.
 * The shares stay in memory: after a restart they are needed again. */
#include "daemons/common/boot_events.h"
#include "daemons/common/service.h"
#include "unlock.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

enum { FIRST_PAUSE_MS = 250, PAUSE_MAX_MS = 2000, STOP_MS = 500, PART_WORK = 4 };

struct secrets {
    uint8_t seed[32], key[PL_PART_BYTES];
    struct pl_holder_keys own;
    struct pl_shares shares;
};

struct locked {
    struct vaultd *vd;
    const struct pl_parts *parts;
    struct secrets *s;
    pthread_mutex_t mutex; /* over the shares, and the next two */
    struct pl_wr request;
    enum pl_code problem;
    uint32_t disowning; /* the peers that last said that the roster no longer lists this vault */
    bool is_retired;
    struct pl_calls calls;
    struct pl_server *server;
};

static pl_err take_share(struct locked *l, struct pl_crypto *c, struct pl_span text)
{
    alignas(max_align_t) uint8_t memory[2048];
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    struct pl_api_unlock_part m;
    PL_TRY(pl_api_read_unlock_part(&m, &(struct pl_api_in){.body = text, .scratch = &scratch}));
    PL_REQUIRE(!m.hybrid || l->s->own.has_hybrid, UNLOCK_PART);
    pthread_mutex_lock(&l->mutex);
    const pl_err e = pl_shares_take(&l->s->shares, c, l->parts, &m,
                                    m.hybrid ? &l->s->own.hybrid : &l->s->own.x25519);
    pthread_mutex_unlock(&l->mutex);
    return e;
}

/* ---- The server ------------------------------------------------------------------------------ */

static pl_err write_status(struct locked *l, struct pl_wr *out)
{
    const struct pl_api_root_parts *parts = &l->parts->m;
    struct pl_span received[PL_PARTS_PEERS + PL_PARTS_HOLDERS];
    pthread_mutex_lock(&l->mutex);
    struct pl_api_unlock_status m = {.has_problem = l->problem != PL_E_OK,
                                     .problem = pl_code_name(l->problem),
                                     .has_received = true,
                                     .received = {received, 0},
                                     .has_request = true,
                                     .request = pl_wr_span(&l->request),
                                     .unlockable = true};
    for (size_t i = 0; i < parts->peers.n; i++)
        if (l->s->shares.peers.have >> i & 1)
            received[m.received.n++] = PL_ARR(parts->peers.v[i].holder);
    for (size_t i = 0; i < parts->custodians.n; i++)
        if (l->s->shares.custodians.have >> i & 1)
            received[m.received.n++] = PL_ARR(parts->custodians.v[i].holder);
    const pl_err e = pl_api_write_unlock_status(out, &m);
    pthread_mutex_unlock(&l->mutex);
    return e;
}

pl_err locked_status(const struct routed *q, struct pl_wr *out)
{
    PL_REQUIRE(pl_conn_budget(q->c, 1), PEER_BUDGET);
    return write_status(q->locked, out);
}

pl_err serve_unlock_part(const struct routed *q, struct parked *p)
{
    PL_REQUIRE(pl_conn_budget(q->c, PART_WORK), PEER_BUDGET);
    PL_TRY(take_share(q->locked, pl_worker_crypto(pl_conn_worker(q->c)), q->r->body));
    (void)eventfd_write(q->locked->vd->wake_fd, 1);
    return write_status(q->locked, &p->body);
}

pl_err serve_boot_events(const struct routed *q, struct parked *p)
{
    PL_REQUIRE(pl_conn_budget(q->c, PART_WORK), PEER_BUDGET);
    return pl_boot_events(&p->body);
}

static void on_request(struct pl_conn *c, uint32_t stream, const struct pl_request *r)
{
    struct worker w = {.w = pl_conn_worker(c)};
    struct routed q = {.locked = pl_worker_arg(w.w), .c = c, .stream = stream, .r = r};
    struct parked p = {.status = 200, .body = pl_wr_heap(PL_NET_REQUEST_MAX)};
    const struct route route = route_find(&q);
    pl_err e = route_admit(&route, &q);
    if (e == PL_OK)
        e = route.serve(&q, &p);
    if (e == PL_OK)
        pl_answer(w.w, pl_conn_id_of(c), stream,
                  &(struct pl_response){.status = p.status, .body = pl_wr_span(&p.body)});
    else
        answer_error(&w, pl_conn_id_of(c), stream, e);
    pl_wr_free(&p.body);
}

static pl_err on_established(struct pl_conn *c, bool *out_resumable)
{
    (void)c;
    *out_resumable = false;
    return PL_OK;
}

static void write_metrics(void *arg, struct pl_wr *w) { parts_metrics(arg, w); }

static pl_err serve(struct locked *l)
{
    static const struct pl_handler handler = {.on_established = on_established,
                                              .on_request = on_request};
    struct vaultd *vd = l->vd;
    const struct pl_server_config cfg = {.address = vd->opt.listen,
                                         .workers = 1,
                                         .tls = vd->leaf.ctx,
                                         .handler = &handler,
                                         .arg = l,
                                         .requests_per_s = vd->opt.rate,
                                         .requests_burst = vd->opt.rate / 5};
    PL_TRY(pl_server_start(&l->server, &cfg));
    return vd->opt.metrics ? pl_metrics_start(vd->opt.metrics, write_metrics, vd) : PL_OK;
}

/* ---- The request ----------------------------------------------------------------------------- */

/* A new certificate signs the same one-time key, so shares that are on their way stay valid. */
static pl_err renew_request(struct locked *l)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr key PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    const struct pl_holder_keys *own = &l->s->own;
    struct pl_api_unlock_key m = {.has_hybrid_key = own->has_hybrid,
                                  .hybrid_key = PL_ARR(own->hybrid_public.key)};
    memcpy(m.public_key, own->x25519_public.key, sizeof(m.public_key));
    PL_TRY(pl_api_write_unlock_key(&text, &m));
    PL_TRY(evidence_sign(l->vd, &key, PL_UNLOCK_KEY_TYP, pl_wr_span(&text)));
    if (l->server)
        pl_server_set_tls(l->server, l->vd->leaf.ctx);
    pthread_mutex_lock(&l->mutex);
    l->request.n = 0;
    const pl_err e = pl_api_write_unlock_request(
        &l->request, &(struct pl_api_unlock_request){.certificate = pl_wr_span(&l->vd->leaf.der),
                                                     .key = pl_wr_span(&key),
                                                     .parts = l->parts->text});
    l->calls.request.body = pl_wr_span(&l->request);
    pthread_mutex_unlock(&l->mutex);
    return e;
}

static enum pl_code refusal(struct pl_span problem)
{
    const struct pl_span name = pl_json_member(problem, "code");
    const enum pl_code code =
        name.n > 2 ? pl_api_code_of(pl_span_sub(name, 1, name.n - 2)) : PL_E_BUG;
    return code > PL_E_OK ? code : PL_E_VAULT_ANSWER;
}

/* A peer's final refusal says more than another peer's absence, and is kept. */
static void on_answer(void *arg, size_t i, const struct pl_response *a, pl_err why)
{
    struct locked *l = arg;
    const enum pl_code code = !a ? pl_err_code(why)
                              : a->status == 200
                                  ? pl_err_code(take_share(l, l->vd->crypto, a->body))
                                  : refusal(a->body);
    const bool passing = !a || a->status == 503 || a->status == 429;
    if (!passing)
        l->disowning = (l->disowning & ~(1U << i)) | (uint32_t)(code == PL_E_UNLOCK_UNLISTED) << i;
    if (code == l->problem || (passing && l->problem != PL_E_OK))
        return;
    pthread_mutex_lock(&l->mutex);
    l->problem = code;
    pthread_mutex_unlock(&l->mutex);
    if (code != PL_E_OK)
        pl_event(PL_LOG_WARN, "part-refused", "peer", l->parts->m.peers.v[i].endpoint, "code",
                 pl_code_name(code), "text", pl_code_text(code), NULL);
}

/* Returns the way whose quorum has arrived. Otherwise, if `ask`, it calls the missing peers. */
static enum pl_api_unlock ask_peers(struct locked *l, bool ask)
{
    const struct pl_api_root_parts *m = &l->parts->m;
    pthread_mutex_lock(&l->mutex);
    const uint32_t have = l->s->shares.peers.have;
    const enum pl_api_unlock way = pl_shares_suffice(&l->s->shares, l->parts);
    pthread_mutex_unlock(&l->mutex);
    for (size_t i = 0; ask && !way && i < m->peers.n; i++)
        if (!(have >> i & 1) && m->peers.v[i].has_endpoint)
            pl_calls_start(&l->calls, i, m->peers.v[i].endpoint);
    return way;
}

static pl_err wait_once(struct locked *l, int64_t until_ms)
{
    struct vaultd *vd = l->vd;
    struct pollfd fds[3 + PL_PARTS_PEERS] = {{.fd = vd->signals, .events = POLLIN},
                                             {.fd = pl_server_fd(l->server), .events = POLLIN},
                                             {.fd = vd->wake_fd, .events = POLLIN}};
    const int64_t left_ms = until_ms - pl_clock_mono_ms();
    eventfd_t ignored;
    int wait_ms;
    const size_t links = pl_client_poll(l->calls.client, fds + 3, PL_PARTS_PEERS, &wait_ms);
    const int ready =
        pl_daemon_poll(fds, 3 + links, wait_ms >= 0 && wait_ms < left_ms ? wait_ms : left_ms);
    PL_REQUIRE(ready >= 0 && !(fds[0].revents && pl_daemon_ends(vd->signals)), NET_CANCELLED);
    if (fds[1].revents)
        pl_server_accept(l->server);
    if (fds[2].revents)
        (void)eventfd_read(vd->wake_fd, &ignored);
    pl_client_step(l->calls.client);
    return PL_OK;
}

/* A locked vault cannot read a configuration that retires it, so it takes the word of most of its
 * peers. That word alone erases nothing. NET_CANCELLED once the vault is erased. */
static pl_err retire_if_removed(struct locked *l)
{
    struct vaultd *vd = l->vd;
    char id[65];
    if (l->is_retired || 2 * (size_t)__builtin_popcount(l->disowning) <= l->parts->m.peers.n)
        return PL_OK;
    l->is_retired = true;
    pl_hex(id, PL_ARR(vd->self.vault_id));
    if (!vd->opt.erase || strcmp(vd->opt.erase, id) != 0) {
        pl_event(PL_LOG_WARN, "retires", "vault_id", id, "text",
                 "the team has removed it, so nobody unlocks it; start it with --erase and its id",
                 NULL);
        pl_notify("STATUS=Retired while locked");
        return PL_OK;
    }
    PL_TRY(pl_store_root_erase(vd->dir));
    PL_TRY(parts_erase(vd));
    pl_event(PL_LOG_INFO, "retired", NULL);
    return PL_FAIL(NET_CANCELLED);
}

static pl_err collect(struct locked *l, enum pl_api_unlock *out_way)
{
    int64_t ask_at_ms = 0, renew_at_ms = 0, pause_ms = FIRST_PAUSE_MS;
    for (;;) {
        const int64_t now_ms = pl_clock_mono_ms(), now_s = vaultd_clock_s();
        const int64_t not_after_s = l->vd->leaf.not_after_s;
        /* A machine that has just booted may correct its clock in either direction. */
        if (now_ms >= renew_at_ms &&
            (pl_leaf_is_old(not_after_s, now_s) || now_s < not_after_s - PL_LEAF_LIFE_S) &&
            renew_request(l) != PL_OK)
            renew_at_ms = now_ms + LEAF_AGAIN_MS;
        *out_way = ask_peers(l, now_ms >= ask_at_ms);
        if (*out_way)
            return PL_OK;
        PL_TRY(retire_if_removed(l));
        if (now_ms >= ask_at_ms) {
            ask_at_ms = now_ms + pause_ms;
            pause_ms = 2 * pause_ms < PAUSE_MAX_MS ? 2 * pause_ms : PAUSE_MAX_MS;
        }
        PL_TRY(wait_once(l, ask_at_ms));
    }
}

static pl_err run(struct locked *l, enum pl_api_unlock *out_way)
{
    struct vaultd *vd = l->vd;
    char id[65];
    PL_REQUIRE(l->s, NO_MEMORY);
    PL_TRY(pl_entropy(l->s->seed, sizeof(l->s->seed)));
    PL_TRY(pl_custodian_keys(&l->s->own, vd->crypto, l->s->seed));
    PL_TRY(renew_request(l));
    PL_TRY(pl_calls_open(&l->calls, vd->crypto));
    PL_TRY(serve(l));
    pl_hex(id, PL_ARR(vd->self.vault_id));
    pl_event(PL_LOG_WARN, "locked", "vault_id", id, "port", pl_num(pl_server_port(l->server)),
             "text",
             "its seal does not open under this build, firmware or machine; run `pleiad "
             "constellation status` to see what opens it",
             NULL);
    pl_notify("READY=1\nSTATUS=Locked; see `pleiad constellation status`");
    return collect(l, out_way);
}

pl_err locked_wait(struct vaultd *vd)
{
    const size_t mark = pl_arena_mark(&vd->secrets);
    enum pl_api_unlock way = PL_API_unlock_none;
    struct locked l = {.vd = vd,
                       .parts = &vd->parts.now,
                       .s = (void *)pl_arena_take(&vd->secrets, sizeof(*l.s)),
                       .mutex = PTHREAD_MUTEX_INITIALIZER,
                       .request = pl_wr_heap(PL_NET_REQUEST_MAX),
                       .problem = PL_E_OK,
                       .calls = {.request = {.method = PL_LIT("POST"),
                                             .path = route_path(serve_release),
                                             .content_type = PL_LIT("application/json")},
                                 .answered = on_answer,
                                 .arg = &l}};
    memcpy(vd->self.vault_id, l.parts->m.vault_id, sizeof(vd->self.vault_id));
    memcpy(vd->config_root, l.parts->m.config_root, sizeof(vd->config_root));
    pl_err e = run(&l, &way);
    pl_metrics_stop();
    pl_server_stop(l.server, STOP_MS);
    pl_calls_close(&l.calls);
    if (e == PL_OK)
        e = pl_shares_combine(l.s->key, &l.s->shares, l.parts, &vd->secrets);
    if (e == PL_OK)
        e = pl_root_open(vd->crypto, vd->root, vd->parts.root, l.s->key);
    pl_arena_release(&vd->secrets, mark);
    pl_wr_free(&l.request);
    memset(vd->config_root, 0, sizeof(vd->config_root));
    vd->opened = way;
    if (e == PL_OK)
        pl_event(PL_LOG_INFO, "opened", "by", pl_api_unlock_word(way), NULL);
    else if (pl_err_code(e) != PL_E_NET_CANCELLED)
        pl_event_error("locked", *pl_failure_detail(e) ? pl_failure_detail(e) : "root.parts", e);
    return e;
}
