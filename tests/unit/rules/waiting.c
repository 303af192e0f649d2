/* What a request and its answer wait for; see vault/wait.h. */
#include "vault/wait.h"

#include "team_world.h"

#define METADATA "describe list read_policy audit"
#define RESULTS  "sign verify wrap unwrap mac mac_verify derive"
#define NARROWS  "retire revoke freeze delete"

static struct pl_wait on;
static struct pl_known known;
static struct pl_looks looks;

TEST(each_operation_waits_for_witnesses_unless_it_is_listed)
{
    rows_of(NULL, NULL);
    for (enum pl_op op = PL_OP_CREATE; op < PL_OP_COUNT; op++) {
        const bool ahead = is_among(op, METADATA " unwrap_pkcs1 " RESULTS);
        const bool releases = is_among(op, "export agree"), narrows = is_among(op, NARROWS);
        GIVEN(asks(op), t.holds = 9, as(APP));
        CHECK(pl_wait_begin(&on, op, false) == PL_OK && on.witnessed == !ahead);
        CHECK((pl_wait_begin(&on, op, true) == PL_OK) == (ahead || narrows));
        CHECK(pl_wait_roster(&t) == !(ahead || releases));
        CHECK(pl_wait_timed(&t) == (is_among(op, METADATA) || !(ahead || releases || narrows)));
        CHECK((pl_turn_holds(&t) == 9) == (releases || is_among(op, RESULTS)));
        CHECK(pl_wait_continues(&t) == (op == PL_OP_ROTATE));
        t.version = 3;
        t.creator = t.call.voucher = true;
        copy->state = PL_STATE_PREPARED;
        CHECK(pl_wait_continues(&t) == is_among(op, "activate ceremony"));
        CHECK(pl_wait_is_provisional(&t) == (op == PL_OP_REPLICATE));
        CHECK(pl_turn_holds(&t) == 9 && pl_turn_roster(&t) == SERIAL);
    }
}

static bool confirms_roster(void) { return pl_wait_roster(&t); }
static bool proves_time(void) { return pl_wait_timed(&t); }
static void unfreezes(void) { asks(PL_OP_UNFREEZE); }
static struct policy_ref *expiring(void)
{
    return policy_with("'replicas':3", "'expires':'2099-01-01T00:00:00Z'");
}

TEST(a_lasting_change_follows_a_round)
{
    answers_of(unfreezes, confirms_roster);
    YES(privately_owned());
    NO(as(OUTSIDER));
    YES(as(OUTSIDER), asks(PL_OP_CREATE), t.team_consents = true);
    NO(asks(PL_OP_REPLICATE), t.creator = true);
    YES(asks(PL_OP_REPLICATE), t.creator = true, t.statements = 1);
    answers_of(unfreezes, proves_time);
    NO(UNCHANGED);
    YES(t.statements = 1);
    YES(t.token.form = PL_PROOF_OIDC);
    YES(t.peer.certified = row_memory(sizeof(*t.peer.certified)));
    YES(set_policy(expiring()));
    YES(t.next = expiring());
    YES(t.change.step = PL_API_STEP_OPEN);
    YES(asks(PL_OP_RESTORE));
    YES(asks(PL_OP_PROMOTE));
    YES(asks(PL_OP_HAND_OVER));
}

static void cut_off(void)
{
    looks = (struct pl_looks){0};
    known = (struct pl_known){.durable = 10, .cosigned = 10, .shown = 10, .away = true};
    t.record->birth.typed.threshold = true;
}

static pl_err use(void)
{
    PL_TRY(pl_wait_begin(&on, t.call.op, known.away));
    on.size = ++known.durable;
    return pl_wait_show(&on, &looks, &t, &known);
}

static void after_batches(unsigned batches, size_t items)
{
    t.permit.items = items;
    for (unsigned i = 0; i < batches; i++)
        CHECK_OK(use());
}

static void after_waiting(enum pl_op op)
{
    asks(op);
    pl_wait_suspend(&looks, &t, &known);
    asks(PL_OP_UNWRAP);
}

static void allows_two(void) { set_policy(policy_with("'replicas':3", "'unwitnessed_max':2")); }

TEST(a_vault_that_is_cut_off_allows_only_so_many_uses)
{
    rows_of(cut_off, use);
    ROW(OK, after_batches(999, 1));
    ROW(WITNESSES_AWAY, after_batches(1000, 1));
    ROW(OK, after_batches(1000, 1), known.cosigned++);
    CHECK_ERR(use(), WITNESSES_AWAY);
    ROW(OK, after_batches(9, 100));
    ROW(WITNESSES_AWAY, after_batches(9, 100), t.permit.items = 101);
    ROW(OK, allows_two(), t.permit.items = 2);
    ROW(WITNESSES_AWAY, allows_two(), t.permit.items = 3);
    ROW(WITNESSES_AWAY, allows_two(), after_batches(2, 0));
    ROW(OK, known.alone_ms = 60000);
    ROW(WITNESSES_AWAY, known.alone_ms = 60001);
    ROW(WITNESSES_AWAY, t.witnessed = true);
    ROW(WITNESSES_AWAY, t.witnessed = t.call.holdings = t.call.history = true);
    ROW(WITNESSES_AWAY, t.change.spends = 1);
    CHECK(pl_wait_in_vain(&t, true) && !pl_wait_in_vain(&t, false));
    ROW(OK, t.change.spends = 1, known.away = false);
    CHECK(on.witnessed);
    ROW(OK, set_policy(expiring()));
    ROW(WITNESSES_AWAY, set_policy(expiring()), config.time = PL_TIME_WITNESSED);
}

static void as_replica(void) { t.record->birth.typed.threshold = false; }

TEST(a_replica_and_a_counted_use_wait_unless_the_policy_has_an_allowance)
{
    rows_of(cut_off, use);
    ROW(WITNESSES_AWAY, as_replica());
    ROW(OK, as_replica(), known.away = false);
    CHECK(on.witnessed);
    ROW(OK, as_replica(), asks(PL_OP_DESCRIBE));
    ROW(OK, as_replica(), allows_two());
    ROW(WITNESSES_AWAY, t.counted = 1);
    CHECK(pl_wait_in_vain(&t, true));
    ROW(OK, t.counted = 1, allows_two());
    CHECK(!pl_wait_in_vain(&t, true));
}

TEST(a_waiting_restriction_stops_uses_until_the_next_round)
{
    rows_of(cut_off, use);
    ROW(WITNESSES_AWAY, after_waiting(PL_OP_FREEZE));
    ROW(WITNESSES_AWAY, after_waiting(PL_OP_DELETE));
    ROW(WITNESSES_AWAY, looks.suspended_until = 10, after_waiting(PL_OP_FREEZE));
    ROW(WITNESSES_AWAY, known.shown = 11, after_waiting(PL_OP_FREEZE),
        known.durable = known.cosigned = 11);
    ROW(OK, after_waiting(PL_OP_FREEZE), known.durable = known.cosigned = 11);
    ROW(OK, after_waiting(PL_OP_FREEZE), asks(PL_OP_DESCRIBE));
    ROW(OK, after_waiting(PL_OP_ROTATE));
}

static void settle(void)
{
    on = (struct pl_wait){
        .size = 10, .witnessed = true, .roster = SERIAL, .holds = 1, .now = env.now};
    known = (struct pl_known){
        .durable = 10, .cosigned = 10, .shown = 12, .roster = SERIAL, .holds = 1, .time = env.now};
}

static bool leaves(void) { return pl_wait_over(&on, &known) == PL_LEAVES; }

TEST(an_answer_leaves_only_when_it_is_settled_and_current)
{
    struct pl_interval now;
    answers_of(settle, leaves);
    YES(UNCHANGED);
    NO(known.durable--);
    NO(known.cosigned--);
    YES(on.witnessed = false, known.cosigned--);
    NO(on.witnessed = false, known.durable--);
    NO(known.roster++);
    NO(known.holds++);
    YES(known.holds++, on.holds = 0);
    NO(known.time.latest_s++);
    GIVEN(on = pl_wait_hold(&known), known.cosigned = 12);
    CHECK(on.now.latest_s == LATEST + 120 && !pl_wait_proved(&on, &known, &now));
    known = (struct pl_known){.cosigned = 13, .time = {EARLIEST + 5, LATEST + 5}};
    CHECK(pl_wait_proved(&on, &known, &now) && now.earliest_s == EARLIEST &&
          now.latest_s == LATEST + 5);
}
