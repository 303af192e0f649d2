/* When a restriction in an administrator's folder keeps a disk's restored shares frozen. */
#include "shelf.h"
#include "client/backup/restore_folder.c" // NOLINT(bugprone-suspicious-include)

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
        &PL_REVIEW_ORDER(.vault = vault, .vaults = SHELF_VAULTS - noted.survivors));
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
