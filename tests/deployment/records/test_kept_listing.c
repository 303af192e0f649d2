/* For how long a listing continues from what the vaults have listed before. */
#include "client/records/register/kept.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

#include <ftw.h>

static struct pl_register listed_by;
static struct pl_listing listing;
static struct keeper keeper;
static char folder[PL_HSM_PATH_SIZE];

/* A full pass has begun just now, and has received its first page. */
static void passing(void)
{
    client_reset();
    client.hsm.folder = folder;
    listed_by = (struct pl_register){.crypto = client.app.crypto, .n = 1, .arg = &client.hsm};
    listing = (struct pl_listing){.vaults = A, .cursor = {7}};
    keeper = (struct keeper){.reg = &listed_by, .listing = &listing, .kept.begun_s = NOW_S};
    CHECK_OK(pl_hsm_join(keeper.path, folder, "/listing"));
    on_page(&keeper.watcher, 0, 0, &(struct pl_api_record_page){0});
}

static void saved_after(struct pl_api_record_page page)
{
    passing();
    on_page(&keeper.watcher, 0, 3, &page);
    save(&keeper);
    pl_kept_slots_free(&keeper.kept);
}

static void saved(void) { saved_after((struct pl_api_record_page){0}); }

static bool is_continued(void)
{
    begin(&keeper);
    const bool continues = listing.cursor[0] != 0;
    CHECK(keeper.kept.begun_s == (continues ? NOW_S : client.now_s));
    pl_kept_slots_free(&keeper.kept);
    pl_wr_free(&keeper.file);
    return continues;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *at)
{
    (void)status, (void)kind, (void)at;
    return remove(path);
}

TEST(a_full_pass_follows_a_day_a_new_roster_or_an_unreliable_page)
{
    CHECK_OK(pl_hsm_join(folder, getenv("TMPDIR") ?: "/tmp", "/pleiad-listing-XXXXXX"));
    NEED(CHECK(mkdtemp(folder) != NULL));
    ROW(saved(), is_continued());
    ROW(saved(), client.now_s += ONE_DAY_S - 1, is_continued());
    ROW(saved(), client.now_s += ONE_DAY_S, !is_continued());
    ROW(saved(), client.now_s--, !is_continued());
    ROW(saved(), listed_by.by.roster[31]++, !is_continued());
    ROW(saved(), listing.guarded = true, !is_continued());
    ROW(saved_after((struct pl_api_record_page){.pending = true}), !is_continued());
    ROW(saved_after((struct pl_api_record_page){.dropped = 1}), !is_continued());
    CHECK(nftw(folder, remove_entry, 4, FTW_DEPTH | FTW_PHYS) == 0);
}
