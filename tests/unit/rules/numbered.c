/* Which numbered holds a vault keeps, and what they do to other and later copies. */
#include "vault/backup/internal.h"
#include "vault/holds/numbered.h"

#include "team_world.h"

#include <stdlib.h>

enum { CLOCK = EARLIEST + (LATEST - EARLIEST) / 2, DAY = 24 * HOUR };

static struct record *heir;
static char header[PL_B64U_LEN(PL_HANDLE_BYTES) + 1];

static const struct pl_numbered *hold(enum pl_numbered_subject subject)
{
    return pl_numbered_find(v, copy->handle, subject);
}

static uint32_t level(enum pl_numbered_subject subject) { return pl_numbered_level(hold(subject)); }

static enum pl_state state_of(const struct record *r)
{
    const struct record *now = pl_vault_find(v, r->handle);
    return now ? now->state : PL_STATE_DESTROYED;
}

static pl_err note(void) { return pl_numbered_note(v, &t, &w.log); }
static pl_err check(void) { return pl_numbered_check(v, &t); }
static void of_one_copy(void) { t.call.item = (struct pl_span){0}; }

static void whole(enum pl_op op)
{
    asks(op);
    t.call.item = PL_LIT(PL_ITEM_WHOLE);
    t.next = op == PL_OP_UPDATE_POLICY ? narrower_policy() : NULL;
    t.version = op == PL_OP_ROTATE ? 3 : 0;
}

static void has_seen(enum pl_op op)
{
    whole(op);
    CHECK_OK(note());
}

static void numbered_team(void)
{
    roster->numbered_holds = true;
    t.change.now = env.now;
    as(ADMIN);
    whole(PL_OP_FREEZE);
}

/* ---- Decisions ------------------------------------------------------------------------------- */

static bool leaves_hold(void) { return note() == PL_OK && v->numbered.n > 0; }

TEST(a_decision_about_a_whole_item_leaves_a_hold)
{
    answers_of(numbered_team, leaves_hold);
    YES(UNCHANGED);
    CHECK(level(PL_NUMBERED_FROZEN) == 1 && hold(PL_NUMBERED_FROZEN)->number == CLOCK);
    YES(as(CREATOR));
    NO(of_one_copy());
    NO(t.call.item = PL_LIT("Whole"));
    NO(roster->numbered_holds = false);
    NO(privately_owned());
    NO(jointly_owned());
    NO(copy->state = PL_STATE_PREPARED, whole(PL_OP_DELETE));
    NO(whole(PL_OP_DELETE), of_one_copy());
    NO(whole(PL_OP_RESTORE), of_one_copy());
    NO(whole(PL_OP_ROTATE), t.version = 0);
    NO(whole(PL_OP_UNWRAP));
    YES(whole(PL_OP_DELETE));
    CHECK(level(PL_NUMBERED_DELETED) == 1 && !hold(PL_NUMBERED_FROZEN));
    YES(has_seen(PL_OP_DELETE), whole(PL_OP_RESTORE));
    CHECK(level(PL_NUMBERED_DELETED) == 0 && level(PL_NUMBERED_FROZEN) == 1);
    YES(has_seen(PL_OP_DELETE), has_seen(PL_OP_FREEZE), whole(PL_OP_UNFREEZE), of_one_copy());
    CHECK(!level(PL_NUMBERED_DELETED) && !level(PL_NUMBERED_FROZEN));
    CHECK(hold(PL_NUMBERED_FROZEN)->number == CLOCK + 1);
    YES(whole(PL_OP_ROTATE), of_one_copy());
    CHECK(level(PL_NUMBERED_MIN_VERSION) == 3);
    YES(whole(PL_OP_UPDATE_POLICY), of_one_copy());
    CHECK(memcmp(hold(PL_NUMBERED_POLICY)->result, t.next->common, 32) == 0);
    YES(w.room = PL_FAIL(LOG_LOCKED));
    NO(w.room = PL_FAIL(LOG_LOCKED), whole(PL_OP_UNFREEZE));
}

static void freezes_restored_copy(void)
{
    numbered_team();
    of_one_copy();
    copy->accepted = 0;
    t.missed_min_version = 2;
    SET(t.missed_policy, narrower_policy()->common);
}

TEST(a_review_tells_a_vault_what_its_restored_copy_has_missed)
{
    answers_of(freezes_restored_copy, leaves_hold);
    YES(UNCHANGED);
    CHECK(level(PL_NUMBERED_MIN_VERSION) == 2 && hold(PL_NUMBERED_POLICY));
    YES(has_seen(PL_OP_ROTATE), whole(PL_OP_FREEZE));
    CHECK(level(PL_NUMBERED_MIN_VERSION) == 3);
    NO(t.missed_min_version = 0, SET(t.missed_policy, copy->policy->common));
    NO(copy->accepted = 1);
    YES(copy->accepted = 1, roster->m.has_restored = true);
    copy->state = PL_STATE_FROZEN;
    whole(PL_OP_UNFREEZE);
    CHECK_ERR(check(), POLICY_MISSED);
    YES(t.missed_min_version = 1024);
    CHECK(level(PL_NUMBERED_MIN_VERSION) == copy->birth.typed.versions);
    YES(has_seen(PL_OP_UPDATE_POLICY), set_policy(t.next), whole(PL_OP_FREEZE),
        t.missed_policy[0] ^= 1, copy->accepted = 1, roster->m.has_restored = true);
    CHECK(memcmp(hold(PL_NUMBERED_POLICY)->result, copy->policy->common, 32) == 0);
    YES(as(CREATOR));
    CHECK(level(PL_NUMBERED_MIN_VERSION) == 2 && !hold(PL_NUMBERED_POLICY));
    NO(asks(PL_OP_DELETE));
}

static void freezes_after_restore(void)
{
    numbered_team();
    roster->m.has_restored = true;
}

static bool may_replace_deletion(void) { return pl_freeze_may_replace_deletion(v, &t); }

TEST(after_a_restore_a_freeze_may_replace_a_deletion)
{
    answers_of(freezes_after_restore, may_replace_deletion);
    YES(UNCHANGED);
    NO(roster->m.has_restored = false);
    NO(roster->numbered_holds = false);
    NO(privately_owned());
    NO(whole(PL_OP_UPDATE_POLICY));
    NO(v->holds.everything = true);
    NO(copy->state = PL_STATE_FROZEN);
    YES(copy->state = PL_STATE_FROZEN, copy->birth.awaits_confirmation = true);
}

static void fill_table(size_t n)
{
    uint8_t bytes[PL_NUMBERED_BYTES];
    for (uint64_t i = 0; v->numbered.n < n; i++) {
        struct pl_numbered h = {.subject = PL_NUMBERED_FROZEN, .number = CLOCK};
        struct pl_wr one = pl_wr_fixed(bytes, sizeof(bytes));
        test_fill(h.tag, sizeof(h.tag), UINT64_MAX - i);
        pl_numbered_write(&one, &h);
        PL_ASSERT(pl_numbered_reserve(v, pl_wr_span(&one)) == PL_OK);
        pl_numbered_apply(v, pl_wr_span(&one));
    }
}

TEST(a_full_table_prevents_no_freeze)
{
    rows_of(numbered_team, note);
    ROW(OK, fill_table(PL_LIMIT_NUMBERED_HOLDS / 2), as(CREATOR));
    CHECK(!hold(PL_NUMBERED_FROZEN));
    as(ADMIN);
    CHECK(note() == PL_OK && level(PL_NUMBERED_FROZEN) == 1);
    fill_table(PL_LIMIT_NUMBERED_HOLDS);
    has_seen(PL_OP_DELETE);
    CHECK(!hold(PL_NUMBERED_DELETED));
    has_seen(PL_OP_UNFREEZE);
    CHECK(level(PL_NUMBERED_FROZEN) == 0 && v->numbered.n == PL_LIMIT_NUMBERED_HOLDS);
}

/* ---- Heirs ----------------------------------------------------------------------------------- */

static void creates_heir_of(const struct record *predecessor)
{
    asks(PL_OP_CREATE);
    pl_b64u(header, PL_ARR(predecessor->handle));
    t.call.item = pl_span_str(header);
    t.change.birth.type = PL_KEY_RAW_SHARE;
    t.next = NULL;
}

static void creates_heir(void)
{
    numbered_team();
    make_share(PL_LIT("share"));
    creates_heir_of(copy);
}

static struct record *add_heir_of(const struct record *predecessor)
{
    struct record *r = add_copy();
    creates_heir_of(predecessor);
    SET(t.handle, r->handle);
    CHECK_OK(note());
    return r;
}

static void has_heir(void)
{
    creates_heir();
    heir = add_heir_of(copy);
    whole(PL_OP_FREEZE);
}

TEST(an_heir_needs_an_active_predecessor_with_its_policy)
{
    rows_of(creates_heir, check);
    ROW(OK, UNCHANGED);
    ROW(STATE, copy->state = PL_STATE_FROZEN);
    ROW(STATE, copy->state = PL_STATE_DELETED);
    ROW(POLICY_VERSION, t.policy = narrower_policy());
    ROW(OK, copy->state = PL_STATE_FROZEN, of_one_copy());
    ROW(OK, copy->state = PL_STATE_FROZEN, header[0] = '!');
    ROW(OK, copy->state = PL_STATE_FROZEN, privately_owned());
    ROW(OK, copy->state = PL_STATE_FROZEN, copy->birth.type = PL_KEY_ED25519);
}

static void has_uncounted_approval(void)
{
    t.has_uncounted_approval = copy->birth.counts_strictly = true;
    copy->birth.typed.min_version = 3;
    asks(PL_OP_UNFREEZE);
}

TEST(an_approval_without_a_count_undoes_no_restriction_since_the_upgrade)
{
    rows_of(has_uncounted_approval, check);
    ROW(STATEMENT_TARGET, UNCHANGED);
    ROW(STATEMENT_TARGET, asks(PL_OP_RESTORE));
    ROW(STATEMENT_TARGET, asks(PL_OP_PROMOTE));
    ROW(STATEMENT_TARGET, asks(PL_OP_UPDATE_POLICY));
    ROW(STATEMENT_TARGET, asks(PL_OP_ROTATE), t.version = 2);
    ROW(OK, asks(PL_OP_ROTATE), t.version = 3);
    ROW(OK, asks(PL_OP_UPDATE_POLICY), t.facts.narrows = true);
    ROW(OK, asks(PL_OP_DELETE));
    ROW(OK, t.has_uncounted_approval = false);
    ROW(OK, copy->birth.counts_strictly = false);
}

static bool stops_heir(void) { return note() == PL_OK && state_of(heir) != PL_STATE_ACTIVE; }

TEST(a_restriction_reaches_the_other_shares_of_a_secret)
{
    static struct record *second;
    answers_of(has_heir, stops_heir);
    YES(UNCHANGED);
    CHECK(state_of(heir) == PL_STATE_FROZEN && state_of(copy) == PL_STATE_ACTIVE);
    YES(whole(PL_OP_DELETE));
    CHECK(state_of(heir) == PL_STATE_FROZEN);
    YES(whole(PL_OP_UPDATE_POLICY));
    CHECK(state_of(heir) == PL_STATE_FROZEN);
    YES(heir->state = PL_STATE_PREPARED);
    CHECK(state_of(heir) == PL_STATE_DESTROYED);
    YES(w.room = PL_FAIL(LOG_LOCKED));
    const uint64_t restrictions = pl_record_restrictions(pl_vault_find(v, heir->handle));
    has_seen(PL_OP_FREEZE);
    CHECK(pl_record_restrictions(pl_vault_find(v, heir->handle)) > restrictions);
    NO(of_one_copy());
    NO(whole(PL_OP_DELETE), of_one_copy());
    NO(whole(PL_OP_UPDATE_POLICY), of_one_copy());
    NO(whole(PL_OP_UNFREEZE));

    YES(second = add_heir_of(heir), t.record = second, whole(PL_OP_FREEZE));
    CHECK(state_of(copy) == PL_STATE_FROZEN && level(PL_NUMBERED_FROZEN) == 1);
    YES(second = add_heir_of(copy), whole(PL_OP_FREEZE));
    CHECK(state_of(second) == PL_STATE_FROZEN);
    YES(second = add_copy());
    CHECK(state_of(second) == PL_STATE_ACTIVE);
}

static void heir_has_narrower_policy(void)
{
    heir->policy = narrower_policy();
    heir->policy->refs++;
}

TEST(an_old_share_gives_no_right_over_a_new_one)
{
    answers_of(has_heir, stops_heir);
    YES(as(CREATOR));
    NO(as(CREATOR), heir_has_narrower_policy());
    YES(whole(PL_OP_DELETE), heir_has_narrower_policy());
    CHECK(state_of(heir) == PL_STATE_FROZEN);

    GIVEN(has_seen(PL_OP_FREEZE), has_seen(PL_OP_UPDATE_POLICY), whole(PL_OP_UNFREEZE));
    CHECK_ERR(check(), POLICY_MISSED);
    as(CREATOR);
    CHECK(note() == PL_OK && level(PL_NUMBERED_FROZEN) == 1);
}

/* ---- Restored and received copies ------------------------------------------------------------ */

static void restored(void)
{
    copy->accepted = 0;
    copy->state = PL_STATE_FROZEN;
    copy->birth.awaits_confirmation = true;
}

static bool is_behind(void)
{
    restored();
    return pl_restored_copy_is_behind(v, copy);
}

TEST(a_restored_copy_obeys_later_holds)
{
    answers_of(numbered_team, is_behind);
    NO(UNCHANGED);
    YES(has_seen(PL_OP_FREEZE));
    NO(has_seen(PL_OP_FREEZE), has_seen(PL_OP_UNFREEZE));
    NO(has_seen(PL_OP_DELETE));
    CHECK(pl_numbered_note_revival(v, &w.log, env.now, copy) == PL_OK &&
          !level(PL_NUMBERED_DELETED));
    NO(has_seen(PL_OP_UPDATE_POLICY), set_policy(t.next));
    YES(has_seen(PL_OP_UPDATE_POLICY));
    whole(PL_OP_UNFREEZE);
    CHECK_ERR(check(), POLICY_MISSED);
    privately_owned();
    CHECK_OK(check());
    NO(has_seen(PL_OP_ROTATE), copy->birth.typed.min_version = 3);
    YES(has_seen(PL_OP_ROTATE));
    has_seen(PL_OP_UNFREEZE);
    CHECK(pl_vault_find(v, copy->handle)->birth.typed.min_version == 3);
}

static void receives(void)
{
    numbered_team();
    has_seen(PL_OP_FREEZE);
    has_seen(PL_OP_DELETE);
    has_seen(PL_OP_UPDATE_POLICY);
    has_seen(PL_OP_ROTATE);
    whole(PL_OP_CREATE);
    SET(t.handle, copy->handle);
    t.received = t.team_consents = true;
}

TEST(a_received_copy_removes_the_holds_of_an_earlier_one)
{
    answers_of(receives, leaves_hold);
    NO(UNCHANGED);
    YES(t.team_consents = false);
    YES(t.change.birth.typed.min_version = 3);
    YES(t.change.frozen = true);
    CHECK(level(PL_NUMBERED_FROZEN) && !hold(PL_NUMBERED_POLICY));
    YES(t.policy = narrower_policy());
    CHECK(!hold(PL_NUMBERED_FROZEN) && hold(PL_NUMBERED_POLICY));
}

/* ---- The table ------------------------------------------------------------------------------- */

static void sweep_after(int64_t days)
{
    const struct pl_interval then = {CLOCK + days * DAY + 1, INT64_MAX};
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        pl_numbered_sweep(v, part, then);
}

TEST(holds_expire_but_the_links_of_present_shares_stay)
{
    rows_of(has_heir, note);
    ROW(OK, UNCHANGED);
    sweep_after(36);
    CHECK(v->numbered.n == 3);
    sweep_after(37);
    CHECK(v->numbered.n == 2 && !hold(PL_NUMBERED_FROZEN));
    CHECK_OK(pl_restore_drop(v, &w.log, env.now, heir->handle));
    sweep_after(73);
    CHECK(v->numbered.n == 2);
    sweep_after(75);
    CHECK(v->numbered.n == 0);

    ROW(OK, whole(PL_OP_UPDATE_POLICY));
    sweep_after(38);
    CHECK(hold(PL_NUMBERED_POLICY));
    CHECK_OK(pl_restore_drop(v, &w.log, env.now, heir->handle));
    sweep_after(76);
    sweep_after(77);
    CHECK(v->numbered.n == 0);
}

TEST(a_missed_policy_does_not_expire_while_its_copy_is_frozen)
{
    rows_of(numbered_team, note);
    ROW(OK, whole(PL_OP_UPDATE_POLICY));
    restored();
    sweep_after(38);
    CHECK(hold(PL_NUMBERED_POLICY));
    set_policy(t.next);
    sweep_after(38);
    CHECK(!hold(PL_NUMBERED_POLICY));
}

static struct pl_vault *empty_vault(void)
{
    struct pl_vault *other = NULL;
    CHECK_OK(pl_vault_new(&other, &self_of[SELF], (const uint8_t[16]){9}));
    return other;
}

TEST(holds_outlast_a_restart)
{
    rows_of(has_heir, note);
    ROW(OK, UNCHANGED);
    struct pl_vault *replayed = empty_vault(), *loaded = empty_vault();
    for (size_t i = 0; i < w.entries; i++) {
        const struct pl_entry entry = {
            .index = i, .kind = w.entry[i].kind, .body = w.entry[i].body};
        if (entry.kind == PL_ENTRY_NUMBERED)
            CHECK_OK(pl_vault_replay(replayed, w.c, &entry));
    }
    const struct pl_span state = world_state(replayed);
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    CHECK(loaded->numbered.n == 3 &&
          pl_numbered_level(pl_numbered_find(loaded, copy->handle, PL_NUMBERED_FROZEN)) == 1);
    free((void *)(uintptr_t)state.p);
    pl_vault_free(replayed);
    pl_vault_free(loaded);
}

static size_t listed;

static pl_err list(void)
{
    struct pl_api_numbered_page page = {.has_next = true};
    for (listed = 0; page.has_next; listed += page.holds.n / PL_NUMBERED_BYTES) {
        struct pl_wr holds PL_CLEANUP(pl_wr_free) = pl_wr_heap(233472);
        PL_TRY(pl_vault_list_numbered(&page, &holds, v, &t.peer, page.next));
    }
    return PL_OK;
}

TEST(only_those_who_take_backups_list_holds)
{
    rows_of(numbered_team, list);
    ROW(OK, fill_table(10000));
    CHECK(listed == 10000);
    ROW(OK, as(MAINTAINER));
    ROW(DENIED, as(CREATOR));
    ROW(DENIED, as(USER));
    ROW(DENIED, as(OUTSIDER));
    ROW(DENIED, t.peer.has_key = false);
}
