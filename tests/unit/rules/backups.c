/* Who takes a backup, what it has, and which vault restores and confirms it. */
#include "vault/backup/internal.h"

#include "team_world.h"

/* ---- Taking ---------------------------------------------------------------------------------- */

static struct pl_api_backup_request request;
static struct pl_backup_call call;

static void continue_backup(void)
{
    roster->m.custodians.n = 2;
    request = (struct pl_api_backup_request){.has_after = true};
    call = (struct pl_backup_call){.env = &env,
                                   .peer = &t.peer,
                                   .m = &request,
                                   .now_s = EARLIEST,
                                   .page.m = {.epoch = v->boots, .date = EARLIEST}};
    SET(call.page.m.basis, roster->basis);
    SET(call.page.m.caller, spki_of[USER]);
}

static pl_err collect(void)
{
    call.items = call.uses = call.left_out = pl_wr_heap(BATCH_BYTES);
    call.keys = call.cells = call.shown = 0;
    return pl_backup_end(&call, v, &w.log, pl_backup_collect(&call, v));
}

TEST(a_member_continues_only_their_own_current_backup)
{
    rows_of(continue_backup, collect);
    ROW(OK, begin_generations(SELF, 1));
    CHECK(call.log_secret == pl_generation_newest(env.keys)->secret);
    CHECK(call.wait == w.entries && call.roster_serial == SERIAL);
    ROW(OK, request.has_after = false);
    CHECK(call.wait == w.entries && w.entry[w.entries - 1].kind == PL_ENTRY_BACKED_UP);
    ROW(DENIED, as(APP));
    ROW(SUSPENDED, suspend(USER));
    ROW(SUSPENDED, suspend(USER), request.has_after = false);
    ROW(OK, add_hold(PL_API_HOLD_EVERYTHING));
    ROW(BACKUP_SEALED, SET(v->self.operator_id, config.operator_id));
    ROW(BACKUP_CUSTODIANS, roster->m.custodians.n = 0);
    ROW(BACKUP_EXPIRED, as(ADMIN));
    ROW(BACKUP_EXPIRED, v->boots++);
    ROW(BACKUP_EXPIRED, ALTER(roster->basis));
    ROW(BACKUP_EXPIRED, call.page.m.last = true);
    ROW(BACKUP_EXPIRED, call.page.m.continues = true);
    ROW(OK, call.now_s = EARLIEST + 6 * HOUR);
    ROW(BACKUP_EXPIRED, call.now_s = EARLIEST + 6 * HOUR + 1);
    ROW(OK, call.now_s = EARLIEST - 600);
    ROW(BACKUP_EXPIRED, call.now_s = EARLIEST - 601);
    ROW(BACKUP_PARTIAL, request.has_keys_from = true);
}

static void add_copies(unsigned n, enum pl_state state)
{
    for (unsigned i = 0; i < n; i++)
        add_copy()->state = state;
}

static void add_records(unsigned n, size_t bytes)
{
    struct cell c = {.value = pl_span(row_memory(bytes), bytes)};
    for (unsigned i = 0; i < n; i++) {
        test_fill(c.address, sizeof(c.address), w.entries);
        c.guarded = i % 2;
        CHECK_OK(pl_cell_write(v, &w.log, PL_REGISTER_ACCEPT, c, env.now));
    }
}

static void add_many_items(void)
{
    add_records(300, 1);
    add_records(8, PL_LIMIT_RECORD_BYTES);
    add_copies(200, PL_STATE_ACTIVE);
    add_copies(600, PL_STATE_DELETED);
    add_copies(1, PL_STATE_PREPARED);
    add_copies(1, PL_STATE_HANDED_OVER);
    add_copy()->policy = policy_with("'recoverable':true", "'recoverable':false");
    add_copies(240, PL_STATE_FROZEN);
}

static void collect_pass(void)
{
    for (int batch = 0; batch < 100; batch++) {
        call.answer.more = true;
        NEED(CHECK_OK(collect()));
        request.keys_from = call.answer.keys_from;
        request.records_from = call.answer.records_from;
        if (!call.answer.more)
            return;
    }
}

static bool has_those_items(void)
{
    return call.page.m.records == 308 && call.page.m.keys == 442 && call.page.m.left_out == 1;
}

TEST(a_backup_has_every_record_and_every_live_recoverable_key)
{
    static struct pl_backup_holds held;
    answers_of(continue_backup, has_those_items);
    YES(add_many_items(), collect_pass());
    CHECK(call.page.m.last);
    NO(request.open = true, collect_pass());
    call.holds = &held;
    request.has_keys_from = request.has_records_from = true;
    request.keys_from = request.records_from = w.entries;
    add_many_items();
    collect_pass();
    CHECK(has_those_items() && !call.page.m.last);
    pl_backup_holds_expire(&held, INT64_MAX);
}

static bool is_saved_as_active(void)
{
    call.uses = row_buffer();
    call.items = call.left_out = output;
    return CHECK_OK(pl_backup_collect(&call, v)) && call.uses.p[0];
}

TEST(a_backup_notes_which_keys_were_in_use)
{
    answers_of(continue_backup, is_saved_as_active);
    YES(UNCHANGED);
    NO(copy->state = PL_STATE_FROZEN);
    NO(copy->state = PL_STATE_HANDED_OVER);
    NO(privately_owned(), v->since[0] = copy->accepted + 1);
}

static pl_err rehearse(void)
{
    static struct pl_open_batches batches;
    const struct pl_api_backup_rehearsal m = {0};
    return pl_rehearsal_begin(&(struct pl_rehearsal){.env = &env, .peer = &t.peer, .m = &m}, v,
                              &batches);
}

TEST(only_a_member_who_is_not_suspended_rehearses)
{
    rows_of(NULL, rehearse);
    ROW(OK, UNCHANGED);
    ROW(DENIED, as(APP));
    ROW(SUSPENDED, suspend(USER));
}

static struct change change;

static void clear_change(void) { change = (struct change){.kind = PL_ENTRY_FREEZE}; }
static bool outdates(void) { return pl_change_outdates_backups(&change, copy); }

static bool calls_for_backup(void)
{
    struct milestones m = {.material = 9};
    pl_milestones_note(&m, copy);
    return m.material > 9;
}

TEST(a_change_that_a_restore_would_undo_calls_for_a_backup)
{
    answers_of(clear_change, outdates);
    NO(UNCHANGED);
    YES(copy->state = PL_STATE_DELETED);
    YES(set_policy(policy_with("true", "false")));
    YES(change.kind = PL_ENTRY_ROTATE, change.use.version = 5);
    NO(change.kind = PL_ENTRY_ROTATE);
    YES(change.kind = PL_ENTRY_CEREMONY, change.sealed.n = 1, change.step = PL_API_STEP_COMMIT);
    NO(change.kind = PL_ENTRY_CEREMONY, change.sealed.n = 1, change.step = PL_API_STEP_OPEN);
    answers_of(NULL, calls_for_backup);
    NO(copy->last = 8);
    YES(copy->last = 9);
    YES(copy->renewed = 9);
    YES(copy->last = 9, copy->state = PL_STATE_DELETED);
    NO(copy->last = 9, copy->state = PL_STATE_PREPARED);
    NO(copy->last = 9, set_policy(policy_with("true", "false")));
    YES(copy->last = 9, set_policy(policy_with("true", "false")), copy->policy_version = 2);
}

/* ---- Restoring ------------------------------------------------------------------------------- */

static struct pl_parts parts;

static void succeed_lost_vault(void)
{
    parts = (struct pl_parts){.m = {.log_size = 1, .custodian_quorum = 2}};
    SET(parts.m.team, roster->team);
    SET(parts.m.vault_id, ID_OF(UNLISTED));
    succeeds(UNLISTED, SELF);
}

static pl_err may_restore(void)
{
    return pl_restore_allowed(v, &parts, &(struct pl_api_unlock_part){0});
}

TEST(only_the_successor_of_a_removed_vault_restores_one_backup_of_it)
{
    rows_of(succeed_lost_vault, may_restore);
    ROW(OK, UNCHANGED);
    ROW(BACKUP_SEALED, SET(v->self.operator_id, config.operator_id));
    ROW(BACKUP_SUCCESSOR, roster->m.vaults.n = VAULTS);
    ROW(BACKUP_SUCCESSOR, unlist(SELF));
    ROW(BACKUP_SUCCESSOR, roster->m.successors.n = 0, succeeds(UNLISTED, PEER));
    ROW(BACKUP_SUCCESSOR, ALTER(parts.m.team));
    ROW(BACKUP_SUCCESSOR, parts.m.has_machine = true);
    ROW(BACKUP_SUCCESSOR, parts.m.peers.n = 1);
    ROW(BACKUP_SUCCESSOR, parts.m.log_size = 0);
    ROW(BACKUP_SUCCESSOR, parts.m.custodian_quorum = 1);
    ROW(OK, v->backup.size = 1);
    ROW(BACKUP_RESTORED, v->backup.size = 1, ALTER(v->backup.parts));
    ROW(HYBRID_REQUIRED, config.post_quantum = true);
}

static struct pl_api_unlock_part share;

static void send_share(void)
{
    succeed_lost_vault();
    share = (struct pl_api_unlock_part){.has_not_after = true, .not_after = LATEST};
}

static pl_err take_share(void)
{
    struct pl_restoring r = {.secrets = row_memory(sizeof(*r.secrets))};
    return pl_restore_share(&r, &env, &parts, &share);
}

/* The share is empty, so it fails later if it is in time. */
TEST(a_custodians_share_expires_with_the_key_that_it_is_sealed_to)
{
    rows_of(send_share, take_share);
    ROW(UNLOCK_PART, UNCHANGED);
    ROW(IMPORT_EXPIRED, share.not_after--);
    ROW(IMPORT_EXPIRED, env.now = PL_TIME_UNKNOWN);
    ROW(UNLOCK_PART, share = (struct pl_api_unlock_part){0});
}

static struct pl_api_backup_header header;
static struct pl_page_chain chain;

static void send_third_page(void)
{
    parts = (struct pl_parts){.self = self_of[PEER]};
    chain = (struct pl_page_chain){.pages = 2};
    header = (struct pl_api_backup_header){.number = 3};
    CHECK_OK(pl_sha256_one(w.c, header.data, PL_LIT(DIGEST("d"))));
}

static pl_err add_page(void)
{
    struct pl_page page PL_CLEANUP(pl_page_free) = {0};
    struct pl_wr text = row_buffer();
    CHECK_OK(pl_api_write_backup_header(&output, &header));
    const struct pl_api_backup_page m = {PL_LIT(DIGEST("d")),
                                         signed_text(&keys_of[PEER].use[PL_USE_ATTESTATION],
                                                     PL_BACKUP_PAGE_TYP, pl_wr_span(&output))};
    CHECK_OK(pl_api_write_backup_page(&text, &m));
    PL_TRY(pl_page_load(&page, w.c, &parts, pl_wr_span(&text)));
    return pl_page_chain_add(&chain, &page);
}

TEST(a_page_must_be_the_next_of_that_vaults_backup)
{
    rows_of(send_third_page, add_page);
    ROW(OK, UNCHANGED);
    CHECK(!chain.complete);
    ROW(BACKUP_DAMAGED, ALTER(header.data));
    ROW(BACKUP_MIXED, parts.self = self_of[THIRD]);
    ROW(BACKUP_MIXED, ALTER(header.parts));
    ROW(BACKUP_MIXED, ALTER(header.previous));
    ROW(BACKUP_MIXED, header.number = 2);
    ROW(BACKUP_PARTIAL, header.number = 4);
    ROW(BACKUP_MIXED, chain.complete = true);
}

static struct pl_api_team_restore confirmation;

static void restore_copy(void)
{
    copy->state = PL_STATE_FROZEN;
    copy->accepted = 0;
    copy->birth.awaits_confirmation = true;
    v->backup = (struct pl_backup){.size = 7, .date_s = EARLIEST, .online = true, .complete = true};
    confirmation = (struct pl_api_team_restore){.date = EARLIEST, .log_size = 7};
    SET(confirmation.vault_id, ID_OF(SELF));
    roster->m.restored.v = &confirmation;
    roster->m.restored.n = 1;
}

static bool is_unfrozen(void)
{
    uint64_t wait;
    for (bool more = true; more;)
        CHECK_OK(pl_restore_confirm(&more, &wait, v, &w.log, env.now));
    return pl_vault_find(v, copy->handle)->state == PL_STATE_ACTIVE;
}

TEST(the_quorums_confirmation_unfreezes_only_the_teams_active_keys)
{
    answers_of(restore_copy, is_unfrozen);
    YES(UNCHANGED);
    YES(add_copies(SWEEP_STEP - 1, PL_STATE_FROZEN), copy = add_copy(), restore_copy());
    NO(ALTER(confirmation.vault_id));
    NO(confirmation.date++);
    NO(confirmation.date--);
    NO(confirmation.log_size++);
    NO(confirmation.log_size--);
    NO(v->backup.complete = false);
    NO(v->backup.confirmed = true);
    NO(copy->birth.awaits_confirmation = false);
    NO(copy->accepted = 1);
    NO(copy->state = PL_STATE_DELETED);
    NO(copy->birth.consents = 0);
    NO(privately_owned());
    NO(jointly_owned());
}

static bool gives_way(void)
{
    struct returning item = {.kind = ITEM_KEY, .change = pl_change_returning(copy, env.now)};
    bool more;
    item.change.sealed = PL_LIT(DIGEST("s"));
    item.fresh = pl_record_new(&item.change, copy->policy, 0);
    CHECK_OK(pl_restore_commit(&more, &(struct pl_restoring){.item = &item}, v, &w.log, env.now));
    return pl_vault_find(v, copy->handle) != copy;
}

TEST(a_restored_key_replaces_only_an_untouched_copy_from_the_same_backup)
{
    answers_of(restore_copy, gives_way);
    YES(UNCHANGED);
    NO(copy->accepted = 1);
    NO(copy->version = 2);
}

static pl_err restore_another_key(void)
{
    struct returning item = {.kind = ITEM_KEY, .change = pl_change_returning(copy, env.now)};
    bool more;
    ALTER(item.change.handle);
    item.change.sealed = PL_LIT(DIGEST("s"));
    item.fresh = pl_record_new(&item.change, copy->policy, 0);
    return pl_restore_commit(&more, &(struct pl_restoring){.item = &item}, v, &w.log, env.now);
}

TEST(a_restore_fails_rather_than_leave_out_a_key_for_lack_of_room)
{
    rows_of(restore_copy, restore_another_key);
    ROW(OK, config.keys_max = 2);
    CHECK(v->records.n == 2);
    ROW(VAULT_FULL, config.keys_max = 1);
}

static bool takes_restored_secret(uint64_t round)
{
    const struct cell c = {.address = {1},
                           .guarded = true,
                           .accepted = {SERIAL, round},
                           .promised = {SERIAL, round},
                           .value = PL_LIT("value")};
    const size_t before = w.entries;
    CHECK_OK(pl_guarded_restore(v, &w.log, c, env.now));
    return w.entries > before;
}

TEST(a_restored_secret_undoes_no_newer_value_or_promise)
{
    static const uint8_t id[32] = {1};
    rows_of(NULL, NULL);
    GIVEN(CHECK(takes_restored_secret(5)), pl_guarded_at(v, id)->promised.round = 9);
    CHECK(!takes_restored_secret(4) && !takes_restored_secret(5) && takes_restored_secret(6));
    CHECK(pl_guarded_at(v, id)->promised.round == 9);
}
