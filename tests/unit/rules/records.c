/* Who reads and writes a team's records at one vault; see docs/review/protocols/records.md. */
#include "record_world.h"

/* ---- Durability ------------------------------------------------------------------------------ */

static bool waits_for_last_entry(void) { return CHECK_OK(perform()) && answer.wait == w.entries; }

TEST(an_answer_waits_for_the_entry_that_it_depends_on)
{
    for (int secret = 0; secret < 2; secret++) {
        answers_of(secret ? write_secret : write_plain, waits_for_last_entry);
        YES(does(PL_REGISTER_ACCEPT));
        YES(does(PL_REGISTER_PREPARE));
        YES(done());
        YES(done(), call.m.round--);
        YES(done(), call.m.round++, does(PL_REGISTER_PREPARE));
        YES(done(), does(PL_REGISTER_READ));
        YES(done(), does(PL_REGISTER_LIST), call.m.guarded = secret);
        YES(mark(), removes(), done(), by(ADMIN), does(PL_REGISTER_DROP));
        NO(done(), add_copy(), does(PL_REGISTER_READ));
        YES(done(), add_copy(), does(PL_REGISTER_READ), call.m.has_roster = true);
    }
    YES(write_plain(), done(), write_secret(), call.m.round = 20, does(PL_REGISTER_PREPARE));
}

/* ---- Plain records --------------------------------------------------------------------------- */

TEST(each_role_has_its_operations)
{
    /* The last operation that each may ask for. */
    static const enum pl_register_op last[PEOPLE] = {
        [ADMIN] = PL_REGISTER_DROP,      [OTHER_ADMIN] = PL_REGISTER_DROP,
        [MAINTAINER] = PL_REGISTER_DROP, [CREATOR] = PL_REGISTER_ACCEPT,
        [USER] = PL_REGISTER_LIST,       [APP] = PL_REGISTER_READ};
    rows_of(write_plain, perform);
    for (enum pl_register_op op = PL_REGISTER_READ; op <= PL_REGISTER_DROP; op++) {
        for (enum person who = ADMIN; who < PEOPLE; who++) {
            GIVEN(by(who), does(op));
            CHECK((perform() == PL_OK) == (op <= last[who]));
        }
        ROW(SUSPENDED, suspend(CREATOR), does(op));
    }
    ROW(DENIED, by_application(), does(PL_REGISTER_LIST));
    ROW(RECORD_DENIED, by_application(), does(PL_REGISTER_DROP));
    ROW(RECORD_DENIED, done(), by_application());
    ROW(RECORD_DENIED, by(ADMIN), done(), by(CREATOR));
    ROW(RECORD_DENIED, by(ADMIN), claims(), done(), by(CREATOR),
        call.now = (struct pl_interval){LATEST + 59, INT64_MAX});
    ROW(OK, by(ADMIN), claims(), done(), by(CREATOR), call.now.earliest_s = LATEST + 60);
    ROW(RECORD_DENIED, CLEAR(call.m.address), call.m.round = 1);
    ROW(OK, call.m.has_maker = true, call.m.maker[0] = 1);
    CHECK_BYTES(PL_ARR(answer.slot[0].maker), PL_ARR(call.by.maker));
    CHECK(!answer.slot[0].admin);
}

TEST(a_write_needs_the_present_roster_and_a_round_of_its_role)
{
    rows_of(write_plain, perform);
    ROW(RECORD_ROSTER, ALTER(call.m.roster));
    ROW(RECORD_ROSTER, ALTER(call.m.roster), does(PL_REGISTER_PREPARE));
    ROW(RECORD_ROSTER, ALTER(call.m.roster), does(PL_REGISTER_READ), call.m.has_roster = true);
    ROW(RECORD_ROSTER, call.by.vault_listed = false);
    ROW(OK, call.m.round = 0x7fffffff);
    ROW(RECORD_DENIED, call.m.round = 0x80000000);
    ROW(OK, by_application(), call.m.round = 0x5ffffffd);
    ROW(RECORD_DENIED, by_application(), call.m.round = 0x5ffffffe);
    ROW(RECORD_FORM, call.m.round = 1);
    ROW(RECORD_FORM, call.m.has_value = false);
    ROW(RECORD_FORM, call.m.has_address = false);
    ROW(RECORD_FORM, by(ADMIN), CLEAR(call.m.address));
}

static void leave_bytes(uint64_t quarters, uint64_t bytes)
{
    mark();
    v->registers->plain.bytes = (quarters << 28) - bytes;
}

TEST(each_role_leaves_room_to_the_next)
{
    rows_of(write_plain, perform);
    ROW(OK, by_application(), leave_bytes(2, 5));
    ROW(RECORDS_FULL, by_application(), leave_bytes(2, 4));
    ROW(OK, leave_bytes(3, 5));
    ROW(RECORDS_FULL, leave_bytes(3, 4));
    ROW(OK, by(ADMIN), leave_bytes(4, 5));
    ROW(RECORDS_FULL, by(ADMIN), leave_bytes(4, 4));
    ROW(OK, done(), leave_bytes(4, 0));
    ROW(OK, mark(), v->registers->plain.at.n = 98303);
    ROW(RECORDS_FULL, mark(), v->registers->plain.at.n = 98304);
}

static void awaits_restore(enum person who, enum pl_register_op op)
{
    by(who);
    does(op);
    call.by.awaiting = true;
}

TEST(no_name_counts_as_unused_before_a_restore)
{
    rows_of(write_plain, perform);
    for (enum pl_register_op op = PL_REGISTER_READ; op <= PL_REGISTER_DROP; op++)
        ROW(RESTORE_AWAITED, awaits_restore(ADMIN, op));
    ROW(OK, done(), awaits_restore(USER, PL_REGISTER_READ));
    ROW(RESTORE_AWAITED, done(), awaits_restore(ADMIN, PL_REGISTER_ACCEPT));
    ROW(RESTORE_AWAITED, claims(), done(), awaits_restore(USER, PL_REGISTER_READ));
    ROW(RESTORE_AWAITED, done(), write_secret(), awaits_restore(USER, PL_REGISTER_READ));
    ROW(OK, awaits_restore(ADMIN, PL_REGISTER_ACCEPT), call.despite_loss = true);
    ROW(RESTORE_AWAITED, awaits_restore(MAINTAINER, PL_REGISTER_ACCEPT), call.despite_loss = true);
    ROW(RESTORE_AWAITED, awaits_restore(CREATOR, PL_REGISTER_ACCEPT), call.despite_loss = true);
}

TEST(a_vault_keeps_its_promises)
{
    for (int secret = 0; secret < 2; secret++) {
        answers_of(secret ? write_secret : write_plain, is_granted);
        YES(does(PL_REGISTER_PREPARE), done(), call.m.round = ROUND);
        NO(does(PL_REGISTER_PREPARE), done(), call.m.round = ROUND - 1);
        NO(does(PL_REGISTER_PREPARE), done(), call.m.round = ROUND, does(PL_REGISTER_PREPARE));
        YES(done(), call.m.round = ROUND);
        NO(done(), call.m.round = ROUND - 1);
        NO(done(), call.m.round = ROUND, call.m.value.n--);
        YES(done(), call.m.round = 2, call.by.serial++);
        YES(mark(), removes(), done(), by(ADMIN), drops_early_by(0));
        NO(removes(), done(), by(ADMIN), drops_early_by(0));
        NO(mark(), removes(), done(), by(ADMIN), drops_early_by(0), call.m.round = ROUND - 1);
        NO(mark(), removes(), done(), by(ADMIN), drops_early_by(0), done(),
           call.m.round = ROUND - 1);
    }
    NO(mark(), done(), drops_early_by(0));
    NO(mark(), removes(), call.m.round = (1 << 24) + 1, done(), drops_early_by(0));
    NO(write_plain(), mark(), done(), by(ADMIN), does(PL_REGISTER_DROP), call.by.serial++);
}

TEST(a_removed_secret_stays_for_37_days_unless_room_is_short)
{
    answers_of(write_secret, is_granted);
    YES(mark(), removes(), done(), drops_early_by(0));
    NO(mark(), removes(), done(), drops_early_by(1));
    NO(mark(), removes(), copies(), done(), write_secret(), drops_early_by(1));
    NO(mark(), removes(), done(), drops_early_by(1), call.allowance.records = 2);
    YES(mark(), removes(), done(), drops_early_by(1), call.allowance.records = 1);
    YES(mark(), removes(), done(), drops_early_by(1), call.allowance.bytes = call.m.value.n);
    YES(mark(), does(PL_REGISTER_PREPARE), done(), does(PL_REGISTER_DROP));
}

void pin_share(void)
{
    write_plain();
    make_share(PL_LIT("\1share"));
    call.m.has_pin = call.m.has_lifts = call.m.lifts = true;
    SET(call.m.pin, copy->handle);
    done();
    SET(call.m.pin, add_copy()->handle);
}

bool moves_pin(void)
{
    done();
    return memcmp(pl_cell_at(v, call.m.address)->pin.handle, copy->handle, PL_HANDLE_BYTES) != 0;
}

static void exported(enum person who, unsigned approvals, int64_t ago_s)
{
    struct change ch = {.kind = PL_ENTRY_EXPORT,
                        .op = PL_OP_EXPORT,
                        .has_key = true,
                        .spends = approvals,
                        .now = {0, LATEST - ago_s}};
    SET(ch.handle, copy->handle);
    SET(ch.caller, spki_of[who]);
    pl_note_approved_export(v, &ch);
}

bool reports_lift(void) { return moves_pin() && pl_cell_at(v, call.m.address)->pin.lifted.n > 0; }

void pin_share_after_approved_export(void)
{
    pin_share();
    exported(CREATOR, 1, 0);
}

static void by_build(void) { t.peer.claims = &w.app_claims; }

TEST(only_a_reader_of_a_share_lifts_its_pin)
{
    answers_of(pin_share, moves_pin);
    YES(UNCHANGED);
    CHECK(pl_cell_at(v, call.m.address)->pin.lifted.n == PL_LIFT_BYTES);
    YES(copy->state = PL_STATE_FROZEN);
    CHECK(pl_cell_at(v, call.m.address)->pin.lifted.n == 0);
    NO(call.m.lifts = false);
    NO(copy->birth.type = PL_KEY_AES256_GCM);
    NO(by(ADMIN));
    NO(by(ADMIN), copy->state = PL_STATE_FROZEN);
    NO(by(ADMIN), mark(), does(PL_REGISTER_DROP), done());
    YES(by(ADMIN), copy->state = PL_STATE_DELETED);
    YES(by(ADMIN), exported(ADMIN, 1, HOUR - 1));
    NO(by(ADMIN), exported(ADMIN, 1, HOUR));
    NO(by(ADMIN), exported(ADMIN, 0, 0));
    NO(by(ADMIN), exported(OTHER_ADMIN, 1, 0));
    YES(by(ADMIN), by_build());
    NO(by(ADMIN), by_build(), add_hold(PL_API_HOLD_BUILD));
}

/* ---- Guarded records ------------------------------------------------------------------------- */

static void prepares_copy(enum person who, uint64_t round)
{
    by(who);
    does(PL_REGISTER_PREPARE);
    call.rights.policies = 0;
    call.m.round = round;
}

TEST(only_the_writers_of_its_policy_change_a_secret)
{
    rows_of(write_secret, perform);
    ROW(OK, UNCHANGED);
    CHECK(w.entry[w.entries - 2].kind == PL_ENTRY_SECRET);
    ROW(OK, removes());
    CHECK(w.entry[w.entries - 2].kind == PL_ENTRY_SECRET);
    ROW(RECORD_WRITER, by(ADMIN), call.rights.policies = 0);
    ROW(RECORD_WRITER, done(), under_other_policy());
    ROW(RECORD_WRITER, call.rights.policy[0] = "billing2");
    ROW(RECORD_WRITER, call.rights.policy[0] = "bill");
    ROW(OK, removes(), done(), under_other_policy());
    ROW(RECORD_WRITER, removes(), done(), under_other_policy(), does(PL_REGISTER_DROP));
    ROW(RECORD_WRITER, call.rights.policies = 0, does(PL_REGISTER_DROP));
    ROW(RECORD_FORM, ALTER(call.m.id));
    ROW(RECORD_FORM, CLEAR(call.m.id), does(PL_REGISTER_READ));
    ROW(RECORD_FORM, CLEAR(call.m.address));
    ROW(RECORD_FORM, call.voters.n--);
    ROW(RECORD_FORM, call.m.round = 0x80000000);
    ROW(OK, prepares_copy(USER, 1 << 30));
    ROW(RECORD_WRITER, prepares_copy(USER, (1 << 30) + 1));
    ROW(OK, prepares_copy(ADMIN, 3 << 29));
    ROW(RECORD_WRITER, prepares_copy(ADMIN, (3 << 29) + 1));
    ROW(OK, write_plain(), done(), write_secret());
    ROW(RECORD_DENIED, write_plain(), by(ADMIN), done(), write_secret());
    ROW(RECORD_DENIED, pin_share(), write_secret());
}

TEST(a_full_store_still_takes_copies)
{
    rows_of(write_secret, perform);
    ROW(OK, mark(), v->registers->guarded.bytes = 8000 - call.m.value.n);
    ROW(SECRETS_FULL, mark(), v->registers->guarded.bytes = 8001 - call.m.value.n);
    ROW(OK, copies(), mark(), v->registers->guarded.bytes = 9000 - call.m.value.n);
    ROW(SECRETS_FULL, copies(), mark(), v->registers->guarded.bytes = 9001 - call.m.value.n);
    ROW(SECRETS_FULL, mark(), v->registers->guarded.at.n = 800);
    ROW(OK, copies(), mark(), v->registers->guarded.at.n = 899);
    ROW(OK, prepares_copy(USER, ROUND), mark(), v->registers->guarded.bare = 4095);
    ROW(SECRETS_FULL, prepares_copy(USER, ROUND), mark(), v->registers->guarded.bare = 4096);
    ROW(OK, prepares_copy(ADMIN, ROUND), mark(), v->registers->guarded.bare = 8191);
}

static void write_while_suspended(void)
{
    write_secret();
    add_hold(PL_API_HOLD_EVERYTHING);
}

TEST(a_suspension_of_everything_leaves_only_reads_and_repairs)
{
    rows_of(write_while_suspended, perform);
    ROW(SUSPENDED, UNCHANGED);
    ROW(SUSPENDED, does(PL_REGISTER_PREPARE));
    ROW(SUSPENDED, copies());
    ROW(SUSPENDED, write_plain());
    ROW(SUSPENDED, by(ADMIN));
    ROW(SUSPENDED, by(ADMIN), copies(), does(PL_REGISTER_DROP));
    ROW(OK, does(PL_REGISTER_LIST));
    ROW(OK, prepares_copy(MAINTAINER, ROUND));
    ROW(OK, by(MAINTAINER), copies());
    ROW(OK, write_plain(), by(MAINTAINER));
    ROW(REPLICA_LAGS, v->holds.everything = false, v->holds.incomplete = true);
}

TEST(writers_obey_the_state_of_their_kv_key)
{
    rows_of(write_secret, perform);
    ROW(OK, add_kv_key(PL_STATE_ACTIVE));
    for (enum pl_register_op op = PL_REGISTER_PREPARE; op <= PL_REGISTER_DROP; op++)
        ROW(STATE, add_kv_key(PL_STATE_FROZEN), does(op));
    ROW(STATE, add_kv_key(PL_STATE_ACTIVE), add_kv_key(PL_STATE_FROZEN),
        add_kv_key(PL_STATE_ACTIVE));
    ROW(STATE, add_kv_key(PL_STATE_ACTIVE), add_hold(PL_API_HOLD_FROZEN));
    ROW(STATE, add_kv_key(PL_STATE_DELETED));
    ROW(STATE, add_kv_key(PL_STATE_DELETED), add_kv_key(PL_STATE_ACTIVE));
    ROW(OK, add_kv_key(PL_STATE_ACTIVE), add_kv_key(PL_STATE_DELETED));
    ROW(STATE, add_kv_key(PL_STATE_PREPARED), add_kv_key(PL_STATE_DELETED));
    ROW(STATE, add_kv_key(PL_STATE_ACTIVE), ALTER(copy->birth.provenance.policy),
        add_kv_key(PL_STATE_DELETED));
    ROW(OK, add_kv_key(PL_STATE_FROZEN), call.rights.digest[0] ^= 1);
    ROW(STATE, add_kv_key(PL_STATE_FROZEN), ALTER(copy->birth.provenance.policy));
    ROW(OK, add_kv_key(PL_STATE_DELETED), ALTER(copy->birth.provenance.policy));
    ROW(OK, add_kv_key(PL_STATE_FROZEN), call.rights.copies = true);
    ROW(OK, add_kv_key(PL_STATE_FROZEN), without_holds());
}

static pl_err check_writer(void)
{
    static struct pl_writer_policies loaded; /* the rows share it, as a worker's requests do */
    call.m.has_policy = true;
    call.m.policy = pl_policy_text(t.policy->policy);
    return pl_guarded_check_writer(&call, w.c, roster, &loaded);
}

static void approve_admins_as_clients(void)
{
    set_policy(policy_from(edited(edited(team_policy, "'group':'admins'", "'member':'other'"),
                                  "'member':'user'", "'group':'admins'")));
    SET(approved_policies[1].sha256, t.policy->common);
}

TEST(a_writer_is_a_creator_whom_an_approved_policy_names)
{
    rows_of(write_plain, check_writer);
    ROW(OK, UNCHANGED);
    CHECK_BYTES(PL_ARR(call.rights.digest), PL_ARR(t.policy->common));
    ROW(RECORD_WRITER, by(USER));
    ROW(RECORD_WRITER, by(ADMIN));
    ROW(RECORD_WRITER, ALTER(approved_policies[1].sha256));
    ROW(RECORD_WRITER, set_policy(policy_with("'replicas':3", "'replicas':4")));
    ROW(OK, approve_admins_as_clients(), by(ADMIN));
    ROW(RECORD_WRITER, approve_admins_as_clients(), by(MAINTAINER));
}

/* Each vault's promise, alone and in a list after that for another record. */
static struct pl_api_record_promise promises[UNLISTED];
static struct pl_api_record_promises lists[UNLISTED];

static void promise(enum vault_name vault, uint64_t round, struct pl_span value)
{
    const struct pl_api_record_slot slot = {
        .serial = SERIAL, .round = round, .guarded = true, .has_value = true, .value = value};
    const struct pl_api_record_page shown = {.granted = true, .slots = {&slot, 1}};
    struct pl_wr storage = row_buffer();
    SET(promises[vault].vault_id, ID_OF(vault));
    CHECK_OK(pl_promise_sign(&promises[vault], &storage, w.c, &key_of[ADMIN], &call.m, &shown));
    struct pl_wr list = row_buffer();
    CHECK_OK(pl_promise_list_add(&list, w.c, &(struct pl_api_record_request){0}, &shown));
    CHECK_OK(pl_promise_list_add(&list, w.c, &call.m, &shown));
    lists[vault].list = pl_wr_span(&list);
    SET(lists[vault].vault_id, ID_OF(vault));
    CHECK_OK(pl_promise_list_sign(&lists[vault], w.c, &key_of[ADMIN]));
}

static void all_promise(void)
{
    for (enum vault_name vault = SELF; vault <= THIRD; vault++)
        promise(vault, 3, call.m.value);
}

static void gather_promises(void)
{
    write_secret();
    CHECK_OK(pl_sha256_one(w.c, call.m.copies, PL_LIT("body")));
    all_promise();
    call.m.has_promises = true;
    call.m.promises.v = promises;
    call.m.promises.n = 3;
    call.rights = (struct pl_guarded_rights){0};
}

static pl_err find_key(void *arg, struct pl_pub *out, const uint8_t vault_id[static 32],
                       struct pl_span key_list)
{
    (void)arg, (void)vault_id, (void)key_list;
    return pl_priv_public(w.c, out, &key_of[ADMIN]);
}

static pl_err check_copy(void)
{
    return pl_guarded_check_copy(&call, w.c, &(struct pl_promise_keys){find_key, NULL});
}

static pl_err check_and_perform(void *unused)
{
    (void)unused;
    PL_TRY(check_copy());
    return pl_vault_register(&answer, v, &w.log, &call);
}

static pl_err copy_alone(void)
{
    call.m.has_promises = call.op != PL_REGISTER_PREPARE;
    answer.values = (struct pl_wr){0};
    const pl_err e = check_and_perform(NULL);
    pl_wr_free(&answer.values);
    return e;
}

static pl_err send_batch(const struct pl_api_record_request *request, size_t n, bool has_lists)
{
    struct pl_span text[2];
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    const struct pl_api_record_batch m = {
        .has_promises = has_lists, .promises = {lists, call.m.promises.n}, .requests = {text, n}};
    struct pl_record_batch batch PL_CLEANUP(pl_record_batch_free) = {
        .crypto = w.c, .call = &call, .answer = &answer, .perform = check_and_perform};
    for (size_t i = 0; i < n; i++) {
        struct pl_wr one = row_buffer();
        CHECK_OK(pl_api_write_record_request(&one, &request[i]));
        text[i] = pl_wr_span(&one);
    }
    CHECK_OK(pl_api_write_record_batch(&body, &m));
    return pl_record_batch_perform(&batch, pl_wr_span(&body));
}

static struct pl_api_record_request batched_request(void)
{
    struct pl_api_record_request m = call.m;
    m.has_roster = true;
    m.has_promises = false;
    m.has_copies = call.op == PL_REGISTER_PREPARE;
    return m;
}

static pl_err copy_in_batch(void)
{
    const struct pl_api_record_request m = batched_request();
    return send_batch(&m, 1, call.op == PL_REGISTER_ACCEPT);
}

TEST(a_copy_needs_a_majoritys_promises_for_exactly_that_value)
{
    for (size_t way = 0; way < 2; way++) {
        rows_of(gather_promises, way ? copy_in_batch : copy_alone);
        ROW(OK, UNCHANGED);
        CHECK(answer.m.granted && w.entry[w.entries - 2].kind != PL_ENTRY_SECRET);
        ROW(RECORD_PROMISES, call.m.promises.n = 2);
        ROW(RECORD_PROMISES, promises[THIRD] = promises[PEER], lists[THIRD] = lists[PEER]);
        ROW(RECORD_PROMISES, ALTER(promises[THIRD].signature), ALTER(lists[THIRD].signature));
        ROW(RECORD_PROMISES, SET(promises[THIRD].signature, promises[PEER].signature),
            SET(lists[THIRD].signature, lists[PEER].signature));
        ROW(RECORD_PROMISES, promise(THIRD, 2, call.m.value),
            promises[THIRD].shown = promises[PEER].shown, lists[THIRD].list = lists[PEER].list);
        ROW(RECORD_PROMISES, call.m.round++);
        ROW(RECORD_PROMISES, ALTER(call.m.roster));
        ROW(RECORD_PROMISES, ALTER(call.m.id));
        ROW(RECORD_PROMISES, removes());
        ROW(RECORD_PROMISES, under_other_policy());
        ROW(RECORD_PROMISES, ALTER(call.m.copies), promise(THIRD, 3, call.m.value));
        ROW(OK, promise(THIRD, 2, pl_span(call.m.value.p, call.m.value.n - 1)));
        ROW(RECORD_PROMISES, promise(THIRD, 4, pl_span(call.m.value.p, call.m.value.n - 1)));
    }
    rows_of(gather_promises, copy_alone);
    ROW(RECORD_FORM, does(PL_REGISTER_DROP));
}

TEST(a_batch_refuses_each_copy_that_is_refused_alone)
{
    for (size_t way = 0; way < 2; way++) {
        rows_of(gather_promises, way ? copy_in_batch : copy_alone);
        ROW(DENIED, by(APP));
        ROW(SUSPENDED, suspend(CREATOR));
        ROW(SUSPENDED, add_hold(PL_API_HOLD_EVERYTHING));
        ROW(OK, add_hold(PL_API_HOLD_EVERYTHING), by(MAINTAINER));
        ROW(REPLICA_LAGS, v->holds.incomplete = true);
        ROW(OK, add_kv_key(PL_STATE_FROZEN));
        ROW(RESTORE_AWAITED, awaits_restore(ADMIN, PL_REGISTER_ACCEPT));
        ROW(OK, awaits_restore(ADMIN, PL_REGISTER_ACCEPT), call.despite_loss = true);
        ROW(RECORD_ROSTER, ALTER(call.m.roster), all_promise());
        ROW(RECORD_ROSTER, call.by.vault_listed = false);
        ROW(RECORD_FORM, ALTER(call.m.id), all_promise());
        ROW(RECORD_FORM, CLEAR(call.m.address));
        ROW(RECORD_FORM, call.m.round = 1, all_promise());
        ROW(RECORD_FORM, call.m.round = 0x80000000, all_promise());
        ROW(RECORD_DENIED, write_plain(), by(ADMIN), done(), gather_promises());
        ROW(SECRETS_FULL, mark(), v->registers->guarded.bytes = 9001 - call.m.value.n);
        ROW(SECRETS_FULL, mark(), v->registers->guarded.at.n = 900);
        ROW(OK, prepares_copy(USER, 1 << 30));
        ROW(RECORD_WRITER, prepares_copy(USER, (1 << 30) + 1));
        ROW(SECRETS_FULL, prepares_copy(USER, ROUND), mark(), v->registers->guarded.bare = 4096);
        ROW(OK, write_secret(), call.m.round++, done(), gather_promises());
        CHECK(!answer.m.granted);
    }
}

static struct pl_api_record_request second;
static size_t batched;

static void gather_for_two(void)
{
    gather_promises();
    second = batched_request();
    batched = 2;
}

static pl_err copy_two(void)
{
    const struct pl_api_record_request both[] = {batched_request(), second};
    return send_batch(both, batched, call.m.has_promises);
}

TEST(a_batch_has_only_copies_and_each_needs_its_own_promises)
{
    rows_of(gather_for_two, copy_two);
    ROW(OK, UNCHANGED);
    ROW(RECORD_PROMISES, second.round++);
    CHECK(pl_guarded_used(v).records == 1);
    ROW(RECORD_FORM, batched = 0);
    ROW(RECORD_FORM, call.m.has_promises = false);
    ROW(RECORD_FORM, second.has_id = false);
    ROW(RECORD_FORM, second.has_promises = true);
    ROW(RECORD_FORM, second.has_policy = true, second.policy = PL_LIT("{}"));
    ROW(RECORD_FORM, does(PL_REGISTER_PREPARE));
    ROW(RECORD_FORM, does(PL_REGISTER_PREPARE), second.has_value = call.m.has_promises = false);
}

/* ---- The round that an accept reserves ------------------------------------------------------- */

static void prepares_next(void)
{
    done();
    does(PL_REGISTER_PREPARE);
}

static void prepare_overwrite(void) { write_secret(), prepares_next(); }

static bool is_granted_without_entry(void)
{
    const uint64_t before = w.entries;
    return CHECK(is_granted()) && w.entries == before;
}

TEST(only_the_last_writer_gets_the_next_round_without_an_entry)
{
    answers_of(prepare_overwrite, is_granted_without_entry);
    YES(UNCHANGED);
    CHECK(answer.wait == w.entries && answer.slot[0].promised == ROUND + 1);
    NO(call.m.round++);
    NO(call.by.serial++);
    NO(by(ADMIN));
    NO(ALTER(call.by.person));
    NO(ALTER(call.by.maker));
    NO(call.rights.policies = 0);
    NO(under_other_policy());
    YES(does(PL_REGISTER_ACCEPT), prepares_next());
    NO(does(PL_REGISTER_ACCEPT), removes(), prepares_next());
    NO(does(PL_REGISTER_ACCEPT), call.rights.copies = true, prepares_next());
}

TEST(a_reserved_round_is_promised_once_and_under_the_rules_of_any_prepare)
{
    answers_of(prepare_overwrite, is_granted);
    YES(by(ADMIN));
    NO(CHECK(is_granted()));
    NO(by(ADMIN), CHECK(is_granted()), by(CREATOR));
    NO(call.m.round--);
    rows_of(prepare_overwrite, perform);
    ROW(STATE, add_kv_key(PL_STATE_FROZEN));
    ROW(SUSPENDED, suspend(CREATOR));
    ROW(SUSPENDED, add_hold(PL_API_HOLD_EVERYTHING));
    ROW(RECORD_ROSTER, ALTER(call.m.roster));
    ROW(LOG_LOCKED, w.room = PL_FAIL(LOG_LOCKED));
}

/* ---- The KV key ------------------------------------------------------------------------------ */

static void use_kv_key(void)
{
    copy->birth.provenance.by = BY_KV_WRITER;
    as(CREATOR);
}

static bool is_allowed(void)
{
    return pl_turn_decide(&t, &t.facts, t.asked, NULL).verdict == PL_ALLOW;
}

TEST(a_kv_key_has_its_own_reading_of_the_policy)
{
    answers_of(use_kv_key, is_allowed);
    for (enum pl_op op = PL_OP_CREATE; op < PL_OP_COUNT; op++) {
        ANSWER(is_among(op, "export mac unwrap wrap replicate"), asks(op));
        ANSWER(is_among(op, "export mac unwrap"), as(USER), asks(op));
    }
    NO(as(ADMIN), asks(PL_OP_WRAP));
    NO(as(ADMIN), asks(PL_OP_UNWRAP));
    NO(approve_admins_as_clients(), as(MAINTAINER), asks(PL_OP_WRAP));
    YES(asks(PL_OP_REPLICATE), t.change.now.earliest_s = LATEST + HOUR);
    NO(asks(PL_OP_REPLICATE), t.change.now.earliest_s = LATEST + HOUR + 1);
    YES(as(ADMIN), asks(PL_OP_ROTATE));
    NO(as(ADMIN), asks(PL_OP_ROTATE), t.version = 3);
    YES(as_quorum(), asks(PL_OP_ROTATE), t.version = 3);
    NO(as(MAINTAINER), asks(PL_OP_ROTATE));
    YES(as(MAINTAINER), asks(PL_OP_ROTATE), t.facts.restores = true);
    NO(set_policy(policy_with("'narrow'", CREATOR_DELETES)), asks(PL_OP_DELETE));
    copy->birth.provenance.by = BY_MEMBER;
    CHECK(is_allowed());
}

/* ---- The values in the log ------------------------------------------------------------------- */

static struct pl_api_values_request range;
static uint64_t first_read;

static void ask_for_values(void)
{
    write_secret();
    done();
    range = (struct pl_api_values_request){.to = v->applied};
    by(MAINTAINER);
}

static pl_err begin_reading(void)
{
    struct pl_wait wait;
    PL_TRY(pl_logged_values_begin(&first_read, &wait, v, &t.peer, &range));
    CHECK(wait.witnessed && wait.size == v->applied && wait.roster == SERIAL);
    return PL_OK;
}

static bool reads_log(void) { return CHECK_OK(begin_reading()) && first_read < range.to; }

TEST(only_administrators_and_maintainers_get_logged_values)
{
    rows_of(ask_for_values, begin_reading);
    ROW(OK, UNCHANGED);
    ROW(OK, by(ADMIN));
    ROW(DENIED, by(CREATOR));
    ROW(DENIED, by(APP));
    ROW(DENIED, t.peer.has_key = false);
    ROW(BACKUP_EXPIRED, range.to++);
    answers_of(ask_for_values, reads_log);
    YES(UNCHANGED);
    NO(v->milestones.backup.size = range.to);
    YES(v->milestones.backup.size = range.to, range.has_from = true);
    NO(range.has_from = true, range.from = range.to, mark(), range.to++);
    YES(mark(), write_secret(), call.m.round++, removes(), done(), drops_early_by(0), done(),
        by(ADMIN));
}

static bool shows_last_entry(void)
{
    page = pl_wr_heap(PL_VALUES_PAGE_BYTES);
    const bool shows = CHECK(adds_last_entry()) && page.n > 0;
    while (shows && adds_last_entry())
        continue;
    CHECK_OK(pl_wr_end(&page));
    pl_wr_free(&page);
    return shows;
}

TEST(a_page_has_only_recent_values_of_guarded_records)
{
    answers_of(write_secret, shows_last_entry);
    YES(done());
    YES(done(), drops_early_by(0));
    NO(done(), drops_early_by(-1));
    NO(does(PL_REGISTER_PREPARE), done());
    NO(write_plain(), done());
}
