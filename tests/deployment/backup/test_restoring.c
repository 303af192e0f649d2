/* What must hold before a successor gets a custodian's part or a backup's pages. */
#include "shelf.h"
#include "client/approvals/roster_request.h"
#include "client/backup/instance.h"
#include "client/holds/holds.h"
#include "client/import/offline.h"
#include "client/team/state.h"
#include "policy/team/generation.h"

enum { LAST = SHELF_VAULTS - 1 };

static struct disaster {
    struct backup backup;
    bool force, declines, no_part, wrong_passphrase, no_annex, unknown_basis, has_instance;
    bool confirmed; /* the backups that the successors have opened */
    size_t survivors;
    /* Of the last successor. */
    bool silent, bad_build, bad_generation, other_signer, other_vault, hybrid_only, lacks_holds;
    char opened[SHELF_VAULTS + 1]; /* the backup that each successor has opened */
    /* What has happened. */
    bool has_holds;
    char holds_from[PL_HSM_PATH_SIZE];
    unsigned parts, pages[SHELF_VAULTS];
    size_t asked; /* the last vault that got a request */
} given;

static pl_err give_holds(struct pl_hold_set *out, const char *backup)
{
    *out = (struct pl_hold_set){.roster = &shelf.roster, .n = 1};
    if (given.lacks_holds)
        out->undelivered[LAST] = PL_FAIL(DISK_FULL);
    given.has_holds = true;
    (void)snprintf(given.holds_from, sizeof(given.holds_from), "%s", backup ? backup : "");
    return PL_OK;
}

static pl_err read_unsigned(struct pl_span *out, struct pl_pub *signer, struct pl_span text)
{
    *out = text;
    *signer = (struct pl_pub){PL_PUB_ED25519, {given.other_signer && given.asked == LAST}};
    return PL_OK;
}

static pl_err last_fails_if(bool fault) { return FAILS_IF(fault && given.asked == LAST, DENIED); }

#define pl_round_run_as(round, app, anchor)       (CHECK(anchor), pl_round_run(round, &shelf.hsm))
#define pl_roster_accepts_vault(...)              last_fails_if(given.bad_build)
#define pl_roster_accepts_generation(...)         last_fails_if(given.bad_generation)
#define pl_signed_read(c, out, signer, typ, text) read_unsigned(out, signer, text)
#define pl_custodian_part(...)                    (!given.no_part)
#define pl_custodian_check(...)                   FAILS_IF(given.wrong_passphrase, CUSTODIAN_KEY)
#define pl_custodian_send(out, ...)               (pl_wr_str(out, "{}"), PL_OK)
#define pl_team_require_annex(team)               FAILS_IF(given.no_annex, FILE_MISSING)
#define pl_team_give_holds(out, team, backup)     give_holds(out, backup)
#define pl_hold_set_free(set)                     ((void)0)
#include "client/backup/restore.c" // NOLINT(bugprone-suspicious-include)

static pl_err offer_key(struct pl_wr *out, struct pl_round *round, bool is_last)
{
    struct pl_wr key PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    const struct pl_api_import_key m = {
        .has_hybrid_only = true,
        .hybrid_only = is_last && given.hybrid_only,
        .vault_id = {round->replica->place.vault_id[0], [31] = is_last && given.other_vault}};
    round->self->use[PL_USE_ATTESTATION].type = PL_PUB_ED25519;
    PL_TRY(pl_api_write_import_key(&key, &m));
    return pl_api_write_import_offer(out,
                                     &(struct pl_api_import_offer){.certificate = PL_LIT("x"),
                                                                   .import_key = pl_wr_span(&key),
                                                                   .key_list = PL_LIT("{}")});
}

/* One custodian's part opens the backup. */
static pl_err respond(struct pl_wr *out, struct pl_round *round, size_t only)
{
    (void)only;
    const size_t i = given.asked = round->replica->place.vault_id[0] % 10u - 1;
    PL_REQUIRE(!given.silent || i != LAST, NET_DEADLINE);
    if (strstr(round->path, "import-key"))
        return offer_key(out, round, i == LAST);
    CHECK(given.has_holds || !round->body.n);
    if (strcmp(round->path, "/v1/restore/part") == 0) {
        given.parts++;
        given.opened[i] = 'a';
    }
    given.pages[i] += strcmp(round->path, "/v1/restore/page") == 0;
    const bool opened = given.opened[i];
    return pl_api_write_restore_status(
        out, &(struct pl_api_restore_status){.complete = given.pages[i] == 2,
                                             .confirmed = given.confirmed,
                                             .has_date = opened,
                                             .opened = opened,
                                             .pages = given.pages[i],
                                             .has_parts = opened,
                                             .parts = {(uint8_t)given.opened[i]}});
}

static bool agrees(void *arg)
{
    (void)arg;
    return !given.declines;
}

static struct pl_backup_order set_up(struct disaster facts)
{
    given = facts;
    shelf.answer = respond;
    shelf.anchor.has_instance = facts.has_instance;
    shelf_lose(SHELF_VAULTS - facts.survivors);
    shelf.roster.basis[0] = facts.unknown_basis;
    return (struct pl_backup_order){.folder = "backups", .force = facts.force, .agrees = agrees};
}

static pl_err recover(struct disaster facts)
{
    SHELF(facts.backup);
    const struct pl_backup_order order = set_up(facts);
    return pl_backup_restore(&(struct pl_custodian){.team = &shelf.team}, &order);
}

static unsigned pages(void)
{
    return given.pages[0] + given.pages[1] + given.pages[2] + given.pages[3];
}

/* So many vaults get a part and both their pages, and the others get nothing. */
#define RESTORES(vaults, code, ...)                                                                \
    (CHECK_ERR(recover((struct disaster){__VA_ARGS__}), code),                                     \
     CHECK(given.parts == (vaults) && pages() == 2 * (vaults)))

TEST(a_successor_first_gets_the_holds_in_the_backup)
{
    RESTORES(4, OK, .force = false);
    CHECK(strcmp(given.holds_from, shelf_path('a')) == 0);
    RESTORES(3, DISK_FULL, .lacks_holds = true);
    RESTORES(3, DISK_FULL, .lacks_holds = true, .force = true);
    CHECK(strcmp(given.holds_from, shelf_path('a')) == 0);
    RESTORES(0, FILE_MISSING, .no_annex = true);
}

TEST(a_part_goes_only_to_a_verified_successor)
{
    RESTORES(3, OK, .survivors = 1);
    RESTORES(0, BACKUP_SUCCESSOR, .survivors = 4);
    RESTORES(0, BACKUP_SUCCESSOR, .backup.first_vault = 1);
    RESTORES(0, NET_DEADLINE, .silent = true);
    RESTORES(0, DENIED, .bad_build = true);
    RESTORES(3, OK, .bad_build = true, .force = true);
    RESTORES(0, DENIED, .bad_generation = true);
    RESTORES(0, VAULT_OTHER, .other_signer = true);
    RESTORES(0, VAULT_OTHER, .other_vault = true);
    RESTORES(0, HYBRID_REQUIRED, .hybrid_only = true);
    RESTORES(0, BACKUP_RESTORED, .opened = "b");
    RESTORES(0, UNLOCK_HOLDER, .no_part = true);
    RESTORES(0, CUSTODIAN_KEY, .wrong_passphrase = true);
    RESTORES(0, OK, .declines = true);
}

TEST(a_doubtful_backup_does_not_use_up_the_only_restore)
{
    RESTORES(0, BACKUP_PARTIAL, .backup.lack = PL_LACK_VAULTS);
    RESTORES(4, OK, .backup.lack = PL_LACK_VAULTS, .force = true);
    RESTORES(0, BACKUP_PARTIAL, .backup.down = 8);
    RESTORES(0, BACKUP_DAMAGED, .backup.damaged = 8);
    RESTORES(3, OK, .backup.damaged = 8, .force = true);
    RESTORES(0, BACKUP_DAMAGED, .backup.spoilt = "/last");
    RESTORES(4, OK, .backup.spoilt = "/last", .force = true);
    CHECK(strcmp(given.holds_from, shelf_path('a')) == 0);
    RESTORES(0, BACKUP_PARTIAL, .backup.more_keys = -1);
    RESTORES(4, OK, .backup = {.more_keys = -1, .has = {{.subject = 1}}});
    RESTORES(4, OK, .backup = {.more_keys = -1, .no_ledger = true});
    RESTORES(0, BACKUP_PARTIAL, .backup = {.more_keys = -1, .no_records = true}, .force = true);
}

TEST(the_roster_must_descend_from_that_of_the_backup)
{
    RESTORES(0, ROSTER_TEAM, .backup.foreign = true, .force = true);
    RESTORES(4, OK, .backup.later_serial[LAST] = SHELF_SERIAL - 1);
    RESTORES(0, ROSTER_FORK, .backup.later_serial[LAST] = SHELF_SERIAL);
    RESTORES(0, ROSTER_FORK, .backup.forked = true);
    RESTORES(4, OK, .backup.forked = true, .force = true);
    RESTORES(0, ROSTER_FORK, .unknown_basis = true);
    RESTORES(0, ROSTER_FORK, .unknown_basis = true, .force = true);
}

static pl_err lead(struct disaster facts)
{
    struct pl_wr parts PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    SHELF(facts.backup, {.down = facts.backup.down});
    const struct pl_backup_order order = set_up(facts);
    return pl_restore_upload(&(struct pl_restore_plan){.backup = &parts}, &shelf.team, &order);
}
#define UPLOADS(sent, code, ...)                                                                   \
    (CHECK_ERR(lead((struct disaster){__VA_ARGS__}), code), CHECK(pages() == (sent)))

TEST(the_leader_sends_the_pages_of_the_backup_that_the_custodians_have_opened)
{
    UPLOADS(0, OK, .opened = "");
    UPLOADS(8, OK, .opened = "aaaa", .pages = {1, 2});
    CHECK(strcmp(given.holds_from, shelf_path('a')) == 0);
    UPLOADS(6, DISK_FULL, .opened = "aaaa", .lacks_holds = true);
    UPLOADS(6, OK, .opened = "aaa", .backup.down = 8);
    UPLOADS(0, BACKUP_PARTIAL, .opened = "aaa", .backup.missing = 8);
    UPLOADS(0, BACKUP_PARTIAL, .backup = {.more_keys = -1, .no_ledger = true});
    UPLOADS(0, BACKUP_RESTORED, .opened = "b");
    UPLOADS(0, OK, .backup = {.more_keys = -1, .no_ledger = true}, .force = true);
    UPLOADS(0, OK, .backup = {.more_keys = -1, .no_ledger = true}, .has_instance = true);
    UPLOADS(0, BACKUP_RESTORED, .opened = "bb", .confirmed = true);
    UPLOADS(4, OK, .opened = "bb");
}

static pl_err open_file(struct disaster facts)
{
    SHELF(facts.backup);
    const struct pl_backup_order order = set_up(facts);
    return pl_restore_open(&(struct pl_custodian){.team = &shelf.team},
                           PL_LIT("{\"parts\":[{\"vault\":0},{\"vault\":3}]}"), &order);
}
#define OPENS(sent, code, ...)                                                                     \
    (CHECK_ERR(open_file((struct disaster){__VA_ARGS__}), code), CHECK(given.parts == (sent)))

TEST(a_restore_file_gets_the_same_checks)
{
    OPENS(2, OK, .force = false);
    OPENS(0, OK, .declines = true);
    OPENS(0, DENIED, .bad_build = true);
    OPENS(1, DISK_FULL, .lacks_holds = true);
    OPENS(0, BACKUP_SUCCESSOR, .survivors = 1);
    OPENS(0, ROSTER_TEAM, .backup.other_team = true);
    OPENS(0, ROSTER_FORK, .backup.other_basis = true);
}
