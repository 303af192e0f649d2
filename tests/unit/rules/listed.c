/* Who restores listed copies, which of a vault's own copies give way, and what a roster confirms.
 */
#include "vault/backup/listed.c" // NOLINT(bugprone-suspicious-include)

#include "team_world.h"
#include "vault/rebuild/run.h"

static struct pl_parts parts;
static struct pl_listed_restore listed;
static struct pl_api_listed_request request;
static struct pl_listed_call call;

static void without_mutex(void *arg, bool takes) { (void)arg, (void)takes; }

static void open_own_backup(void)
{
    parts = (struct pl_parts){.m = {.log_size = 1, .custodian_quorum = 2}};
    SET(parts.m.team, roster->team);
    SET(parts.m.vault_id, ID_OF(SELF));
    listed = (struct pl_listed_restore){
        .pages = {.secrets = row_memory(sizeof(*listed.pages.secrets)), .opened = true}};
    request = (struct pl_api_listed_request){0};
    SET(t.peer.spki_sha256, spki_of[ADMIN]);
    call = (struct pl_listed_call){.env = &env,
                                   .peer = &t.peer,
                                   .m = &request,
                                   .vault = v,
                                   .log = &w.log,
                                   .lock = without_mutex};
}

static pl_err may_open(void)
{
    return pl_listed_allowed(v, &parts, &(struct pl_api_unlock_part){0});
}

TEST(a_vault_lists_copies_of_its_own_backup_or_a_predecessors)
{
    rows_of(open_own_backup, may_open);
    ROW(OK, UNCHANGED);
    ROW(OK, SET(parts.m.vault_id, ID_OF(UNLISTED)), succeeds(UNLISTED, SELF));
    ROW(OK, v->backup = (struct pl_backup){.size = 1, .online = true, .confirmed = true});
    ROW(BACKUP_UNRESTORED, v->backup = (struct pl_backup){.size = 1, .online = true});
    ROW(BACKUP_SUCCESSOR, SET(parts.m.vault_id, ID_OF(PEER)));
    ROW(BACKUP_SUCCESSOR, SET(parts.m.vault_id, ID_OF(UNLISTED)));
    ROW(BACKUP_SUCCESSOR, unlist(SELF));
    ROW(BACKUP_SUCCESSOR, parts.m.has_machine = true);
    ROW(BACKUP_SEALED, SET(v->self.operator_id, config.operator_id));
    ROW(HYBRID_REQUIRED, config.post_quantum = true);
}

static pl_err serve(void)
{
    const pl_err e = pl_listed_serve(&output, &call, &listed);
    end_pass(&listed);
    return e;
}

TEST(only_an_administrator_lists_copies_and_only_of_an_open_backup)
{
    rows_of(open_own_backup, serve);
    ROW(OK, request.begin = true);
    ROW(DENIED, SET(t.peer.spki_sha256, spki_of[USER]));
    ROW(DENIED, t.peer.has_key = false);
    ROW(BACKUP_CLOSED, request.has_page = true);
    ROW(BACKUP_CLOSED, request.begin = true, listed.pages.opened = false);
    ROW(OK, request.begin = true, listed.closes_s = LATEST, pl_listed_expire(&listed, LATEST));
    ROW(BACKUP_CLOSED, request.begin = true, listed.closes_s = LATEST,
        pl_listed_expire(&listed, LATEST + 1));
    ROW(JSON_RANGE, request.begin = true, request.handles = PL_LIT("seventeen bytes.."));
}

/* ---- The vault's own copy -------------------------------------------------------------------- */

static struct record saved;

static void restore_again(void)
{
    open_own_backup();
    copy->state = PL_STATE_FROZEN;
    copy->accepted = 0;
    copy->version = 1;
    copy->birth.awaits_confirmation = true;
    saved = (struct record){.policy = copy->policy, .birth = copy->birth};
    listed.began = copy->born;
}

static bool is_replaced(void) { return gives_way(copy, &saved, listed.began); }

TEST(no_copy_gives_way_that_may_have_more_than_the_backups)
{
    answers_of(restore_again, is_replaced);
    YES(UNCHANGED);
    NO(listed.began++);
    NO(copy->version = 2);
    NO(copy->accepted = 1);
    YES(copy->state = PL_STATE_DELETED, listed.began++);
    NO(copy->state = PL_STATE_DELETED, copy->accepted = 1);
    NO(copy->state = PL_STATE_DELETED, copy->birth.deleted_frozen = true);
    NO(copy->state = PL_STATE_DELETED, copy->birth.typed.versions++);
    NO(copy->state = PL_STATE_DELETED, copy->birth.typed.min_version++);
    NO(copy->state = PL_STATE_DELETED,
       saved.policy = policy_with("'recoverable':true", "'recoverable':false"));
}

static void delete_copy(void)
{
    open_own_backup();
    copy->state = PL_STATE_DELETED;
}

static bool awaits_after_revival(void)
{
    uint8_t handle[PL_HANDLE_BYTES];
    SET(handle, copy->handle);
    CHECK_OK(revive(&call, handle));
    const struct record *r = pl_vault_find(v, handle);
    return CHECK(r) && pl_record_awaits_roster(v, r);
}

TEST(a_deleted_copy_returns_only_as_a_frozen_one_of_the_team)
{
    answers_of(delete_copy, awaits_after_revival);
    YES(UNCHANGED);
    NO(copy->birth.deleted_frozen = true);
    NO(copy->state = PL_STATE_FROZEN);
    NO(privately_owned());
}

/* ---- The confirmation ------------------------------------------------------------------------ */

static struct pl_api_team_restore confirmation;

static void confirm_copy(void)
{
    restore_again();
    v->applied = copy->born + 5;
    confirmation = (struct pl_api_team_restore){.log_size = copy->born + 1};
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

TEST(a_roster_confirms_only_the_listed_copies_below_its_size)
{
    answers_of(confirm_copy, is_unfrozen);
    YES(UNCHANGED);
    YES(v->confirm_size = 1000, v->confirm_order = UINT64_MAX);
    NO(confirmation.log_size--);
    NO(confirmation.log_size = v->applied + 1);
    NO(ALTER(confirmation.vault_id));
    NO(copy->birth.awaits_confirmation = false);
    NO(v->backup = (struct pl_backup){.size = 1000, .online = true, .complete = true});
    NO(confirmation.date = EARLIEST);
    NO(confirmation.date = EARLIEST,
       v->backup = (struct pl_backup){
           .size = confirmation.log_size, .date_s = EARLIEST, .online = true, .confirmed = true});
}

static struct pl_interval later;

static void revive_copy(void)
{
    uint8_t handle[PL_HANDLE_BYTES];
    delete_copy();
    SET(handle, copy->handle);
    CHECK_OK(revive(&call, handle));
    copy = pl_vault_find(v, handle);
    later = (struct pl_interval){LATEST + PL_TOMBSTONE_S + 1, LATEST + PL_TOMBSTONE_S + 1};
    confirmation = (struct pl_api_team_restore){.log_size = copy->born};
    SET(confirmation.vault_id, ID_OF(SELF));
    roster->m.restored.v = &confirmation;
    roster->m.restored.n = 1;
}

static void change_copy(enum pl_op op)
{
    uint8_t handle[PL_HANDLE_BYTES];
    SET(handle, copy->handle);
    CHECK_OK(pl_restored_change(v, &w.log, env.now, handle, op));
    copy = pl_vault_find(v, handle);
}

static bool lapses(void)
{
    uint8_t handle[PL_HANDLE_BYTES];
    SET(handle, copy->handle);
    CHECK_OK(pl_restore_lapse(v, &w.log, later));
    return !pl_vault_find(v, handle);
}

TEST(a_deleted_copy_that_returns_lapses_unless_it_is_confirmed)
{
    answers_of(revive_copy, lapses);
    YES(UNCHANGED);
    YES(change_copy(PL_OP_FREEZE));
    YES(change_copy(PL_OP_FREEZE), confirmation.log_size++);
    NO(later.earliest_s--);
    NO(confirmation.log_size++);
    NO(change_copy(PL_OP_UNFREEZE), change_copy(PL_OP_FREEZE));
}

static void list_lost_copy(void)
{
    open_own_backup();
    listed.pages.item = row_memory(sizeof(*listed.pages.item));
    listed.pages.item->kind = ITEM_KEY;
    SET(listed.pages.parts.m.vault_id, ID_OF(UNLISTED));
}

static bool is_known_as_deleted(void) { return was_deleted(v, &listed, copy); }

TEST(a_copy_that_may_only_be_lost_never_lapses)
{
    answers_of(list_lost_copy, is_known_as_deleted);
    NO(UNCHANGED);
    YES(listed.pages.item->kind = ITEM_DELETED_KEY);
    YES(copy->state = PL_STATE_DELETED);
    YES(SET(listed.pages.parts.m.vault_id, ID_OF(SELF)));
}

/* ---- A second share -------------------------------------------------------------------------- */

static struct record *sibling;

static void delete_share(void)
{
    struct cards cards = {.split = {.k = 2, .n = 3, .origin = {{1}, {2}, {3}}}};
    open_own_backup();
    make_share(PL_LIT("\1share"));
    CHECK_OK(pl_split_commitment(w.c, copy->birth.commitment, &cards.split, 1));
    copy->birth.received_share = true;
    sibling = add_copy();
    CHECK_OK(pl_split_commitment(w.c, copy->birth.commitment, &cards.split, 0));
    SET(t.handle, copy->handle);
    CHECK_OK(pl_cards_seal(&t, &env, &cards, PL_LIT("\1share")));
    memcpy(copy->sealed, t.sealed.p, t.sealed.n);
    copy->sealed_n = (uint32_t)t.sealed.n;
    pl_wr_free(&t.sealed);
    copy->state = PL_STATE_DELETED;
}

static bool comes_from_backup(void)
{
    struct returning item = {.change = pl_change_returning(copy, env.now)};
    ALTER(item.change.handle);
    item.change.sealed = pl_span(copy->sealed, copy->sealed_n);
    item.fresh = pl_record_new(&item.change, copy->policy, 0);
    copy->policy->refs++;
    listed.pages.item = &item;
    CHECK_OK(take_copy(&call, &listed));
    pl_record_put(item.fresh);
    listed.pages.item = NULL;
    return pl_vault_find(v, item.change.handle) != NULL;
}

TEST(no_second_share_of_a_split_returns)
{
    bool (*const ways[])(void) = {awaits_after_revival, comes_from_backup};
    for (size_t i = 0; i < sizeof(ways) / sizeof(*ways); i++) {
        answers_of(delete_share, ways[i]);
        NO(UNCHANGED);
        YES(sibling->birth.received_share = false);
        YES(sibling->state = PL_STATE_DELETED);
    }
}

/* ---- Deletions ------------------------------------------------------------------------------- */

static struct change deletion;

static void delete_restored(void)
{
    restore_again();
    deletion = (struct change){.kind = pl_change_kind(PL_OP_DELETE),
                               .op = PL_OP_DELETE,
                               .rule = PL_LIT("roster.restored"),
                               .has_handle = true};
    SET(deletion.handle, copy->handle);
}

static bool counts_as_frozen(void)
{
    struct record *next;
    CHECK_OK(pl_vault_next_record(v, &next, &deletion, 0, NULL));
    const bool was_frozen = next && next->birth.deleted_frozen;
    pl_record_put(next);
    return was_frozen;
}

TEST(a_callers_rule_cannot_pass_for_the_vaults_own)
{
    answers_of(delete_restored, counts_as_frozen);
    NO(UNCHANGED);
    YES(deletion.has_key = true);
}
