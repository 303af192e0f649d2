/* Who restores listed copies, which of a vault's own copies give way, and what a roster confirms.
 */
#include "vault/backup/listed.c" // NOLINT(bugprone-suspicious-include)

#include "team_world.h"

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
    NO(v->backup =
           (struct pl_backup){.size = confirmation.log_size, .online = true, .confirmed = true});
}
