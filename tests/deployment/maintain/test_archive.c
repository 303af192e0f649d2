/* How the audit archive grows, which of its files expire, and what a reader is told it lacks. The
 * files are real, and the verified log is a double. */
#include "client/admin/archive.h"
#include "client/backup/backup.h"
#include "client/hsm/round.h"
#include "client/vault_list/team.h"
#include "deployment/backup/rows.h"

#include <fcntl.h>
#include <sys/stat.h>

static struct log {
    int64_t now_s, entries_s, archived_s;
    uint64_t proved, size, skips_to; /* the entries below `proved` have receipts */
    pl_err read_error, growth_error;
    bool is_forged, is_outsider, is_no_auditor;
    struct pl_roster_member caller;
    uint64_t continued; /* the size of the checkpoint that the log was last asked to extend */
} given;

static struct pl_hsm member;
static struct pl_roster team;

static pl_err open_reader(struct pl_audit_reader **out)
{
    static struct pl_admin admin = {.info.vaults = 1};
    *out = calloc(1, sizeof(**out) + sizeof(*(*out)->vault));
    PL_ASSERT(*out);
    (*out)->admin = &admin;
    return PL_OK;
}

static pl_err read_log(struct pl_audit_reader *r, size_t i, pl_audit_callback *each, void *arg)
{
    (void)i;
    struct pl_audit_vault *v = r->vault;
    v->logged = given.size;
    v->key_list[0] = 'k';
    v->position.archived_s = given.archived_s;
    for (; v->page < given.size; v->page++) {
        const struct pl_audit_entry entry = {.index = v->page, .when_s = given.entries_s};
        const struct pl_audit_chain chain = {.checkpoint = "note",
                                             .entries = PL_LIT("x"),
                                             .next = v->page + 1,
                                             .latest_s = given.entries_s};
        PL_REQUIRE(v->page < given.proved ? r->take_chain(arg, &chain) : each(arg, &entry),
                   NET_CANCELLED);
    }
    if (given.skips_to)
        v->page = given.skips_to;
    return given.read_error ? given.read_error : PL_OK;
}

/* The public log has two further entries, which concern no key. */
static pl_err extend_checkpoint(struct pl_audit_reader *r, size_t i)
{
    (void)i;
    given.continued = r->vault->kept.size;
    r->vault->kept.size = given.proved + 2;
    return given.growth_error ? given.growth_error : PL_OK;
}

#define pl_anchor_member(...)           (given.is_outsider ? NULL : &given.caller)
#define pl_roster_in_group(r, who, name) (pl_span_is(name, "auditors") && !given.is_no_auditor)
#define pl_clock_wall(out)              (*(out) = given.now_s, PL_OK)
#define pl_backup_agreed_time(out, ...) (*(out) = NOW, PL_OK)
#define pl_audit_open_vault(out, ...)   open_reader(out)
#define pl_audit_read                   read_log
#define pl_audit_check_growth           extend_checkpoint
#define pl_audit_replay(...)            FAILS_IF(given.is_forged, TREE_PROOF)
#define pl_departures_read(out, hsm)    ((out)->n = 0)
// NOLINTBEGIN(bugprone-suspicious-include)
#include "client/admin/archive_read.c"
#include "client/admin/archive_write.c"
#define DAY_S RETENTION_DAY_S  /* both files declare it */
#include "client/backup/archive_retention.c"
// NOLINTEND(bugprone-suspicious-include)

static struct pl_vault_list vaults;
static struct pl_archive_progress reached;

static void begin(void)
{
    static const struct pl_api_team_vault in_roster = {.endpoint = "vault"};
    static const struct pl_api_listed_vault in_list = {.endpoint = "vault"};
    static struct pl_roster *chain[] = {&team};
    static struct pl_anchor anchor = {.list = &vaults};
    given = (struct log){.now_s = NOW, .entries_s = NOW};
    team = (struct pl_roster){.m.vaults = {&in_roster, 1}};
    vaults = (struct pl_vault_list){.m.vaults = {&in_list, 1}, .chain = {chain, 1, 1}};
    member.anchor = &anchor;
    scratch_remove("archive");
    CHECK(mkdir("archive", 0700) == 0);
}

static pl_err archive_up_to(uint64_t proved, uint64_t size)
{
    given.proved = proved;
    given.size = size;
    return pl_archive_extend(&reached, &member, &(struct pl_place){0}, "archive");
}

static const char *file_from(unsigned index)
{
    static char path[2][128];
    (void)snprintf(path[index % 2], sizeof(*path), "archive/%064d/%020u.jsonl", 0, index);
    return path[index % 2];
}

static struct pl_archive_segment_head newest_head(void)
{
    struct pl_archive_segments all PL_CLEANUP(pl_archive_segments_free) = {0};
    struct pl_archive_segment s PL_CLEANUP(pl_archive_segment_free) = {0};
    if (CHECK_OK(pl_archive_segments_list(&all, "archive", ID(0))) && all.n)
        CHECK_OK(pl_archive_segment_read(&s, &all, all.n - 1, &member));
    return s.head;
}

TEST(only_an_auditor_or_administrator_keeps_an_archive)
{
    begin();
    CHECK_OK(pl_archive_check_caller(&member));
    given = (struct log){.is_no_auditor = true, .caller.admin_bit = 1};
    CHECK_OK(pl_archive_check_caller(&member));
    given = (struct log){.is_no_auditor = true};
    CHECK_ERR(archive_up_to(1, 1), TEAM_ROLE);
    given = (struct log){.caller.maintains = true};
    CHECK_ERR(archive_up_to(1, 1), TEAM_ROLE);
    given = (struct log){.is_outsider = true};
    CHECK_ERR(archive_up_to(1, 1), TEAM_ROLE);
}

TEST(the_archive_skips_no_entry_and_follows_no_fork)
{
    begin();
    CHECK(archive_up_to(2, 4) == PL_OK && newest_head().next == 2);
    CHECK(reached.next == 2 && reached.end == 4 && !reached.is_complete && !reached.has_more);
    CHECK(archive_up_to(4, 4) == PL_OK && reached.is_complete && given.continued == 4);
    CHECK(newest_head().entries == 4);
    given.growth_error = PL_FAIL(AUDIT_FORKED);
    CHECK_ERR(archive_up_to(5, 5), AUDIT_FORKED);
    given.growth_error = NULL;
    given.read_error = PL_FAIL(VAULT_ANSWER);
    CHECK_ERR(archive_up_to(5, 5), VAULT_ANSWER);
    CHECK(newest_head().next == 4);
    given.read_error = PL_FAIL(AUDIT_TIME);
    CHECK(archive_up_to(5, 5) == PL_OK && reached.has_more && !reached.is_complete);
    given.read_error = NULL;
    given.skips_to = 8;
    CHECK(archive_up_to(5, 5) == PL_OK && newest_head().next == 5);
    given.skips_to = 7;
    CHECK(archive_up_to(5, 5) == PL_OK && newest_head().next == 7);
    team.team[31] = 1;
    CHECK_ERR(archive_up_to(9, 9), ROSTER_TEAM);
}

TEST(a_file_is_dated_by_the_later_clock_and_ends_with_its_day)
{
    begin();
    given.entries_s = NOW - 9 * DAY;
    CHECK(archive_up_to(1, 1) == PL_OK && newest_head().until_s == NOW);
    given.entries_s = NOW + 11 * HOUR;
    CHECK(archive_up_to(2, 2) == PL_OK && newest_head().until_s == NOW + 11 * HOUR);
    CHECK(newest_head().from == 0);
    given.entries_s += HOUR;
    CHECK(archive_up_to(3, 3) == PL_OK && newest_head().from == 2);
}

TEST(neither_a_misdated_entry_nor_a_later_page_hides_an_entry)
{
    struct extension x PL_CLEANUP(extension_free) = {.progress = &reached,
                                                     .lines = pl_wr_heap(4096)};
    struct pl_audit_chain page = {
        .checkpoint = "note", .entries = PL_LIT("x"), .next = 1, .latest_s = NOW};
    CHECK(take_chain(&x, &page));
    page.latest_s = 1;
    CHECK(take_chain(&x, &page));
    CHECK(!take_entry(&x, &(struct pl_audit_entry){.index = 1, .when_s = 1}));
    page.next = 9;
    CHECK(take_chain(&x, &page) && x.head.next == 1 && x.latest_s == NOW);
}

/* Adds a file with one entry, and with these ages of that entry and of the file. */
static void add_file(int64_t ended_s, int64_t written_s)
{
    const struct timespec when[] = {{.tv_sec = NOW}, {.tv_sec = NOW - written_s}};
    given.now_s = given.entries_s = NOW - ended_s;
    CHECK_OK(archive_up_to(given.size + 1, given.size + 1));
    CHECK(utimensat(AT_FDCWD, file_from((unsigned)given.size - 1), when, 0) == 0);
}

static size_t expire(unsigned days)
{
    size_t files = 0;
    given.now_s = NOW + 99 * DAY; /* this machine's clock alone does not count */
    CHECK_OK(pl_archive_prune(&files, &member, "archive", days));
    return files;
}

TEST(a_file_expires_by_its_entries_and_its_own_age)
{
    static const struct {
        int64_t ended_s, written_s;
        size_t removed;
    } rows[] = {{5 * DAY + 1, 5 * DAY + 1, 3},
                {5 * DAY, 9 * DAY, 1},
                {8 * DAY, 5 * DAY, 1},
                {-DAY, 0, 1},
                {-DAY - 1, 0, 3}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        begin();
        add_file(9 * DAY, 9 * DAY);
        add_file(rows[i].ended_s, rows[i].written_s);
        add_file(7 * DAY, 7 * DAY);
        CHECK(expire(5) == rows[i].removed);
        for (unsigned file = 0; file < 3; file++)
            CHECK((access(file_from(file), F_OK) != 0) == (file < rows[i].removed));
        CHECK(archive_up_to(4, 4) == PL_OK && newest_head().from == 3 && given.continued == 5);
    }
}

static pl_err note_gap(void *problems, const struct pl_audit_gap *gap)
{
    pl_wr_str(problems, gap->problem);
    pl_wr_u8(problems, ' ');
    return PL_OK;
}

static bool reports_since(int64_t since_s, const char *expected)
{
    struct pl_wr problems PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
    CHECK_OK(pl_archive_read(
        &member, &(struct pl_archive_order){
                     .folder = "archive", .since_s = since_s, .gap = note_gap, .arg = &problems}));
    return CHECK_BYTES(pl_wr_span(&problems), pl_span_str(expected));
}

static void archive_three_days(void)
{
    begin();
    for (int64_t days = 3; days > 0; days--)
        add_file(days * DAY + 1, days * DAY + 1);
}
#define REPORTS(problems, ...) (archive_three_days(), __VA_ARGS__, CHECK(reports_since(0, problems)))

TEST(a_reader_is_told_what_the_archive_lacks)
{
    REPORTS("", given.continued = 0);
    CHECK(given.continued == 5);
    REPORTS("GAP ", unlink(file_from(0)));
    REPORTS("GAP ", unlink(file_from(1)));
    CHECK(reports_since(NOW - 2 * DAY - 1, "GAP ") && reports_since(NOW - 2 * DAY, ""));
    REPORTS("EXPIRED ", expire(3));
    REPORTS("EXPIRED ", expire(1));
    REPORTS("EXPIRED GAP ", expire(3), unlink(file_from(1)));
    REPORTS("AUDIT_TILE ", rename(file_from(2), file_from(3)));
    REPORTS("AUDIT_TILE GAP ", CHECK_OK(pl_backup_append(file_from(1), PL_LIT("{}"), true)));
    REPORTS("AUDIT_TILE AUDIT_TILE AUDIT_TILE ", given.is_forged = true);
    CHECK(reports_since(NOW - 1, "AUDIT_TILE ") && reports_since(NOW, ""));
    REPORTS("GAP ", given.archived_s = NOW, add_file(DAY, DAY));
    REPORTS("GAP ", given.growth_error = PL_FAIL(NET_DEADLINE));
    REPORTS("AUDIT_FORKED ", given.growth_error = PL_FAIL(AUDIT_FORKED));
    REPORTS("LEFT ", vaults.m.vaults.n = 0);
    REPORTS("UNLISTED LEFT ", vaults.m.vaults.n = team.m.vaults.n = 0);
}

TEST(a_file_without_its_last_line_does_not_verify)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    archive_three_days();
    CHECK_OK(pl_file_read(&file, file_from(2), 4096));
    CHECK(truncate(file_from(2), (uint8_t *)memchr(file.p, '\n', file.n) + 1 - file.p) == 0);
    CHECK(reports_since(0, "AUDIT_TILE "));
    CHECK_ERR(archive_up_to(4, 4), AUDIT_TILE);
}
