/* The acceptor of guarded records. The rules are in guarded.h. */
#include "vault/team/auditable.h"
#include "vault/records/kv_lock.h"
#include "vault/records/register_state.h"

#include <string.h>

enum {
    /* Writers can outbid everybody who only copies, and a repair can outbid the other members. */
    ROUND_MEMBER = 1 << 30,
    ROUND_ADMIN = ROUND_MEMBER + (1 << 29),
    /* So many cells without a value may exist before only writers add more. */
    BARE_MEMBER = 4096,
    BARE_ADMIN = 2 * BARE_MEMBER,
};

struct pl_allowance pl_guarded_used(const struct pl_vault *v)
{
    const struct registers *r = v->registers;
    return r ? (struct pl_allowance){r->guarded.at.n, r->guarded.bytes} : (struct pl_allowance){0};
}

/* The cells that one request concerns. */
struct site {
    struct cell *own;               /* NULL: there is none */
    struct pl_record_header header; /* zero without a value */
    const struct cell *plain;       /* at the address, until `own` has a value; may be NULL */
};

static pl_err find_site(struct site *out, const struct pl_vault *v,
                        const struct pl_api_record_request *m)
{
    struct pl_guarded_value value;
    *out = (struct site){.own = pl_guarded_at(v, m->id)};
    if (!pl_cell_has_value(out->own)) {
        out->plain = pl_cell_at(v, m->address);
        return PL_OK;
    }
    PL_TRY(pl_guarded_parse(&value, out->own->value));
    out->header = value.header;
    return PL_OK;
}

static bool writes_under(const struct pl_register_call *call, const char *policy)
{
    for (size_t i = 0; i < call->rights.policies; i++)
        if (strcmp(call->rights.policy[i], policy) == 0)
            return true;
    return false;
}

/* A name that is unused, or whose record was removed, is open to the writers of every policy. */
static bool is_writer(const struct site *s, const struct pl_register_call *call)
{
    return *s->header.policy && !s->header.removed ? writes_under(call, s->header.policy)
                                                   : call->rights.policies > 0;
}

/* A writer's prepare is refused too. An honest one therefore sends no value to a vault that lacks
 * the key, from where a repair would copy it. */
static pl_err check_freeze(const struct pl_vault *v, const struct pl_register_call *call)
{
    struct pl_kv_writing w = {.policy = call->rights.digest};
    if (!call->rights.policies || call->rights.copies)
        return PL_OK;
    if (call->peer)
        w.member = pl_roster_by_key(pl_chain_head(&v->rosters), call->peer->spki_sha256);
    PL_REQUIRE(!pl_kv_is_frozen(v, &w), STATE);
    return PL_OK;
}

/* Copies may exceed the allowance by an eighth, so that a full store can still be repaired. */
static pl_err check_room(const struct pl_vault *v, const struct site *s,
                         const struct pl_register_call *call)
{
    const struct pl_allowance used = pl_guarded_used(v), most = call->allowance;
    const uint64_t eighths = call->rights.policies ? 8 : 9, had = s->own ? s->own->value.n : 0;
    const size_t bare = v->registers ? v->registers->guarded.bare : 0;
    PL_REQUIRE(s->own || used.records < most.records / 8 * eighths, SECRETS_FULL);
    PL_REQUIRE(call->m.value.n <= had ||
                   used.bytes + call->m.value.n - had <= most.bytes / 8 * eighths,
               SECRETS_FULL);
    PL_REQUIRE(s->own || call->rights.policies || call->rights.copies ||
                   bare < (call->by.admin ? BARE_ADMIN : BARE_MEMBER),
               SECRETS_FULL);
    return PL_OK;
}

static struct cell promised_cell(const struct site *s, const struct pl_register_call *call)
{
    struct cell c = {.guarded = true, .promised = {call->by.serial, call->m.round}};
    const bool keeps =
        !call->rights.policies && pl_cell_has_value(s->own) && !pl_span_zero(PL_ARR(s->own->alias));
    memcpy(c.address, call->m.id, sizeof(c.address));
    memcpy(c.alias, keeps ? s->own->alias : call->m.address, sizeof(c.alias));
    return c;
}

static bool is_reserved_for(const struct site *s, const struct pl_register_call *call)
{
    const struct pl_ballot ballot = {call->by.serial, call->m.round};
    return s->own && s->own->reserved && pl_ballot_compare(s->own->promised, ballot) == 0 &&
           is_writer(s, call) && memcmp(s->own->maker, call->by.maker, PL_RECORD_MAKER) == 0 &&
           memcmp(s->own->reserved_for, call->by.person, PL_RECORD_MAKER) == 0;
}

static pl_err prepare(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                      const struct site *s, const struct pl_register_call *call)
{
    const struct cell c = promised_cell(s, call);
    const uint64_t highest = is_writer(s, call) ? PL_ROUND_CREATOR
                             : call->by.admin   ? ROUND_ADMIN
                                                : ROUND_MEMBER;
    PL_REQUIRE(call->m.round <= highest, RECORD_WRITER);
    PL_TRY(check_freeze(v, call));
    *out_granted = pl_ballot_below(pl_promise_for(v, &call->m), c.promised);
    if (!*out_granted)
        return PL_OK;
    PL_TRY(check_room(v, s, call));
    if (!is_reserved_for(s, call))
        return pl_cell_write(v, log, PL_REGISTER_PREPARE, c, call->now);
    PL_TRY(log->room(log->ctx, 1, 0)); /* a refused accept would leave the outcome unknown */
    s->own->reserved = false;
    memcpy(s->own->preparer, call->by.maker, sizeof(s->own->preparer));
    return PL_OK;
}

static pl_err check_value(bool *out_removes, const struct site *s,
                          const struct pl_register_call *call)
{
    struct pl_guarded_value next;
    PL_TRY(pl_guarded_parse(&next, call->m.value));
    PL_REQUIRE(memcmp(next.header.id, call->m.id, sizeof(next.header.id)) == 0 &&
                   pl_voters_end(call->voters, next.header.sets) &&
                   call->m.round <= PL_ROUND_CREATOR,
               RECORD_FORM);
    PL_REQUIRE(call->rights.copies ||
                   (is_writer(s, call) && writes_under(call, next.header.policy)),
               RECORD_WRITER);
    *out_removes = next.header.removed;
    return PL_OK;
}

/* Otherwise a writer could make the vault unwrap destroyed values without a lock again. */
static pl_err check_locks(const struct pl_vault *v, const struct pl_register_call *call)
{
    struct pl_record_header header;
    const struct cell next = {.guarded = true, .value = call->m.value};
    if (!call->rights.copies && pl_cell_is_unlocked(&header, &next))
        PL_REQUIRE(pl_kv_allows_unlocked(v, header.policy), RECORD_WRITER);
    return PL_OK;
}

/* The entry of the record itself has the value, which auditors must not get: a policy's client
 * could then read destroyed versions. */
static pl_err log_change(struct pl_vault *v, const struct pl_log *log,
                         const struct pl_register_call *call)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    struct pl_guarded_value next;
    if (call->rights.copies || !pl_roster_takes_holds(roster))
        return PL_OK;
    PL_TRY(pl_guarded_parse(&next, call->m.value));
    uint8_t bytes[PL_SECRET_CHANGE_BYTES], name[PRINCIPALS_TEXT];
    struct pl_wr body = pl_wr_fixed(bytes, sizeof(bytes)), who = pl_wr_fixed(name, sizeof(name));
    const struct pl_roster_member *member = pl_roster_by_key(roster, call->peer->spki_sha256);
    const struct record *key =
        pl_kv_audited_key(v, &(struct pl_kv_writing){call->rights.digest, member});
    PL_REQUIRE(member, DENIED);
    pl_wr_str(&who, "team/");
    pl_wr_str(&who, member->name);
    pl_wr_bytes(&body, PL_ARR(next.header.id));
    pl_wr_u8(&body, next.header.removed);
    pl_wr_bytes(&body, call->m.label);
    PL_TRY(pl_wr_end(&body));
    struct change ch = {.kind = PL_ENTRY_SECRET,
                        .now = call->now,
                        .has_key = true,
                        .rule = pl_span_str(next.header.policy),
                        .principals = pl_wr_span(&who),
                        .has_handle = true,
                        .cell = pl_wr_span(&body)};
    memcpy(ch.caller, call->peer->spki_sha256, sizeof(ch.caller));
    if (key)
        memcpy(ch.handle, key->handle, sizeof(ch.handle));
    return pl_vault_write(v, log, &ch);
}

/* Stores the cell, whose promise is the ballot of the accept. */
static pl_err store(struct pl_vault *v, const struct pl_log *log, struct cell c,
                    const struct pl_register_call *call)
{
    const bool reserves = !call->rights.copies && !c.claim;
    c.accepted = c.promised;
    c.promised.round += reserves;
    c.value = call->m.value;
    if (c.claim) /* a copy renews the time, so that all vaults reach it together */
        c.open_s = pl_ends_after(call->now, PL_REMOVAL_KEPT_S);
    memcpy(c.maker, call->by.maker, sizeof(c.maker));
    PL_TRY(pl_cell_write(v, log, PL_REGISTER_ACCEPT, c, call->now));
    struct cell *stored = pl_guarded_at(v, call->m.id);
    stored->reserved = reserves;
    memcpy(stored->reserved_for, call->by.person, sizeof(stored->reserved_for));
    return PL_OK;
}

static pl_err accept_value(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                           const struct site *s, const struct pl_register_call *call)
{
    struct cell c = promised_cell(s, call);
    PL_TRY(check_value(&c.claim, s, call));
    if (pl_cell_has_value(s->own) && !pl_ballot_below(s->own->accepted, c.promised)) {
        *out_granted = !pl_ballot_below(c.promised, s->own->accepted) &&
                       pl_span_eq(s->own->value, call->m.value); /* its response was lost */
        return PL_OK;
    }
    PL_TRY(check_freeze(v, call));
    PL_TRY(check_locks(v, call));
    c.converts = pl_cell_has_value(s->plain);
    PL_REQUIRE(!c.converts || (pl_cell_is_writable(s->plain, call) && !pl_cell_has_pin(s->plain)),
               RECORD_DENIED);
    *out_granted = !pl_ballot_below(c.promised, pl_promise_for(v, &call->m));
    if (!*out_granted)
        return PL_OK;
    PL_TRY(check_room(v, s, call));
    PL_TRY(log_change(v, log, call));
    return store(v, log, c, call);
}

static bool keeps_removal(const struct pl_vault *v, const struct cell *c,
                          const struct pl_register_call *call)
{
    return c->claim && call->now.earliest_s < c->open_s &&
           !pl_allowance_reaches(pl_guarded_used(v), call->allowance, PL_ROOM_SHORT_PERCENT);
}

/* `round` is that of the removal that the caller saw at every vault, or 0 if it is from an earlier
 * roster. A value that has arrived since then stays. */
static pl_err drop(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                   const struct site *s, const struct pl_register_call *call)
{
    const struct pl_ballot seen = {call->by.serial, call->m.round};
    const struct pl_ballot highest = {call->by.serial, PL_ROUND_DROPPED};
    const bool bare = !pl_cell_has_value(s->own);
    PL_REQUIRE(bare ? call->rights.policies > 0 : writes_under(call, s->header.policy),
               RECORD_WRITER);
    PL_TRY(check_freeze(v, call));
    *out_granted = s->own && pl_cell_mark(v) && (bare || s->header.removed) &&
                   !pl_ballot_below(seen, s->own->accepted) &&
                   !pl_ballot_below(highest, s->own->promised) && !keeps_removal(v, s->own, call);
    if (!*out_granted)
        return PL_OK;
    struct cell c = {.guarded = true, .promised = s->own->promised};
    memcpy(c.alias, s->own->alias, sizeof(c.alias));
    memcpy(c.address, call->m.id, sizeof(c.address));
    return pl_cell_write(v, log, PL_REGISTER_DROP, c, call->now);
}

pl_err pl_guarded_change(bool *out_granted, struct pl_vault *v, const struct pl_log *log,
                         const struct pl_register_call *call)
{
    struct site s;
    PL_TRY(find_site(&s, v, &call->m));
    if (call->op == PL_REGISTER_DROP)
        return drop(out_granted, v, log, &s, call);
    PL_REQUIRE(call->m.round >= PL_ROUND_FIRST && !pl_span_zero(PL_ARR(call->m.address)),
               RECORD_FORM);
    return (call->op == PL_REGISTER_PREPARE ? prepare : accept_value)(out_granted, v, log, &s,
                                                                      call);
}

/* The address was the predecessor's, so the record gets its own with the next copy or write. */
pl_err pl_guarded_restore(struct pl_vault *v, const struct pl_log *log, struct cell c,
                          struct pl_interval now)
{
    const struct cell *own = pl_guarded_at(v, c.address), *bound = own ? own : pl_cell_mark(v);
    if (own && !pl_ballot_below(own->accepted, c.accepted))
        return PL_OK;
    if (bound && pl_ballot_below(c.promised, bound->promised))
        c.promised = bound->promised;
    c.converts = false;
    memset(c.alias, 0, sizeof(c.alias));
    return pl_cell_write(v, log, PL_REGISTER_ACCEPT, c, now);
}
