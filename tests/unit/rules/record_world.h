/* One request about a record, in the vault of team_world.h, and what rows change in it. */
#ifndef PL_TESTS_RECORD_WORLD_H
#define PL_TESTS_RECORD_WORLD_H

#include "vault/records/guarded_batch.h"
#include "vault/records/kv_key.h"
#include "vault/records/kv_lock.h"
#include "vault/records/logged_values.h"
#include "vault/records/register_state.h"
#include "vault/wait.h"

#include "lagging.h"

enum { ROUND = 10 };

static struct pl_register_call call;
static struct pl_register_answer answer;
static uint8_t voters[UNLISTED][32];
static struct pl_record_header header;

static inline void by(enum person who)
{
    as(who);
    CHECK_OK(pl_register_caller(&call.by, w.c, roster, pl_roster_by_key(roster, spki_of[who])));
    call.by.vault_listed = true;
    call.by.attested = who == APP;
}

static inline void by_application(void)
{
    by(APP);
    CHECK_OK(pl_register_act_as(&call.by, w.c, "billing"));
}

static inline void does(enum pl_register_op op)
{
    call.op = op;
    call.m.has_address = op != PL_REGISTER_LIST;
    call.m.has_value = op == PL_REGISTER_ACCEPT;
}

static inline void write_plain(void)
{
    call = (struct pl_register_call){
        .m = {.address = {1}, .has_round = true, .round = ROUND, .value = PL_LIT("value")},
        .now = env.now,
        .peer = &t.peer,
        .allowance = {800, 8000}};
    SET(call.m.roster, roster->sha256);
    by(CREATOR);
    does(PL_REGISTER_ACCEPT);
}

static inline pl_err perform(void)
{
    const pl_err e = pl_vault_register(&answer, v, &w.log, &call);
    pl_wr_free(&answer.values);
    return e;
}

static inline bool is_granted(void) { return CHECK_OK(perform()) && answer.m.granted; }

/* Performs the request, and goes on to an accept in the next round. */
static inline void done(void)
{
    CHECK(is_granted());
    call.m.round++;
    does(PL_REGISTER_ACCEPT);
}

static inline void mark(void)
{
    const struct cell c = {.accepted = {SERIAL, 1}, .value = PL_LIT("mark")};
    CHECK_OK(pl_cell_write(v, &w.log, PL_REGISTER_ACCEPT, c, env.now));
}

static inline void claims(void)
{
    call.m.has_hold_s = true;
    call.m.hold_s = 60;
}

static inline void encode(void)
{
    struct pl_wr value = row_buffer();
    pl_record_header_write(&value, &header);
    pl_wr_str(&value, DIGEST("m") "body");
    call.m.value = pl_wr_span(&value);
}

static inline void write_secret(void)
{
    struct pl_wr sets = row_buffer();
    write_plain();
    for (size_t i = 0; i < UNLISTED; i++)
        SET(voters[i], ID_OF(i));
    call.voters = (struct pl_voters){UNLISTED, (const uint8_t(*)[32])voters};
    pl_voters_join(&sets, call.voters, PL_LIT(""));
    header = (struct pl_record_header){.id = {2}, .policy = "billing", .sets = pl_wr_span(&sets)};
    call.m.has_id = true;
    SET(call.m.id, header.id);
    call.rights = (struct pl_guarded_rights){.policy = {"billing"}, .policies = 1};
    SET(call.rights.digest, t.policy->common);
    encode();
}

static inline void copies(void) { call.rights = (struct pl_guarded_rights){.copies = true}; }

static inline void removes(void)
{
    header.removed = true;
    if (call.m.has_id)
        encode();
}

/* Goes on to a drop, so long before the vault stops keeping the last removal. */
static inline void drops_early_by(int64_t s)
{
    const int64_t at_s = env.now.latest_s + PL_REMOVAL_KEPT_S - s;
    call.now = (struct pl_interval){at_s, at_s + 10};
    does(PL_REGISTER_DROP);
}

static inline void under_other_policy(void)
{
    call.rights.policy[0] = "other";
    memcpy(header.policy, "other", sizeof("other"));
    encode();
}

static inline void add_kv_key(enum pl_state state)
{
    struct record *like = row_memory(sizeof(*like));
    *like = *copy;
    like->state = state;
    like->birth.provenance.by = BY_KV_WRITER;
    SET(like->birth.provenance.policy, t.policy->common);
    copy = like;
    copy = add_copy();
}

static struct pl_wr page;

static inline bool adds_last_entry(void)
{
    const struct pl_entry entry = {.kind = PL_ENTRY_RECORD, .body = w.entry[w.entries - 1].body};
    return pl_logged_values_add(&page, &entry, call.now);
}

#endif
