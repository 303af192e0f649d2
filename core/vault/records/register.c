/* The acceptor: who may read and write a register, and which ballots it takes. */
#include "vault/records/register_state.h"

#include <string.h>

enum { PAGE_BYTES = 640 * 1024 };

enum pl_register_op pl_register_op_of(struct pl_span word)
{
    static const char *const words[] = {"read", "list", "prepare", "accept", "drop"};
    for (unsigned i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (pl_span_is(word, words[i]))
            return (enum pl_register_op)(PL_REGISTER_READ + i);
    return 0;
}

static struct cell *cell_for(const struct pl_vault *v, const struct pl_api_record_request *m)
{
    return m->has_id ? pl_guarded_at(v, m->id) : pl_cell_at(v, m->address);
}

/* The guarded cell that has taken the address of a plain request. A request that knows of pins is
 * about a key, whose name no secret's writer may occupy. */
static const struct cell *occupant(const struct pl_vault *v, const struct pl_api_record_request *m)
{
    return m->has_id || m->has_pins || m->has_lifts ? NULL : pl_guarded_by_alias(v, m->address);
}

/* Until a guarded cell has a value, it and the plain cell of its name are one register. */
struct pl_ballot pl_promise_for(const struct pl_vault *v, const struct pl_api_record_request *m)
{
    const struct cell *own = cell_for(v, m), *bound = own ? own : pl_cell_mark(v);
    const struct cell *other =
        m->has_id && !pl_cell_has_value(own) ? pl_cell_at(v, m->address) : occupant(v, m);
    const struct pl_ballot promised = bound ? pl_cell_promise(bound) : (struct pl_ballot){0};
    return other && pl_ballot_below(promised, other->promised) ? other->promised : promised;
}

/* ---- Answers --------------------------------------------------------------------------------- */

static void depend_on(struct pl_register_answer *out, const struct cell *c)
{
    if (c && c->last >= out->wait)
        out->wait = c->last + 1;
}

static uint64_t round_of(struct pl_ballot promised, const struct pl_register_call *call)
{
    return promised.serial == call->by.serial ? promised.round : 0;
}

/* A vault accepts one value for each ballot, and only an accept changes what is pinned. */
static bool is_known(const struct cell *c, const struct pl_register_call *call)
{
    const struct pl_api_record_request *m = &call->m;
    const struct pl_ballot known = {m->known_serial, m->known_round};
    return call->op == PL_REGISTER_READ && m->has_known_serial && c->guarded == m->has_id &&
           !pl_span_zero(PL_ARR(c->address)) && pl_ballot_compare(c->accepted, known) == 0;
}

/* Sets only the length of slot->value, since `values` may still move. */
static void show(struct pl_api_record_slot *slot, struct pl_register_answer *out,
                 const struct cell *c, const struct pl_register_call *call)
{
    const bool with_value = call->op <= PL_REGISTER_PREPARE && c->value.n && !is_known(c, call);
    *slot = (struct pl_api_record_slot){.admin = c->by_admin,
                                        .claim = c->claim,
                                        .has_guarded = c->guarded,
                                        .guarded = c->guarded,
                                        .promised = round_of(pl_cell_promise(c), call),
                                        .round = c->accepted.round,
                                        .serial = c->accepted.serial,
                                        .has_value = with_value,
                                        .value.n = with_value ? c->value.n : 0};
    memcpy(slot->address, c->address, sizeof(slot->address));
    memcpy(slot->maker, c->maker, sizeof(slot->maker));
    if (with_value)
        pl_wr_bytes(&out->values, c->value);
    depend_on(out, c);
}

/* Adds a slot, and its pin if the caller asks for that. */
static void show_cell(struct pl_register_answer *out, const struct pl_vault *v,
                      const struct cell *c, const struct pl_register_call *call)
{
    struct pl_api_record_pin *pin = &out->pin[out->m.slots.n];
    struct pl_api_record_slot *slot = &out->slot[out->m.slots.n++];
    show(slot, out, c, call);
    if (!call->m.pins || call->op > PL_REGISTER_PREPARE || !pl_cell_has_pin(c))
        return;
    const struct record *copy = pl_pinned_copy(v, c, call->now);
    const bool live = copy != NULL;
    const struct pl_span value =
        live && !is_known(c, call) ? pl_cell_older_value(c) : (struct pl_span){0};
    *pin = (struct pl_api_record_pin){.has_handle = live,
                                      .lifted.n = c->pin.lifted.n,
                                      .round = c->pin.ballot.round,
                                      .serial = c->pin.ballot.serial,
                                      .has_value = value.n > 0,
                                      .value.n = value.n};
    if (live)
        pl_pin_describe(pin, copy);
    memcpy(pin->by, c->pin.by, sizeof(pin->by));
    memcpy(pin->handle, c->pin.handle, sizeof(pin->handle));
    memcpy(pin->writer, c->pin.writer, sizeof(pin->writer));
    pl_wr_bytes(&out->values, value);
    pl_wr_bytes(&out->values, c->pin.lifted);
    slot->has_pin = true;
    slot->pin.v = pin;
    slot->pin.n = 1;
}

static void show_page(struct pl_register_answer *out, const struct pl_vault *v,
                      const struct pl_register_call *call)
{
    const struct cell *mark = pl_cell_mark(v),
                      *c = pl_cell_listed(v, call->m.guarded, call->m.from);
    out->m.mark.n = mark != NULL;
    if (mark)
        show(&out->mark, out, mark, call);
    /* A cursor beyond the log is from before the vault was set back. */
    out->m.next = call->m.from <= v->applied ? call->m.from : 0;
    for (; c && out->m.slots.n < PL_RECORD_PAGE &&
           out->values.n + c->value.n + pl_cell_older_value(c).n <= PAGE_BYTES;
         c = pl_cell_listed(v, call->m.guarded, out->m.next)) {
        if (c != mark)
            show_cell(out, v, c, call);
        out->m.next = c->changed + 1;
    }
    out->m.more = c != NULL;
    if (mark)
        out->m.dropped = call->m.guarded ? v->registers->guarded_dropped : mark->dropped;
    if (!c && out->m.dropped && out->m.next <= out->m.dropped)
        out->m.next = out->m.dropped + 1;
}

static void point_into_values(struct pl_register_answer *out)
{
    struct pl_rd r = pl_rd(pl_wr_span(&out->values));
    out->mark.value = pl_rd_bytes(&r, out->mark.value.n);
    for (size_t i = 0; i < out->m.slots.n; i++) {
        out->slot[i].value = pl_rd_bytes(&r, out->slot[i].value.n);
        if (!out->slot[i].has_pin)
            continue;
        out->pin[i].value = pl_rd_bytes(&r, out->pin[i].value.n);
        out->pin[i].lifted = pl_rd_bytes(&r, out->pin[i].lifted.n);
    }
}

static void show_room(struct pl_api_record_page *m, struct pl_allowance used,
                      struct pl_allowance most)
{
    m->has_room_bytes = m->has_room_records = true;
    m->room_bytes = most.bytes > used.bytes ? most.bytes - used.bytes : 0;
    m->room_records = most.records > used.records ? most.records - used.records : 0;
}

/* A guarded record without a value shows the plain one that it would replace. The mark then comes
 * too, since its promise tells a writer whether an earlier attempt may have been dropped. */
static void show_record(struct pl_register_answer *out, const struct pl_vault *v,
                        const struct pl_register_call *call)
{
    const struct cell *mark = pl_cell_mark(v), *own = cell_for(v, &call->m), *shown = own;
    const struct cell *plain = pl_cell_at(v, call->m.address);
    if (!pl_cell_has_value(own) && pl_cell_has_value(plain)) {
        shown = plain;
        depend_on(out, own);
    }
    out->m.mark.n = mark && !pl_cell_has_value(own);
    if (out->m.mark.n)
        show(&out->mark, out, mark, call);
    if (shown)
        show_cell(out, v, shown, call);
    (shown ? out->slot : &out->mark)->promised = round_of(pl_promise_for(v, &call->m), call);
    if (!call->m.has_id)
        return;
    show_room(&out->m, pl_guarded_used(v), call->allowance);
    out->m.has_upgraded = out->m.upgraded = pl_roster_takes_holds(pl_chain_head(&v->rosters));
}

static pl_err answer(struct pl_register_answer *out, const struct pl_vault *v,
                     const struct pl_register_call *call)
{
    (call->op == PL_REGISTER_LIST ? show_page : show_record)(out, v, call);
    PL_TRY(pl_wr_end(&out->values));
    point_into_values(out);
    return PL_OK;
}

/* ---- Writes ---------------------------------------------------------------------------------- */

bool pl_cell_is_writable(const struct cell *c, const struct pl_register_call *call)
{
    if (call->by.admin)
        return true;
    if (!call->by.creator || call->op == PL_REGISTER_DROP || call->m.round > PL_ROUND_CREATOR ||
        pl_span_zero(PL_ARR(call->m.address)))
        return false;
    /* Members can thus outbid any promise that an application gets for an unused name. */
    if (call->by.application && call->m.round > PL_ROUND_CREATOR / 4 * 3)
        return false;
    return !c || !c->value.n || pl_register_is_maker(&call->by, c->maker) ||
           (c->claim && c->open_s <= call->now.earliest_s);
}

static uint64_t quarters_for(const struct pl_register_caller *by)
{
    return by->admin ? 4 : by->application ? PL_APPLICATION_QUARTERS : PL_CREATOR_QUARTERS;
}

/* A value can always be replaced by one that is no larger. */
static pl_err check_room(const struct pl_vault *v, const struct cell *old,
                         const struct pl_register_call *call)
{
    const struct registers *r = v->registers;
    const uint64_t quarters = quarters_for(&call->by), had = old ? old->value.n : 0;
    if (!r)
        return PL_OK;
    PL_REQUIRE(old || r->plain.at.n < PL_LIMIT_RECORDS / 4 * quarters, RECORDS_FULL);
    PL_REQUIRE(call->m.value.n <= had ||
                   r->plain.bytes + call->m.value.n - had <= PL_LIMIT_RECORDS_BYTES / 4 * quarters,
               RECORDS_FULL);
    return PL_OK;
}

static struct cell accepted_cell(const struct pl_register_call *call)
{
    const struct pl_api_record_request *m = &call->m;
    struct cell c = {.promised = {call->by.serial, m->round + 1},
                     .accepted = {call->by.serial, m->round},
                     .open_s = m->hold_s ? pl_ends_after(call->now, (int64_t)m->hold_s) : INT64_MIN,
                     .claim = m->has_hold_s,
                     .by_admin = call->by.admin,
                     .value = m->value};
    memcpy(c.address, m->address, sizeof(c.address));
    const bool names_maker =
        m->has_maker && (call->by.admin || pl_register_is_maker(&call->by, m->maker));
    memcpy(c.maker, names_maker ? m->maker : call->by.maker, sizeof(c.maker));
    return c;
}

/* The roster in force is the promise for the mark's two rounds. */
static pl_err accept_mark(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                          const struct pl_register_call *call)
{
    const struct cell *old = pl_cell_mark(v);
    struct cell c = accepted_cell(call);
    PL_REQUIRE(call->op == PL_REGISTER_ACCEPT && call->m.round < PL_ROUND_FIRST, RECORD_FORM);
    *out_granted = true;
    if (old && !pl_ballot_below(old->accepted, c.accepted))
        return PL_OK;
    c.promised = old ? old->promised : (struct pl_ballot){0};
    c.dropped = old ? old->dropped : 0;
    return pl_cell_write(v, log, PL_REGISTER_ACCEPT, c, call->now);
}

/* `round` is the promise that the caller saw, so a cell that is in use again stays. */
static pl_err drop(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                   const struct pl_register_call *call)
{
    const struct cell *old = pl_cell_at(v, call->m.address), *mark = pl_cell_mark(v);
    const struct pl_ballot seen = {call->by.serial, call->m.round};
    *out_granted = mark && mark->accepted.serial == call->by.serial &&
                   (!old || !pl_ballot_below(seen, old->promised));
    const bool pinned = pl_pinned_copy(v, old, call->now) && !pl_span_zero(PL_ARR(old->pin.writer));
    if (!*out_granted || !old || (pinned && !old->value.n))
        return PL_OK;
    struct cell c = {.promised = old->promised};
    if (pinned)
        c.pin = old->pin;
    memcpy(c.pin.writer, call->by.maker, sizeof(c.pin.writer));
    memcpy(c.address, old->address, sizeof(c.address));
    return pl_cell_write(v, log, PL_REGISTER_DROP, c, call->now);
}

/* Pinned values have as much room again as the newest ones. */
static pl_err accept_value(struct pl_vault *v, const struct pl_log *log, const struct cell *old,
                           const struct pl_register_call *call)
{
    uint8_t lifted[PL_LIFTS_BYTES];
    struct cell c = accepted_cell(call);
    const uint64_t had = old ? old->pin.value.n : 0, quarters = quarters_for(&call->by);
    pl_pin_follow(&c, lifted, v, call);
    PL_REQUIRE(!v->registers || c.pin.value.n <= had ||
                   v->registers->pinned_bytes + c.pin.value.n - had <=
                       PL_LIMIT_RECORDS_BYTES / 4 * quarters,
               RECORDS_FULL);
    return pl_cell_write(v, log, PL_REGISTER_ACCEPT, c, call->now);
}

static pl_err vote(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                   const struct pl_register_call *call)
{
    const struct cell *old = pl_cell_at(v, call->m.address);
    const struct pl_ballot ballot = {call->by.serial, call->m.round};
    const struct pl_ballot promised = pl_promise_for(v, &call->m);
    const bool accepts = call->op == PL_REGISTER_ACCEPT;
    PL_REQUIRE(ballot.round >= PL_ROUND_FIRST, RECORD_FORM);
    if (accepts && old && old->accepted.serial == ballot.serial &&
        old->accepted.round == ballot.round) { /* its response was lost */
        *out_granted =
            pl_span_eq(old->value, call->m.value) &&
            !pl_ballot_below((struct pl_ballot){ballot.serial, ballot.round + 1}, promised);
        return PL_OK;
    }
    *out_granted = accepts ? !pl_ballot_below(ballot, promised) : pl_ballot_below(promised, ballot);
    if (!*out_granted)
        return PL_OK;
    PL_TRY(check_room(v, old, call));
    if (accepts)
        return accept_value(v, log, old, call);
    struct cell c = {.promised = ballot};
    memcpy(c.address, call->m.address, sizeof(c.address));
    return pl_cell_write(v, log, call->op, c, call->now);
}

static pl_err change(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                     const struct pl_register_call *call)
{
    PL_REQUIRE(call->m.has_round && call->m.has_value == (call->op == PL_REGISTER_ACCEPT),
               RECORD_FORM);
    if (call->m.has_id)
        return pl_guarded_change(out_granted, v, log, call);
    PL_REQUIRE(pl_cell_is_writable(pl_cell_at(v, call->m.address), call), RECORD_DENIED);
    if (pl_span_zero(PL_ARR(call->m.address)))
        return accept_mark(out_granted, v, log, call);
    return (call->op == PL_REGISTER_DROP ? drop : vote)(out_granted, v, log, call);
}

/* A client that knows no guarded records would take one for absent, or would mark a new vault as
 * complete without them. */
static bool would_mislead(const struct pl_vault *v, const struct pl_register_call *call)
{
    const struct pl_api_record_request *m = &call->m;
    const struct registers *r = v->registers;
    if (call->op == PL_REGISTER_LIST)
        return m->has_roster && !m->has_guarded && r && r->guarded.bytes > 0;
    return call->op != PL_REGISTER_DROP && pl_cell_has_value(occupant(v, m)) &&
           !pl_cell_has_value(pl_cell_at(v, m->address));
}

/* A claim, which includes a removal, says that its name has no key. A guarded record is read only
 * once the confirmation has chosen between the survivors' value and the backup's. */
static bool must_await_restore(const struct pl_vault *v, const struct pl_register_call *call)
{
    if (!call->by.awaiting || (call->despite_loss && call->by.admin && !call->by.maintainer))
        return false;
    const struct cell *c = pl_cell_at(v, call->m.address);
    return call->op != PL_REGISTER_READ || call->m.has_id || !pl_cell_has_value(c) || c->claim;
}

static pl_err admit(const struct pl_vault *v, const struct pl_register_call *call, bool fenced)
{
    const struct pl_register_caller *by = &call->by;
    PL_REQUIRE(by->serial && (by->member || (by->attested && call->op == PL_REGISTER_READ) ||
                              (by->application && call->op != PL_REGISTER_LIST)),
               DENIED);
    PL_REQUIRE(call->m.has_address == (call->op != PL_REGISTER_LIST), RECORD_FORM);
    PL_REQUIRE(!call->m.has_id || !pl_span_zero(PL_ARR(call->m.id)), RECORD_FORM);
    PL_REQUIRE(!fenced || (by->vault_listed && memcmp(call->m.roster, by->roster, 32) == 0),
               RECORD_ROSTER);
    PL_REQUIRE(!must_await_restore(v, call), RESTORE_AWAITED);
    PL_REQUIRE(!would_mislead(v, call), RECORD_GUARDED);
    return PL_OK;
}

/* A creation claims its name and then records its key. The claim's accept promises the next ballot,
 * and so serves as the prepare of that second write. */
static bool is_claim(const struct pl_register_call *call)
{
    return call->op == PL_REGISTER_ACCEPT && !call->m.has_id && call->m.hold_s > 0 &&
           call->m.round >= PL_ROUND_FIRST;
}

bool pl_register_is_confirmed(const struct pl_vault *v, const struct pl_register_call *call,
                              uint64_t settled)
{
    const struct cell *c = cell_for(v, &call->m);
    const struct pl_ballot ballot = {call->by.serial, call->m.round};
    return call->op == PL_REGISTER_ACCEPT && c && c->last < settled &&
           pl_ballot_compare(c->promised, ballot) == 0 &&
           memcmp(c->preparer, call->by.maker, sizeof(c->preparer)) == 0;
}

pl_err pl_vault_register(struct pl_register_answer *out, struct pl_vault *v,
                         const struct pl_log *log, const struct pl_register_call *call)
{
    const struct pl_register_caller *by = &call->by;
    const bool writes = call->op >= PL_REGISTER_PREPARE, fenced = writes || call->m.has_roster;
    out->m = (struct pl_api_record_page){.slots.v = out->slot, .mark.v = &out->mark};
    out->mark = (struct pl_api_record_slot){0};
    out->values = pl_wr_heap((size_t)2 * PAGE_BYTES);
    out->wait = 0;
    PL_TRY(admit(v, call, fenced));
    PL_TRY(pl_holds_check_record(v, call));
    const uint64_t applied = v->applied;
    PL_TRY(writes ? change(&out->m.granted, v, log, call) : PL_OK);
    if (v->applied > applied && (call->op == PL_REGISTER_PREPARE || is_claim(call)))
        memcpy(cell_for(v, &call->m)->preparer, by->maker, sizeof(by->maker));
    out->m.serial = by->serial;
    if (fenced && !writes) /* nobody may be able to undo the roster's entry either */
        out->wait = v->applied;
    return answer(out, v, call);
}
