/* Which backups stay after a new one, and on a full disk. */
#include "shelf.h"

/* A vault's status is reduced to its clock. */
static pl_err read_clock(struct pl_api_status *out, struct pl_span answer)
{
    static struct pl_api_health health;
    struct pl_rd r = pl_rd(answer);
    health.clock = (int64_t)pl_rd_be64(&r);
    *out = (struct pl_api_status){.health = {&health, 1}};
    return PL_OK;
}

#define pl_parse(memory, kind, out, answer) read_clock(out, answer)
#include "client/backup/retention.c" // NOLINT(bugprone-suspicious-include)

#define KEY(oldest, newest)     .has = {{9, 1, 1, 0}, {1, oldest, newest, 0}}
#define SECRET(version, values) .has = {{9, 1, 1, 0}, {2, 0, version, values}}
#define NEITHER                 .has = {{9, 1, 1, 0}}
#define ORDER(...)              (struct pl_backup_order){.folder = "backups", __VA_ARGS__}

static struct pl_backup_order wish;

static bool prunes_to(const char *left)
{
    return CHECK_OK(pl_backup_prune(&wish, &shelf.hsm, &shelf.roster, shelf_path('a'))) &&
           shelf_has(left);
}
#define LEAVES(left, ...) (SHELF(__VA_ARGS__), CHECK(prunes_to(left)))

TEST(the_newest_good_backups_stay)
{
    wish = ORDER();
    LEAVES("abcdefg", {0}, {0}, {0}, {0}, {0}, {0}, {0}, {0}, {0});
    wish = ORDER(.keep = 2);
    LEAVES("ab", {0}, {0}, {0});
    LEAVES("ac", {0}, {.unconfirmed = true}, {0}, {0});
    LEAVES("ac", {0}, {.down = 8}, {0}, {0});
    LEAVES("ac", {0}, {.lack = PL_LACK_VAULTS}, {0}, {0});
    LEAVES("ab", {0}, {.lack = PL_LACK_RESHARING}, {0});
}

TEST(the_last_backup_of_each_recent_hour_and_day_stays)
{
    wish = ORDER(.keep = 1, .keep_hours = 24);
    LEAVES("ace", {0}, {.age_s = 1800}, {.age_s = 1801}, {.age_s = HOUR}, {.age_s = 23 * HOUR},
           {.age_s = 24 * HOUR});
    wish = ORDER(.keep = 1, .keep_days = 30);
    LEAVES("ace", {0}, {.age_s = 12 * HOUR}, {.age_s = 13 * HOUR}, {.age_s = DAY},
           {.age_s = 29 * DAY}, {.age_s = 30 * DAY});
}

TEST(only_a_good_backup_displaces_a_good_one)
{
    wish = ORDER(.keep = 1);
    LEAVES("a", {0}, {0}, {0});
    LEAVES("abc", {.unconfirmed = true}, {0}, {0});
    LEAVES("abc", {.down = 8}, {0}, {0});
    LEAVES("abc", {.lack = PL_LACK_CHANGING}, {0}, {0});
    LEAVES("ac", {.unconfirmed = true}, {.unconfirmed = true}, {0});
    LEAVES("ab", {.unconfirmed = true}, {.down = 8});
    LEAVES("ab", {.lack = PL_LACK_CHANGING}, {.unconfirmed = true});
    LEAVES("ab", {.down = 8}, {.down = 1, .more_keys = -1});
    LEAVES("a", {.down = 8}, {.down = 8});
}

TEST(a_backup_that_cannot_be_judged_stays)
{
    wish = ORDER(.keep = 1);
    LEAVES("ab", {0}, {.foreign = true, .unconfirmed = true});
    LEAVES("ab", {0}, {.spoilt = "/last"});
    LEAVES("ab", {0}, {.missing = 8});
    LEAVES("ab", {0}, {.no_ledger = true});
    LEAVES("ab", {0}, {.cut_ledger = true});
    LEAVES("ab", {0}, {.spoilt = "/ledger"});
    LEAVES("a", {0}, {.no_ledger = true, .unconfirmed = true});
    LEAVES("ab", {0}, {.longer_log = {20, 20, 20, 20}});
}

TEST(the_last_backup_of_a_key_or_version_stays)
{
    wish = ORDER(.keep = 1);
    LEAVES("a", {KEY(1, 2)}, {KEY(1, 2)});
    LEAVES("a", {KEY(1, 3)}, {KEY(2, 2)});
    LEAVES("ab", {NEITHER}, {KEY(1, 2)}, {KEY(1, 2)});
    LEAVES("ab", {KEY(2, 2)}, {KEY(1, 2)}, {KEY(1, 2)});
    LEAVES("ab", {KEY(2, 3)}, {KEY(1, 2)});
    LEAVES("ab", {KEY(1, 1)}, {KEY(1, 2)}, {KEY(1, 2)});
    LEAVES("ab", {NEITHER}, {KEY(1, 2), .unconfirmed = true});
    LEAVES("a", {SECRET(2, 1)}, {SECRET(2, 1)});
    LEAVES("ab", {SECRET(1, 2)}, {SECRET(1, 1)});
    LEAVES("a", {SECRET(3, 2)}, {SECRET(2, 1)});
    LEAVES("ab", {SECRET(2, 2)}, {SECRET(2, 1)});
    LEAVES("ab", {SECRET(1, 2)}, {SECRET(2, 1)});
    LEAVES("ab", {NEITHER}, {SECRET(2, 1)});
}

TEST(a_later_backup_counts_only_if_it_is_intact_and_uploaded)
{
    wish = ORDER(.keep = 1);
    LEAVES("abc", {NEITHER}, {KEY(1, 2), .damaged = 8}, {KEY(1, 2)});
    LEAVES("abc", {NEITHER}, {KEY(1, 2), .spoilt = "/secrets"}, {KEY(1, 2)});
    LEAVES("abc", {NEITHER}, {KEY(1, 2), .unconfirmed = true}, {KEY(1, 2)});
    LEAVES("abc", {NEITHER}, {KEY(1, 2), .down = 8}, {KEY(1, 2)});
    LEAVES("abc", {KEY(2, 2)}, {KEY(1, 2), .damaged = 1}, {KEY(1, 2)});
    LEAVES("abc", {KEY(1, 1)}, {KEY(1, 2), .damaged = 1}, {KEY(1, 2)});
    LEAVES("abc", {NEITHER}, {SECRET(3, 2), .damaged = 1}, {SECRET(2, 1)});
}

#define NEEDED(seconds) .age_s = 90 * DAY, .needed_for_s = (seconds)

TEST(a_needed_backup_stays_for_thirty_days)
{
    wish = ORDER(.keep = 1);
    LEAVES("ab", {0}, {KEY(1, 1), .age_s = 90 * DAY});
    struct pl_backup_set set = {0};
    CHECK_OK(pl_hsm_join(set.path, shelf_path('b'), ""));
    CHECK(read_needed_since(&set) == NOW);
    LEAVES("ab", {0}, {KEY(1, 1), NEEDED(30 * DAY - 1)});
    CHECK(read_needed_since(&set) == NOW - (30 * DAY - 1));
    LEAVES("a", {0}, {KEY(1, 1), NEEDED(90 * DAY)});
    LEAVES("a", {0}, {KEY(1, 1), NEEDED(30 * DAY)});
    LEAVES("ab", {0}, {KEY(1, 1), NEEDED(90 * DAY + 1)});
    LEAVES("ab", {.vaults_behind_s = 1}, {KEY(1, 1), NEEDED(30 * DAY)});
    LEAVES("ab", {.vaults_behind_s = -1}, {KEY(1, 1), NEEDED(30 * DAY - 1)});
    LEAVES("ab", {SECRET(3, 2)}, {SECRET(2, 1), NEEDED(DAY)});
    LEAVES("a", {KEY(1, 1)}, {KEY(1, 1), NEEDED(DAY)});
    wish.keep_days = 1;
    LEAVES("ab", {0}, {KEY(1, 1), NEEDED(30 * DAY - 1)});
    wish.keep_days = 40;
    LEAVES("ab", {0}, {KEY(1, 1), NEEDED(40 * DAY - 1)});
    LEAVES("a", {0}, {KEY(1, 1), NEEDED(40 * DAY)});
}

TEST(the_last_backup_of_a_lost_vault_stays_until_it_is_restored)
{
    wish = ORDER(.keep = 1);
    LEAVES("a", {.first_vault = 10}, {.more_keys = -1});
    LEAVES("abc", {.first_vault = 10}, {.damaged = 8}, {0});
    LEAVES("ab", {.first_vault = 10}, {.damaged = 8, .more_keys = -1});
    LEAVES("abc", {.first_vault = 10}, {.damaged = 1}, {0});
    LEAVES("ab", {.first_vault = 10}, {.age_s = DAY}, {.age_s = 2 * DAY});
    shelf_lose(4);
    shelf_confirm('c', 4);
    CHECK(prunes_to("ab"));
    shelf_confirm('b', 3);
    CHECK(prunes_to("ab"));
    shelf_confirm('b', 4);
    struct pl_api_team_restore of_single_items[SHELF_VAULTS];
    memcpy(of_single_items, shelf.roster.m.restored.v, sizeof(of_single_items));
    of_single_items[0].log_size++;
    shelf.roster.m.restored.v = of_single_items;
    CHECK(prunes_to("ab"));
    shelf_confirm('b', 4);
    CHECK(prunes_to("a"));
}

static int64_t vault_clock_s;

static pl_err tell_clock(struct pl_wr *out, struct pl_round *round, size_t i)
{
    (void)round;
    pl_wr_be64(out, (uint64_t)(i == 2 ? vault_clock_s : NOW - DAY));
    return FAILS_IF(!vault_clock_s, NET_DEADLINE);
}

static pl_err room_at(int64_t own_s, int64_t vault_s)
{
    shelf.answer = tell_clock;
    shelf.clock_ahead_s = own_s - NOW;
    vault_clock_s = vault_s;
    return pl_backup_make_room(&wish, &shelf.hsm, &shelf.roster);
}

TEST(a_full_disk_costs_only_backups_of_no_further_use)
{
    wish = ORDER();
    SHELF({SECRET(3, 2)}, {SECRET(3, 2)}, {SECRET(2, 1)}, {KEY(1, 1), .damaged = 8},
          {KEY(1, 1), NEEDED(40 * DAY)});
    CHECK(room_at(NOW, NOW) == PL_OK && shelf_has("acde"));
    SHELF({.damaged = 8}, {0});
    CHECK(room_at(NOW, NOW) != PL_OK && shelf_has("ab"));
    SHELF({.unconfirmed = true}, {0}, {0});
    CHECK(room_at(NOW, NOW) == PL_OK && shelf_has("ab"));
    wish.keep = 1;
    SHELF({.age_s = DAY}, {KEY(1, 1), NEEDED(30 * DAY)});
    CHECK(room_at(NOW, NOW - 1) == PL_OK && shelf_has("ab"));
    CHECK(room_at(NOW - 1, NOW) == PL_OK && shelf_has("ab"));
    CHECK(room_at(NOW, 0) == PL_OK && shelf_has("ab"));
    CHECK(room_at(NOW, NOW) == PL_OK && shelf_has("a"));
}
