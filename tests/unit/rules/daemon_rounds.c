/* When the daemon asks for a round of cosignatures before it decides a request about a key. */
#include "daemons/vaultd/serve.c" // NOLINT(bugprone-suspicious-include)

#include "daemon_world.h"

static void rotate(void)
{
    start_daemon();
    asks(PL_OP_ROTATE);
}

static void after_answer(bool witnessed, uint64_t entries_ahead)
{
    const struct parked p = {.on = {.size = w.entries + entries_ahead, .witnessed = witnessed}};
    note_round(&worker, &client, &p);
    vd.witnesses.size++;
}

static bool waits_for_round(void) { return needs_round(&worker, &client); }
static bool is_refused(void) { return lacks_round(&worker); }

TEST(a_connections_last_round_serves_one_harmless_change_for_five_seconds)
{
    answers_of(rotate, waits_for_round);
    YES(UNCHANGED);
    NO(worker.proved = &env.now);
    NO(vd.witnesses.running = false);
    NO(after_answer(true, 1), worker_ms += 4999);
    CHECK(waits_for_round());
    YES(after_answer(true, 1), worker_ms += 5000);
    YES(after_answer(false, 1));
    YES(after_answer(true, 0));
    YES(after_answer(true, 2));
    YES(after_answer(true, 1), asks(PL_OP_DELETE));
    CHECK(vd.witnesses.looks.suspended_until == w.entries + 1);
    NO(as(APP), asks(PL_OP_DESCRIBE));
    YES(as(APP), asks(PL_OP_DESCRIBE), config.time = PL_TIME_WITNESSED);
}

TEST(a_locked_log_takes_no_change_by_the_rosters_authority)
{
    answers_of(rotate, is_refused);
    NO(asks(PL_OP_FREEZE));
    YES(asks(PL_OP_FREEZE), disk.state = PL_STORE_LOCKED);
    NO(asks(PL_OP_FREEZE), disk.state = PL_STORE_LOCKED, t.roster = NULL);
}

TEST(uses_wait_for_a_round_after_a_full_disk)
{
    rows_of(start_daemon, NULL);
    GIVEN(disk.resumed = w.entries + 1, vd.witnesses.away = true);
    struct parked p = {.on = {.size = w.entries + 2, .looks = true}};
    CHECK_ERR(show(&worker, &p), WITNESSES_AWAY);
}

/* The disk has not yet flushed the export's entry, so the answer waits. */
static void export_share(void)
{
    static struct pl_generation order;
    struct pl_call call = {.op = PL_OP_EXPORT, .has_handle = true};
    start_daemon();
    make_share(PL_LIT("\1share"));
    SET(call.handle, copy->handle);
    client.peer = t.peer;
    worker.turn = w.turn;
    worker.env.order = &order;
    worker.witnessed.last = &worker.witnessed.first;
    run_turn(NULL, 1, &call, &(struct follow_up){0});
}

static bool leaves_after_round(void)
{
    PL_ASSERT(worker.witnessed.first);
    const struct pl_wait on = worker.witnessed.first->on;
    unpark(&worker, &worker.witnessed);
    team_start(&vd);
    settle_log();
    const struct pl_known known = vaultd_known(&vd);
    return pl_wait_over(&on, &known) == PL_LEAVES;
}

TEST(a_waiting_export_is_withheld_after_a_new_hold_or_roster)
{
    answers_of(export_share, leaves_after_round);
    YES(UNCHANGED);
    NO(add_hold(PL_API_HOLD_FROZEN));
    NO(roster->m.serial++);
}

static struct pass pass;

static void large_request_waits(void)
{
    enum { BYTES = 1 << 20 };
    start_daemon();
    t.call.body = pl_span(row_memory(BYTES), BYTES);
    as(MAINTAINER);
    t.principal = true;
    pass = (struct pass){.later = true};
}

static void unread(enum person who, enum pl_op op)
{
    as(who);
    asks(op);
    t.principal = false;
}

static bool pays_for_size(void)
{
    work_charged = 0;
    worker.began_ns = pl_clock_cpu_ns();
    pay_for_pass(NULL, &worker, &t.call, pass);
    return work_charged >= work_of(t.call.body.n);
}

TEST(only_a_manager_waits_without_paying_for_the_size_of_a_request)
{
    answers_of(large_request_waits, pays_for_size);
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++) {
        NO(asks(op));
        YES(asks(op), pass = (struct pass){.refused = true});
        NO(unread(ADMIN, op));
        NO(unread(CREATOR, op));
        YES(unread(OUTSIDER, op));
        YES(as(USER), asks(op), t.principal = true);
        YES(as(APP), asks(op), t.principal = true);
        YES(asks(op), t.roster = NULL);
    }
    NO(unread(MAINTAINER, PL_OP_CEREMONY));
    YES(unread(MAINTAINER, PL_OP_CEREMONY), pass = (struct pass){.refused = true});
    YES(asks(PL_OP_LIST), pass = (struct pass){0});
}
