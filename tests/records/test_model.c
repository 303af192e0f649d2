/* Seeded histories of the register. Desks read, write, remove and fill at the same time, and crash.
 * Messages are lost, repeated and late, vaults restart, and rosters change them.
 *
 * Each write names the one that it replaces. Whatever is acknowledged, or read as the newest, must
 * descend from the last write that was acknowledged before, and all such writes form one line. */
#include "records/world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAMES = 2, DESKS = 3, WRITES = 4096, LATE = 16, STEPS = 60, HISTORIES = 8 };
enum changes { REPAIRED, UNREPAIRED, ANY_CHANGE };

static struct write {
    unsigned name, parent; /* 0: the name had no value */
    bool removes;
} written[WRITES];

static struct history {
    uint64_t dice;
    enum changes changes;
    unsigned writes, last[NAMES], depth, fresh;
    bool calm, wrong, repaired;
    struct desk {
        struct pl_register reg;
        struct pl_cell cell[NAMES];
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
    unsigned long acknowledged, busy, lost, dropped, copied;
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
    for (size_t n = 0; n < reg->n; n++) {
        const size_t i = (first + n) % reg->n;
        while (!h.calm && h.depth < DESKS && roll(12) == 0)
            step();
        PL_REQUIRE(h.calm || roll(40), NET_CANCELLED); /* the desk crashes */
        if (x->vaults >> i & 1)
            x->answer[i] = send_one(reg, x, i);
    }
    return PL_OK;
}

/* ---- Desks ----------------------------------------------------------------------------------- */

static void learn_roster(struct desk *d)
{
    d->reg = desk(ADMIN, (char)('a' + (d - h.desk)));
    d->reg.exchange = exchange;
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
        act(d);
    for (size_t i = 0; i < VAULTS; i++)
        if (world.vault[i].state && (world.roster[world.serial] >> i & 1) && roll(2))
            world.vault[i].serial = world.serial;
    h.depth--;
}

/* ---- Histories ------------------------------------------------------------------------------- */

/* Once the network is calm, a repair succeeds or says that a majority is gone. After it, each vault
 * alone serves every record. */
static bool heals(void)
{
    struct desk *d = h.desk;
    h.calm = true;
    world_publish(world.roster[world.serial], true);
    learn_roster(d);
    const pl_err e = repair(d);
    if (e != PL_OK)
        return h.changes != REPAIRED && pl_err_code(e) == PL_E_RECORD_LOST;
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

static bool play(uint64_t seed, enum changes changes)
{
    struct pl_filled filled;
    h = (struct history){.dice = seed, .changes = changes, .repaired = true};
    h.fresh = 3 + roll(3);
    world_begin((1U << h.fresh) - 1);
    const struct pl_register founder = desk(ADMIN, 'a');
    CHECK_OK(fill(&filled, &founder, PL_FOUND_NOW));
    for (struct desk *d = h.desk; d < h.desk + DESKS; d++) {
        learn_roster(d);
        for (unsigned name = 0; name < NAMES; name++)
            d->cell[name].name[0] = (char)('x' + name);
    }
    for (unsigned i = 0; i < STEPS; i++)
        step();
    const bool good = heals() && !h.wrong;
    for (unsigned i = 0; i < DESKS * NAMES; i++)
        pl_cell_free(&h.desk[i / NAMES].cell[i % NAMES]);
    for (unsigned i = 0; i < LATE; i++)
        pl_wr_free(&h.late[i].body);
    world_end();
    if (!good)
        printf("# seed %llu: %s\n", (unsigned long long)seed, h.wrong ? "unsafe" : "stuck");
    return good;
}

static void play_all(enum changes changes)
{
    const char *given = getenv("HISTORIES");
    const uint64_t n = given ? strtoull(given, NULL, 10) : HISTORIES;
    memset(&seen, 0, sizeof(seen));
    for (uint64_t seed = 1; seed <= n; seed++)
        NEED(CHECK(play(seed, changes)));
    printf("# %lu writes acknowledged, %lu overtaken, %lu refused for a lost majority; %lu records "
           "copied, %lu dropped\n",
           seen.acknowledged, seen.busy, seen.lost, seen.copied, seen.dropped);
    CHECK(seen.acknowledged > n && seen.busy && seen.copied && seen.dropped);
    CHECK((seen.lost > 0) == (changes != REPAIRED));
}

TEST(vaults_change_one_at_a_time_with_repairs) { play_all(REPAIRED); }
TEST(vaults_change_one_at_a_time_without_waiting_for_repairs) { play_all(UNREPAIRED); }
TEST(any_vaults_leave_and_return) { play_all(ANY_CHANGE); }

TEST_MAIN()
