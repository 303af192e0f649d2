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

static pl_err take_content(void *out, const uint64_t vaults[static PL_KEPT_FLAGS],
                           struct pl_kept_content *content)
{
    CHECK(vaults[PL_KEPT_GARBAGE] == A);
    *(struct pl_kept_content *)out = *content;
    return PL_OK;
}

/* What the next listing reads of a slot at the address 7. Its pointers only show its kind. */
static struct pl_kept_content read_back(struct pl_slot_facts facts)
{
    struct pl_kept_slots before PL_CLEANUP(pl_kept_slots_free) = {0};
    struct pl_kept_slots after PL_CLEANUP(pl_kept_slots_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    struct pl_kept_content content = {0};
    CHECK_OK(pl_kept_slots_put(&before, 0, (uint8_t[32]){7}, &facts, PL_KEPT_GARBAGE));
    CHECK_OK(pl_kept_slots_write(&text, &before, client.app.crypto, 1));
    CHECK_OK(pl_kept_slots_read(&after, pl_wr_span(&text), 1));
    CHECK_OK(pl_kept_slots_each(&after, 0, take_content, &content));
    return content;
}

TEST(each_kind_of_slot_is_read_as_it_was_kept)
{
    client_reset();
    struct pl_kept_content c = read_back((struct pl_slot_facts){0});
    CHECK(!c.facts.value && !c.facts.inherited && c.address[0] == 7);
    c = read_back((struct pl_slot_facts){.value = &(struct pl_value){.name = "promise"}});
    CHECK(c.facts.value && !c.facts.inherited && strcmp(c.value.name, "promise") == 0);
    for (unsigned bits = 0; bits < 8; bits++) {
        const struct pl_inherited record = {.name = "db",
                                            .from = {1},
                                            .address = {7},
                                            .id = {2},
                                            .maker = {3},
                                            .ballot = {.serial = 4, .round = 5},
                                            .admin = bits & 1,
                                            .claim = bits & 2,
                                            .removed = bits & 4};
        c = read_back((struct pl_slot_facts){.inherited = &record});
        const struct pl_inherited *r = &c.inherited;
        CHECK(!c.facts.value && c.facts.inherited && c.address[0] == 7 && r->address[0] == 7);
        CHECK(strcmp(r->name, "db") == 0 && r->from[0] == 1 && r->id[0] == 2 && r->maker[0] == 3);
        CHECK(r->ballot.serial == 4 && r->ballot.round == 5);
        CHECK(r->admin == record.admin && r->claim == record.claim && r->removed == record.removed);
    }
}
