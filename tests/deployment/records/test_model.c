/* Seeded histories of the register. Desks read, write, remove and fill at the same time, and crash.
 * Messages are lost, repeated and late, vaults restart, and rosters change them.
 *
 * Each write names the one that it replaces. Whatever is acknowledged, or read as the newest, must
 * descend from the last write that was acknowledged before, and all such writes form one line.
 *
 * Histories of guarded records must be linearizable, with each edit taking effect at most once. */
#include "client/records/guarded/internal.h"
#include "deployment/records/abuse.h"
#include "deployment/records/linearizable.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    NAMES = 2,
    DESKS = 3,
    WRITES = 4096,
    LATE = 16,
    STEPS = 60,
    HISTORIES = 8,
    MOST_TO_DROP = 40
};
enum changes { REPAIRED, UNREPAIRED, ANY_CHANGE };
/* In the last two, a member abuses copying, or older clients keep writing plain values. */
enum kind { PLAIN, GUARDED, ABUSED, CONVERTED };
enum { HOARD = 3 };

static struct write {
    unsigned name, parent; /* 0: the name had no value */
    bool removes;
} written[WRITES];

static struct history {
    uint64_t dice;
    enum changes changes;
    enum kind kind;
    struct operation operation[NAMES][OPERATIONS];
    unsigned operations[NAMES], clock;
    struct pl_value hoard[HOARD]; /* what the abusive member has seen */
    unsigned writes, last[NAMES], depth, fresh;
    bool calm, wrong, repaired;
    struct desk {
        struct pl_register reg;
        struct pl_cell cell[NAMES];
        struct pl_sweep sweep;
        struct pl_recent *recent;
        bool busy;
    } desk[DESKS];
    struct late {
        size_t vault;
        enum pl_register_op op;
        struct pl_register_caller by;
        struct pl_wr body;
    } late[LATE];
} h;

static struct {
    unsigned long acknowledged, busy, lost, dropped, copied, unknown, recognised, converted, abused,
        foiled;
} seen;

static unsigned roll(unsigned n)
{
    h.dice = h.dice * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(h.dice >> 33) % n;
}

/* ---- What must hold -------------------------------------------------------------------------- */

/* Write 0 stands for no value, which follows the start or a removal that is older than `before`. */
static bool descends(unsigned w, unsigned from, unsigned name, unsigned before)
{
    for (; w && w != from; w = written[w].parent)
        before = w;
    for (unsigned t = from; w != from && t < before; t++)
        if (written[t].name == name && written[t].removes && descends(t, from, name, t))
            return true;
    return w == from;
}

static unsigned write_of(const struct pl_value *v)
{
    unsigned w;
    memcpy(&w, v->id, sizeof(w));
    return w;
}

static void observe(const struct pl_cell *cell, unsigned name, unsigned last_before)
{
    const unsigned w = write_of(&cell->value), end = h.writes + 1;
    if (!cell->newest)
        return;
    h.wrong |= !descends(w, last_before, name, end) || (w && written[w].name != name);
    if (!cell->committed || !w)
        return;
    if (descends(w, h.last[name], name, end))
        h.last[name] = w;
    else
        h.wrong |= !descends(h.last[name], w, name, end);
}

/* ---- The network ----------------------------------------------------------------------------- */

static void step(void);

static void deliver_late(struct late *m)
{
    if (m->body.n)
        pl_hsm_result_free(deliver(m->vault, &m->by, m->op, pl_wr_span(&m->body)));
    pl_wr_free(&m->body);
}

static struct pl_hsm_result *send_one(const struct pl_register *reg, const struct pl_asked *x,
                                      size_t i)
{
    const struct pl_span body = pl_wr_span(&x->body[i]);
    const unsigned fate = h.calm ? 99 : roll(30);
    if (fate < 3) { /* it arrives much later, perhaps for the second time */
        struct late *m = &h.late[roll(LATE)];
        deliver_late(m);
        *m = (struct late){vault_of(reg, i), x->op, reg->by, pl_wr_heap(PL_LIMIT_BODY_BYTES)};
        pl_wr_bytes(&m->body, body);
    }
    struct pl_hsm_result *answer =
        fate < 2 || fate == 3 ? NULL : deliver(vault_of(reg, i), &reg->by, x->op, body);
    if (answer && fate != 4)
        return answer;
    pl_hsm_result_free(answer);
    return pl_result_failed(PL_FAIL(NET_DEADLINE), "");
}

/* Others take whole steps between two messages. */
static pl_err exchange(const struct pl_register *reg, struct pl_asked *x)
{
    const size_t first = roll((unsigned)reg->n);
    enum pl_patience patience = PL_WAIT_FULLY;
    for (size_t n = 0; n < reg->n; n++) {
        const size_t i = (first + n) % reg->n;
        while (!h.calm && h.depth < DESKS && roll(12) == 0)
            step();
        PL_REQUIRE(h.calm || roll(40), NET_CANCELLED); /* the desk crashes */
        if (x->vaults >> i & 1)
            patience = hand_in(x, i, send_one(reg, x, i), patience);
        if (patience == PL_WAIT_BRIEFLY && !h.calm && roll(2))
            patience = PL_WAIT_NO_LONGER;
    }
    return PL_OK;
}

/* ---- Desks ----------------------------------------------------------------------------------- */

static void learn_roster(struct desk *d);

static bool recover(struct pl_register *reg, struct pl_cell *cell, struct pl_attempts *attempts,
                    pl_err *why)
{
    (void)cell, (void)attempts;
    if (reg->by.serial == world.serial || pl_err_code(*why) == PL_E_NET_CANCELLED)
        return false;
    learn_roster(reg->arg);
    return true;
}

static void learn_roster(struct desk *d)
{
    d->reg = desk(ADMIN, (char)('a' + (d - h.desk)));
    d->reg.exchange = exchange;
    d->reg.recover = recover;
    d->reg.arg = d;
    d->reg.recent = d->recent;
    for (unsigned name = 0; name < NAMES; name++) {
        d->cell[name].round = 0;
        memset(d->cell[name].promised, 0, sizeof(d->cell[name].promised));
    }
}

static pl_err read_name(struct desk *d, unsigned name)
{
    const unsigned before = h.last[name];
    PL_TRY(pl_register_read(&d->reg, &d->cell[name]));
    observe(&d->cell[name], name, before);
    return PL_OK;
}

/* It replaces what the desk saw last, however long ago. */
static pl_err write_name(struct desk *d, unsigned name, bool removes)
{
    struct pl_cell *cell = &d->cell[name];
    const unsigned before = h.last[name], w = ++h.writes;
    struct pl_value next = {.removed = removes, .hold_s = removes ? 0 : PL_HOLD_FOREVER};
    PL_ASSERT(w < WRITES);
    written[w] = (struct write){name, write_of(&cell->value), removes};
    memcpy(next.id, &w, sizeof(w));
    const pl_err e = pl_register_swap(&d->reg, cell, &next);
    seen.acknowledged += e == PL_OK;
    seen.busy += pl_err_code(e) == PL_E_DESCRIPTOR_BUSY;
    seen.lost += pl_err_code(e) == PL_E_RECORD_LOST;
    h.wrong |= e == PL_OK && (write_of(&cell->value) != w || !cell->committed);
    if (e == PL_OK)
        observe(cell, name, before);
    return e;
}

static pl_err repair(struct desk *d)
{
    struct pl_filled filled;
    const uint64_t serial = d->reg.by.serial;
    const pl_err e = fill(&filled, &d->reg, PL_FOUND_NEVER);
    seen.dropped += filled.dropped;
    seen.copied += filled.copied;
    h.repaired |= e == PL_OK && serial == world.serial;
    return e;
}

static void act(struct desk *d)
{
    const unsigned name = roll(NAMES), what = roll(10);
    d->busy = true;
    if (d->reg.by.serial != world.serial && roll(3))
        learn_roster(d);
    if (what < 7 && roll(4))
        (void)!read_name(d, name);
    if (what < 6)
        (void)!write_name(d, name, what < 2);
    if (what > 7)
        (void)!repair(d);
    d->busy = false;
}

/* ---- Guarded records: a payload is the number of the attempt that wrote it ------------------- */

static unsigned state_of(const struct pl_value *v)
{
    unsigned state = 0;
    if (v->payload.n)
        memcpy(&state, v->payload.p, sizeof(state));
    return state;
}

static struct operation *invoke(unsigned name)
{
    PL_ASSERT(h.operations[name] < OPERATIONS);
    struct operation *op = &h.operation[name][h.operations[name]++];
    op->start = ++h.clock;
    return op;
}

static void conclude(struct operation *op, struct move made)
{
    *op = (struct operation){.start = op->start, .end = ++h.clock, .moves = 1, .move = {made}};
}

static pl_err read_guarded(struct desk *d, unsigned name)
{
    struct operation *op = invoke(name);
    const struct pl_value *v = &d->cell[name].value;
    PL_TRY(pl_guarded_read(&d->reg, &d->cell[name], NULL));
    if (*v->policy || !*v->name || d->cell[name].committed)
        conclude(op, (struct move){state_of(v), state_of(v)});
    return PL_OK;
}

struct intent {
    enum { SETS, REMOVES, CHECKS_AND_SETS } does;
    unsigned expected;
    struct operation *op;
};

static pl_err apply(void *arg, struct pl_wr *out, const struct pl_value *now, unsigned attempt)
{
    const struct intent *intent = arg;
    struct move *m = &intent->op->move[attempt];
    intent->op->moves = attempt + 1;
    m->from = m->to = state_of(now);
    PL_REQUIRE(intent->does != CHECKS_AND_SETS || m->from == intent->expected, DESCRIPTOR_BUSY);
    m->to = intent->does == REMOVES ? 0 : ++h.writes;
    pl_wr_bytes(out, pl_span(&m->to, m->to ? sizeof(m->to) : 0));
    seen.converted += *now->name && !*now->policy;
    return PL_OK;
}

/* An edit that fails, but not with RECORD_OUTCOME, must never take effect. */
static pl_err edit_guarded(struct desk *d, unsigned name, unsigned does)
{
    struct operation *op = invoke(name);
    struct intent intent = {does, state_of(&d->cell[name].value), op};
    struct pl_edit edit = {.writer = writer_of('p'), .apply = apply, .arg = &intent};
    const pl_err e = pl_guarded_edit(&d->reg, &d->cell[name], &edit);
    const enum pl_code code = pl_err_code(e);
    if (e == PL_OK || code == PL_E_DESCRIPTOR_BUSY)
        conclude(op, op->move[e == PL_OK ? edit.effective : op->moves - 1]);
    else if (code != PL_E_RECORD_OUTCOME)
        op->moves = 0;
    seen.acknowledged += e == PL_OK;
    seen.recognised += e == PL_OK && op->move->to != state_of(&d->cell[name].value);
    seen.busy += code == PL_E_DESCRIPTOR_BUSY;
    seen.unknown += code == PL_E_RECORD_OUTCOME;
    return e;
}

static void write_as_older_client(struct desk *d, unsigned name)
{
    struct operation *op = invoke(name);
    const unsigned w = ++h.writes;
    struct pl_value next = {.hold_s = PL_HOLD_FOREVER, .payload = pl_span(&w, sizeof(w))};
    memcpy(next.id, &w, sizeof(w));
    if (pl_register_read(&d->reg, &d->cell[name]) != PL_OK)
        return;
    op->move[op->moves++] = (struct move){state_of(&d->cell[name].value), w};
    if (pl_register_swap(&d->reg, &d->cell[name], &next) == PL_OK)
        conclude(op, *op->move);
}

static uint64_t most_vaults(void)
{
    uint64_t left_out = UINT64_MAX;
    for (int i = 0; i < 3; i++)
        left_out &= roll(32);
    return ~left_out;
}

/* The member keeps values that it sees, committed or not, and offers them again at any time. */
static void abuse(unsigned name)
{
    const struct pl_register reg = desk(ADMIN, 'm');
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = {(char)('x' + name)}};
    struct pl_value *kept = &h.hoard[roll(HOARD)];
    (void)!pl_proposal_read(&(struct pl_proposal){.reg = &reg, .cell = &cell, .thorough = true});
    if (*cell.value.policy && roll(2)) {
        pl_value_free(kept);
        *kept = cell.value;
        cell.value = (struct pl_value){0};
    }
    if (!*kept->policy)
        return;
    struct abuse a = {.value = kept, .round = pl_register_next_round(&reg, &cell, 0)};
    a.prepares = most_vaults();
    a.shows = most_vaults();
    a.sends = roll(32);
    a.leaves_joint = roll(2);
    a.spoils_mac = roll(3) == 0;
    ++*(abuse_copying(&reg, &a) ? &seen.abused : &seen.foiled);
}

/* A former vault that returned with its data could bring back a record that has been dropped. */
static void sweep(struct desk *d)
{
    const struct pl_writer writer = writer_of('p');
    if (h.changes == ANY_CHANGE)
        return;
    if (roll(4)) /* so that the vaults no longer keep the removals */
        world.now_s += PL_REMOVAL_KEPT_S;
    (void)!pl_guarded_sweep(&d->sweep, &d->reg, &writer);
    seen.dropped += d->sweep.dropped;
}

static void act_on_guarded(struct desk *d)
{
    const unsigned name = roll(NAMES), what = roll(h.kind == GUARDED ? 12 : 18);
    d->busy = true;
    if (d->reg.by.serial != world.serial && roll(3))
        learn_roster(d);
    if (what < 6)
        (void)!edit_guarded(d, name, what % 3);
    else if (what < 8)
        (void)!read_guarded(d, name);
    else if (what < 10)
        (void)!repair(d);
    else if (what < 12)
        sweep(d);
    else if (h.kind == ABUSED)
        abuse(name);
    else
        write_as_older_client(d, name);
    if (what == REMOVES)
        sweep(d);
    d->busy = false;
}

/* ---- Vaults ---------------------------------------------------------------------------------- */

static uint64_t one_of(uint64_t vaults)
{
    for (unsigned skip = roll((unsigned)__builtin_popcountll(vaults)); skip; skip--)
        vaults &= vaults - 1;
    return vaults & ~(vaults - 1);
}

static void change_roster(void)
{
    uint64_t vaults = world.roster[world.serial];
    const unsigned n = (unsigned)__builtin_popcountll(vaults), how = roll(6);
    if (world.serial + 1 == ROSTERS || h.fresh == VAULTS || (h.changes == REPAIRED && !h.repaired))
        return;
    if (how < 3 || (how == 3 && n > 3))
        vaults &= ~one_of(vaults);
    if (how < 3 || (how == 4 && n < 5))
        vaults |= UINT64_C(1) << h.fresh++;
    if (h.changes == ANY_CHANGE && roll(2)) /* former vaults return, with what they had */
        vaults = 1 + roll((1U << (h.fresh < 6 ? h.fresh : 6)) - 1);
    h.repaired &= vaults == world.roster[world.serial];
    world_publish(vaults, false);
}

static void step(void)
{
    const size_t v = (size_t)__builtin_ctzll(one_of(world.roster[world.serial]));
    struct desk *d = &h.desk[roll(DESKS)];
    const unsigned what = roll(40);
    h.depth++;
    if (what < 2)
        change_roster();
    else if (what < 3)
        vault_restart(v);
    else if (what < 7)
        vault_snapshot_step(v);
    else if (what < 11)
        deliver_late(&h.late[roll(LATE)]);
    else if (!d->busy)
        (h.kind == PLAIN ? act : act_on_guarded)(d);
    for (size_t i = 0; i < VAULTS; i++)
        if (world.vault[i].state && (world.roster[world.serial] >> i & 1) && roll(2))
            world.vault[i].serial = world.serial;
    h.depth--;
}

/* ---- Histories ------------------------------------------------------------------------------- */

static bool serves_guarded(struct desk *d)
{
    bool good = true;
    for (unsigned name = 0; name < NAMES; name++)
        good &= read_guarded(d, name) == PL_OK && edit_guarded(d, name, SETS) == PL_OK;
    return good;
}

/* Once the network is calm, a repair succeeds or says that a majority is gone. After it, each vault
 * alone serves every plain record. */
static bool heals(void)
{
    struct desk *d = h.desk;
    h.calm = true;
    world_publish(world.roster[world.serial], true);
    learn_roster(d);
    const pl_err e = repair(d);
    /* An interrupted conversion and a later plain write can each be left with half of the vaults.
     * If the vault that would decide between them has left, a person must accept the loss. */
    if (h.kind == CONVERTED && pl_err_code(e) == PL_E_RECORD_LOST &&
        (world.roster[1] & ~world.roster[world.serial]) && strstr(pl_hsm_detail(), "rival"))
        return true;
    if (e != PL_OK && h.changes == REPAIRED)
        printf("# the repair fails with %s: %s\n", pl_error_name(e), pl_hsm_detail());
    if (e != PL_OK)
        return h.changes != REPAIRED && pl_err_code(e) == PL_E_RECORD_LOST;
    if (h.kind != PLAIN)
        return serves_guarded(d);
    bool good = true;
    for (unsigned name = 0; name < NAMES; name++) {
        good &= read_name(d, name) == PL_OK && d->cell[name].newest;
        const struct pl_value *v = &d->cell[name].value;
        const unsigned newest = v->removed ? 0 : write_of(v);
        for (size_t i = 0; i < d->reg.n; i++) {
            for (size_t other = 0; other < VAULTS; other++)
                world.vault[other].down = other != vault_of(&d->reg, i);
            good &= read_name(d, name) == PL_OK && (v->removed ? 0 : write_of(v)) == newest;
        }
        for (size_t i = 0; i < VAULTS; i++)
            world.vault[i].down = false;
        good &= read_name(d, name) == PL_OK && write_name(d, name, false) == PL_OK;
    }
    return good;
}

static bool play(uint64_t seed, enum changes changes, enum kind kind)
{
    struct pl_filled filled;
    h = (struct history){.dice = seed, .changes = changes, .kind = kind, .repaired = true};
    h.fresh = 3 + roll(3);
    world_begin((1U << h.fresh) - 1);
    const struct pl_register founder = desk(ADMIN, 'a');
    CHECK_OK(fill(&filled, &founder, PL_FOUND_NOW));
    for (struct desk *d = h.desk; d < h.desk + DESKS; d++) {
        d->recent = kind == PLAIN ? NULL : pl_recent_new(1 << 16);
        learn_roster(d);
        for (unsigned name = 0; name < NAMES; name++)
            d->cell[name].name[0] = (char)('x' + name);
    }
    for (unsigned i = 0; i < STEPS; i++)
        step();
    const bool healed = heals();
    for (unsigned name = 0; name < NAMES; name++)
        h.wrong |= !is_linearizable(h.operation[name], h.operations[name]);
    const bool good = healed && !h.wrong;
    for (unsigned i = 0; i < HOARD; i++)
        pl_value_free(&h.hoard[i]);
    for (unsigned i = 0; i < DESKS * NAMES; i++)
        pl_cell_free(&h.desk[i / NAMES].cell[i % NAMES]);
    for (unsigned i = 0; i < DESKS; i++)
        pl_recent_free(h.desk[i].recent);
    for (unsigned i = 0; i < LATE; i++)
        pl_wr_free(&h.late[i].body);
    world_end();
    if (!good)
        printf("# seed %llu: %s\n", (unsigned long long)seed, h.wrong ? "unsafe" : "stuck");
    return good;
}

/* Returns the least number of histories. Few of them drop a record, so it goes on until one has. */
static uint64_t play_seeds(enum changes changes, enum kind kind)
{
    const char *given = getenv("HISTORIES");
    const uint64_t plain = given ? strtoull(given, NULL, 10) : HISTORIES;
    const uint64_t n = kind == PLAIN ? plain : (plain + 1) / 2; /* signatures make them slower */
    memset(&seen, 0, sizeof(seen));
    for (uint64_t seed = 1;
         seed <= n || (changes == REPAIRED && !seen.dropped && seed <= MOST_TO_DROP); seed++)
        CHECK(play(seed, changes, kind));
    return n;
}

static void play_all(enum changes changes)
{
    const uint64_t n = play_seeds(changes, PLAIN);
    printf("# %lu writes acknowledged, %lu overtaken, %lu refused for a lost majority; %lu records "
           "copied, %lu dropped\n",
           seen.acknowledged, seen.busy, seen.lost, seen.copied, seen.dropped);
    CHECK(seen.acknowledged > n && seen.busy && seen.copied && seen.dropped);
    CHECK((seen.lost > 0) == (changes != REPAIRED));
}

TEST(vaults_change_one_at_a_time_with_repairs) { play_all(REPAIRED); }
TEST(vaults_change_one_at_a_time_without_waiting_for_repairs) { play_all(UNREPAIRED); }
TEST(any_vaults_leave_and_return) { play_all(ANY_CHANGE); }

static void play_guarded(enum changes changes, enum kind kind)
{
    const uint64_t n = play_seeds(changes, kind);
    printf("# %lu edits acknowledged, %lu of them after a later one; %lu refused, %lu unknown; %lu "
           "records copied, %lu dropped, %lu converted; %lu abusive copies taken, %lu refused\n",
           seen.acknowledged, seen.recognised, seen.busy, seen.unknown, seen.copied, seen.dropped,
           seen.converted, seen.abused, seen.foiled);
    CHECK(seen.acknowledged > n && seen.busy && seen.unknown && seen.copied);
    CHECK(changes != REPAIRED || seen.dropped);
    CHECK(kind != ABUSED || (seen.abused && seen.foiled));
    CHECK(kind != CONVERTED || seen.converted);
}

TEST(guarded_records_while_a_member_abuses_copying) { play_guarded(REPAIRED, ABUSED); }
TEST(guarded_records_while_older_clients_write) { play_guarded(REPAIRED, CONVERTED); }
TEST(guarded_records_without_waiting_for_repairs) { play_guarded(UNREPAIRED, GUARDED); }
TEST(guarded_records_while_any_vaults_leave_and_return) { play_guarded(ANY_CHANGE, GUARDED); }

TEST(the_check_refuses_a_stale_read_and_an_edit_that_acts_twice)
{
    const struct operation write = {1, 3, 1, {{0, 1}}};
    const struct operation twice[] = {
        write, {4, 0, 2, {{1, 0}, {2, 0}}}, {5, 6, 1, {{0, 2}}}, {7, 8, 1, {{0, 0}}}};
    CHECK(is_linearizable((struct operation[]){write, {2, 5, 1, {{0, 0}}}}, 2));
    CHECK(!is_linearizable((struct operation[]){write, {4, 5, 1, {{0, 0}}}}, 2));
    CHECK(is_linearizable(twice, 3) && !is_linearizable(twice, 4));
}

TEST_MAIN()
