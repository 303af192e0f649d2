/* A thread that fetches and verifies the other vaults' generations (vault/team/lines.h), and the
 * report with which this vault answers theirs. Both work before the vault serves. The thread is
 * idle while every line is verified, and nothing suggests that a vault has a newer generation. */
#include "generation.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    PATH_BYTES = 64,
    PEERS_MAX = 96, /* of a roster and a configuration together */
    LINES_BYTES = 8192,
    SOON_MS = 25,
    SETTLED_MS = 500, /* after an answer that brought nothing: anybody can cause a suspicion */
    PAUSE_MAX_MS = 4000,
};

static const char report_label[] = "pleiad generation report 1";

struct peer {
    uint8_t id[32];
    bool listed, suspected;
    enum pl_code problem;
    /* Only the thread uses the rest. */
    char address[2][PL_CONFIG_URL_MAX]; /* the roster's and the configuration's, tried in turns */
    unsigned failures;
    bool called;
    int64_t earliest_ms, due_ms, pause_ms;
    struct pl_wr lines; /* of its last report */
};

struct lines {
    struct vaultd *vd;
    pthread_t thread;
    bool running;
    atomic_bool ending;
    int fd;
    pthread_mutex_t mutex; /* over the first members of each peer; taken after the state's */
    struct peer peer[PEERS_MAX];
    /* Only the thread uses the rest. */
    struct pl_crypto *c;
    struct pl_roster *roster;
    const struct pl_own_generation *own; /* of that roster */
    struct pl_calls calls;
    struct peer *called[PL_CALLS_MAX];
    char path[PATH_BYTES];
    uint8_t nonce[PL_REPORT_NONCE_BYTES];
};

bool vault_of_log(uint8_t out_vault_id[static 32], const struct pl_note_key *log)
{
    return log->kind && log->name.n == PL_ORIGIN_LEN &&
           pl_unhex(out_vault_id, 32, pl_span_sub(log->name, PL_ORIGIN_LEN - 64, 64)) == PL_OK;
}

void lines_get(struct pl_vault_line *out, struct vaultd *vd, const uint8_t vault_id[static 32])
{
    pthread_mutex_lock(&vd->mutex);
    pl_vault_line(out, vd->vault, vd->keys, vault_id);
    pthread_mutex_unlock(&vd->mutex);
}

pl_err lines_admit_present(struct vaultd *vd)
{
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(vd->vault));
    uint8_t id[32];
    for (size_t i = 0; i < roster->m.vaults.n; i++)
        PL_TRY(pl_vault_set_line(vd->vault, &vd->log, roster->m.vaults.v[i].vault_id, NULL, NULL));
    for (unsigned i = 0; i < vd->config->witnesses; i++)
        if (vault_of_log(id, &vd->config->witness[i].log) && !pl_roster_vault(roster, id))
            PL_TRY(pl_vault_set_line(vd->vault, &vd->log, id, NULL, NULL));
    return PL_OK;
}

/* ---- The peers ------------------------------------------------------------------------------- */

static struct peer *find(struct lines *l, const uint8_t id[static 32])
{
    for (struct peer *p = l->peer; p < l->peer + PEERS_MAX; p++)
        if (memcmp(p->id, id, sizeof(p->id)) == 0)
            return p;
    return NULL;
}

static void list(struct lines *l, const uint8_t id[static 32], struct pl_span address)
{
    struct peer *p = find(l, id);
    for (size_t i = 0; !p && i < PEERS_MAX; i++)
        p = l->peer[i].listed || l->peer[i].called ? NULL : &l->peer[i];
    if (!p || memcmp(id, l->vd->self.vault_id, sizeof(p->id)) == 0)
        return;
    for (size_t i = p->listed; i < 2; i++)
        snprintf(p->address[i], sizeof(p->address[i]), "%.*s", (int)address.n,
                 (const char *)address.p);
    memcpy(p->id, id, sizeof(p->id));
    p->listed = true;
    p->problem = PL_E_OK;
    p->earliest_ms = p->due_ms = p->pause_ms = 0;
    p->lines.n = 0;
}

static void follow_roster(struct lines *l)
{
    struct vaultd *vd = l->vd;
    uint8_t id[32];
    pthread_mutex_lock(&vd->mutex);
    struct pl_roster *roster = pl_vault_roster(vd->vault);
    const bool changed = roster != l->roster;
    pl_roster_put(l->roster);
    l->roster = roster;
    l->own = pl_generation_newest(vd->keys);
    pthread_mutex_unlock(&vd->mutex);
    if (!changed || !l->own)
        return;
    pthread_mutex_lock(&l->mutex);
    for (size_t i = 0; i < PEERS_MAX; i++)
        l->peer[i].listed = false;
    for (size_t i = 0; i < roster->m.vaults.n; i++)
        list(l, roster->m.vaults.v[i].vault_id, pl_span_str(roster->m.vaults.v[i].endpoint));
    for (unsigned i = 0; i < vd->config->witnesses; i++)
        if (vault_of_log(id, &vd->config->witness[i].log))
            list(l, id, vd->config->witness[i].at);
    pthread_mutex_unlock(&l->mutex);
}

void lines_wake(struct vaultd *vd)
{
    if (vd->lines)
        (void)eventfd_write(vd->lines->fd, 1);
}

void lines_suspect(struct vaultd *vd, const uint8_t vault_id[static 32])
{
    if (!vd->lines)
        return;
    pthread_mutex_lock(&vd->lines->mutex);
    struct peer *p = find(vd->lines, vault_id);
    const bool is_news = p && !p->suspected;
    if (is_news)
        p->suspected = true;
    pthread_mutex_unlock(&vd->lines->mutex);
    if (is_news)
        lines_wake(vd);
}

/* ---- Reading a report ------------------------------------------------------------------------ */

/* Whether a majority of the vaults other than that one follow this generation. That lets a vault
 * catch up after it has missed a joining or many generations, or has first met an old disk. */
static bool is_outvoted(const struct lines *l, const struct peer *of,
                        const struct pl_generation_claim *g)
{
    size_t votes = 0;
    for (const struct peer *p = l->peer; p < l->peer + PEERS_MAX; p++) {
        bool follows = false;
        for (size_t at = 0; at + PL_REPORTED_LINE_BYTES <= p->lines.n; at += PL_REPORTED_LINE_BYTES)
            follows |= memcmp(p->lines.p + at, of->id, sizeof(of->id)) == 0 &&
                       memcmp(p->lines.p + at + sizeof(of->id), g->key, sizeof(g->key)) == 0;
        votes += follows && p != of && pl_roster_vault(l->roster, p->id);
    }
    return votes > 0 && 2 * votes >= l->roster->m.vaults.n;
}

static bool is_refusal(enum pl_code code)
{
    return code == PL_E_GENERATION_FORK || code == PL_E_GENERATION_ORIGIN;
}

static pl_err take_report(bool *out_news, struct lines *l, struct peer *p, struct pl_api_in *in)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)LINES_BYTES);
    struct vaultd *vd = l->vd;
    struct pl_api_generation_report m;
    struct pl_claims claims;
    struct pl_vault_line line;
    const struct pl_generation_claim *g = &claims.pleiad.generation;
    PL_TRY(pl_api_read_generation_report(&m, in));
    struct pl_interval now;
    PL_TRY(vaultd_claims_early(vd, l->c, &claims, &now, m.certificate));
    PL_TRY(pl_roster_accepts_witness(l->roster, &claims, now));
    PL_REQUIRE(memcmp(claims.pleiad.vault_id, p->id, sizeof(p->id)) == 0, VAULT_OTHER);
    PL_TRY(pl_roster_accepts_generation(l->roster, &claims));
    pl_wr_bytes(&text, PL_ARR(l->nonce));
    pl_wr_bytes(&text, m.lines);
    PL_TRY(pl_wr_end(&text));
    PL_TRY(pl_generation_verify(l->c, g->key, report_label, pl_wr_span(&text), m.signature.p));
    lines_get(&line, vd, p->id);
    PL_TRY(
        pl_line_accepts(l->c, &line, g, m.links, is_refusal(p->problem) && is_outvoted(l, p, g)));
    p->lines.n = 0;
    pl_wr_bytes(&p->lines, m.lines);
    *out_news = !line.verified || memcmp(line.key, g->key, sizeof(g->key)) != 0;
    if (!*out_news)
        return PL_OK;
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_vault_set_line(vd->vault, &vd->log, p->id, g, l->own);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

static pl_err take_answer(bool *out_news, struct lines *l, struct peer *p,
                          const struct pl_response *a)
{
    const size_t size = pl_api_scratch(PL_API_generation_report);
    PL_REQUIRE(!pl_api_is_problem(a->body, PL_E_VAULT_LOCKED), VAULT_LOCKED);
    PL_REQUIRE(a->status == 200, GENERATION_STALE);
    void *memory = calloc(1, size);
    struct pl_arena scratch = pl_arena(memory, size);
    PL_REQUIRE(memory, NO_MEMORY);
    const pl_err e =
        take_report(out_news, l, p, &(struct pl_api_in){.body = a->body, .scratch = &scratch});
    free(memory);
    return e;
}

static void set_problem(struct lines *l, struct peer *p, enum pl_code code)
{
    pthread_mutex_lock(&l->mutex);
    for (struct peer *other = l->peer; is_refusal(code) && other < l->peer + PEERS_MAX; other++) {
        other->suspected |= !is_refusal(other->problem) && other != p; /* to hear its vote */
        other->lines.n = 0;
    }
    p->problem = code;
    pthread_mutex_unlock(&l->mutex);
}

static void on_answer(void *arg, size_t i, const struct pl_response *a, pl_err why)
{
    struct lines *l = arg;
    struct peer *p = l->called[i];
    bool news = false;
    char id[65];
    const enum pl_code code = pl_err_code(a ? take_answer(&news, l, p, a) : why);
    const bool passing = !a || a->status != 200 || code == PL_E_GENERATION_STALE;
    pl_hex(id, PL_ARR(p->id));
    if (!passing && code != PL_E_OK && code != p->problem)
        pl_event(PL_LOG_WARN, "peer-refused", "peer", id, "code", pl_code_name(code), "text",
                 pl_code_text(code), NULL);
    set_problem(l, p, code);
    p->called = false;
    p->failures += code != PL_E_OK;
    p->pause_ms = code == PL_E_OK ? 0 : p->pause_ms ? 2 * p->pause_ms : SOON_MS;
    p->pause_ms = p->pause_ms < PAUSE_MAX_MS ? p->pause_ms : PAUSE_MAX_MS;
    const int64_t now_ms = pl_clock_mono_ms();
    p->earliest_ms = now_ms + (news || passing ? SOON_MS : SETTLED_MS) * (is_refusal(code) ? 4 : 1);
    p->due_ms = p->earliest_ms + p->pause_ms;
    if (news) {
        l->vd->parts.outdated = true;
        job_queue_wake(&l->vd->history);
    }
}

/* ---- The thread ------------------------------------------------------------------------------ */

/* Vaults that do not witness each other need only have met. */
static int64_t next_call_ms(struct lines *l, struct peer *p)
{
    struct pl_vault_line line;
    if (!p->listed || p->called)
        return INT64_MAX;
    lines_get(&line, l->vd, p->id);
    pthread_mutex_lock(&l->mutex);
    const bool suspected = p->suspected;
    pthread_mutex_unlock(&l->mutex);
    if (suspected)
        return p->earliest_ms;
    return p->problem == PL_E_OK && (line.followed ? line.verified : line.known) ? INT64_MAX
                                                                                 : p->due_ms;
}

static void call(struct lines *l, struct peer *p)
{
    size_t slot = PL_CALLS_MAX, busy = 0;
    for (size_t i = 0; i < PL_CALLS_MAX; i++) {
        busy += l->calls.call[i].busy;
        slot = l->calls.call[i].busy ? slot : i;
    }
    if (slot == PL_CALLS_MAX || (!busy && pl_entropy(l->nonce, sizeof(l->nonce)) != PL_OK))
        return;
    const struct pl_span route = route_path(serve_generation);
    PL_ASSERT(route.n + 2 * sizeof(l->nonce) < sizeof(l->path));
    memcpy(l->path, route.p, route.n);
    pl_hex(l->path + route.n, PL_ARR(l->nonce));
    l->calls.request = (struct pl_request){.method = PL_LIT("GET"), .path = pl_span_str(l->path)};
    pthread_mutex_lock(&l->mutex);
    p->suspected = false;
    pthread_mutex_unlock(&l->mutex);
    p->called = true;
    l->called[slot] = p;
    pl_calls_start(&l->calls, slot, p->address[p->failures % 2]);
}

/* Returns the time until the next call, or -1. */
static int call_due(struct lines *l)
{
    const int64_t now_ms = pl_clock_mono_ms();
    int64_t first_ms = INT64_MAX;
    for (struct peer *p = l->peer; p < l->peer + PEERS_MAX; p++) {
        int64_t at_ms = next_call_ms(l, p);
        if (at_ms <= now_ms) {
            call(l, p);
            at_ms = now_ms + SOON_MS;
        }
        first_ms = at_ms < first_ms ? at_ms : first_ms;
    }
    return first_ms == INT64_MAX ? -1 : (int)(first_ms - now_ms);
}

static void *run(void *arg)
{
    struct lines *l = arg;
    while (!l->ending) {
        struct pollfd fds[1 + PL_CALLS_MAX] = {{.fd = l->fd, .events = POLLIN}};
        eventfd_t ignored;
        int wait_ms;
        follow_roster(l);
        pl_client_step(l->calls.client);
        const int due_ms = call_due(l);
        const size_t links = pl_client_poll(l->calls.client, fds + 1, PL_CALLS_MAX, &wait_ms);
        wait_ms = wait_ms < 0 || (due_ms >= 0 && due_ms < wait_ms) ? due_ms : wait_ms;
        if (poll(fds, 1 + links, wait_ms) > 0 && fds[0].revents)
            (void)eventfd_read(l->fd, &ignored);
    }
    return NULL;
}

pl_err lines_start(struct vaultd *vd)
{
    if (!team_configures(vd))
        return PL_OK;
    struct lines *l = vd->lines = calloc(1, sizeof(*l));
    PL_REQUIRE(l, NO_MEMORY);
    l->vd = vd;
    l->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    l->calls = (struct pl_calls){.answered = on_answer, .arg = l};
    for (size_t i = 0; i < PEERS_MAX; i++)
        l->peer[i].lines = pl_wr_heap(LINES_BYTES);
    PL_REQUIRE(l->fd >= 0 && pthread_mutex_init(&l->mutex, NULL) == 0, DAEMON_START);
    PL_TRY(pl_crypto_new(&l->c));
    PL_TRY(pl_calls_open(&l->calls, l->c));
    l->running = pthread_create(&l->thread, NULL, run, l) == 0;
    PL_REQUIRE(l->running, DAEMON_START);
    return PL_OK;
}

void lines_stop(struct vaultd *vd)
{
    struct lines *l = vd->lines;
    if (!l)
        return;
    l->ending = true;
    lines_wake(vd);
    if (l->running)
        pthread_join(l->thread, NULL);
    pl_calls_close(&l->calls);
    pl_crypto_free(l->c);
    pl_roster_put(l->roster);
    for (size_t i = 0; i < PEERS_MAX; i++)
        pl_wr_free(&l->peer[i].lines);
    if (l->fd >= 0)
        close(l->fd);
    free(l);
    vd->lines = NULL;
}

/* ---- Answering ------------------------------------------------------------------------------- */

/* Appends the verified lines, and returns the number of problems. */
static size_t describe_peers(struct pl_wr *out,
                             struct pl_api_peer_problem problems[static PEERS_MAX], struct lines *l)
{
    struct vaultd *vd = l->vd;
    struct pl_vault_line line;
    size_t n = 0;
    pthread_mutex_lock(&vd->mutex);
    pthread_mutex_lock(&l->mutex);
    for (const struct peer *p = l->peer; p < l->peer + PEERS_MAX; p++) {
        if (!p->listed)
            continue;
        pl_vault_line(&line, vd->vault, vd->keys, p->id);
        if (line.verified && pl_roster_vault(pl_chain_head(pl_vault_rosters(vd->vault)), p->id)) {
            pl_wr_bytes(out, PL_ARR(p->id));
            pl_wr_bytes(out, PL_ARR(line.key));
        }
        problems[n].code = pl_code_name(p->problem);
        memcpy(problems[n].vault_id, p->id, sizeof(p->id));
        n += p->problem != PL_E_OK;
    }
    pthread_mutex_unlock(&l->mutex);
    pthread_mutex_unlock(&vd->mutex);
    return n;
}

pl_err serve_generation(const struct routed *q, struct parked *p)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINES_BYTES);
    struct pl_wr links PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINES_BYTES);
    const struct worker *w = q->w;
    struct vaultd *vd = w->vd;
    const struct pl_own_generation *g = pl_generation_newest(vd->keys);
    struct pl_api_peer_problem problems[PEERS_MAX];
    uint8_t raw[PL_REPORT_NONCE_BYTES], signature[PL_GENERATION_SIGNATURE_BYTES] = {0};
    PL_REQUIRE(pl_unhex(raw, sizeof(raw), q->argument) == PL_OK, NO_ROUTE);
    PL_REQUIRE(pl_conn_budget(q->c, 1), PEER_BUDGET);
    PL_REQUIRE(g && vd->lines, GENERATION_STALE);
    pl_wr_bytes(&text, PL_ARR(raw));
    struct pl_api_generation_report m = {
        .problems = {problems, describe_peers(&text, problems, vd->lines)}};
    pl_generation_links(&links, vd->keys, g);
    PL_TRY(pl_wr_end(&text));
    PL_TRY(pl_wr_end(&links));
    m.lines = pl_span(text.p + sizeof(raw), text.n - sizeof(raw));
    m.signature = PL_ARR(signature);
    m.links = pl_wr_span(&links);
    PL_TRY(pl_generation_sign(w->env.crypto, signature, g, report_label, pl_wr_span(&text)));
    pthread_mutex_lock(&vd->quote_mutex);
    m.certificate = pl_wr_span(&vd->leaf.der);
    const pl_err e = vd->leaf.offered.generation == g ? pl_api_write_generation_report(&p->body, &m)
                                                      : PL_FAIL(GENERATION_STALE);
    pthread_mutex_unlock(&vd->quote_mutex);
    return e;
}

pl_err serve_verify(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    const size_t mark = pl_arena_mark(&w->secrets);
    struct pl_api_attestation m;
    struct pl_claims claims;
    struct pl_interval now;
    PL_REQUIRE(pl_conn_budget(q->c, PL_WORK_EVIDENCE), PEER_BUDGET);
    pl_err e = pl_api_read_attestation(
        &m, &(struct pl_api_in){.body = q->r->body, .scratch = &w->secrets});
    if (e == PL_OK)
        e = vaultd_claims_early(w->vd, w->env.crypto, &claims, &now, m.certificate);
    pl_arena_release(&w->secrets, mark);
    PL_TRY(e);
    return pl_api_write_roster_status(
        &p->body, &(struct pl_api_roster_status){.serial = atomic_load(&w->vd->roster_serial)});
}
