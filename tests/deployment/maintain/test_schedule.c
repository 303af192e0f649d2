/* What the maintainer does when, as pleiad-maintain(1) states it. The clock and the vaults are
 * doubles, and the rest is the whole of tools/maintain. */
#include "daemons/common/daemon.h"
#include "deployment/backup/rows.h"
#include "platform/platform.h"
#include "private/aftermath.h"
#include "private/cleanup.h"
#include "private/owners.h"
#include "private/repair.h"
#include "private/requests.h"
#include "private/team.h"
#include "private/webhook.h"
#include "private/replaced.h"
#include "tools/approve/attend.h"
#include "tools/audit/archived.h"
#include "tools/cli/maintained.h"
#include "tools/constellation/closing.h"
#include "tools/maintain/maintain.h"
#include "tools/proc.h"

#include <poll.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

enum { VAULTS = 3 };

static struct world {
    const char *const *options; /* names and values */
    int64_t now_ms, clock_set_s, takes_ms[STEPS];
    pl_err fails[STEPS], auditor_error;
    struct pl_changes team;
    struct pl_key_changes keys;
    struct pl_good_backup good;
    struct pl_advice advice[2];
    struct pl_departures departures;
    struct pl_archive_progress progress;
    uint64_t restrictions, room;
    int upload_status;
    bool has_request, loses_vaults_in_repair, changes_key_in_backup;
    void (*during_backup)(void);
    /* What the maintainer has done in the last pass, and with which arguments. */
    unsigned runs[STEPS], pruned_days, kept_names;
    bool read_keys;
    int64_t upload_limit_ms;
    struct pl_backup_order order;
} world;

static struct pl_vault_changes *const last_vault = &world.team.vault[VAULTS - 1];

/* ---- Doubles --------------------------------------------------------------------------------- */

static int64_t wall_s(void) { return NOW + world.now_ms / 1000 + world.clock_set_s; }

static const char *option(const char *name)
{
    for (const char *const *at = world.options; *at; at += 2)
        if (strcmp(*at, name) == 0)
            return at[1];
    return NULL;
}

static uint64_t option_number(const char *name, uint64_t absent)
{
    const char *text = option(name);
    return text ? strtoull(text, NULL, 10) : absent;
}

static pl_err perform(enum step step)
{
    world.runs[step]++;
    world.team.awaiting_restore |= step == STEP_REPAIR && world.loses_vaults_in_repair;
    world.now_ms += world.takes_ms[step];
    return world.fails[step] ? world.fails[step] : PL_OK;
}

static pl_err take_backup(struct pl_hsm *hsm, const struct pl_backup_order *order)
{
    (void)hsm;
    struct pl_good_backup next = {.path = "backups/2b",
                                  .date_s = wall_s(),
                                  .roster_serial = world.team.serial,
                                  .vaults = VAULTS};
    world.order = *order;
    for (size_t i = 0; i < VAULTS; i++) {
        next.vault[i].vault_id[0] = world.team.vault[i].vault_id[0];
        next.vault[i].log_size = world.team.vault[i].changed;
    }
    if (world.changes_key_in_backup)
        last_vault->material = ++last_vault->changed;
    PL_TRY(perform(STEP_BACKUP));
    PL_TRY(order->stored(order->arg, next.path));
    world.good = next;
    return PL_OK;
}

static pl_err verify_backup(const struct pl_backup_order *order)
{
    PL_REQUIRE(!strstr(order->folder, "damaged"), BACKUP_DAMAGED);
    PL_REQUIRE(!strstr(order->folder, "partial"), BACKUP_PARTIAL);
    return perform(STEP_VERIFY);
}

static const struct pl_inventory_summary *summary(void)
{
    static const struct pl_advice *const advice[] = {world.advice, world.advice + 1};
    static const struct pl_inventory_summary s = {.pieces = 2, .advice = advice};
    return &s;
}

static const struct pl_place *place_at(size_t i)
{
    static const struct pl_place place[VAULTS] = {
        {.vault_id = {1}}, {.vault_id = {2}}, {.vault_id = {3}}};
    return i < VAULTS ? &place[i] : NULL;
}

static pl_err merge_departures(const struct pl_departures *news)
{
    memcpy(world.departures.archivist, news->archivist, sizeof(news->archivist));
    for (size_t i = 0; i < news->n; i++)
        pl_departure_of(&world.departures, news->at[i].vault_id)->done = news->at[i].done;
    return PL_OK;
}

/* A backup ends at once, unless something is to happen during it. */
static int wait_for(const struct pollfd *backup_end, int ms)
{
    if (backup_end && !world.during_backup)
        return 1;
    if (backup_end)
        world.during_backup();
    world.during_backup = NULL;
    world.now_ms += ms;
    return 0;
}

#define time(out)                          wall_s()
#define pl_clock_mono_ms()                 world.now_ms
#define poll(fd, n, ms)                    wait_for(fd, ms)
#define pthread_create(id, with, run, arg) ((run)(arg) != NULL)
#define pthread_join(...)                  0
#define statvfs(path, out)                                                                         \
    (*(out) = (struct statvfs){.f_frsize = 4, .f_blocks = 1, .f_bavail = world.room}, 0)
#define pl_file_write(path, text, ...)     write_unsynced(path, text)
#define pl_notify(text)                    ((void)0)
#define tool_text(t, name)                 option(name)
#define tool_flag(t, name)                 (option(name) != NULL)
#define tool_number(t, name, absent)       option_number(name, absent)
#define tool_home_name(t)                  "member"
#define tool_json(...)                     0
#define tool_put(...)                      ((void)0)
#define tool_usage(...)                    TOOL_USAGE
#define tool_exists(path)                  true
#define tool_fail(...)                     TOOL_REFUSED
#define tool_use_connect(...)              (-1)
#define tool_use_end(use)                  ((void)0)
#define tool_describe_need(out, ...)       (*(out) = '\0')
#define tool_metrics_text(...)             PL_OK
#define tool_key_digest(out, key)          (*(out) = 1, PL_OK)
#define tool_proc_finish(argv, ms)         (world.upload_limit_ms = (ms), world.upload_status)
#define tool_attend_requests(t, keys, ...) (world.read_keys = (keys), perform(STEP_REQUESTS))
#define closing_attend(t)                  (perform(STEP_CLOSING) == PL_OK ? -1 : TOOL_REFUSED)
#define tool_announce_requests(...)        perform(STEP_WEBHOOK)
#define pl_webhook_read(...)               PL_OK
#define pl_team_is_folder(folder)          true
#define pl_hsm_open(...)                   PL_OK
#define pl_hsm_vault_at(hsm, i)            place_at(i)
#define pl_hsm_changes(out, hsm)           (*(out) = world.team, perform(STEP_VAULTS))
#define pl_hsm_key_changes(out, k, hsm)    (*(k) = world.keys, pl_hsm_changes(out, hsm))
#define pl_hsm_repair(...)                 perform(STEP_REPAIR)
#define pl_backup_newest(out, folder)      (*(out) = world.good, PL_OK)
#define pl_backup_take                     take_backup
#define pl_backup_verify                   verify_backup
#define pl_replaced_verify(...)            PL_OK
#define pl_inventory_take(...)             perform(STEP_INVENTORY)
#define pl_inventory_summary(h)            summary()
#define pl_inventory_remember_owners(...)  PL_OK
#define pl_inventory_restrictions(h)       world.restrictions
#define pl_inventory_request(h, i)         (world.has_request && (i) == 0 ? &world : NULL)
#define pl_departures_read(out, hsm)       (*(out) = world.departures, PL_OK)
#define pl_departures_merge(hsm, news)     merge_departures(news)
#define pl_archive_check_caller(hsm)       world.auditor_error
#define pl_archive_must_wait(...)          false
#define pl_archive_extend(out, ...)        (*(out) = world.progress, perform(STEP_ARCHIVE))
#define pl_archive_prune(n, hsm, in, days) (*(n) = 0, world.pruned_days = (days), CHECK(days), PL_OK)
#define audit_archive_keep_names(...)      (world.kept_names++, PL_OK)

static pl_err write_unsynced(const char *path, struct pl_span text)
{
    FILE *file = fopen(path, "we");
    PL_ASSERT(file && fwrite(text.p, 1, text.n, file) == text.n && fclose(file) == 0);
    return PL_OK;
}

// NOLINTBEGIN(bugprone-suspicious-include)
#include "tools/maintain/archive.c"
#include "tools/maintain/backups.c"
#include "tools/maintain/command.c"
#include "tools/maintain/pass.c"
#include "tools/maintain/report.c"
// NOLINTEND(bugprone-suspicious-include)

/* ---- The service ----------------------------------------------------------------------------- */

#define OPTIONS(...) (world.options = (const char *const[]){__VA_ARGS__, NULL})

static struct tool tool = {.json = true};
static struct maintainer service;

/* Makes a pass after so many seconds, and returns how often the step ran in it. */
static unsigned after(int64_t seconds, enum step step)
{
    world.now_ms += 1000 * seconds;
    memset(world.runs, 0, sizeof(world.runs));
    world.pruned_days = world.kept_names = 0;
    maintain_pass(&service);
    return world.runs[step];
}

/* Whether the step next runs after exactly so many seconds. */
static bool is_next_in(int64_t seconds, enum step step)
{
    return !after(seconds - 1, step) && after(1, step);
}

/* Starts a service, whose first pass does everything. */
static void start(void)
{
    static const char *const options[] = {"after", "upload", NULL};
    world = (struct world){.options = options,
                           .now_ms = 1000,
                           .auditor_error = PL_OK,
                           .team = {.serial = 1, .maintains = true, .vaults = VAULTS},
                           .progress.is_complete = true,
                           .room = 1000};
    world.advice[0] = world.advice[1] = (struct pl_advice){.text = "advice", .command = ""};
    for (size_t i = 0; i < VAULTS; i++)
        world.team.vault[i] =
            (struct pl_vault_changes){{(uint8_t)(i + 1)}, 1, 90u - 20 * i, 90u - 20 * i};
    scratch_remove("backups");
    CHECK(mkdir("backups", 0700) == 0 && mkdir("backups/2b", 0700) == 0);
    CHECK_OK(write_unsynced("backups/2b/file", PL_LIT("four")));
    maintainer_end(&service);
    service = (struct maintainer){
        .t = &tool, .folder = "backups", .interval_ms = 10000, .archive.folder = "archive"};
    maintain_begin(&service);
    CHECK(after(0, STEP_REPAIR) && world.runs[STEP_BACKUP] && world.runs[STEP_INVENTORY] &&
          world.runs[STEP_ARCHIVE] == VAULTS);
}

static void change_nothing(void) {}
static void write_secret(void) { last_vault->changed++; }
static void change_record(void) { world.keys.changed[VAULTS - 1] = ++last_vault->changed; }
static void change_key(void)
{
    last_vault->material = world.keys.changed[VAULTS - 1] = ++last_vault->changed;
}
static void change_first_key(void) { world.team.vault->material = ++world.team.vault->changed; }
static void change_roster(void) { world.team.serial++; }
static void restart_vault(void) { last_vault->starts++; }
static void stop_vault(void) { *last_vault = (struct pl_vault_changes){.vault_id = {VAULTS}}; }
static void add_empty_vault(void) { *last_vault = (struct pl_vault_changes){.vault_id = {9}}; }
static void add_manual_backup(void) { world.good.path[strlen("backups/2")] = 'c'; }
static void set_clock_back_a_little(void) { world.clock_set_s = -300; }
static void set_clock_back(void) { world.clock_set_s = -301; }

static void change_upload(void)
{
    static const char *const options[] = {"after", "upload elsewhere", NULL};
    world.options = options;
}

static void lose_most_vaults(void)
{
    change_roster();
    world.team.awaiting_restore = true;
}

TEST(each_task_runs_when_it_is_due)
{
    static const struct {
        enum step step;
        void (*event)(void);
        int64_t due_s;
    } rows[] = {
        {STEP_BACKUP, change_nothing, DAY},
        {STEP_BACKUP, write_secret, HOUR},
        {STEP_BACKUP, change_record, HOUR},
        {STEP_BACKUP, change_key, 0},
        {STEP_BACKUP, change_first_key, 0},
        {STEP_BACKUP, change_roster, 0},
        {STEP_BACKUP, add_empty_vault, 0},
        {STEP_BACKUP, add_manual_backup, 0},
        {STEP_BACKUP, change_upload, 0},
        {STEP_BACKUP, restart_vault, DAY},
        {STEP_BACKUP, set_clock_back_a_little, DAY + 300},
        {STEP_BACKUP, set_clock_back, 0},
        {STEP_VERIFY, change_nothing, HOUR},
        {STEP_REPAIR, change_nothing, DAY},
        {STEP_REPAIR, change_key, DAY},
        {STEP_REPAIR, stop_vault, DAY},
        {STEP_REPAIR, restart_vault, 0},
        {STEP_REPAIR, change_roster, 0},
        {STEP_INVENTORY, change_nothing, HOUR},
        {STEP_INVENTORY, write_secret, HOUR},
        {STEP_INVENTORY, change_record, 0},
        {STEP_INVENTORY, add_manual_backup, 0},
        {STEP_INVENTORY, lose_most_vaults, 0},
        {STEP_ARCHIVE, change_nothing, 60},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        start();
        rows[i].event();
        if (!CHECK(!after(0, rows[i].step) == (rows[i].due_s > 0)) ||
            !CHECK(!rows[i].due_s || is_next_in(rows[i].due_s, rows[i].step)))
            printf("# in row %zu\n", i);
    }
}

TEST(a_backup_is_due_by_the_age_of_the_last_one_whatever_has_happened_since)
{
    start();
    for (int quarter = 1; quarter <= 4; quarter++) {
        write_secret();
        CHECK(after(HOUR / 4, STEP_BACKUP) == (quarter == 4));
    }
    restart_vault();
    CHECK(!after(DAY / 2, STEP_BACKUP) && is_next_in(DAY / 2, STEP_BACKUP));
}

TEST(a_key_that_is_created_during_a_backup_gets_the_next_one)
{
    start();
    world.changes_key_in_backup = true;
    CHECK(after(DAY, STEP_BACKUP));
    world.changes_key_in_backup = false;
    CHECK(after(0, STEP_BACKUP));
    CHECK(!after(0, STEP_BACKUP));
}

TEST(the_first_vault_and_the_first_advice_count_like_the_last)
{
    start();
    world.team.vault->starts++;
    CHECK(after(0, STEP_REPAIR));
    world.keys.changed[0]++;
    world.advice[0].repairs = true;
    CHECK(after(0, STEP_INVENTORY) && after(0, STEP_REPAIR));
}

TEST(a_repair_follows_advice_and_does_not_wait_for_a_backup)
{
    start();
    world.advice[1].repairs = true;
    CHECK(after(HOUR, STEP_INVENTORY) && after(0, STEP_REPAIR));
    void (*const events[])(void) = {restart_vault, change_roster, change_nothing, lose_most_vaults};
    for (size_t i = 0; i < 4; i++) {
        start();
        change_key();
        world.during_backup = events[i];
        CHECK(after(0, STEP_REPAIR) == (i < 2));
    }
}

TEST(waiting_requests_are_attended_each_minute)
{
    start();
    CHECK(!after(HOUR, STEP_REQUESTS));
    world.has_request = true;
    CHECK(after(HOUR, STEP_REQUESTS) && world.read_keys);
    for (int minute = 1; minute <= 15; minute++)
        CHECK(is_next_in(60, STEP_REQUESTS) && world.read_keys == (minute == 15));
}

TEST(nothing_changes_during_a_restore_or_without_the_role)
{
    for (int has_role = 0; has_role < 2; has_role++) {
        start();
        service.has_requests = world.has_request = true;
        world.team.awaiting_restore = world.team.maintains = has_role;
        change_key();
        for (int pass = 0; pass < 2; pass++)
            CHECK(!after(DAY, STEP_REPAIR) && !world.runs[STEP_BACKUP] &&
                  !world.runs[STEP_REQUESTS] && !world.kept_names);
        CHECK(exit_status(&service) == TOOL_REFUSED);
    }
    start();
    world.loses_vaults_in_repair = true;
    CHECK(after(DAY, STEP_REPAIR) && !world.runs[STEP_BACKUP]);
}

/* ---- Pauses ---------------------------------------------------------------------------------- */

TEST(a_failed_task_is_repeated_after_pauses_of_up_to_fifteen_minutes)
{
    static const enum step steps[] = {STEP_REPAIR, STEP_BACKUP, STEP_INVENTORY, STEP_ARCHIVE};
    for (const enum step *step = steps; step < steps + 4; step++) {
        start();
        world.fails[*step] = PL_FAIL(NET_DEADLINE);
        CHECK(after(DAY, *step) && service.failing[*step]);
        for (int64_t pause_s = 5; pause_s < 4 * HOUR; pause_s *= 2)
            CHECK(is_next_in(pause_s < 900 ? pause_s : 900, *step));
        world.fails[*step] = NULL;
        restart_vault();
        CHECK(after(0, *step) && !service.failing[*step] && exit_status(&service) == TOOL_REFUSED);
    }
}

TEST(a_task_rests_in_proportion_to_its_work)
{
    static const struct {
        enum step step;
        int64_t work_s, rest_s;
    } rows[] = {{STEP_INVENTORY, 10, 90},
                {STEP_BACKUP, 2, 18},
                {STEP_BACKUP, 3, 20},
                {STEP_BACKUP, 50, 50}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        void (*change)(void) = rows[i].step == STEP_BACKUP ? change_key : change_record;
        start();
        world.takes_ms[rows[i].step] = 1000 * rows[i].work_s;
        change();
        CHECK(after(0, rows[i].step));
        change();
        CHECK(is_next_in(rows[i].rest_s, rows[i].step));
    }
    start();
    world.takes_ms[STEP_REPAIR] = 100000;
    world.fails[STEP_REPAIR] = PL_FAIL(KEYS_SOME);
    CHECK(after(DAY, STEP_REPAIR) && is_next_in(5, STEP_REPAIR) && is_next_in(10, STEP_REPAIR));
    CHECK(is_next_in(20, STEP_REPAIR) && is_next_in(900, STEP_REPAIR));
    start();
    world.takes_ms[STEP_BACKUP] = 10000;
    world.upload_status = 1;
    CHECK(after(DAY, STEP_BACKUP) && is_next_in(90, STEP_BACKUP));
}

static unsigned backups_after(unsigned changes, bool restricts)
{
    unsigned backups = 0;
    while (changes--) {
        change_key();
        world.restrictions += restricts;
        backups += after(0, STEP_BACKUP);
        backups += after(0, STEP_BACKUP);
    }
    return backups;
}

TEST(restrictions_have_their_own_allowance_of_backups)
{
    start();
    CHECK(after(DAY, STEP_BACKUP) + backups_after(25, false) == 20);
    CHECK(is_next_in(120, STEP_BACKUP));
    restart_vault();
    CHECK(backups_after(1, false) == 0);
    CHECK(backups_after(1, true) == 1);
    CHECK(backups_after(3, false) == 0);
    CHECK(backups_after(25, true) == 19);
}

/* ---- Backups --------------------------------------------------------------------------------- */

TEST(only_an_upload_that_exits_with_zero_counts)
{
    static const int statuses[] = {0, -1, 1, 2, 127, 255};
    for (size_t i = 0; i < sizeof(statuses) / sizeof(*statuses); i++) {
        const bool fails = statuses[i] != 0;
        start();
        change_key();
        world.upload_status = statuses[i];
        CHECK(after(0, STEP_BACKUP) && service.failing[STEP_UPLOAD] == fails);
        CHECK(maintain_backup_is_due(&service) == fails && !service.failing[STEP_BACKUP]);
        change_key();
        CHECK(after(0, STEP_BACKUP));
    }
    start();
    add_manual_backup();
    world.fails[STEP_BACKUP] = PL_FAIL(BACKUP_REHEARSAL);
    CHECK(after(0, STEP_BACKUP) && service.failing[STEP_REHEARSAL] &&
          maintain_backup_is_due(&service));
}

TEST(a_damaged_or_vanished_backup_is_reported_and_replaced)
{
    start();
    world.fails[STEP_VERIFY] = PL_FAIL(BACKUP_PARTIAL);
    CHECK(after(HOUR, STEP_BACKUP) && service.failing[STEP_VERIFY]);
    start();
    CHECK(mkdir("backups/2a-damaged", 0700) == 0 && mkdir("backups/2c-partial", 0700) == 0);
    CHECK(!after(HOUR, STEP_BACKUP));
    CHECK(mkdir("backups/2d-damaged", 0700) == 0);
    CHECK(after(HOUR, STEP_BACKUP) && service.failing[STEP_VERIFY]);
    for (size_t shorter = 1; shorter <= 2; shorter++) {
        start();
        for (size_t i = 0; i < shorter; i++)
            world.good.vault[i].log_size--;
        CHECK(after(0, STEP_BACKUP) && service.failures[STEP_VERIFY] == (shorter == 2));
    }
    start();
    world.good.roster_serial--;
    CHECK(after(0, STEP_BACKUP) && service.failures[STEP_VERIFY]);
}

TEST(the_options_reach_the_backup_and_the_archive)
{
    start();
    CHECK(world.order.rehearse && world.order.makes_room && world.upload_limit_ms == 1000 * HOUR);
    CHECK(!world.order.keep && world.order.keep_hours == 24 && world.order.keep_days == 30);
    OPTIONS("once", "", "backup", "backups", "after", "copy", "keep", "3", "wait", "5", "archive",
            "archive", "keep-archive-days", "9");
    CHECK(maintain(&tool) == TOOL_DONE);
    CHECK(world.order.keep == 3 && world.upload_limit_ms == 5000 && world.pruned_days == 9);
    world.pruned_days = 0;
    OPTIONS("once", "", "archive", "archive");
    CHECK(maintain(&tool) == TOOL_DONE && !world.pruned_days);
    world.fails[STEP_VAULTS] = PL_FAIL(NET_DEADLINE);
    CHECK(maintain(&tool) == TOOL_UNREACHABLE);
    OPTIONS("once", "", "after", "copy");
    CHECK(maintain(&tool) == TOOL_USAGE);
    OPTIONS("once", "", "keep", "3");
    CHECK(maintain(&tool) == TOOL_USAGE);
    OPTIONS("once", "", "keep-archive-days", "9");
    CHECK(maintain(&tool) == TOOL_USAGE);
    OPTIONS("once", "", "backup", "backups/2b/file");
    CHECK(maintain(&tool) == TOOL_USAGE);
}

/* ---- The archive ----------------------------------------------------------------------------- */

/* Returns the request that the maintainer has confirmed once the archive has come so far. */
static uint32_t confirmed_at(uint64_t next, uint64_t end)
{
    world.progress = (struct pl_archive_progress){.next = next, .end = end};
    CHECK(after(0, STEP_ARCHIVE));
    return pl_departure_of(&world.departures, last_vault->vault_id)->done;
}

TEST(a_vault_may_leave_once_its_log_is_archived)
{
    start();
    struct pl_departure *row = pl_departure_of(&world.departures, last_vault->vault_id);
    CHECK(world.departures.archivist[0] && !after(0, STEP_ARCHIVE));
    row->asked = 1;
    change_record();
    CHECK(confirmed_at(5, 0) == 0 && world.kept_names);
    CHECK(confirmed_at(5, 10) == 0 && confirmed_at(9, 15) == 0);
    CHECK(confirmed_at(10, 20) == 1 && world.kept_names && !after(0, STEP_ARCHIVE));
    row->asked = 2;
    change_record();
    CHECK(confirmed_at(19, 20) == 1);
    world.fails[STEP_ARCHIVE] = PL_FAIL(AUDIT_FORKED);
    CHECK(confirmed_at(20, 20) == 1 && world.runs[STEP_ARCHIVE] == VAULTS);
    CHECK(!service.archive.has_caught_up);
    world.fails[STEP_ARCHIVE] = NULL;
    CHECK(confirmed_at(20, 20) == 2 && service.archive.has_caught_up);
}

TEST(the_archive_needs_an_auditor_and_leaves_room_for_twenty_backups)
{
    start();
    world.team.vault->starts = 0;
    world.room = 20;
    CHECK(after(60, STEP_ARCHIVE) == VAULTS - 1);
    world.room = 19;
    CHECK(!after(60, STEP_ARCHIVE) && service.failing[STEP_ARCHIVE]);
    start();
    change_roster();
    world.auditor_error = PL_FAIL(TEAM_ROLE);
    CHECK(!after(60, STEP_ARCHIVE) && !after(60, STEP_ARCHIVE) && service.failing[STEP_ARCHIVE]);
}

TEST(a_backlog_is_archived_in_turns_of_ten_seconds)
{
    start();
    world.progress = (struct pl_archive_progress){.next = 1, .end = 9, .has_more = true};
    world.takes_ms[STEP_ARCHIVE] = 1000;
    CHECK(after(60, STEP_ARCHIVE) == 12 && !service.archive.has_caught_up);
    CHECK(after(0, STEP_ARCHIVE) == 12);
    world.progress.has_more = false;
    OPTIONS("once", "", "archive", "archive");
    const int64_t began_ms = world.now_ms;
    CHECK(maintain(&tool) == TOOL_REFUSED && (world.now_ms - began_ms) / 10000 == 18);
}

int main(int argc, char **argv) { return scratch_main(argc, argv); }
