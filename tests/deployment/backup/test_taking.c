/* A new backup is uploaded only if it lacks nothing and has passed its rehearsal. Only a good one
 * gets receipts and displaces the one before it. */
#include "shelf.h"
#include "client/backup/replaced.h"
#include "client/holds/holds.h"
#include "private/holds.h"
#include "private/team_state.h"

enum { NEW = SHELF_BACKUPS - 1 };

static struct attempt {
    struct backup fetched;
    /* What the last vault does in the rehearsal. */
    pl_err refusal;
    bool other_contents, no_contents;
    bool upload_fails, no_upload, no_custodians, disk_full, makes_room, replaced_full;
    /* What has happened. */
    unsigned rehearsed, uploads, receipts, made_room;
} attempt;

static pl_err fetch_described(struct pl_backup_draft *d)
{
    PL_REQUIRE(!attempt.disk_full, DISK_FULL);
    memcpy(shelf.manifest[NEW], d->manifest, sizeof(d->manifest));
    d->vaults = pl_first_vaults(SHELF_VAULTS);
    for (size_t i = 0; i < SHELF_VAULTS; i++) {
        d->file[i].parts = d->file[i].header = pl_wr_heap(2);
        pl_wr_str(&d->file[i].parts, "{}");
        pl_wr_str(&d->file[i].header, "{}");
        shelf.backup[NEW].longer_log[i] = 500;
        shelf_write_vault(d->path, NEW, i);
        for (int page = 0; page < 2; page++)
            PL_TRY(pl_backup_chain_contents(d->index.contents[i], d->crypto, ID(i)));
        if (attempt.fetched.down >> i & 1)
            pl_backup_draft_fail(d, i, PL_FAIL(NET_DEADLINE));
    }
    pl_index_clear(&d->index);
    pl_index_add(&d->index, &(struct pl_backup_item){
                                .name = "key", .record = "", .lack = attempt.fetched.lack});
    d->index.vaults = attempt.fetched.no_index ? 0 : d->vaults;
    return PL_OK;
}

static pl_err three_holds(struct pl_hold_set *out)
{
    static struct pl_hold hold[3], *at[] = {hold, hold + 1, hold + 2};
    for (size_t i = 0; i < 3; i++)
        hold[i].text = pl_span(&"123"[i], 1);
    *out = (struct pl_hold_set){.at = at, .n = 2, .lapsed = at + 2, .lapses = 1};
    return PL_OK;
}

static void leave_holds(struct pl_hold_set *set) { (void)set; }

#define pl_backup_fetch               fetch_described
#define pl_vanished_collect(...)      FAILS_IF(attempt.replaced_full, DISK_FULL)
#define pl_hsm_holds(out, hsm)        three_holds(out)
#define pl_hold_set_free              leave_holds
#define pl_team_require_instance(...) PL_OK
#define pl_folder_each_trusted(...)   PL_OK
#define pl_backup_make_room(...)      (attempt.made_room++, PL_OK)
#include "client/backup/take.c" // NOLINT(bugprone-suspicious-include)

static pl_err respond(struct pl_wr *out, struct pl_round *round, size_t i)
{
    struct pl_api_backup_opened m = {.has_contents = true, .contents = {(uint8_t)i}};
    attempt.receipts += strcmp(round->path, "/v1/backup/receipt") == 0;
    PL_REQUIRE(strcmp(round->path, "/v1/backup/rehearse") == 0, NET_DEADLINE);
    attempt.rehearsed++;
    if (i == SHELF_VAULTS - 1) {
        if (attempt.refusal)
            return attempt.refusal;
        m.contents[31] = attempt.other_contents;
        m.has_contents = !attempt.no_contents;
    }
    return pl_api_write_backup_opened(out, &m);
}

static bool relies_on_earlier(void)
{
    struct pl_good_backup good;
    return !attempt.receipts && pl_backup_newest(&good, "backups") == PL_OK &&
           strcmp(good.path, shelf_path('a')) == 0;
}

static pl_err upload(void *arg, const char *path)
{
    (void)arg;
    struct pl_wr holds PL_CLEANUP(pl_wr_free) = pl_wr_heap(64);
    char file[PL_HSM_PATH_SIZE];
    CHECK(relies_on_earlier());
    CHECK_OK(pl_hsm_join(file, path, "/holds/all.jsonl"));
    CHECK_OK(pl_file_read(&holds, file, 64));
    CHECK_BYTES(pl_wr_span(&holds), PL_LIT("1\n2\n3\n"));
    attempt.uploads++;
    return FAILS_IF(attempt.upload_fails, BACKUP_UPLOAD);
}

static pl_err take(struct attempt facts)
{
    attempt = facts;
    SHELF({0});
    shelf.answer = respond;
    shelf.backup[NEW] = facts.fetched;
    shelf.roster.m.custodians.n = !facts.no_custodians;
    return pl_backup_take(&shelf.hsm,
                          &(struct pl_backup_order){.folder = "backups",
                                                    .keep = 1,
                                                    .rehearse = true,
                                                    .makes_room = facts.makes_room,
                                                    .stored = facts.no_upload ? NULL : upload});
}
#define TAKE(...) take((struct attempt){__VA_ARGS__})
#define FAILS(code, uploaded, ...)                                                                 \
    (CHECK_ERR(TAKE(__VA_ARGS__), code), CHECK(attempt.uploads == (uploaded)),                     \
     CHECK(relies_on_earlier()))

TEST(a_good_backup_is_rehearsed_uploaded_and_reported_to_the_vaults)
{
    CHECK_OK(TAKE(.fetched.lack = PL_LACK_LOST));
    CHECK(attempt.rehearsed == 8 && attempt.uploads == 1 && attempt.receipts == 4 && shelf_has(""));
    CHECK_OK(TAKE(.no_upload = true));
    CHECK(attempt.receipts == 4 && shelf_has(""));
    CHECK_OK(TAKE(.replaced_full = true));
    CHECK(attempt.uploads == 1 && attempt.receipts == 4);
}

TEST(a_faulty_backup_gets_no_receipt_and_displaces_nothing)
{
    FAILS(BACKUP_UPLOAD, 1, .upload_fails = true);
    FAILS(BACKUP_PARTIAL, 1, .fetched.down = 8);
    FAILS(BACKUP_PARTIAL, 0, .fetched = {.down = 8, .lack = PL_LACK_VAULTS});
    FAILS(BACKUP_PARTIAL, 0, .fetched = {.down = 8, .no_index = true});
    FAILS(BACKUP_PARTIAL, 0, .fetched.damaged = 8);
    FAILS(NET_DEADLINE, 0, .fetched.down = 15);
    FAILS(BACKUP_INCOMPLETE, 0, .fetched.lack = PL_LACK_CHANGING);
    FAILS(BACKUP_REHEARSAL, 0, .refusal = PL_FAIL(BACKUP_DAMAGED));
    FAILS(BACKUP_REHEARSAL, 0, .refusal = PL_FAIL(BACKUP_PARTIAL));
    FAILS(BACKUP_REHEARSAL, 0, .refusal = PL_FAIL(NET_DEADLINE));
    FAILS(BACKUP_REHEARSAL, 0, .refusal = PL_FAIL(NO_ROUTE));
    FAILS(BACKUP_REHEARSAL, 0, .refusal = PL_FAIL(NET_DEADLINE), .no_upload = true);
    FAILS(BACKUP_REHEARSAL, 0, .other_contents = true);
    FAILS(BACKUP_REHEARSAL, 0, .no_contents = true, .fetched.no_index = true);
    FAILS(BACKUP_CUSTODIANS, 0, .no_custodians = true);
}

TEST(room_is_made_only_on_a_full_disk_and_on_request)
{
    CHECK(TAKE(.disk_full = true, .makes_room = true) != PL_OK && attempt.made_room);
    CHECK(TAKE(.disk_full = true) != PL_OK && !attempt.made_room);
    CHECK(TAKE(.upload_fails = true, .makes_room = true) != PL_OK && !attempt.made_room);
}

TEST(a_later_rehearsal_needs_every_vault_and_item)
{
    const struct pl_backup_order order = {.folder = "backups"};
    CHECK_OK(TAKE(.no_upload = true));
    CHECK_OK(pl_backup_rehearse(&shelf.hsm, &order));
    attempt.refusal = PL_FAIL(NET_DEADLINE);
    CHECK_ERR(pl_backup_rehearse(&shelf.hsm, &order), BACKUP_REHEARSAL);
    attempt.refusal = NULL;
    shelf_lose(1);
    CHECK_ERR(pl_backup_rehearse(&shelf.hsm, &order), BACKUP_REHEARSAL);
    CHECK_ERR(TAKE(.fetched.lack = PL_LACK_CHANGING), BACKUP_INCOMPLETE);
    CHECK_ERR(pl_backup_rehearse(&shelf.hsm, &order), BACKUP_INCOMPLETE);
}

TEST(a_backup_goes_neither_into_a_backup_nor_into_a_folder_that_is_in_use)
{
    CHECK_ERR(TAKE(.disk_full = true), DISK_FULL);
    CHECK_ERR(pl_backup_take(&shelf.hsm, &(struct pl_backup_order){.folder = shelf_path('a')}),
              FILE_EXISTS);
    const int other PL_CLEANUP(pl_fd_cleanup) = open("backups", O_RDONLY | O_CLOEXEC);
    NEED(CHECK(pl_lock_file(other) == 0 && mkdir("backups" PL_UNFINISHED, 0700) == 0));
    CHECK_ERR(pl_backup_take(&shelf.hsm, &(struct pl_backup_order){.folder = "backups"}),
              FILE_EXISTS);
    CHECK(pl_file_there("backups" PL_UNFINISHED));
}

/* The manifest has room for four files besides those of trust. */
TEST(a_backup_omits_no_file_of_trust_silently)
{
    static struct taking t = {.d.path = "backups", .manifest.files.n = 256 + 3};
    char long_path[257] = "";
    SHELF({0});
    t.d.crypto = shelf.team.app->crypto;
    memset(long_path, '/', sizeof(long_path) - 1);
    CHECK_ERR(add_file(&t, long_path, PL_LIT("root")), LIST_LONG);
    CHECK_OK(add_file(&t, "/last.pem", PL_LIT("root")));
    CHECK_ERR(add_file(&t, "/further.pem", PL_LIT("root")), LIST_LONG);
}
