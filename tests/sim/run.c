#include "fleet.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_MS = 2000 }; /* so long an answer may wait */

static unsigned member_of(const struct fleet_run *r, unsigned seat)
{
    return seat < r->vault ? seat : seat + 1;
}

/* ---- the log ---- */

static pl_err log_room(void *ctx, size_t entries, size_t body_bytes)
{
    const struct fleet_run *r = ctx;
    PL_REQUIRE(pl_frame_fits(&r->frame, entries, body_bytes), LOG_FULL);
    return PL_OK;
}

static uint64_t log_append(void *ctx, enum pl_entry_kind kind, struct pl_span body)
{
    return pl_frame_add(&((struct fleet_run *)ctx)->frame, kind, body);
}

static struct pl_log log_of(struct fleet_run *r)
{
    return (struct pl_log){log_room, log_append, r, NULL};
}

static struct sim_log opener(const struct fleet *f, const struct fleet_run *r)
{
    const struct fleet_member *m = &f->who->member[r->vault];
    return (struct sim_log){f->who->w.c, m->root, m->self.vault_id};
}

static void hash_entries(const struct fleet *f, const struct fleet_run *r, struct pl_hash *out)
{
    struct pl_frame_reader reader = pl_frame_entries(&r->frame);
    struct pl_entry entry;
    uint8_t salt[32], commitment[32];
    while (pl_frame_next(&reader, &entry)) {
        CHECK_OK(pl_entry_salt(f->who->w.c, salt, &r->epoch, entry.index));
        CHECK_OK(pl_entry_commitment(f->who->w.c, commitment, salt, &entry));
        CHECK_OK(pl_leaf_hash(f->who->w.c, out++, PL_ARR(commitment)));
    }
}

void run_write(struct fleet *f, struct fleet_run *r)
{
    const struct sim_log log = opener(f, r);
    if (r->writing || r->frame.count == 0)
        return;
    PL_ASSERT(r->disk.n < FLEET_FRAMES && r->frame.index + r->frame.count <= FLEET_ENTRIES);
    struct fleet_frame *x = malloc(sizeof(*x) + r->frame.count * sizeof(*x->leaf));
    hash_entries(f, r, x->leaf);
    FLEET_CHECK(f, frames_seal(&x->sealed, &log, &r->epoch, &r->frame));
    x->made_before = f->made;
    f->made = r->writing = x;
}

static void grow(struct fleet *f, struct fleet_run *r, const struct fleet_frame *x)
{
    for (uint32_t i = 0; i < x->sealed.count; i++)
        FLEET_CHECK(f, grown_tree_add(&r->tree, &x->leaf[i]));
}

void run_written(struct fleet *f, struct fleet_run *r)
{
    if (!r->writing)
        return;
    r->disk.frame[r->disk.n++] = r->writing;
    grow(f, r, r->writing);
    r->writing = NULL;
    run_release(f, r);
}

/* ---- a life ---- */

static void seats(struct fleet *f, struct fleet_run *r)
{
    r->note = pl_wr_heap(4096);
    r->rounds = (struct pl_rounds){.c = f->who->w.c,
                                   .quorum = &f->who->config->quorum,
                                   .log = &f->who->member[r->vault].log,
                                   .conflict = PL_OK};
    for (unsigned i = 0; i < f->who->config->quorum.n; i++)
        r->rounds.seat[i].key = &f->who->member[member_of(r, i)].witness;
}

/* The state and the tree from the disk; then its next epoch. */
static void replay(struct fleet *f, struct fleet_run *r)
{
    const struct sim_log log = opener(f, r);
    struct sim_reader at = {0};
    uint8_t seed[16], salt[32];
    fleet_chance(f, seed, sizeof(seed));
    fleet_chance(f, salt, sizeof(salt));
    CHECK_OK(pl_vault_new(&r->state, &f->who->member[r->vault].self, seed));
    CHECK(grown_tree_empty(&r->tree, f->who->w.c, FLEET_ENTRIES));
    for (size_t i = 0; i < r->disk.n; i++) {
        FLEET_CHECK(f, frames_replay(&at, &log, &r->disk.frame[i]->sealed, r->state, 0));
        grow(f, r, r->disk.frame[i]);
    }
    CHECK(frames_epoch(&r->epoch, &log, &at.end, salt));
    pl_frame_begin(&r->frame, malloc(FLEET_FRAME_BYTES), FLEET_FRAME_BYTES, at.end.index);
}

void run_start(struct fleet *f, struct fleet_run *r)
{
    const struct pl_log log = log_of(r);
    struct pl_boot boot = {.now = PL_TIME_UNKNOWN};
    struct fleet_run was = *r;
    *r = (struct fleet_run){.disk = was.disk,
                            .vault = was.vault,
                            .copy = was.copy,
                            .clock_ms = was.clock_ms,
                            .still_ms = was.still_ms,
                            .number = ++f->runs,
                            .told = f->judge.tolds};
    seats(f, r);
    replay(f, r);
    fleet_chance(f, boot.random, sizeof(boot.random));
    FLEET_CHECK(f, pl_vault_adopt(r->state, f->who->w.c, &log, f->who->config, boot.now) == PL_OK);
    FLEET_CHECK(f, pl_vault_boot(r->state, &log, &boot) == PL_OK);
    r->first = r->wanted = r->frame.index + r->frame.count;
    f->starts++;
}

void run_stop(struct fleet *f, struct fleet_run *r)
{
    if (r->writing && sim_below(&f->random, 2))
        r->disk.frame[r->disk.n++] = r->writing; /* it was whole, though nobody was told */
    for (size_t i = 0; i < FLEET_PARKED; i++)
        pl_wr_free(&r->parked[i].body);
    memset(r->parked, 0, sizeof(r->parked));
    pl_vault_free(r->state);
    grown_tree_free(&r->tree);
    pl_wr_free(&r->note);
    free(r->frame.p);
    r->writing = NULL;
    r->number = 0;
    r->open = false;
}

/* ---- its witnesses: as daemons/vaultd/witness.c ---- */

static struct pl_known known(const struct fleet *f, const struct fleet_run *r)
{
    return (struct pl_known){.durable = r->tree.frontier.size,
                             .cosigned = r->rounds.cosigned,
                             .shown = r->shown,
                             .time = r->rounds.time,
                             .away =
                                 pl_rounds_late(&r->rounds, fleet_mono_ms(f, r->vault), ANSWER_MS)};
}

/* Somebody waits for more than there is: the log's thread makes a leaf. */
static void grow_for_them(struct fleet_run *r)
{
    uint8_t body[PL_BLANK_BODY_BYTES];
    const uint64_t next = r->frame.index + r->frame.count;
    if (r->writing || r->frame.count || r->wanted <= next)
        return;
    pl_blank_write(body, next + 1);
    (void)pl_frame_add(&r->frame, PL_ENTRY_BLANK, PL_ARR(body));
}

static void next_head(struct fleet *f, struct fleet_run *r)
{
    const struct fleet_member *m = &f->who->member[r->vault];
    const uint64_t size = r->tree.frontier.size;
    const bool again = r->rounds.under_way;
    if (!pl_rounds_due(&r->rounds, fleet_mono_ms(f, r->vault)) ||
        (!again && size == r->rounds.head.size) ||
        (!again && r->wanted <= r->rounds.head.size && sim_below(&f->random, 64)))
        return;
    struct pl_head head = {.size = size};
    r->note.n = 0;
    r->shown = size;
    FLEET_CHECK(f, pl_frontier_root(f->who->w.c, &head.root, &r->tree.frontier) == PL_OK);
    FLEET_CHECK(f,
                pl_checkpoint_sign(&r->note, &head, &m->log, m->keys.use[PL_USE_LOG].raw) == PL_OK);
    judge_signed(f, r, &head);
    pl_rounds_begin(&r->rounds, &head, pl_wr_span(&r->note), r->tree.tiles,
                    fleet_mono_ms(f, r->vault));
}

static void give_up(const struct fleet *f, struct fleet_run *r, unsigned seat, pl_err why)
{
    pl_rounds_give_up(&r->rounds, seat, why);
    r->again_ms[seat] = fleet_mono_ms(f, r->vault) + (r->open ? 1000 : 100);
}

static void ask(struct fleet *f, struct fleet_run *r, unsigned seat)
{
    struct fleet_mail q = {.run = r->number,
                           .vault = r->vault,
                           .copy = r->copy,
                           .member = member_of(r, seat),
                           .seat = seat};
    q.body = pl_wr_heap(PL_ROUND_QUESTION_MAX);
    pl_err e = pl_rounds_ask(&r->rounds, seat, q.path, &q.body);
    r->asked_ms[seat] = e == PL_OK && net_send(f, &q) ? fleet_mono_ms(f, r->vault) : 0;
    if (r->asked_ms[seat])
        return;
    pl_wr_free(&q.body);
    give_up(f, r, seat, e == PL_OK ? PL_FAIL(WITNESS_ANSWER) : e);
}

void run_answered(struct fleet *f, struct fleet_run *r, const struct fleet_mail *a)
{
    if (!r->asked_ms[a->seat])
        return;
    r->asked_ms[a->seat] = 0;
    pl_err e = a->status ? pl_rounds_take(&r->rounds, a->seat, a->status, pl_wr_span(&a->body))
                         : PL_FAIL(WITNESS_ANSWER);
    if (e != PL_OK)
        give_up(f, r, a->seat, e);
    if (pl_rounds_settle(&r->rounds) && !r->open) {
        judge_opens(f, r);
        r->open = true;
        f->older = f->older == r ? NULL : f->older;
    }
    if (pl_rounds_lost(&r->rounds)) {
        judge_lost(f, r);
        run_stop(f, r);
        r->lost = true;
        return;
    }
    run_release(f, r);
}

void run_rounds(struct fleet *f, struct fleet_run *r)
{
    if (r->tree.frontier.size < r->first)
        return;
    const int64_t now_ms = fleet_mono_ms(f, r->vault);
    grow_for_them(r);
    next_head(f, r);
    for (unsigned i = 0; i < f->who->config->quorum.n; i++) {
        const bool free = now_ms > r->asked_ms[i] + PL_ROUND_MS && now_ms >= r->again_ms[i];
        if (free && r->rounds.under_way && pl_rounds_open(&r->rounds, i))
            ask(f, r, i);
    }
}

/* ---- as a witness itself: as daemons/vaultd/cosign.c ---- */

/* A free place, with the time filled in; NULL: none. */
static struct fleet_parked *place(const struct fleet *f, struct fleet_run *r)
{
    struct fleet_parked *p = r->parked;
    while (p < r->parked + FLEET_PARKED && p->used)
        p++;
    if (p == r->parked + FLEET_PARKED)
        return NULL;
    *p = (struct fleet_parked){.used = true,
                               .asked_ms = f->now_ms,
                               .due_ms = fleet_mono_ms(f, r->vault) + ANSWER_MS,
                               .body = pl_wr_heap(1 << 17)};
    return p;
}

static void leave(struct fleet_parked *p)
{
    pl_wr_free(&p->body);
    *p = (struct fleet_parked){.used = false};
}

static void want(struct fleet_run *r, uint64_t size)
{
    r->wanted = size > r->wanted ? size : r->wanted;
}

static pl_err cosign(struct fleet *f, struct fleet_run *r, struct fleet_parked *p,
                     struct pl_span body)
{
    const struct fleet_member *m = &f->who->member[r->vault];
    const struct pl_log log = log_of(r);
    const struct pl_cosigner by = {.key = &m->witness,
                                   .seed = m->keys.use[PL_USE_WITNESS].raw,
                                   .knows = r->rounds.know,
                                   .now_s = (r->still_ms ? r->still_ms : f->now_ms + r->clock_ms) /
                                            1000};
    struct pl_cosign x;
    PL_TRY(pl_cosign_read(&x, f->who->w.c, f->who->config, by.key, body));
    pl_vault_page(r->state, x.id, &x.before, &p->on.size);
    p->seen = x.r.checkpoint.head;
    pl_err e = pl_cosign_judge(&x, f->who->w.c, &by, &p->body);
    if (e == PL_OK && x.after.n)
        e = pl_vault_cosign(r->state, &log, x.id, pl_wr_span(&x.before), pl_wr_span(&x.after),
                            &p->on.size);
    if (e != PL_OK && pl_err_code(e) != PL_E_WITNESS_STARTS) {
        p->body.n = 0;
        (void)pl_witness_refuse(&p->body, e, x.log.head.size);
    }
    return e;
}

static pl_err show_page(struct fleet_run *r, struct fleet_parked *p, const char *path)
{
    uint8_t id[PL_SHA256_BYTES];
    PL_TRY(pl_witness_path_read(id, pl_span_str(path)));
    pl_vault_page(r->state, id, &p->body, &p->on.size);
    PL_REQUIRE(p->body.n, WITNESS_ORIGIN);
    return PL_OK;
}

bool run_cosign(struct fleet *f, struct fleet_run *r, const struct fleet_mail *q)
{
    struct fleet_parked *p = r->tree.frontier.size < r->first ? NULL : place(f, r);
    if (!p)
        return false;
    p->witness = true;
    p->of = *q;
    pl_err e = q->body.n ? cosign(f, r, p, pl_wr_span(&q->body)) : show_page(r, p, q->path);
    p->status = e == PL_OK ? 200 : pl_code_http(pl_err_code(e));
    run_release(f, r);
    return true;
}

/* ---- requests: as daemons/vaultd/serve.c ---- */

static struct pl_call call_of(struct fleet *f, const struct fleet_key *k, enum fleet_kind kind,
                              struct pl_peer *out_peer)
{
    static const struct {
        const char *method, *tail;
    } row[] = {[FLEET_CREATE] = {"POST", ""},        [FLEET_ACTIVATE] = {"POST", "/activate"},
               [FLEET_EXPORT] = {"POST", "/export"}, [FLEET_LOOK] = {"GET", ""},
               [FLEET_FREEZE] = {"POST", "/freeze"}, [FLEET_THAW] = {"POST", "/unfreeze"}};
    struct world *w = &f->who->w;
    struct pl_call call = {.op = PL_OP_NONE};
    char path[128];
    snprintf(path, sizeof(path), "%s%s", *k->path ? k->path : "/v1/keys", row[kind].tail);
    CHECK_OK(pl_call_route(&call, pl_span_str(row[kind].method), pl_span_str(path)));
    *out_peer = kind == FLEET_EXPORT ? world_peer(w, &w->app, &w->app_claims)
                                     : world_peer(w, &w->owner, NULL);
    w->rules = k->rules;
    if (kind == FLEET_CREATE)
        call.body = pl_span_str(world_create_body(w, k->fill, 34, NULL));
    return call;
}

static struct pl_env env_of(struct fleet *f, const struct fleet_run *r, const struct pl_known *k)
{
    const struct fleet_member *m = &f->who->member[r->vault];
    struct pl_env env = {.crypto = f->who->w.c,
                         .keys = &m->keys,
                         .self = &m->self,
                         .secrets = &f->who->w.secrets,
                         .now = pl_known_now(k->time),
                         .settled = pl_known_settled(k)};
    fleet_chance(f, env.entropy, sizeof(env.entropy));
    return env;
}

/* Between begin and end. */
static pl_err decide(struct fleet_run *r, struct pl_turn *t, struct fleet_parked *p,
                     const struct pl_env *env, const struct pl_known *k)
{
    const struct pl_log log = log_of(r);
    pl_err e = pl_turn_prepare(t, env);
    if (e == PL_OK && !p->held && pl_wait_timed(t))
        return PL_FAIL(TIME_UNKNOWN);
    if (e != PL_OK) {
        pl_turn_refused(r->state, t, &log, e, &p->on.size);
        return e;
    }
    PL_TRY(pl_turn_commit(r->state, t, &log, &p->on.size));
    e = pl_wait_show(&p->on, &r->looks, t, k);
    if (e == PL_OK)
        e = pl_turn_finish(t, env, &p->body, &p->status);
    if (e != PL_OK)
        PL_TRY(pl_turn_failed(t, &log, e, &p->on.size));
    return e;
}

/* proved: when it came, after a round; else NULL. */
static pl_err carry_out(struct fleet *f, struct fleet_run *r, struct fleet_parked *p,
                        const struct pl_interval *proved)
{
    const struct pl_known k = known(f, r);
    struct pl_env env = env_of(f, r, &k);
    struct pl_turn *t = f->who->w.turn;
    struct pl_peer peer;
    const struct pl_call call = call_of(f, &f->key[p->key], p->kind, &peer);
    PL_TRY(pl_wait_begin(&p->on, call.op, k.away));
    env.unwitnessed = p->on.pending;
    env.now = proved ? *proved : env.now;
    pl_turn_begin(r->state, t, &call, &peer);
    pl_err e = decide(r, t, p, &env, &k);
    pl_turn_end(r->state, t);
    p->on.now.latest_s = proved ? INT64_MAX : env.now.latest_s;
    if (pl_err_code(e) == PL_E_TIME_UNKNOWN) {
        p->on = pl_wait_hold(&k);
        p->held = true;
        e = PL_OK;
    }
    if (p->on.witnessed)
        want(r, p->on.size);
    return e;
}

void run_request(struct fleet *f, struct fleet_run *r, enum fleet_kind kind, size_t key)
{
    struct fleet_parked *p = r->open ? place(f, r) : NULL;
    if (!p)
        return;
    p->kind = kind;
    p->key = key;
    if (carry_out(f, r, p, NULL) != PL_OK)
        leave(p);
    run_release(f, r);
}

/* ---- answers ---- */

static void send(struct fleet *f, const struct fleet_run *r, struct fleet_parked *p)
{
    struct fleet_mail a = p->of;
    if (!p->witness) {
        judge_told(f, r, p);
        return;
    }
    if (p->status == 200 && p->seen.size)
        judge_cosigned(f, a.vault, r->vault, &p->seen);
    a.status = p->status;
    a.body = p->body;
    if (net_send(f, &a))
        p->body = (struct pl_wr){0};
}

static void look_after(struct fleet *f, struct fleet_run *r, struct fleet_parked *p)
{
    const struct pl_known k = known(f, r);
    struct pl_interval now;
    if (fleet_mono_ms(f, r->vault) > p->due_ms) {
        leave(p);
    } else if (p->held) {
        if (!pl_wait_proved(&p->on, &k, &now))
            return;
        pl_err e = carry_out(f, r, p, &now);
        p->held = false;
        if (e != PL_OK)
            leave(p);
    } else {
        const enum pl_leaves is = pl_wait_over(&p->on, &k);
        if (is == PL_LEAVES)
            send(f, r, p);
        if (is != PL_STAYS)
            leave(p);
    }
}

void run_release(struct fleet *f, struct fleet_run *r)
{
    for (size_t i = 0; i < FLEET_PARKED; i++)
        if (r->parked[i].used)
            look_after(f, r, &r->parked[i]);
}
