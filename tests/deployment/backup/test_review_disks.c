/* When a restriction in an administrator's folder keeps a disk's restored shares frozen. */
#include "shelf.h"
#include "client/backup/position.h"
#include "client/backup/restore_report.h"
#include "client/backup/unrecorded.h"
#include "client/custody/custody.h"
#include "client/inventory/health.h"

/* Vault 3 has survived, and the vaults 11 and 12 have restored frozen shares. */
static struct disk {
    struct pl_api_wanted wanted;
    bool in_backup, last_is_silent, last_is_hidden, is_confirmed;
    unsigned serving; /* this many of the copies are frozen only by the restore */
    unsigned needed;
    bool last_is_gone, listing_fails;
    pl_err silence[3], refusal[3]; /* of each vault, or NULL */
    unsigned frozen, listings;
    struct pl_api_operation told;
} disk;

static struct pl_location location[3];

static pl_err open_disk(struct pl_custody *c)
{
    static struct pl_copy copy[3];
    for (uint8_t i = 0; i < 3; i++)
        copy[i] = (struct pl_copy){.vault_id = {i ? 10 + i : 3},
                                   .state = disk.is_confirmed ? PL_COPY_ACTIVE : PL_COPY_FROZEN,
                                   .role = PL_ROLE_HOLDER,
                                   .handle = {i},
                                   .policy = {1}};
    copy[2].gone = disk.last_is_gone;
    if (disk.last_is_silent || disk.last_is_hidden)
        copy[2].state = disk.last_is_silent ? PL_COPY_UNKNOWN : PL_COPY_HIDDEN;
    location[2].seen.error = PL_FAIL(NET_DEADLINE);
    for (size_t i = 0; i < 3; i++) {
        if (!disk.silence[i])
            continue;
        copy[i].state = PL_COPY_UNKNOWN;
        location[i].seen.error = disk.silence[i];
    }
    *c = (struct pl_custody){.location = location,
                             .plan = {.copy = copy, .n = 3, .needed = disk.needed}};
    return PL_OK;
}

static void leave_open(void *unowned) { (void)unowned; }

static struct pl_health inventory;
static struct pl_health_vault listed_vault;

static pl_err find_listed(struct pl_held **out, const uint8_t *handle)
{
    static struct pl_held held;
    held.frozen_by = handle[0] < disk.serving ? "restore" : "request";
    *out = &held;
    return PL_OK;
}

static pl_err read_lists(struct pl_health **out)
{
    *out = &inventory;
    listed_vault.error = FAILS_IF(disk.listing_fails, NET_DEADLINE);
    disk.listings++;
    return PL_OK;
}

static pl_err freeze_copy(const struct pl_replica *at, const struct pl_api_operation *freeze)
{
    for (size_t i = 0; i < 3; i++)
        if (at == &location[i].replica && disk.refusal[i])
            return pl_hsm_explain(disk.refusal[i], "copy %zu", i);
    disk.frozen++;
    disk.told = *freeze;
    return PL_OK;
}

#define pl_review_read_lists(out, hsm) read_lists(out)
#define pl_health_cleanup leave_open
#define pl_health_vault(out, ...) (*(out) = &listed_vault, PL_OK)
#define pl_held_find(out, h, v, handle) find_listed(out, handle)
#define pl_file_read(...) PL_OK
#define pl_custody_open(c, ...) open_disk(c)
#define pl_custody_close leave_open
#define pl_custody_survey(c) PL_OK
#define pl_wanted_read(out, ...) ((out)->m = disk.wanted, PL_OK)
#define pl_position_is_saved(...) disk.in_backup
#define pl_hsm_numbers_holds(hsm) true
#define pl_review_freeze(hsm, at, freeze) freeze_copy(at, freeze)
#include "client/backup/restore_folder.c" // NOLINT(bugprone-suspicious-include)
#undef pl_position_is_saved

static bool stays_frozen(enum pl_hsm_change state, uint8_t policy, uint64_t min_version)
{
    return judge(&(struct pl_api_wanted){.policy = {policy}, .min_version = min_version}, state,
                 &(struct pl_copy){.policy = {1}, .min_version = 2});
}

TEST(each_restriction_of_a_disk_counts)
{
    CHECK(!stays_frozen(0, 0, 0));
    CHECK(stays_frozen(0, 2, 2));
    CHECK(stays_frozen(0, 1, 3));
    for (enum pl_hsm_change state = PL_HSM_FREEZE; state <= PL_HSM_DESTROY; state++)
        CHECK(stays_frozen(state, 1, 2) == (state != PL_HSM_UNFREEZE));
}

TEST(every_retirement_in_a_folder_counts_from_the_first)
{
    for (uint32_t own = 0; own <= 2; own++)
        for (uint32_t wanted = 0; wanted <= 3; wanted++) {
            const char *reason = judge(&(struct pl_api_wanted){.min_version = wanted}, 0,
                                       &(struct pl_copy){.min_version = own});
            CHECK((reason != NULL) == (own && wanted > own));
        }
}

/* Each restored backup began at NOW, when its log had 100 entries. */
struct noted {
    uint64_t size[SHELF_VAULTS]; /* 0: that vault was down */
    int64_t later_s;
    size_t survivors;
    bool changed_since;
};

static bool is_in_backup(struct noted noted)
{
    struct pl_wr position PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_restored vault[SHELF_VAULTS];
    uint8_t digest[PL_SHA256_BYTES];
    SHELF({0});
    shelf_lose(SHELF_VAULTS - noted.survivors);
    CHECK_OK(pl_sha256_one(shelf.team.app->crypto, digest, PL_LIT("state")));
    pl_wr_bytes(&position, PL_ARR(digest));
    pl_wr_be64(&position, (uint64_t)(NOW + noted.later_s));
    for (size_t i = 0; i < SHELF_VAULTS; i++) {
        vault[i] =
            (struct pl_restored){.vault_id = {(uint8_t)(11 + i)}, .date_s = NOW, .log_size = 100};
        if (!noted.size[i])
            continue;
        pl_wr_bytes(&position, pl_span(ID(i + 1), PL_ID_BYTES));
        pl_wr_be64(&position, noted.size[i]);
    }
    CHECK_OK(pl_backup_append("backups/disk.key.wanted", PL_LIT("state"), noted.changed_since));
    CHECK_OK(pl_backup_append("backups/disk.key.position", pl_wr_span(&position), false));
    return pl_position_is_saved(
        "backups/disk.key", &shelf.roster,
        &(struct pl_review_order){.vault = vault, .vaults = SHELF_VAULTS - noted.survivors});
}
#define OUTDATED(...) is_in_backup((struct noted){__VA_ARGS__})

TEST(a_restriction_is_outdated_only_if_the_logs_show_it)
{
    CHECK(OUTDATED(.size = {100, 100, 100, 100}, .later_s = 300));
    CHECK(!OUTDATED(.size = {100, 100, 100, 100}, .later_s = 301));
    CHECK(!OUTDATED(.size = {100, 100, 100, 100}, .changed_since = true));
    CHECK(!OUTDATED(.size = {100, 100, 100, 101}));
    CHECK(OUTDATED(.size = {1, 1, 1}));
    CHECK(!OUTDATED(.size = {1, 1}));
    CHECK(OUTDATED(.size = {1, 1}, .survivors = 2));
    CHECK(!OUTDATED(.size = {1, 0, 1, 1}, .survivors = 2));
}

static void check_report(void *arg, const char *key, const char *text, pl_err e)
{
    (void)arg, (void)key, (void)text;
    CHECK(!e && disk.frozen);
}

static pl_err review_disk(struct disk facts)
{
    const struct pl_restored vault[] = {{.vault_id = {11}}, {.vault_id = {12}}};
    struct pl_health *lists = NULL;
    disk = facts;
    return review_file(
        &(struct pl_run){0}, &lists,
        &(struct pl_review_order){.vault = vault, .vaults = 2, .report = check_report}, "disk.key",
        "disk");
}
#define FREEZES(n, ...) CHECK(review_disk((struct disk){__VA_ARGS__}) == PL_OK && disk.frozen == (n))

TEST(a_disk_stays_frozen_unless_the_backup_has_the_finished_change)
{
    const struct pl_span due = pl_span(ID(1), PL_ID_BYTES);
    FREEZES(0, .wanted.state = "unfreeze");
    FREEZES(2, .wanted.state = "freeze");
    FREEZES(2, .wanted.state = "freeze", .last_is_hidden = true);
    FREEZES(2, .wanted.state = "freeze", .is_confirmed = true);
    CHECK(!disk.told.has_missed_policy);
    FREEZES(0, .wanted = {.state = "unfreeze", .policy = {1}}, .is_confirmed = true);
    FREEZES(2, .wanted = {.state = "unfreeze", .policy = {2}}, .is_confirmed = true);
    CHECK(disk.told.has_missed_policy && disk.told.missed_policy[0] == 2);
    FREEZES(0, .wanted.state = "freeze", .in_backup = true);
    FREEZES(2, {.state = "freeze", .state_due = {&due, 1}}, .in_backup = true);
    FREEZES(2, {.state = "freeze", .versions_due = {&due, 1}}, .in_backup = true);
    FREEZES(2, {.state = "freeze", .has_change = true}, .in_backup = true);
    CHECK_ERR(review_disk((struct disk){.wanted.state = "freeze", .last_is_silent = true}),
              NET_DEADLINE);
}

TEST(an_unfinished_freeze_counts_unless_the_backup_shows_that_it_was_undone)
{
    const struct pl_span due[2] = {0};
    const struct pl_api_wanted freeze = {.state = "freeze", .state_due = {due, 1}};
    const struct pl_api_wanted by_one_vault = {.state = "freeze", .state_due = {due, 2}};
    FREEZES(0, freeze, .in_backup = true, .needed = 2, .serving = 3);
    CHECK(disk.listings == 1);
    FREEZES(0, freeze, .in_backup = true, .needed = 2, .is_confirmed = true);
    CHECK(disk.listings == 0);
    FREEZES(2, freeze, .needed = 2, .serving = 3);
    FREEZES(2, freeze, .in_backup = true, .needed = 1, .serving = 3);
    FREEZES(2, by_one_vault, .in_backup = true, .needed = 3, .serving = 3);
    CHECK(disk.listings == 0);
    FREEZES(2, freeze, .in_backup = true, .needed = 2, .serving = 2);
    FREEZES(2, freeze, .in_backup = true, .needed = 2, .is_confirmed = true,
            .last_is_hidden = true);
    FREEZES(1, freeze, .in_backup = true, .needed = 2, .serving = 2, .last_is_gone = true,
            .last_is_silent = true);
}

TEST(a_vault_that_fails_keeps_no_other_copy_of_a_disk_from_being_frozen)
{
    const struct pl_span due = {0};
    const pl_err passing = PL_FAIL(NET_DEADLINE), lasting = PL_FAIL(VAULT_ANSWER);
    const struct {
        struct disk facts;
        enum pl_code code;
        unsigned frozen;
        const char *detail; /* how it begins */
    } row[] = {
        {{.in_backup = true, .needed = 2, .serving = 3, .listing_fails = true},
         PL_E_NET_DEADLINE,
         2,
         "vault"},
        {{.silence[1] = lasting}, PL_E_VAULT_ANSWER, 1, "vault"},
        {{.silence[2] = lasting}, PL_E_VAULT_ANSWER, 1, "vault"},
        {{.refusal[1] = lasting}, PL_E_VAULT_ANSWER, 1, "copy 1"},
        {{.refusal[2] = lasting}, PL_E_VAULT_ANSWER, 1, "copy 2"},
        {{.refusal = {[1] = lasting, [2] = passing}}, PL_E_NET_DEADLINE, 0, "copy 2"},
        {{.refusal = {[1] = passing, [2] = lasting}}, PL_E_NET_DEADLINE, 0, "copy 1"},
    };
    for (size_t i = 0; i < sizeof(row) / sizeof(*row); i++) {
        struct disk facts = row[i].facts;
        facts.wanted = (struct pl_api_wanted){.state = "freeze", .state_due = {&due, 1}};
        CHECK(pl_err_code(review_disk(facts)) == row[i].code && disk.frozen == row[i].frozen);
        CHECK(strncmp(pl_hsm_detail(), row[i].detail, strlen(row[i].detail)) == 0);
    }
}
