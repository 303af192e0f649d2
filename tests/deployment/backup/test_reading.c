/* Which backups verify, which is the newest, and which one a restore chooses. */
#include "shelf.h"
#include "client/backup/file.c" // NOLINT(bugprone-suspicious-include)

static const struct pl_backup_order all = {.folder = "backups"};

TEST(each_fault_of_a_backup_is_found)
{
    static const struct {
        struct backup backup;
        enum pl_code verified, examined;
    } rows[] = {
        {{0}, PL_E_OK, PL_E_OK},
        {{.no_index = true}, PL_E_OK, PL_E_OK},
        {{.lack = PL_LACK_RESHARING}, PL_E_OK, PL_E_OK},
        {{.lack = PL_LACK_VAULTS}, PL_E_BACKUP_INCOMPLETE, PL_E_BACKUP_PARTIAL},
        {{.foreign = true}, PL_E_OK, PL_E_ROSTER_TEAM},
        {{.down = 8}, PL_E_BACKUP_PARTIAL, PL_E_OK},
        {{.down = 8, .no_index = true}, PL_E_BACKUP_PARTIAL, PL_E_BACKUP_PARTIAL},
        {{.missing = 8}, PL_E_BACKUP_PARTIAL, PL_E_BACKUP_PARTIAL},
        {{.damaged = 1}, PL_E_BACKUP_DAMAGED, PL_E_BACKUP_DAMAGED},
        {{.damaged = 8}, PL_E_BACKUP_DAMAGED, PL_E_BACKUP_DAMAGED},
        {{.spoilt = "/first"}, PL_E_BACKUP_DAMAGED, PL_E_BACKUP_DAMAGED},
        {{.spoilt = "/last"}, PL_E_BACKUP_DAMAGED, PL_E_BACKUP_DAMAGED},
        {{.spoilt = "/backup.json"}, PL_E_BACKUP_DAMAGED, PL_E_BACKUP_DAMAGED},
        {{.spoilt = "/index"}, PL_E_BACKUP_DAMAGED, PL_E_BACKUP_DAMAGED},
        {{.spoilt = "/secrets"}, PL_E_BACKUP_DAMAGED, PL_E_OK},
        {{.spoilt = "/ledger"}, PL_E_BACKUP_DAMAGED, PL_E_OK},
        {{.pages = "1"}, PL_E_BACKUP_PARTIAL, PL_E_BACKUP_PARTIAL},
        {{.pages = "2"}, PL_E_BACKUP_PARTIAL, PL_E_BACKUP_PARTIAL},
        {{.pages = "112"}, PL_E_BACKUP_MIXED, PL_E_BACKUP_MIXED},
        {{.pages = "122"}, PL_E_BACKUP_MIXED, PL_E_BACKUP_MIXED},
        {{.other_vault = true}, PL_E_BACKUP_MIXED, PL_E_BACKUP_MIXED},
        {{.other_team = true}, PL_E_BACKUP_MIXED, PL_E_BACKUP_MIXED},
        {{.other_basis = true}, PL_E_BACKUP_MIXED, PL_E_BACKUP_MIXED},
        {{.other_quorum = true}, PL_E_BACKUP_MIXED, PL_E_BACKUP_MIXED},
        {{.other_manifest = true}, PL_E_BACKUP_MIXED, PL_E_BACKUP_MIXED},
    };
    struct pl_backup_source source;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        SHELF(rows[i].backup);
        const pl_err forced = pl_backup_examine(
            &source, &(struct pl_backup_order){.folder = "backups", .force = true}, ID(SHELF_TEAM));
        if (!CHECK(pl_err_code(pl_backup_verify(&all)) == rows[i].verified) ||
            !CHECK(pl_err_code(pl_backup_examine(&source, &all, ID(SHELF_TEAM))) ==
                   rows[i].examined) ||
            !CHECK((forced != PL_OK) == rows[i].backup.foreign))
            printf("# in row %zu\n", i);
    }
    SHELF({.later_serial = {0, 0, 3, 1}});
    CHECK(pl_backup_examine(&source, &all, ID(SHELF_TEAM)) == PL_OK &&
          source.serial == SHELF_SERIAL + 3);
}

#define VERIFY(...) (SHELF(__VA_ARGS__), pl_backup_verify(&all))

TEST(an_older_backup_may_lack_only_a_vault_that_it_does_not_need)
{
    CHECK_OK(VERIFY({0}, {.down = 8}));
    CHECK_ERR(VERIFY({.down = 8}, {0}), BACKUP_PARTIAL);
    CHECK_ERR(VERIFY({0}, {.down = 8, .missing = 1}), BACKUP_PARTIAL);
    CHECK_ERR(VERIFY({0}, {.down = 8, .no_index = true}), BACKUP_PARTIAL);
    CHECK_ERR(VERIFY({0}, {.down = 8, .lack = PL_LACK_VAULTS}), BACKUP_PARTIAL);
    CHECK_ERR(VERIFY({0}, {.down = 1, .damaged = 8}), BACKUP_DAMAGED);
}

static pl_err index_from(char backup, const char *file)
{
    struct pl_backup_index *index;
    char from[PL_HSM_PATH_SIZE], to[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(from, shelf_path(backup), file));
    PL_TRY(pl_hsm_join(to, shelf_path('a'), "/index"));
    CHECK(rename(from, to) == 0);
    PL_TRY(pl_backup_index_read(&index, &shelf.hsm, "backups"));
    pl_backup_index_free(index);
    return PL_OK;
}

TEST(an_index_opens_only_in_its_backup_and_with_the_instance_id)
{
    SHELF({0}, {0});
    CHECK_OK(index_from('a', "/index"));
    shelf.anchor.id[31] = 1;
    CHECK_ERR(index_from('a', "/index"), BACKUP_DAMAGED);
    shelf.anchor.id[31] = 0;
    CHECK_ERR(index_from('b', "/index"), BACKUP_MIXED);
    CHECK_ERR(index_from('a', "/ledger"), BACKUP_DAMAGED);
    CHECK_ERR(pl_backup_verify(&all), BACKUP_DAMAGED);
    SHELF({.foreign = true});
    CHECK_ERR(index_from('a', "/index"), ROSTER_TEAM);
}

static bool is_newest(char backup)
{
    struct pl_good_backup good;
    return pl_backup_newest(&good, "backups") == PL_OK &&
           strcmp(good.path, shelf_path(backup)) == 0;
}
#define NEWEST(backup, ...) (SHELF(__VA_ARGS__), CHECK(is_newest(backup)))

TEST(a_faulty_attempt_is_not_the_newest_good_backup)
{
    NEWEST('a', {0}, {0});
    NEWEST('a', {.no_index = true}, {0});
    NEWEST('b', {.unconfirmed = true}, {0});
    NEWEST('b', {.down = 8}, {0});
    NEWEST('b', {.down = 8, .no_index = true}, {0});
    NEWEST('b', {.missing = 8}, {0});
    NEWEST('b', {.lack = PL_LACK_VAULTS}, {0});
    NEWEST('b', {.other_basis = true}, {0});
    NEWEST('c', {.unconfirmed = true}, {.unconfirmed = true}, {0});
    CHECK(pl_backup_confirm("backups", shelf_path('b'), true) == PL_OK && is_newest('b'));
}

/* Each log is ten entries shorter than in the backup before it, unless the row lengthens it. */
TEST(two_vaults_or_the_roster_order_backups)
{
    NEWEST('a', {0}, {.age_s = -DAY});
    NEWEST('a', {0}, {.longer_log = {10, 10, 10, 500}});
    NEWEST('b', {0}, {.longer_log = {10, 10, 11, 11}});
    NEWEST('b', {0}, {.longer_log = {0, 11, 11, 11}});
    NEWEST('a', {0}, {.longer_log = {0, 0, 11, 11}});
    NEWEST('c', {0}, {0}, {.longer_log = {21, 21, 21, 21}});
    NEWEST('a', {0}, {.longer_log = {11, 11, 11, 11}, .foreign = true});
    NEWEST('a', {0}, {.longer_log = {11, 11, 11, 11}, .first_vault = 10});
    NEWEST('a', {0}, {.later_roster = 1});
    NEWEST('b', {0}, {.first_vault = 10, .later_roster = 1});
    NEWEST('a', {0}, {.first_vault = 10, .later_roster = 1, .forked = true});
    NEWEST('a', {0}, {.first_vault = 10, .later_roster = 1, .foreign = true});
    NEWEST('a', {0}, {.first_vault = 10, .later_serial = {1, 1, 1, 1}});
    NEWEST('a', {0}, {.first_vault = 10, .later_roster = 1, .later_serial = {-1, -1}});
    NEWEST('b', {.later_serial = {9}}, {.first_vault = 10, .later_roster = 1});
}

static pl_err choose_expecting(char backup)
{
    char path[PL_HSM_PATH_SIZE];
    shelf_lose(4);
    PL_TRY(pl_backup_choose(path, &shelf.team, &shelf.roster, "backups"));
    return FAILS_IF(strcmp(path, shelf_path(backup)) != 0, BACKUP_MIXED);
}
#define CHOOSES(backup, ...) (SHELF(__VA_ARGS__), choose_expecting(backup))
#define LATER_LOST           .first_vault = 20

TEST(a_restore_takes_the_newest_backup_with_lost_keys)
{
    CHECK_OK(CHOOSES('a', {0}, {.more_keys = 1}));
    CHECK_OK(CHOOSES('b', {.first_vault = 10}, {0}));
    CHECK_OK(CHOOSES('b', {LATER_LOST, .more_keys = -1}, {0}));
    CHECK_OK(CHOOSES('b', {LATER_LOST, .more_keys = -1, .no_records = true}, {.more_keys = -1}));
    CHECK_OK(CHOOSES('a', {LATER_LOST, .damaged = 1}, {0}));
    CHECK_OK(CHOOSES('a', {LATER_LOST, .spoilt = "/last"}, {0}));
    CHECK_OK(CHOOSES('a', {LATER_LOST, .lack = PL_LACK_UNRECOVERABLE}, {.more_keys = 1}));
    CHECK_OK(CHOOSES('a', {LATER_LOST, .lack = PL_LACK_LOST}, {0}));
    CHECK_ERR(CHOOSES('a', {LATER_LOST, .lack = PL_LACK_LOST}, {.more_keys = 1}), CALL_ARGUMENT);
    CHECK_ERR(CHOOSES('a', {LATER_LOST, .no_index = true}, {.more_keys = 1}), CALL_ARGUMENT);
    CHECK_ERR(CHOOSES('a', {LATER_LOST, .after_loss = true}, {.more_keys = 1}), CALL_ARGUMENT);
    CHECK_OK(CHOOSES('a', {LATER_LOST, .unrestored = 2}, {.more_keys = 1}));
    CHECK_ERR(CHOOSES('a', {LATER_LOST, .unrestored = 3}, {.more_keys = 1}), CALL_ARGUMENT);
    CHECK_ERR(CHOOSES('a', {.first_vault = 10}), BACKUP_SUCCESSOR);
}

TEST(a_restore_is_due_while_a_third_of_the_vaults_lack_theirs)
{
    SHELF({0}, {0});
    CHECK(!pl_restore_is_due(&shelf.team));
    shelf_lose(4);
    CHECK(!pl_restore_has_used(&shelf.team, "backups"));
    shelf_confirm('b', 2);
    CHECK(pl_restore_is_due(&shelf.team));
    shelf_confirm('b', 3);
    CHECK(!pl_restore_is_due(&shelf.team));
    CHECK(pl_restore_has_used(&shelf.team, "backups"));
    CHECK(pl_restore_has_passed_over(&shelf.team, shelf_path('a')));
    CHECK(!pl_restore_has_passed_over(&shelf.team, shelf_path('b')));
    struct pl_api_team_restore listed[3];
    memcpy(listed, shelf.roster.m.restored.v, sizeof(listed));
    listed[0].date = 0;
    shelf.roster.m.restored.v = listed;
    CHECK(pl_restore_is_due(&shelf.team));
    shelf_confirm('b', 3);
    shelf.roster.m.vaults.n = 3;
    CHECK(pl_restore_is_due(&shelf.team));
    shelf_confirm('b', 4);
    shelf_await_restore(&shelf.roster);
    CHECK(pl_restore_is_due(&shelf.team));
}

static pl_err read_line_of(size_t bytes)
{
    static char text[LINE_BYTES + 8], buffer[LINE_BYTES + 1];
    memset(text, 'x', bytes);
    text[bytes] = '\r';
    text[bytes + 1] = '\n';
    struct pl_backup_reader r = {.file = fmemopen(text, bytes + 2, "r"), .buffer = buffer};
    PL_ASSERT(r.file);
    const pl_err e = read_line(&r);
    CHECK(fclose(r.file) == 0 && (e != PL_OK || r.line.n == bytes));
    return e;
}

TEST(the_longest_page_is_read_and_an_overlong_line_is_not_split)
{
    CHECK_OK(read_line_of(PL_PAGE_BYTES));
    CHECK_ERR(read_line_of(PL_PAGE_BYTES + 5), BACKUP_DAMAGED);
}
