/* What the handlers of a team's routes refuse, and what their answers wait for. */
#include "daemons/vaultd/generation.h"
#include "policy/backup/unlock.h"
#include "vault/cosign.h"
#include "vault/ops/parcel.h"
#include "vault/team/team.h"

#include "daemon_world.h"

static struct parked parked;

static pl_err serve(const char *method, const char *path, struct pl_span body)
{
    const struct pl_request request = {
        .method = pl_span_str(method), .path = pl_span_str(path), .body = body};
    struct routed q = {.w = &worker, .r = &request};
    const struct route route = route_find(&q);
    client.peer = t.peer;
    parked = (struct parked){.status = 200, .body = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    const pl_err e = route.serve(&q, &parked);
    pl_wr_free(&parked.body);
    return e;
}

static bool waits_for_witnesses(void) { return parked.on.witnessed && parked.on.size == w.entries; }

/* ---- Records --------------------------------------------------------------------------------- */

static struct pl_api_record_request record;
static const char *record_path;

static void does(const char *word)
{
    record_path = edited("/v1/team/records/WORD", "WORD", word);
    record.has_value = strcmp(word, "accept") == 0;
}

static void prepare_record(void)
{
    start_daemon();
    as(CREATOR);
    record = (struct pl_api_record_request){.has_address = true,
                                            .address = {1},
                                            .id = {1},
                                            .has_round = true,
                                            .round = 2,
                                            .has_roster = true,
                                            .value = PL_LIT("value"),
                                            .policy = pl_policy_text(t.policy->policy)};
    SET(record.roster, roster->sha256);
    does("prepare");
}

static pl_err send_record(void)
{
    output.n = 0;
    CHECK_OK(pl_api_write_record_request(&output, &record));
    return serve("POST", record_path, pl_wr_span(&output));
}

static void after_prepare(void)
{
    CHECK_OK(send_record());
    settle_log();
    does("accept");
}

TEST(a_value_is_accepted_only_after_witnesses_have_confirmed_the_roster)
{
    rows_of(prepare_record, send_record);
    ROW(OK, UNCHANGED);
    CHECK(waits_for_witnesses());
    ROW(OK, after_prepare());
    CHECK(waits_for_witnesses());
    ROW(OK, after_prepare(), disk.durable++);
    CHECK(waits_for_witnesses());
    ROW(OK, does("accept"), worker.proved = &env.now);
    ROW(TIME_UNKNOWN, does("accept"));
    ROW(TIME_UNKNOWN, does("accept"), as(USER), record.has_id = true);
    ROW(TIME_UNKNOWN, as(ADMIN), after_prepare(), does("drop"));
    ROW(TIME_UNKNOWN, after_prepare(), vd.witnesses.size--);
    ROW(TIME_UNKNOWN, after_prepare(), as(ADMIN));
    ROW(TIME_UNKNOWN, after_prepare(), record.round++);
    ROW(WITNESSES_AWAY, vd.witnesses.away = true);
    ROW(WITNESSES_AWAY, after_prepare(), vd.witnesses.away = true);
    ROW(OK, does("read"), vd.witnesses.away = true);
    ROW(OUTCOME_UNKNOWN, vd.overdue_size = disk.durable + 1);
}

/* The last request repeats the first, so its answer does not depend on the newest entry. */
static pl_err send_in_batch(void)
{
    struct pl_wr one = row_buffer(), other = row_buffer();
    CHECK_OK(pl_api_write_record_request(&one, &record));
    record.id[1] = record.address[1] = 1;
    CHECK_OK(pl_api_write_record_request(&other, &record));
    const struct pl_span requests[] = {pl_wr_span(&one), pl_wr_span(&other), pl_wr_span(&one)};
    const struct pl_api_record_batch m = {.has_promises = record.has_value,
                                          .requests = {requests, 3}};
    output.n = 0;
    CHECK_OK(pl_api_write_record_batch(&output, &m));
    return serve("POST", record_path, pl_wr_span(&output));
}

static void prepare_batch(void)
{
    prepare_record();
    record.has_id = record.has_copies = true;
    does("prepare/batch");
}

static void awaits_restore(void)
{
    static const struct pl_api_team_group awaiting = {.name = PL_GROUP_AWAITING};
    roster->m.groups.v = &awaiting;
    as(ADMIN);
}

TEST(the_daemon_tells_the_register_who_calls)
{
    rows_of(prepare_record, send_record);
    ROW(RECORD_ROSTER, unlist(SELF));
    ROW(DENIED, as(OUTSIDER), does("read"));
    ROW(OK, as(APP), does("read"));
    ROW(DENIED, as(APP));
    ROW(OK, record.has_policy = true, as(APP));
    ROW(DENIED, record.has_policy = true, as(USER));
    ROW(DENIED, record.has_policy = record.has_id = true, as(APP));
    ROW(RECORD_WRITER, record.has_policy = record.has_id = true, as(USER));
    ROW(TEAM_CONSENT, record.has_policy = true, as(APP), add_hold(PL_API_HOLD_BUILD));
    ROW(RESTORE_AWAITED, awaits_restore());
    ROW(OK, awaits_restore(), does("prepare" PL_DESPITE_LOSS));
}

TEST(the_daemon_treats_each_request_of_a_batch_as_a_single_one)
{
    rows_of(prepare_batch, send_in_batch);
    ROW(OK, UNCHANGED);
    CHECK(waits_for_witnesses());
    ROW(DENIED, as(OUTSIDER));
    ROW(DENIED, as(APP));
    ROW(RECORD_ROSTER, unlist(SELF));
    ROW(RECORD_ROSTER, ALTER(record.roster));
    ROW(WITNESSES_AWAY, vd.witnesses.away = true);
    ROW(OUTCOME_UNKNOWN, vd.overdue_size = disk.durable + 1);
    ROW(RESTORE_AWAITED, awaits_restore());
    ROW(OK, awaits_restore(), does("prepare/batch" PL_DESPITE_LOSS));
}

/* ---- Holds ----------------------------------------------------------------------------------- */

static void draft_suspension(void)
{
    start_daemon();
    draft_hold(PL_API_HOLD_MEMBER);
}

static struct pl_span signed_draft(void)
{
    struct pl_wr text = row_buffer();
    CHECK_OK(pl_api_write_hold(&text, &draft));
    return signed_text(&key_of[ADMIN], PL_HOLD_TYP, pl_wr_span(&text));
}

static pl_err put_hold(void) { return serve("PUT", "/v1/team/holds", signed_draft()); }

TEST(a_hold_is_acknowledged_once_witnesses_have_cosigned_under_its_roster)
{
    rows_of(draft_suspension, put_hold);
    ROW(OK, UNCHANGED);
    CHECK(waits_for_witnesses() && parked.on.roster == SERIAL);
    CHECK(vaultd_known(&vd).holds == 2 && vd.witnesses.wanted == w.entries);
    CHECK_OK(serve("GET", "/v1/team/holds", PL_LIT("")));
    CHECK(waits_for_witnesses() && parked.on.roster == SERIAL && parked.on.holds == 2);
    ROW(OK, adopt_draft(), v->holds.wait = 0);
    CHECK(parked.on.witnessed && parked.on.size > 0);
    ROW(HOLD_STALE, draft.serial--);
    ROW(WITNESSES_AWAY, vd.witnesses.away = true);
    CHECK(pl_peer_is_suspended(v, &t.peer));
}

TEST(an_ended_hold_does_not_stop_an_exchange)
{
    struct pl_span holds[3];
    rows_of(draft_suspension, NULL);
    GIVEN(draft.serial = SERIAL - 2);
    for (size_t i = 0; i < 3; i++, draft.serial++)
        holds[i] = signed_draft();
    CHECK_OK(
        pl_api_write_hold_exchange(&output, &(struct pl_api_hold_exchange){.holds = {holds, 3}}));
    CHECK_OK(serve("POST", "/v1/team/holds/exchange", pl_wr_span(&output)));
    CHECK(v->holds.n == 2 && vd.holds_mark == 3 && parked.on.size == w.entries);
}

/* ---- Cosignatures ---------------------------------------------------------------------------- */

static struct team_claim claim;
static struct pl_cosign question;

/* The vault is its own witness here, so the two agree until a row changes something. */
static void ask_for_cosignature(void)
{
    start_daemon();
    claim = (struct team_claim){0};
    question =
        (struct pl_cosign){.log.keys = &config.witness[SELF].log, .r.checkpoint.head.size = 7};
    CHECK_OK(team_claim(&vd, w.c, &claim, &question.r.checkpoint.head));
}

static bool cosigns(void)
{
    return !team_differs(&worker, pl_span_str(claim.query), &question,
                         &(struct parked){.body = output});
}

TEST(a_witness_cosigns_only_under_its_own_roster_and_holds)
{
    answers_of(ask_for_cosignature, cosigns);
    YES(UNCHANGED);
    NO(suspend(USER));
    CHECK_OK(team_claim(&vd, w.c, &claim, &question.r.checkpoint.head));
    CHECK(cosigns());
    NO(roster->m.serial++);
    NO(roster->m.serial--);
    NO(claim.query[0] = '\0');
    NO(question.r.checkpoint.head.size++);
    NO(ALTER(question.r.checkpoint.head.root.v));
    NO(question.log.keys = &config.witness[PEER].log);
    NO(begin_generations(SELF, 1));
}

/* ---- Other answers that an outdated vault must not give -------------------------------------- */

static pl_err confirm_parcel(void)
{
    struct parcel parcel = {0};
    CHECK_OK(pl_parcel_stamp(&parcel, &t, &env, copy));
    CHECK_OK(pl_arrival_prepare(&t, &env, &parcel));
    return serve("POST", (const char *)route_path(serve_confirm).p,
                 PL_ARR(t.arrival.question.body));
}

TEST(a_confirmation_waits_for_a_fresh_round)
{
    rows_of(start_daemon, confirm_parcel);
    ROW(OK, vd.witnesses.shown = 100);
    CHECK(parked.on.witnessed && parked.on.size == 101);
    ROW(WITNESSES_AWAY, vd.witnesses.away = true);
    CHECK_ERR(serve("POST", "/v1/unlock/request", PL_LIT("{}")), WITNESSES_AWAY);
    CHECK_ERR(serve("GET", "/v1/team/changes", PL_LIT("")), WITNESSES_AWAY);
}

static pl_err start_backup(void)
{
    static const struct pl_api_team_custodian custodians[] = {{.key = {9}}, {.key = {10}}};
    roster->m.custodians.v = custodians;
    roster->m.custodian_quorum = roster->m.custodians.n = 2;
    vd.key_list = row_buffer();
    pl_wr_bytes(&vd.key_list, key_list_of(SELF));
    return serve("POST", (const char *)route_path(serve_backup).p,
                 PL_LIT("{\"manifest\":\"" DIGEST("11") "\"}"));
}

TEST(a_backup_leaves_only_under_the_present_roster)
{
    rows_of(start_daemon, start_backup);
    ROW(OK, UNCHANGED);
    CHECK(waits_for_witnesses() && parked.on.roster == SERIAL);
    ROW(WITNESSES_AWAY, vd.witnesses.away = true);
}

static pl_err admit_use(void)
{
    const struct pl_request request = {.method = PL_LIT("GET"), .path = PL_LIT("/v1/keys")};
    struct routed q = {.w = &worker, .r = &request};
    const struct route route = route_find(&q);
    client.peer = t.peer;
    return route_admit(&route, &q);
}

TEST(a_connection_ends_with_its_certificate)
{
    rows_of(start_daemon, admit_use);
    ROW(OK, client.not_after_s = LATEST);
    ROW(SESSION_EXPIRED, client.not_after_s = LATEST - 1);
}
