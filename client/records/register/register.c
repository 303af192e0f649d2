/* Reading and swapping the value of one name. */
#include "base/message.h"
#include "client/records/register/mark.h"
#include "client/records/kinds/application.h"
#include "client/records/register/pins.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ATTEMPTS = 8 };

void pl_cell_free(struct pl_cell *cell)
{
    pl_value_free(&cell->value);
    pl_pins_free(&cell->pins);
}

/* The answers of one exchange. Each integer is a set of vaults. */
struct votes {
    struct pl_asked x;
    uint64_t answered, granted, pending, by_admin, altered;
    struct pl_value value[PL_VAULTS_MAX]; /* the name's, or else the mark */
    pl_err error[PL_VAULTS_MAX];
    const struct pl_outline *known; /* of a read that takes no values; otherwise NULL */
    struct pl_wr outline;           /* the answers to a read, without their values */
    struct pl_ballot top;
    bool differs, has_other_pin;
    int64_t began_ms;
    struct pl_shown_pin pin[]; /* one for each vault */
};

static void votes_free(struct votes **v)
{
    for (size_t i = 0; *v && i < PL_VAULTS_MAX; i++) {
        pl_value_free(&(*v)->value[i]);
        if ((*v)->x.vaults >> i & 1)
            pl_value_free(&(*v)->pin[i].value);
    }
    if (*v) {
        pl_asked_free(&(*v)->x);
        pl_wr_free(&(*v)->outline);
    }
    free(*v);
}

static struct votes *votes_new(const struct pl_register *reg)
{
    struct votes *v = calloc(1, sizeof(*v) + reg->n * sizeof(*v->pin));
    for (size_t i = 0; v && i < reg->n; i++)
        v->x.vaults |= UINT64_C(1) << i;
    return v;
}

/* ---- The last promises that this process saw ----------------------------------------------------
 */

size_t pl_register_name_hash(const char *name)
{
    size_t sum = 0;
    for (; *name; name++)
        sum = sum * 31 + (uint8_t)*name;
    return sum;
}

/* As for guarded records, each hint holds a serial above a round, and the first is the mark's. */
static size_t hint_of(const char *name)
{
    return 1 + pl_register_name_hash(name) % (PL_ROUND_HINTS - 1);
}

static void remember(const struct pl_register *reg, const char *name,
                     const struct pl_api_record_page *m, uint64_t round)
{
    if (m->serial == reg->by.serial)
        pl_hint_remember(reg, m->slots.n ? hint_of(name) : 0, round);
}

/* ---- Outlines -------------------------------------------------------------------------------- */

static void outline_pin(struct votes *v, const struct pl_api_record_pin *pin)
{
    const uint64_t numbers[] = {pin->has_handle, pin->held, pin->threshold, pin->serial,
                                pin->round};
    pl_wr_bytes(&v->outline, PL_ARR(numbers));
    pl_wr_bytes(&v->outline, PL_ARR(pin->handle));
    pl_wr_bytes(&v->outline, PL_ARR(pin->by));
    pl_wr_vec(&v->outline, pin->lifted);
}

/* Call it before the vault counts as having answered. */
static void outline_answer(struct votes *v, const struct pl_api_record_page *m)
{
    const struct pl_api_record_slot *own = m->slots.n ? m->slots.v : NULL;
    const struct pl_api_record_pin *pin = own && own->pin.n ? own->pin.v : NULL;
    const struct pl_ballot ballot = {own ? own->serial : 0, own ? own->round : 0};
    const uint64_t numbers[] = {ballot.serial, ballot.round, m->pending, pin != NULL};
    const int order = pl_ballot_compare(ballot, v->top);
    v->differs |= (v->answered && order != 0) || m->pending;
    v->top = order > 0 ? ballot : v->top;
    pl_wr_bytes(&v->outline, PL_ARR(numbers));
    if (!pin)
        return;
    const bool is_of_other_value = pin->serial != ballot.serial || pin->round != ballot.round;
    v->differs |= pin->has_handle && is_of_other_value;
    v->has_other_pin |= is_of_other_value;
    outline_pin(v, pin);
}

/* A vault's operator can undo a pending value, and its ballot may then get another. */
static pl_err finish_outline(struct pl_outline *out, const struct votes *v,
                             const struct pl_register *reg)
{
    *out =
        (struct pl_outline){.vaults = v->altered || v->pending ? 0 : v->answered, .ballot = v->top};
    if (!v->differs && !v->has_other_pin)
        out->steady_ms = v->began_ms;
    PL_TRY(pl_wr_end(&v->outline));
    return v->differs ? pl_sha256_one(reg->crypto, out->differences, pl_wr_span(&v->outline))
                      : PL_OK;
}

/* ---- Answers --------------------------------------------------------------------------------- */

static pl_err take_values(struct votes *v, const struct pl_register *reg, const char *name,
                          size_t i, const struct pl_api_record_slot *own,
                          const struct pl_api_record_slot *mark)
{
    const struct pl_api_record_slot *shown = own && own->serial ? own : mark;
    PL_TRY(pl_pin_read(&v->pin[i], reg, i, own));
    if (!shown || v->x.op == PL_REGISTER_ACCEPT)
        return PL_OK;
    const pl_err opened = pl_value_open(&v->value[i], reg, i, shown);
    PL_TRY(shown == own ? opened : pl_mark_result(opened));
    PL_REQUIRE(strcmp(v->value[i].name, shown == own ? name : "") == 0, RECORD_ALTERED);
    v->by_admin |= (uint64_t)shown->admin << i;
    return PL_OK;
}

static pl_err take_answer(struct votes *v, const struct pl_register *reg, struct pl_cell *cell,
                          size_t i)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_record_page m;
    const uint64_t bit = UINT64_C(1) << i;
    PL_TRY(pl_page_read(&m, &memory, v->x.answer[i]));
    const struct pl_api_record_slot *own = m.slots.n ? m.slots.v : NULL;
    const struct pl_api_record_slot *mark = m.mark.n ? m.mark.v : NULL;
    cell->promised[i] = own ? own->promised : mark ? mark->promised : 0;
    if (mark && mark->promised > cell->dropped)
        cell->dropped = mark->promised;
    remember(reg, cell->name, &m, cell->promised[i]);
    PL_TRY(v->known ? PL_OK : take_values(v, reg, cell->name, i, own, mark));
    if (v->x.op == PL_REGISTER_READ)
        outline_answer(v, &m);
    v->answered |= bit;
    v->granted |= m.granted ? bit : 0;
    v->pending |= m.pending ? bit : 0;
    return PL_OK;
}

static void take_answers(struct votes *v, const struct pl_register *reg, struct pl_cell *cell)
{
    for (size_t i = 0; i < reg->n; i++) {
        v->error[i] = take_answer(v, reg, cell, i);
        v->altered |= (uint64_t)(pl_err_code(v->error[i]) == PL_E_RECORD_ALTERED) << i;
    }
}

static struct pl_meanwhile take_meanwhile(struct pl_cell *cell)
{
    const struct pl_meanwhile m = cell->meanwhile;
    cell->meanwhile = (struct pl_meanwhile){0};
    return m;
}

static pl_err ask(struct votes *v, const struct pl_register *reg, struct pl_cell *cell,
                  uint64_t round)
{
    struct pl_api_record_request m = {
        .has_roster = round > 0, .has_round = round > 0, .round = round};
    memcpy(m.roster, reg->by.roster, sizeof(m.roster));
    m.has_pins = m.pins = pl_pins_apply(reg, cell->name);
    if (round)
        pl_register_present(&m, reg);
    v->x.op = round ? PL_REGISTER_PREPARE : PL_REGISTER_READ;
    v->outline = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    v->began_ms = pl_now_ms();
    cell->outline.vaults = 0;
    PL_TRY(pl_asked_about(&v->x, reg, cell->name, m,
                          v->known ? v->known->ballot : (struct pl_ballot){0}));
    v->x.meanwhile = take_meanwhile(cell);
    PL_TRY(reg->exchange(reg, &v->x));
    take_answers(v, reg, cell);
    return PL_OK;
}

/* ---- The newest value ------------------------------------------------------------------------ */

/* Returns the vaults, among these, with the highest ballot. */
static uint64_t highest(const struct votes *v, const struct pl_register *reg, uint64_t among)
{
    struct pl_ballot top = {0};
    uint64_t holders = 0;
    for (size_t i = 0; i < reg->n; i++) {
        const int order = among >> i & 1 ? pl_ballot_compare(v->value[i].ballot, top) : -1;
        if (order > 0)
            top = v->value[i].ballot;
        if (order >= 0)
            holders = (order > 0 ? 0 : holders) | UINT64_C(1) << i;
    }
    return holders;
}

/* A vault that lacks a record takes any creator's value for it. Such a value does not displace
 * another member's record, unless a majority of that record's vaults has allowed it. */
static bool is_usurped(const struct votes *v, const struct pl_register *reg, uint64_t holders)
{
    const struct pl_value *top = &v->value[__builtin_ctzll(holders)];
    for (size_t i = 0; !(holders & v->by_admin) && i < reg->n; i++) {
        const struct pl_value *other = &v->value[i];
        if ((v->answered >> i & 1) && other->hold_s == PL_HOLD_FOREVER &&
            memcmp(other->maker, top->maker, sizeof(top->maker)) != 0 &&
            !pl_sets_covered(reg, other->sets, holders))
            return true;
    }
    return false;
}

/* Moves the newest value among these vaults to the cell, and returns those that count. */
static uint64_t choose(struct pl_cell *cell, struct votes *v, const struct pl_register *reg,
                       uint64_t among)
{
    uint64_t holders = highest(v, reg, among);
    for (; holders && is_usurped(v, reg, holders); holders = highest(v, reg, among)) {
        among &= ~holders;
        v->altered |= holders;
        for (size_t i = 0; i < reg->n; i++)
            v->error[i] = holders >> i & 1 ? PL_FAIL(RECORD_ALTERED) : v->error[i];
    }
    pl_value_free(&cell->value);
    cell->value.removed = true;
    if (holders && v->value[__builtin_ctzll(holders)].ballot.serial) {
        cell->value = v->value[__builtin_ctzll(holders)];
        v->value[__builtin_ctzll(holders)] = (struct pl_value){0};
    }
    cell->holders = holders;
    cell->altered = v->altered;
    cell->lacking = (v->answered | v->altered) & ~holders;
    cell->newest = pl_sets_covered(reg, cell->value.sets, among);
    cell->committed = pl_sets_covered(reg, cell->value.sets, holders & ~v->pending);
    return among;
}

/* *out_counted: the vaults whose answers count. */
static pl_err read_value(uint64_t *out_counted, struct votes *v, const struct pl_register *reg,
                         struct pl_cell *cell)
{
    *out_counted = choose(cell, v, reg, v->answered);
    PL_TRY(pl_pins_judge(cell, reg, v->pin, v->answered | v->altered));
    if (cell->pins.state != PL_PINS_NONE)
        return PL_OK;
    /* The refused value may be the only one. */
    if (!*out_counted || (cell->altered && cell->value.removed && !cell->newest))
        return pl_register_too_few(reg, v->error, v->answered, "one");
    return PL_OK;
}

pl_err pl_register_read(const struct pl_register *reg, struct pl_cell *cell)
{
    struct votes *v PL_CLEANUP(votes_free) = votes_new(reg);
    uint64_t counted;
    PL_REQUIRE(v, NO_MEMORY);
    cell->round = 0;
    PL_TRY(ask(v, reg, cell, 0));
    PL_TRY(read_value(&counted, v, reg, cell));
    return finish_outline(&cell->outline, v, reg);
}

pl_err pl_register_compare(bool *out_same, const struct pl_register *reg, const char *name,
                           struct pl_outline *known, struct pl_meanwhile meanwhile)
{
    struct votes *v PL_CLEANUP(votes_free) = votes_new(reg);
    struct pl_cell cell = {.meanwhile = meanwhile};
    struct pl_outline now;
    *out_same = false;
    PL_REQUIRE(v, NO_MEMORY);
    v->known = known;
    (void)snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(ask(v, reg, &cell, 0));
    *out_same = finish_outline(&now, v, reg) == PL_OK && now.vaults &&
                now.vaults == known->vaults && pl_ballot_compare(now.ballot, known->ballot) == 0 &&
                memcmp(now.differences, known->differences, sizeof(now.differences)) == 0;
    if (*out_same)
        known->steady_ms = now.steady_ms;
    return PL_OK;
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* Leaves cell->round zero if another writer was in the way. */
static pl_err prepare(struct pl_wr *out_sets, const struct pl_register *reg, struct pl_cell *cell,
                      unsigned attempt)
{
    struct votes *v PL_CLEANUP(votes_free) = votes_new(reg);
    const uint64_t round = pl_register_next_round(reg, cell, attempt);
    PL_REQUIRE(v, NO_MEMORY);
    PL_REQUIRE(round <= (reg->by.admin ? UINT32_MAX : PL_ROUND_CREATOR), RECORD_DENIED);
    PL_TRY(ask(v, reg, cell, round));
    const uint64_t counted = choose(cell, v, reg, v->granted);
    PL_TRY(pl_pins_judge(cell, reg, v->pin, v->answered | v->altered));
    const bool refused = v->answered != v->granted;
    if (!pl_is_majority(counted, reg->n))
        return refused ? PL_OK : pl_register_no_majority(reg, v->error, v->answered);
    if (!cell->value.ballot.serial)
        return refused ? PL_OK : PL_FAIL(RECORD_UNFILLED);
    const pl_err e = pl_sets_join(out_sets, reg, cell->value.sets, v->granted | v->altered);
    if (e == PL_OK && pl_sets_covered(reg, pl_wr_span(out_sets), counted))
        cell->round = round;
    return cell->round || refused ? PL_OK
           : e != PL_OK           ? e
                                  : pl_register_no_majority(reg, v->error, v->answered);
}

/* A vault that refuses to promise still shows its value. One that refuses the request itself might
 * have answered a read, so the caller gets that instead. */
pl_err pl_register_read_to_write(const struct pl_register *reg, struct pl_cell *cell)
{
    struct votes *v PL_CLEANUP(votes_free) = votes_new(reg);
    const uint64_t unused = pl_hint_recall(reg, 0), own = pl_hint_recall(reg, hint_of(cell->name));
    const uint64_t seen = own > unused ? own : unused;
    const uint64_t round = seen < PL_ROUND_FIRST ? PL_ROUND_FIRST : seen + 1;
    uint64_t counted;
    PL_REQUIRE(v, NO_MEMORY);
    cell->round = 0;
    PL_TRY(ask(v, reg, cell, round));
    for (size_t i = 0; i < reg->n; i++)
        if (v->error[i] != PL_OK && !pl_code_is_silence(pl_err_code(v->error[i])))
            return pl_register_read(reg, cell);
    PL_TRY(read_value(&counted, v, reg, cell));
    if (counted == v->granted && cell->value.ballot.serial &&
        pl_sets_are_current(reg, cell->value.sets) && pl_is_majority(counted, reg->n))
        cell->round = round;
    return PL_OK;
}

void pl_register_prepare_again(const struct pl_register *reg, struct pl_cell *cell)
{
    struct pl_cell now PL_CLEANUP(pl_cell_free) = pl_cell_named(cell->name);
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
    memcpy(now.promised, cell->promised, sizeof(now.promised));
    const bool same = prepare(&sets, reg, &now, 0) == PL_OK &&
                      pl_ballot_compare(now.value.ballot, cell->value.ballot) == 0;
    memcpy(cell->promised, now.promised, sizeof(now.promised));
    cell->round = same ? now.round : 0;
}

/* A value that is merely copied may be forged. It lifts no pin, and is pinned only if others agree.
 */
static pl_err send_value(struct pl_asked *x, const struct pl_register *reg,
                         const struct pl_cell *cell, const struct pl_value *value, bool copied)
{
    struct pl_pin_order pins = {.lifts = !copied && cell->pinning};
    if (!pl_pins_apply(reg, cell->name))
        return pl_value_send(x, reg, value);
    if (pins.lifts || (copied && cell->pins.state == PL_PINS_AGREE))
        pl_pin_order_of(&pins, reg, value->payload);
    if (cell->pinning == PL_PIN_AT_PINS)
        pins.vaults &= ~cell->pins.vacant;
    return pl_value_send_pinned(x, reg, value, &pins);
}

/* As prepare(). Afterwards the next round is the cell's too. */
static pl_err accept(const struct pl_register *reg, struct pl_cell *cell,
                     const struct pl_value *value, struct pl_span sets)
{
    struct pl_value sent PL_CLEANUP(pl_value_free) = {0};
    struct votes *v PL_CLEANUP(votes_free) = votes_new(reg);
    struct pl_value own = *value;
    const uint64_t round = cell->round;
    cell->round = cell->outline.vaults = 0;
    PL_REQUIRE(v, NO_MEMORY);
    own.vouched &= reg->by.admin;
    if (!reg->by.admin)
        memcpy(own.maker, reg->by.maker, sizeof(own.maker));
    PL_TRY(pl_value_make(&sent, &own, cell->name, sets, (struct pl_ballot){reg->by.serial, round}));
    v->x.meanwhile = take_meanwhile(cell);
    PL_TRY(send_value(&v->x, reg, cell, &sent, value == &cell->value));
    take_answers(v, reg, cell);
    if (!pl_sets_covered(reg, sets, v->granted))
        return v->answered != v->granted ? PL_OK
                                         : pl_register_no_majority(reg, v->error, v->answered);
    pl_value_free(&cell->value);
    cell->value = sent;
    sent = (struct pl_value){0};
    cell->holders = v->granted;
    cell->outline =
        (struct pl_outline){.vaults = v->granted & ~v->pending, .ballot = cell->value.ballot};
    cell->newest = cell->committed = true;
    cell->round = round + 1;
    return PL_OK;
}

/* Once the joint value is committed, the earlier vaults are no longer needed. If this fails, the
 * next write does it. */
static void leave_joint(const struct pl_register *reg, struct pl_cell *cell)
{
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
    if (!pl_sets_are_current(reg, cell->value.sets) &&
        pl_sets_join(&sets, reg, (struct pl_span){0}, 0) == PL_OK)
        (void)!accept(reg, cell, &cell->value, pl_wr_span(&sets));
}

static bool has_id(const struct pl_cell *cell, const uint8_t id[static PL_VALUE_ID])
{
    return memcmp(cell->value.id, id, PL_VALUE_ID) == 0;
}

pl_err pl_register_swap(const struct pl_register *reg, struct pl_cell *cell,
                        const struct pl_value *next)
{
    cell->sent = 0;
    return pl_register_swap_again(reg, cell, next);
}

pl_err pl_register_swap_again(const struct pl_register *reg, struct pl_cell *cell,
                              const struct pl_value *next)
{
    uint8_t expected[PL_VALUE_ID];
    memcpy(expected, cell->value.id, sizeof(expected));
    for (unsigned attempt = 0; attempt < ATTEMPTS; attempt++) {
        struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
        if (attempt > 1)
            reg->pause(reg, attempt);
        PL_TRY(cell->round ? pl_sets_join(&sets, reg, cell->value.sets, 0)
                           : prepare(&sets, reg, cell, attempt));
        if (!cell->round)
            continue;
        /* The value that was sent may have been committed, removed and dropped by now. */
        const bool unsure = cell->sent && !*cell->value.name && cell->dropped > cell->sent;
        if (next && (unsure || (!has_id(cell, expected) && !has_id(cell, next->id))))
            return pl_hsm_explain(PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY),
                                  "another client has changed the key; run the command again");
        cell->sent = cell->sent ? cell->sent : cell->round;
        cell->offered |= next != NULL;
        PL_TRY(accept(reg, cell, next ? next : &cell->value, pl_wr_span(&sets)));
        if (cell->round) {
            leave_joint(reg, cell);
            return PL_OK;
        }
    }
    return pl_hsm_explain(PL_FAIL(RECORD_FEW), "other writers were always in the way");
}
