/* The vault's witnesses. Its thread shows them each new head of the log, one at a time, and each
 * round stands for all that waits: an answer that gives, makes or changes something leaves when a
 * quorum has cosigned a head with its entry. Nothing is served before that happened for the entry
 * of this very start. So neither an older copy of a vault nor a second one gives anything away, and
 * what was given away is in the log that everybody else will see.
 *
 * What they are asked and what their answers are worth is ledger/rounds.h; this carries it. */
#include "generation.h"

#include "attest/entry.h"

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    LOOK_MS = 1000, /* how often there is a look at witnesses that were away */
    RETRY_AFTER_MAX_S = 600,
    GATHER_MS = 5,   /* for the requests that one client has sent together */
    FEW_CALLERS = 3, /* so many are never kept waiting for each other */
    SPACING_MS = 3,  /* between the starts of two rounds, for each further caller */
    SPACING_MAX_MS = 20,
    BUSY_USES = 4, /* of keys during a round, for each of its callers */
    SOON_MS = 100, /* LOOK_MS before the vault serves: they may have started at the same time */
};

struct round;

/* The way to one witness. */
struct seat {
    const struct pl_config_witness *w;
    struct round *round;
    /* Where it is called: as the configuration says, or as the next one does, in turns. */
    struct {
        char address[PL_CONFIG_URL_MAX], path[PL_CONFIG_URL_MAX];
    } place[2], *at;
    struct pl_link *link;   /* kept from one round to the next; NULL: none */
    bool open, busy, heard; /* heard: it answered something on this link */
    int64_t silent_ms;      /* its first unanswered attempt since an answer; 0: none */
    int64_t again_ms;       /* not called before */
    int64_t pause_ms;       /* after its last refusal */
    int64_t awaited_ms;  /* the same, while one of the two does not know the other's generation */
    struct team_errand errand;
    bool delivering;     /* that is on its way */
    uint8_t claimed[32]; /* the digest that its last signed question claimed */
    bool paired;         /* its generation has cosigned, so questions have MACs until one fails */
    struct pairing pairing;
    enum pl_code told; /* what the log says of it */
};

struct round {
    struct vaultd *vd;
    struct pl_crypto *c;
    struct pl_client *client;
    struct pl_tls_ctx *tls;
    struct pl_store_view view;
    struct pl_wr note; /* the head, signed by the log */
    bool public;       /* everybody sees that head, else witnesses alone */
    bool routine;      /* only requests about KV secrets wait for it */
    unsigned callers;  /* that the last round served, or that came during it */
    int gathering_ms;  /* until the next round may begin */
    int64_t rested_ms; /* see gathering_ms() */
    bool busy;         /* uses of keys far outnumbered the last round's callers */
    bool dispute_told;
    struct team_claim claim;
    struct pl_rounds of;
    struct seat seat[PL_WITNESSES_MAX];
};

static const struct pl_quorum *quorum(const struct round *r) { return &r->vd->config->quorum; }

/* ---- questions and answers ------------------------------------------------------------------- */

static unsigned number(const struct seat *s) { return (unsigned)(s - s->round->seat); }

static pl_err run_errand(struct seat *s)
{
    const bool is_roster = s->errand.kind == ERRAND_ROSTER;
    const struct pl_request q = {
        .method = pl_span_str(is_roster ? "PUT" : "POST"),
        .path = route_path(is_roster ? serve_new_roster : serve_hold_exchange),
        .body = pl_wr_span(&s->errand.body)};
    uint32_t stream;
    const pl_err e = pl_link_request(s->link, &stream, &q, PL_ROUND_MS);
    pl_wr_free(&s->errand.body);
    s->busy = s->delivering = e == PL_OK;
    return e;
}

static pl_err ask(struct seat *s)
{
    struct round *r = s->round;
    char path[PL_WITNESS_PATH + 1], query[PAIRED_QUERY_SIZE] = "", whole[3 * PL_CONFIG_URL_MAX];
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROUND_QUESTION_MAX);
    uint32_t stream;
    if (s->errand.body.n)
        return run_errand(s);
    PL_TRY(pl_rounds_ask(&r->of, number(s), path, &body));
    s->paired = s->paired && body.n && paired_ask(query, &s->pairing, pl_wr_span(&body)) == PL_OK;
    const bool claims = !s->paired && body.n && s->w->log.kind;
    PL_TRY(claims ? team_claim(r->vd, r->c, &r->claim, &r->of.head) : PL_OK);
    memcpy(s->claimed, r->claim.sha256, sizeof(s->claimed));
    const char *privacy = s->paired && !r->public ? PAIRED_PRIVATE : "";
    int n = snprintf(whole, sizeof(whole), "%s%s%s%s", s->at->path, path,
                     claims ? r->claim.query : query, privacy);
    const struct pl_own_generation *g = s->w->log.kind ? pl_generation_newest(r->vd->keys) : NULL;
    if (g)
        n += snprintf(whole + n, sizeof(whole) - (size_t)n, "%c" GENERATION_QUERY "%llu",
                      body.n ? '&' : '?', (unsigned long long)generation_tag(g->claim.key));
    const struct pl_request q = {.method = pl_span_str(body.n ? "POST" : "GET"),
                                 .path = pl_span(whole, (size_t)n),
                                 .body = pl_wr_span(&body)};
    PL_TRY(pl_link_request(s->link, &stream, &q, PL_ROUND_MS));
    s->busy = true;
    return PL_OK;
}

static int look_ms(const struct round *r)
{
    return atomic_load(&r->vd->witnesses.size) ? LOOK_MS : SOON_MS;
}

static void give_up(struct seat *s, pl_err why)
{
    if (pl_err_code(why) == PL_E_STORE_TREE)
        why = pl_store_tiles_wrong(&s->round->view);
    if (pl_err_code(why) == PL_E_STORE_BEHIND) /* the log's thread tries again in its next turn */
        heads_cut(s->round->vd, PL_CUT_BARE);
    pl_rounds_give_up(&s->round->of, number(s), why);
    /* Verifying a new generation takes a few round trips, during which requests wait. */
    const bool soon =
        pl_err_code(why) == PL_E_GENERATION_AWAITED && s->awaited_ms < look_ms(s->round);
    s->awaited_ms += soon ? GATHER_MS + s->awaited_ms / 8 : 0;
    s->again_ms = pl_clock_mono_ms() + (soon ? s->awaited_ms : look_ms(s->round));
}

/* An external witness that refuses is asked less and less often, and not before its Retry-After.
 * Vaults refuse each other briefly whenever they start together. */
static void back_off(struct seat *s, const struct pl_response *a)
{
    const uint32_t asked_s =
        a->retry_after_s < RETRY_AFTER_MAX_S ? a->retry_after_s : RETRY_AFTER_MAX_S;
    if (s->w->log.kind)
        return;
    s->pause_ms = s->pause_ms ? 2 * s->pause_ms : SOON_MS;
    s->pause_ms = s->pause_ms < LOOK_MS ? s->pause_ms : LOOK_MS;
    const int64_t at_ms = pl_clock_mono_ms() + (asked_s ? 1000 * (int64_t)asked_s : s->pause_ms);
    s->again_ms = at_ms > s->again_ms ? at_ms : s->again_ms;
}

/* Only attempts count, so a vault that has stopped asking accuses nobody of a long silence. */
static void note_contact(struct seat *s, bool answered)
{
    struct peer_contact *peer = &s->round->vd->witnesses.peer[number(s)];
    const int64_t now_ms = pl_clock_mono_ms();
    if (pl_span_zero(PL_ARR(peer->vault_id))) /* it is no vault */
        return;
    s->silent_ms = answered ? 0 : s->silent_ms ? s->silent_ms : now_ms;
    atomic_store(&peer->silent_s, answered ? 0 : (uint64_t)(now_ms - s->silent_ms) / 1000);
    atomic_store(&peer->silent, !answered);
}

static pl_err on_established(struct pl_link *l)
{
    struct seat *s = pl_link_user(l);
    s->open = true;
    s->busy = s->heard = false;
    return PL_OK;
}

/* A page that is not countersigned still says where to begin, so that rosters can be exchanged. */
static pl_err take_countersigned(struct seat *s, const struct pl_response *a)
{
    struct round *r = s->round;
    struct pl_seat *seat = &r->of.seat[number(s)];
    struct pl_span body = a->body;
    PL_REQUIRE(!pl_span_is(body, pl_code_name(PL_E_GENERATION_AWAITED)), GENERATION_AWAITED);
    if (countersigned(r->vd, r->c, &s->w->log, &body)) {
        const bool cosigns = !seat->page && a->status == 200;
        s->awaited_ms = 0;
        PL_TRY(pl_rounds_take(&r->of, number(s), a->status, body));
        s->paired = cosigns;
        return PL_OK;
    }
    PL_REQUIRE(seat->page || (a->status != 200 && body.n == a->body.n), GENERATION_AWAITED);
    PL_REQUIRE(a->status != 503 && a->status != 429, WITNESS_STARTS);
    const pl_err e = pl_rounds_take(&r->of, number(s), a->status, body);
    seat->conflict = false;
    return e;
}

/* Whatever is in the way, the signed question that follows finds it out. */
static pl_err take_paired(struct seat *s, const struct pl_response *a)
{
    struct round *r = s->round;
    struct pl_span body = a->body;
    s->paired = a->status == 200 && paired_answered(&s->pairing, &body);
    if (s->paired)
        return r->public ? pl_rounds_take(&r->of, number(s), a->status, body)
                         : pl_rounds_take_authentic(&r->of, number(s), body);
    r->of.seat[number(s)].asks = 0;
    return PL_OK;
}

static pl_err take_errand(struct seat *s, const struct pl_response *a)
{
    PL_REQUIRE(a->status < 500 && a->status != 429, WITNESS_STARTS);
    PL_REQUIRE(a->status == 200, ROSTER_FORK);
    return s->errand.kind == ERRAND_HOLDS
               ? holds_continue_exchange(&s->errand, s->round->vd, s->round->c, a->body)
               : PL_OK;
}

static pl_err take(struct seat *s, const struct pl_response *a)
{
    struct round *r = s->round;
    if (s->delivering)
        return take_errand(s, a);
    if (s->paired)
        return take_paired(s, a);
    if (s->w->log.kind && !team_is_answer(a) && pl_generation_newest(r->vd->keys))
        return take_countersigned(s, a);
    if (!s->w->log.kind || !team_is_answer(a))
        return pl_rounds_take(&r->of, number(s), a->status, a->body);
    pl_wr_free(&s->errand.body);
    return team_catch_up(&s->errand, r->vd, r->c, a->body, s->claimed);
}

/* A locked vault and an image's enrolment server answer on a vault's port, but are no witnesses. */
static pl_err explain(const struct seat *s, const struct pl_response *a, pl_err e)
{
    if (e == PL_OK || !s->w->log.kind)
        return e;
    PL_REQUIRE(!pl_api_is_problem(a->body, PL_E_VAULT_LOCKED), VAULT_LOCKED);
    PL_REQUIRE(!pl_span_is(a->body, pl_code_name(PL_E_NO_ROUTE)), VAULT_NO_EVIDENCE);
    return e;
}

static void on_response(struct pl_link *l, uint32_t stream, const struct pl_response *a, pl_err why)
{
    struct seat *s = pl_link_user(l);
    (void)stream;
    s->busy = false;
    s->heard |= a != NULL;
    note_contact(s, a != NULL);
    pl_err e = a ? explain(s, a, take(s, a)) : why;
    s->delivering = false;
    if (e != PL_OK)
        give_up(s, e);
    if (a && (e != PL_OK || a->status == 429))
        back_off(s, a);
    if (!a) /* the way there may be dead, and its end never heard of: the next time is by another */
        pl_link_close(l);
}

static void on_closed(struct pl_link *l, pl_err why)
{
    struct seat *s = pl_link_user(l);
    if (!s->heard && why != PL_OK) {
        note_contact(s, false);
        give_up(s, why);
    }
    if (!s->open && *s->place[1].address)
        s->at = s->at == s->place ? s->place + 1 : s->place;
    s->link = NULL;
    s->open = s->busy = s->heard = s->delivering = false;
}

/* What it can do now for the round: be called, or asked. */
static void go_on(struct seat *s)
{
    static const struct pl_link_events events = {on_established, on_response, on_closed};
    const struct round *r = s->round;
    const struct pl_link_config cfg = {
        .address = s->at->address, .tls = r->tls, .events = &events, .user = s};
    if (s->busy || !pl_rounds_open(&r->of, number(s)) || pl_clock_mono_ms() < s->again_ms)
        return;
    pl_err e = s->open ? ask(s) : s->link ? PL_OK : pl_link_open(r->client, &s->link, &cfg);
    if (e != PL_OK)
        give_up(s, e);
}

/* ---- a round --------------------------------------------------------------------------------- */

/* The next head: one for everybody when it is time, whatever happened. In between, one with all
 * that somebody waits for, of which only witnesses see that it was made. */
static pl_err next_head(struct round *r, bool *out_made)
{
    struct vaultd *vd = r->vd;
    /* This comes before `wanted` is read, so that no urgent request is left without the flag. */
    const bool urgent = atomic_exchange(&vd->witnesses.urgent, false);
    const uint64_t size = r->view.head.size, wanted = atomic_load(&vd->witnesses.wanted);
    const bool public = pl_store_state(vd->store) == PL_STORE_RUNNING && heads_due(vd);
    *out_made = public || wanted > size;
    if (!*out_made)
        return PL_OK;
    r->callers = atomic_exchange(&vd->witnesses.waiting, 0);
    vd->witnesses.uses = 0;
    heads_cut(vd, public ? PL_CUT_PUBLIC : PL_CUT_BARE);
    PL_TRY(pl_store_wait_shown(vd->store, wanted > size ? wanted : size + 1));
    PL_TRY(pl_store_view(vd->store, &r->view, r->c));
    r->public = public;
    r->routine = !public && !urgent;
    return PL_OK;
}

/* A round costs every vault signatures and a durable write, however few requests it serves. With
 * nearby witnesses, a steady stream of requests would spend whole cores on rounds. So a round waits
 * a little for as many callers as the last one had, which brings them into step.
 *
 * On a slow or busy machine, the last round has used up that time. A routine round therefore also
 * rests for half as long as the last one took. A KV write needs two rounds and several round trips,
 * so that adds at most a tenth to its latency. */
static int gathering_ms(const struct round *r, int64_t now_ms)
{
    struct witnesses *ws = &r->vd->witnesses;
    const int64_t spacing_ms = ((int64_t)r->callers - FEW_CALLERS) * SPACING_MS;
    int64_t until_ms = r->of.began_ms + (spacing_ms < SPACING_MAX_MS ? spacing_ms : SPACING_MAX_MS);
    unsigned enough = r->callers;
    if (!ws->urgent && (r->busy || r->callers > FEW_CALLERS) && r->rested_ms > until_ms) {
        until_ms = r->rested_ms;
        enough = r->busy ? UINT_MAX : enough;
    }
    /* This comes before `waiting` is read, so that no call is missed. */
    ws->enough = r->of.under_way ? UINT_MAX : until_ms > now_ms ? enough : 0;
    if (r->of.under_way)
        return 0;
    if (ws->waiting < ws->enough)
        return (int)(until_ms - now_ms);
    ws->enough = 0;
    return 0;
}

static void plan_rest(struct round *r, int64_t now_ms)
{
    const int64_t half_ms = (now_ms - r->of.began_ms) / 2;
    r->rested_ms = now_ms + (half_ms < SPACING_MAX_MS ? half_ms : SPACING_MAX_MS);
    r->busy = r->vd->witnesses.uses > BUSY_USES * r->callers;
}

/* Once the last one has its quorum or had its time. One for everybody is asked for until it has. */
static pl_err begin(struct round *r)
{
    const int64_t now_ms = pl_clock_mono_ms();
    bool made = false;
    r->gathering_ms = gathering_ms(r, now_ms);
    if (!pl_rounds_due(&r->of, now_ms) || r->gathering_ms)
        return PL_OK;
    if (!r->of.under_way || !r->public)
        PL_TRY(next_head(r, &made));
    if (!made && !r->of.under_way)
        return PL_OK;
    r->note.n = 0;
    atomic_store(&r->vd->witnesses.shown, r->view.head.size); /* before anybody sees it */
    PL_TRY(heads_sign(r->vd, &r->note, &r->view.head));
    pl_rounds_begin(&r->of, &r->view.head, pl_wr_span(&r->note), pl_store_tiles(&r->view), now_ms);
    pl_rounds_remember(&r->of, &r->view.f, r->routine);
    return PL_OK;
}

/* To everybody; later lines are added. */
static void show(struct round *r)
{
    struct pl_wr note PL_CLEANUP(pl_wr_free) = pl_wr_heap(HEAD_NOTE_BYTES);
    if (!r->public)
        return;
    pl_wr_bytes(&note, pl_wr_span(&r->note));
    for (unsigned i = 0; i < quorum(r)->n; i++)
        if (r->of.by[i].valid)
            pl_note_put(&note, r->of.seat[i].key, &r->of.by[i]);
    heads_show(r->vd, r->view.head.size, pl_wr_span(&note));
}

static void settle(struct round *r)
{
    struct witnesses *ws = &r->vd->witnesses;
    const bool news = pl_rounds_settle(&r->of);
    atomic_store(&ws->know, r->of.know);
    if (!news)
        return;
    atomic_store(&ws->cosigned_ms, pl_clock_mono_ms());
    atomic_store(&ws->asked_ms, r->of.shown_ms);
    show(r);
    if (atomic_load(&ws->size) == r->of.cosigned)
        return;
    plan_rest(r, pl_clock_mono_ms());
    r->callers += ws->waiting;
    /* In this order: who reads the earliest has a latest, and who reads the size has both. */
    atomic_store(&ws->latest_s, r->of.time.latest_s);
    atomic_store(&ws->earliest_s, r->of.time.earliest_s);
    bool first = atomic_exchange(&ws->size, r->of.cosigned) == 0;
    vaultd_wake_workers(r->vd);
    if (first)
        vaultd_wake_main(r->vd);
}

static const char *text_of(enum pl_code code)
{
    if (code == PL_E_VAULT_NO_EVIDENCE)
        return "no vault runs there yet; the machine waits for `pleiad image enrol`";
    return code == PL_E_OK ? "it cosigns" : pl_code_text(code);
}

/* Once for each change: a witness that is away for days is no news every second. */
static void tell(struct round *r)
{
    for (unsigned i = 0; i < quorum(r)->n; i++) {
        struct seat *s = &r->seat[i];
        const bool cosigned = r->of.by[i].valid;
        enum pl_code code = cosigned ? PL_E_OK : pl_err_code(r->of.seat[i].err);
        if (code == s->told || (code == PL_E_OK && !cosigned))
            continue;
        s->told = code;
        pl_event(code == PL_E_OK ? PL_LOG_INFO : PL_LOG_WARN, "witness", "url", s->at->address,
                 "code", pl_code_name(code), "text", text_of(code), NULL);
    }
}

static unsigned count_failing(const struct round *r)
{
    unsigned n = 0;
    for (unsigned i = 0; i < quorum(r)->n; i++)
        n += r->seat[i].told != PL_E_OK;
    return n;
}

static bool is_tree_behind(const struct round *r)
{
    bool behind = false;
    for (unsigned i = 0; i < quorum(r)->n; i++)
        behind |= r->seat[i].told == PL_E_STORE_BEHIND;
    return behind;
}

/* ---- the thread ------------------------------------------------------------------------------ */

/* A start will find the same. Another history that is longer than what was on the disk is the newer
 * copy's; blank leaves may hide that this one is the shorter. */
static void tell_lost(const struct round *r)
{
    char what[96];
    const struct witnesses *ws = &r->vd->witnesses;
    uint64_t disk = atomic_load(&ws->size) ? pl_store_durable(r->vd->store) : ws->disk;
    const bool proved = pl_rounds_lost(&r->of);
    snprintf(what, sizeof(what), "witnesses saw size %llu%s, disk has %llu",
             (unsigned long long)r->of.seen, proved ? "" : " (unsigned)", (unsigned long long)disk);
    pl_event_error("rolled-back", what,
                   r->of.seen > disk ? PL_FAIL(LOG_ROLLED_BACK) : r->of.conflict);
}

/* Reports an unsigned claim of a rollback once. The vault keeps waiting, since it may be forged. */
static void tell_disputed(struct round *r)
{
    if (r->dispute_told || !pl_rounds_disputed(&r->of))
        return;
    r->dispute_told = true;
    tell_lost(r);
    pl_notify("STATUS=Waiting for witnesses, which report a rollback without proof");
}

/* Also wakes for each witness whose pause had not ended at `asked_ms`. */
static void wait_for_news(struct round *r, int64_t asked_ms)
{
    struct pollfd fds[1 + PL_WITNESSES_MAX] = {{.fd = r->vd->witnesses.fd, .events = POLLIN}};
    const int due = r->gathering_ms ? r->gathering_ms : heads_due_ms(r->vd);
    int wait_ms, look = look_ms(r) < due ? look_ms(r) : due;
    uint64_t n;
    for (const struct seat *s = r->seat; s < r->seat + quorum(r)->n; s++) {
        const int64_t left_ms = s->again_ms - pl_clock_mono_ms();
        if (s->again_ms > asked_ms && left_ms < look)
            look = left_ms > 0 ? (int)left_ms : 0;
    }
    size_t links = pl_client_poll(r->client, fds + 1, PL_WITNESSES_MAX, &wait_ms);
    if (poll(fds, 1 + links, wait_ms < 0 || wait_ms > look ? look : wait_ms) <= 0)
        return;
    pl_client_polled(r->client, fds + 1, links);
    if (fds[0].revents && read(fds[0].fd, &n, sizeof(n)) > 0)
        atomic_store(&r->vd->witnesses.called, false);
}

static void *run(void *arg)
{
    struct round *r = arg;
    struct witnesses *ws = &r->vd->witnesses;
    enum pl_code told = PL_E_OK;
    while (!atomic_load(&ws->ending) && !pl_rounds_lost(&r->of) && !pl_rounds_spoiled(&r->of)) {
        pl_err e = begin(r);
        if (e != PL_OK && pl_err_code(e) != told)
            pl_event_error("witnesses", NULL, e);
        told = pl_err_code(e);
        const int64_t asked_ms = pl_clock_mono_ms();
        for (unsigned i = 0; told == PL_E_OK && i < quorum(r)->n; i++)
            go_on(&r->seat[i]);
        wait_for_news(r, asked_ms);
        pl_client_step(r->client);
        settle(r);
        atomic_store(&ws->away, pl_rounds_late(&r->of, pl_clock_mono_ms(), ANSWER_MS));
        tell(r);
        tell_disputed(r);
        atomic_store(&ws->failing, count_failing(r));
        atomic_store(&ws->tree_behind, told == PL_E_STORE_BEHIND || is_tree_behind(r));
    }
    const bool is_lost = pl_rounds_lost(&r->of), is_spoiled = pl_rounds_spoiled(&r->of);
    if (is_lost)
        tell_lost(r);
    else if (is_spoiled)
        pl_event_error("tree-spoiled", "tree.*", PL_FAIL(STORE_TREE));
    atomic_store(&ws->lost, is_lost);
    atomic_store(&ws->over, is_lost || is_spoiled);
    vaultd_wake_main(r->vd);
    return NULL;
}

/* ---- start, end ------------------------------------------------------------------------------ */

static void set_place(struct seat *s, unsigned i, const struct pl_config_witness *w)
{
    snprintf(s->place[i].address, sizeof(s->place[i].address), "%.*s%s", (int)w->at.n,
             (const char *)w->at.p, pl_endpoint_ok(w->at) ? "" : ":443");
    memcpy(s->place[i].path, w->path.p, w->path.n);
}

/* An address is only a hint: whoever has moved is found where the next configuration says, too. */
static void set_places(struct seat *s, const struct pl_config *next)
{
    s->at = s->place;
    set_place(s, 0, s->w);
    for (unsigned i = 0; next && i < next->witnesses; i++)
        if (memcmp(next->witness[i].key.pub, s->w->key.pub, sizeof(s->w->key.pub)) == 0)
            set_place(s, 1, &next->witness[i]);
}

/* All of the list but this vault itself. */
static void seats(struct round *r)
{
    const struct pl_config *cfg = r->vd->config;
    const struct pl_config_witness *own = pl_config_vault(cfg, pl_span_str(r->vd->heads.origin));
    struct seat *s = r->seat;
    for (const struct pl_config_witness *w = cfg->witness; w < cfg->witness + cfg->witnesses; w++) {
        if (w == own)
            continue;
        *s = (struct seat){.w = w, .round = r, .told = PL_E_BUG};
        s->pairing = (struct pairing){.vd = r->vd, .c = r->c, .peer = &w->log};
        r->of.seat[number(s)].key = &w->key;
        r->of.seat[number(s)].external = !w->log.kind;
        set_places(s, r->vd->next);
        uint8_t id[32];
        if (w->log.kind && vault_of_log(id, &w->log))
            memcpy(r->vd->witnesses.peer[number(s)].vault_id, id, sizeof(id));
        s++;
    }
}

static pl_err sign_earlier(void *arg, struct pl_wr *out, const struct pl_head *head)
{
    return heads_sign(arg, out, head);
}

static pl_err prepare(struct round *r)
{
    /* Cosignatures authenticate the witnesses. A vault could not validate a certificate anyway:
     * it does not know the time until they have answered. */
    const struct pl_tls_config cfg = {.insecure_any_server = true};
    r->note = pl_wr_heap(HEAD_NOTE_BYTES);
    PL_TRY(pl_crypto_new(&r->c));
    PL_TRY(paired_start(r->vd));
    seats(r);
    r->of.c = r->c;
    r->of.sign = sign_earlier;
    r->of.arg = r->vd;
    r->of.quorum = quorum(r);
    r->of.log = &r->vd->heads.key;
    PL_TRY(pl_client_new(&r->client, r->c));
    return pl_tls_ctx_new(&r->tls, r->c, &cfg);
}

pl_err witnesses_start(struct vaultd *vd)
{
    struct witnesses *ws = &vd->witnesses;
    char text[96], key[LOG_KEY_TEXT];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    if (!vd->config || vd->config->quorum.n == 0)
        return PL_OK;
    ws->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    ws->round = calloc(1, sizeof(*ws->round));
    PL_REQUIRE(ws->round && ws->fd >= 0, DAEMON_START);
    ws->round->vd = vd;
    PL_TRY(prepare(ws->round));
    heads_key(vd, key);
    pl_quorum_say(&w, &vd->config->quorum);
    text[w.n] = 0;
    pl_event(PL_LOG_INFO, "waiting-for-witnesses", "quorum", text, "log_key", key, NULL);
    ws->running = true; /* before the thread, which reads it */
    if (pthread_create(&ws->thread, NULL, run, ws->round) != 0)
        ws->running = false;
    PL_REQUIRE(ws->running, DAEMON_START);
    return PL_OK;
}

static void call(struct witnesses *ws)
{
    const uint64_t one = 1;
    if (!atomic_exchange(&ws->called, true) && write(ws->fd, &one, sizeof(one)) < 0)
        pl_event(PL_LOG_WARN, "wake", NULL);
}

uint64_t witnesses_cosigned(const struct vaultd *vd)
{
    return vd->witnesses.running ? atomic_load(&vd->witnesses.size) : UINT64_MAX;
}

bool witnesses_know(const struct vaultd *vd)
{
    return !vd->witnesses.running || atomic_load(&vd->witnesses.know);
}

static void want(struct witnesses *ws, uint64_t size, bool urgent)
{
    uint_fast64_t wanted = atomic_load(&ws->wanted);
    if (!ws->running || size <= atomic_load(&ws->size))
        return;
    while (wanted < size && !atomic_compare_exchange_weak(&ws->wanted, &wanted, size))
        ;
    const bool hurries = urgent && !atomic_exchange(&ws->urgent, true);
    if (++ws->waiting >= ws->enough || hurries)
        call(ws);
}

void witnesses_want(struct vaultd *vd, uint64_t size) { want(&vd->witnesses, size, true); }

void witnesses_want_for_secret(struct vaultd *vd, uint64_t size)
{
    want(&vd->witnesses, size, false);
}

void witnesses_gather(struct worker *w, uint64_t size, bool more_follow)
{
    if (!more_follow) {
        witnesses_want(w->vd, size);
        return;
    }
    if (w->gathered)
        w->vd->witnesses.waiting++;
    else
        w->gathered_ms = (uint64_t)pl_clock_mono_ms() + GATHER_MS;
    w->gathered = size > w->gathered ? size : w->gathered;
    pl_worker_timer(w->w, w->gathered_ms);
}

void witnesses_want_gathered(struct worker *w, uint64_t now_ms)
{
    if (w->gathered && now_ms < w->gathered_ms) {
        pl_worker_timer(w->w, w->gathered_ms);
        return;
    }
    witnesses_want(w->vd, w->gathered);
    w->gathered = 0;
}

bool witnesses_away(const struct vaultd *vd) { return atomic_load(&vd->witnesses.away); }

struct pl_known vaultd_known(const struct vaultd *vd)
{
    const struct witnesses *ws = &vd->witnesses;
    struct pl_known k = {.cosigned = witnesses_cosigned(vd), .away = witnesses_away(vd)};
    k.time.earliest_s = atomic_load(&ws->earliest_s);
    k.time.latest_s = atomic_load(&ws->latest_s);
    k.shown = atomic_load(&ws->shown);
    k.roster = atomic_load(&vd->roster_serial);
    k.holds = atomic_load(&vd->holds_mark);
    k.durable = pl_store_durable(vd->store);
    if (ws->running && pl_tee_self(vd->tee)->trusted_timer)
        k.alone_ms = pl_clock_mono_ms() - atomic_load(&ws->asked_ms);
    return k;
}

void witnesses_stop(struct vaultd *vd)
{
    struct witnesses *ws = &vd->witnesses;
    struct round *r = ws->round;
    if (ws->running) {
        atomic_store(&ws->ending, true);
        atomic_store(&ws->called, false);
        call(ws);
        pthread_join(ws->thread, NULL);
    }
    if (!r)
        return;
    pl_client_free(r->client);
    pl_tls_ctx_free(r->tls);
    pl_crypto_free(r->c);
    pl_wr_free(&r->note);
    for (unsigned i = 0; i < PL_WITNESSES_MAX; i++)
        pl_wr_free(&r->seat[i].errand.body);
    free(r);
    ws->round = NULL;
    if (ws->fd >= 0)
        close(ws->fd);
}
