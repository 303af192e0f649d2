/* What holds forbid; see docs/review/protocols/holds.md. */
#include "vault/member/ceremony.h"

#include "team_world.h"

#define METADATA "describe list read_policy audit"

static pl_err check_holds(void) { return pl_holds_check(v, &t); }
static void suspend_user(void) { suspend(USER); }
static void suspend_all(void) { add_hold(PL_API_HOLD_EVERYTHING); }
static void miss_freeze(void) { add_hold(PL_API_HOLD_FROZEN); }
static void approves(enum person who) { signed_by(who, PL_TYP_APPROVAL, EARLIEST); }

static void updates(struct policy_ref *next, bool narrows)
{
    asks(PL_OP_UPDATE_POLICY);
    t.next = next;
    t.facts.narrows = narrows;
}

static void gives_away(void) { updates(policy_with(QUORUM, SOME_KEY), false); }

TEST(a_suspended_member_neither_asks_nor_signs)
{
    rows_of(suspend_user, check_holds);
    ROW(SUSPENDED, as(USER));
    ROW(OK, as(CREATOR), approves(ADMIN));
    ROW(SUSPENDED, as(CREATOR), approves(USER));
    ROW(SUSPENDED, as(CREATOR), approves(ADMIN), approves(USER));
    ROW(SUSPENDED, as(CREATOR), approves(USER), approves(ADMIN));
    ROW(SUSPENDED, as(CREATOR), signed_by(USER, PL_TYP_REQUEST, EARLIEST));
    ROW(SUSPENDED, t.peer.has_key = false, approves(USER));
    ROW(SUSPENDED, approves(ADMIN));
    ROW(SUSPENDED, suspend(CREATOR), as(CREATOR));
    ROW(SUSPENDED, suspend(CREATOR), as(USER));
    ROW(SUSPENDED, add_hold(PL_API_HOLD_BUILD));
    ROW(TEAM_ROLE, asks(PL_OP_DELETE));
    ROW(TEAM_ROLE, asks(PL_OP_DESTROY));
    ROW(OK, suspend(OTHER_ADMIN), as(OTHER_ADMIN));
    ROW(OK, suspend(MAINTAINER), as(MAINTAINER));
    ROW(OK, privately_owned());
    ROW(OK, jointly_owned());
    ROW(OK, copy->birth.consents = 0);
    ROW(OK, jointly_owned(), asks(PL_OP_CREATE));
}

static bool is_allowed(void) { return check_holds() == PL_OK; }

TEST(each_operation_is_stopped_unless_it_is_listed)
{
#define REPAIRS METADATA " freeze activate import receive update_policy stage promote retire revoke " \
            "rotate replicate hand_over unfreeze restore"
    answers_of(NULL, is_allowed);
    for (enum pl_op op = PL_OP_CREATE; op < PL_OP_COUNT; op++) {
        ANSWER(is_among(op, METADATA), suspend_user(), asks(op));
        ANSWER(is_among(op, METADATA " freeze activate"), suspend_all(), as(CREATOR), asks(op));
        ANSWER(is_among(op, METADATA " freeze activate create"), miss_freeze(), asks(op));
        ANSWER(is_among(op, REPAIRS), suspend_all(), as(ADMIN), asks(op));
        ANSWER(is_among(op, REPAIRS), suspend_all(), as(MAINTAINER), asks(op));
        ANSWER(is_among(op, REPAIRS " delete destroy"), suspend_all(), as_quorum(), asks(op));
    }
}

TEST(a_copy_is_stopped_until_it_has_the_result)
{
    rows_of(NULL, check_holds);
    ROW(OK, UNCHANGED);
    ROW(SUSPENDED, suspend_all());
    ROW(SUSPENDED, suspend_all(), suspend(CREATOR));
    ROW(REPLICA_LAGS, miss_freeze());
    ROW(OK, miss_freeze(), copy->state = PL_STATE_FROZEN);
    ROW(OK, miss_freeze(), copy->state = PL_STATE_DELETED);
    ROW(REPLICA_LAGS, miss_freeze(), copy->state = PL_STATE_HANDED_OVER);
    ROW(REPLICA_LAGS, miss_freeze(), copy->state = PL_STATE_FROZEN,
        copy->birth.awaits_confirmation = true);
    ROW(OK, miss_freeze(), copy->handle[7] ^= 1);
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_DELETED), copy->state = PL_STATE_FROZEN);
    ROW(OK, add_hold(PL_API_HOLD_DELETED), copy->state = PL_STATE_DELETED);
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_POLICY));
    ROW(OK, add_hold(PL_API_HOLD_POLICY), set_policy(narrower_policy()));
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_POLICY), set_policy(narrower_policy()),
        ALTER(copy->policy->common));
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_MIN_VERSION), copy->birth.typed.min_version = 2);
    ROW(OK, add_hold(PL_API_HOLD_MIN_VERSION), copy->birth.typed.min_version = 3);
    ROW(OK, add_hold(PL_API_HOLD_MIN_VERSION), copy->birth.typed.min_version = 4);
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_MIN_VERSION), miss_freeze(),
        copy->state = PL_STATE_FROZEN);
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_MIN_VERSION), miss_freeze(),
        copy->birth.typed.min_version = 3);
    ROW(REPLICA_LAGS, unlist(SELF), pl_holds_follow(v, EARLIEST));
    ROW(OK, unlist(SELF), without_holds(), pl_holds_follow(v, EARLIEST));
    ROW(REPLICA_LAGS, v->holds.incomplete = true);
}

TEST(a_hold_stops_each_of_its_keys)
{
    enum { KEYS = 7 };
    struct record *held[KEYS];
    rows_of(NULL, NULL);
    GIVEN(draft_hold(PL_API_HOLD_FROZEN));
    for (size_t i = 0; i < KEYS; i++) {
        held[i] = add_copy();
        pl_wr_bytes(&output, pl_span(held[i]->handle, PL_HOLD_TAG));
    }
    pl_ascending_make(&output, PL_HOLD_TAG);
    draft.keys = pl_wr_span(&output);
    adopt_draft();
    CHECK(!pl_copy_is_stopped(v, copy));
    for (size_t i = 0; i < KEYS; i++) {
        CHECK(pl_copy_is_stopped(v, held[i]));
        held[i]->state = PL_STATE_FROZEN;
        CHECK_OK(pl_holds_note_freed(v, &w.log, held[i], env.now));
        held[i]->state = PL_STATE_ACTIVE;
        CHECK(!pl_copy_is_stopped(v, held[i]));
    }
    suspend_all();
    CHECK(pl_copy_is_stopped(v, copy));
}

static void passes_through(enum pl_state state)
{
    copy->state = state;
    CHECK_OK(pl_holds_note_freed(v, &w.log, copy, env.now));
    copy->state = PL_STATE_ACTIVE;
}

TEST(only_the_copy_that_made_the_change_stays_free)
{
    rows_of(miss_freeze, check_holds);
    ROW(OK, passes_through(PL_STATE_FROZEN));
    ROW(OK, miss_freeze(), passes_through(PL_STATE_FROZEN));
    ROW(REPLICA_LAGS, passes_through(PL_STATE_ACTIVE));
    ROW(REPLICA_LAGS, passes_through(PL_STATE_FROZEN), copy->born++);
    ROW(REPLICA_LAGS, passes_through(PL_STATE_FROZEN), miss_freeze());
}

TEST(a_held_copy_stays_with_the_team)
{
    static struct ceremony ceremony;
    rows_of(miss_freeze, check_holds);
    ROW(OK, as(ADMIN), asks(PL_OP_HAND_OVER));
    ROW(OK, t.facts.admins = 1, asks(PL_OP_HAND_OVER));
    ROW(REPLICA_LAGS, as(ADMIN), asks(PL_OP_HAND_OVER), unlist(PEER));
    ROW(REPLICA_LAGS, as(ADMIN), asks(PL_OP_REPLICATE), unlist(PEER));
    ROW(REPLICA_LAGS, as_quorum(), asks(PL_OP_HAND_OVER), t.transfer.owner_name[0] = 'x');
    ROW(REPLICA_LAGS, as_quorum(), gives_away());
    ROW(REPLICA_LAGS, as_quorum(), updates(policy_with(QUORUM, QUORUM ",'you':" SOME_KEY), false));
    ROW(OK, as(MAINTAINER), asks(PL_OP_CEREMONY), t.ceremony = &ceremony);
    ROW(REPLICA_LAGS, as(CREATOR), asks(PL_OP_CEREMONY), t.ceremony = &ceremony);
    ROW(OK, suspend_all(), asks(PL_OP_CREATE), t.received = true, as(MAINTAINER));
    ROW(SUSPENDED, suspend_all(), asks(PL_OP_CREATE), t.received = true, as(CREATOR));
    ROW(OK, asks(PL_OP_DELETE), copy->state = PL_STATE_PREPARED);
}

static struct pl_api_participant participants[2];

static void reshare_to_peer(void)
{
    participants[0] = (struct pl_api_participant){.dealer = 1, .member = 1};
    participants[1] = (struct pl_api_participant){.member = 2};
    SET(participants[0].vault_id, ID_OF(SELF));
    SET(participants[1].vault_id, ID_OF(PEER));
    as(ADMIN);
    asks(PL_OP_HAND_OVER);
    t.ceremony = row_memory(sizeof(*t.ceremony));
    *t.ceremony =
        (struct ceremony){.m.step = PL_API_STEP_OPEN, .terms.m.participants = {participants, 2}};
}

TEST(a_held_key_gets_no_new_member_outside_the_team)
{
    rows_of(reshare_to_peer, check_holds);
    ROW(OK, miss_freeze());
    ROW(OK, unlist(PEER));
    ROW(REPLICA_LAGS, miss_freeze(), unlist(PEER));
    ROW(SUSPENDED, suspend_all(), unlist(PEER));
    ROW(REPLICA_LAGS, miss_freeze(), unlist(PEER), t.ceremony->m.step = PL_API_STEP_DEAL);
    ROW(OK, miss_freeze(), unlist(PEER), t.ceremony->m.step = PL_API_STEP_CERTIFY);
    ROW(OK, miss_freeze(), unlist(PEER), participants[1].dealer = 2);
}

/* `copy` stands for the blob, and the turn is about its key-encryption key. */
static void follow_blob(void)
{
    t.record = add_copy();
    t.call.has_via = true;
    SET(t.call.via, copy->handle);
}

TEST(a_hold_stops_a_wrapped_blob_between_its_two_turns)
{
    rows_of(follow_blob, check_holds);
    ROW(OK, suspend(CREATOR));
    ROW(REPLICA_LAGS, miss_freeze());
    ROW(OK, miss_freeze(), t.call.has_via = false);
    ROW(OK, miss_freeze(), ALTER(t.call.via));
    ROW(SUSPENDED, suspend_all(), t.record->birth.consents = 0);
}

TEST(a_deletion_passes_only_if_every_hold_asks_for_it)
{
    rows_of(NULL, check_holds);
    ROW(OK, add_hold(PL_API_HOLD_DELETED), asks(PL_OP_DELETE));
    ROW(TEAM_ROLE, add_hold(PL_API_HOLD_DELETED), asks(PL_OP_DESTROY));
    ROW(TEAM_ROLE, add_hold(PL_API_HOLD_DELETED), suspend_all(), asks(PL_OP_DELETE));
    /* The seed changes the holds' ids, and so their order. */
    for (uint64_t seed = 0; seed < 8; seed++)
        ROW(TEAM_ROLE, w.seed = seed, add_hold(PL_API_HOLD_DELETED), miss_freeze(),
            asks(PL_OP_DELETE));
}

static void approve_before_holds(void)
{
    as_quorum();
    signed_by(OTHER_ADMIN, PL_TYP_APPROVAL, EARLIEST - HOUR - 1);
}

static void end_holds(int64_t now_s)
{
    roster->manifest.floor = ++roster->m.serial;
    pl_holds_follow(v, now_s);
}

static void freeze_at(int64_t date_s)
{
    draft_hold(PL_API_HOLD_FROZEN);
    draft.date = date_s;
    adopt_draft();
    asks(PL_OP_UNFREEZE);
}

TEST(an_approval_from_before_a_hold_does_not_undo_it)
{
    rows_of(approve_before_holds, check_holds);
    ROW(STATEMENT_FROZEN, freeze_at(EARLIEST - HOUR));
    ROW(OK, freeze_at(EARLIEST - HOUR - 1));
    ROW(STATEMENT_FROZEN, freeze_at(1), freeze_at(EARLIEST), freeze_at(2), freeze_at(3));
    ROW(STATEMENT_FROZEN, freeze_at(EARLIEST), approves(ADMIN));
    ROW(STATEMENT_FROZEN, freeze_at(EARLIEST), copy->state = PL_STATE_FROZEN);
    ROW(STATEMENT_FROZEN, freeze_at(2), signed_by(ADMIN, PL_TYP_REQUEST, 1));
    ROW(STATEMENT_FROZEN, freeze_at(2), signed_by(ADMIN, PL_TYP_APPROVAL, 1));
    ROW(STATEMENT_FROZEN, freeze_at(EARLIEST), end_holds(EARLIEST + HOUR));
    ROW(OK, freeze_at(EARLIEST), end_holds(EARLIEST + HOUR + 1));
    ROW(OK, miss_freeze(), end_holds(EARLIEST));
    ROW(STATEMENT_FROZEN, add_hold(PL_API_HOLD_DELETED), asks(PL_OP_RESTORE));
    ROW(STATEMENT_FROZEN, add_hold(PL_API_HOLD_MIN_VERSION), asks(PL_OP_ROTATE), t.version = 1);
    ROW(OK, add_hold(PL_API_HOLD_MIN_VERSION), asks(PL_OP_ROTATE), t.version = 2);
    ROW(OK, add_hold(PL_API_HOLD_MIN_VERSION), asks(PL_OP_ROTATE));
    ROW(STATEMENT_FROZEN, miss_freeze(), updates(t.policy, false));
    ROW(OK, miss_freeze(), updates(narrower_policy(), true));
    ROW(OK, miss_freeze(), copy->state = PL_STATE_FROZEN, updates(t.policy, false));
    ROW(STATEMENT_FROZEN, add_hold(PL_API_HOLD_POLICY), copy->policy = narrower_policy(),
        updates(t.policy, false));
    ROW(STATEMENT_FROZEN, suspend_user(), gives_away());
    ROW(OK, suspend_user(), updates(t.policy, false));
}

TEST(a_date_in_the_future_voids_only_earlier_approvals)
{
    enum { FUTURE = LATEST + 48 * HOUR };
    rows_of(approve_before_holds, check_holds);
    ROW(STATEMENT_FROZEN, freeze_at(FUTURE), t.proofs->approval[0].iat_s = LATEST - 1);
    ROW(OK, freeze_at(FUTURE), t.proofs->approval[0].iat_s = LATEST);
    ROW(STATEMENT_FROZEN, config.time = PL_TIME_WITNESSED, env.now = PL_TIME_UNKNOWN,
        freeze_at(FUTURE));
    CHECK(v->holds.at[0]->since_s == LATEST);
}

static void rename_retired_application(void)
{
    add_hold(PL_API_HOLD_BUILD);
    copy->birth.provenance = (struct provenance){BY_MEMBER, "other"};
    as(ADMIN);
    updates(policy_with("'billing'", "'renamed'"), true);
}

TEST(a_narrowing_does_not_readmit_a_retired_build)
{
    rows_of(rename_retired_application, check_holds);
    ROW(TEAM_ROLE, UNCHANGED);
    ROW(OK, as_quorum());
    ROW(OK, t.next = narrower_policy());
    ROW(OK, t.next = policy_with(DIGEST("aa"), DIGEST("bb")));
    ROW(OK, copy->birth.provenance = (struct provenance){BY_MEMBER, "billing"});
}

static void maintain_held_copy(void)
{
    add_hold(PL_API_HOLD_POLICY);
    add_hold(PL_API_HOLD_MIN_VERSION);
    as(MAINTAINER);
}

static bool obeys(void) { return pl_maintainer_obeys_hold(v, &t); }

TEST(a_maintainer_makes_exactly_the_change_that_a_hold_asks_for)
{
    answers_of(maintain_held_copy, obeys);
    YES(updates(narrower_policy(), true));
    NO(updates(narrower_policy(), false));
    NO(updates(narrower_policy(), true), ALTER(t.next->common));
    NO(updates(narrower_policy(), true), asks(PL_OP_RETIRE));
    NO(updates(narrower_policy(), true), t.record = add_copy());
    YES(asks(PL_OP_ROTATE), t.version = 3);
    NO(asks(PL_OP_ROTATE), t.version = 2);
    NO(asks(PL_OP_ROTATE), t.version = 4);
    NO(asks(PL_OP_ROTATE));
    NO(asks(PL_OP_EXPORT), t.version = 3);
    NO(asks(PL_OP_ROTATE), t.version = 3, copy->birth.typed.min_version = 4);
    NO(asks(PL_OP_ROTATE), t.version = 3, as(CREATOR));
}
