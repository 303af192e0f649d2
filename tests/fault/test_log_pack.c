/* Packing, linking, scrubbing and archiving, on a disk that fails and under a host that lies. The
 * history that is read back is always the one that was appended, with the same commitments. */
#include "test.h"
#include "fault/memdisk.h"
#include "fault/toy.h"
#include "ledger/pack.h"

#include <stdio.h>
#include <string.h>

static struct toy toy, other;
static struct pl_store_place place;

static unsigned files(struct md_disk *d, const char *prefix)
{
    const char *name;
    unsigned n = 0;
    for (unsigned i = 0; (name = md_name(d, i)); i++)
        n += strncmp(name, prefix, strlen(prefix)) == 0;
    return n;
}

static void use(struct toy *t, unsigned frames, size_t bytes)
{
    for (unsigned i = 0; i < frames; i++) {
        toy_append(t, bytes);
        toy_turn(t);
    }
}

/* Segments 1 to 4 are closed, and snapshots follow frames of 2 and 4. The vault is left running. */
static struct md_disk *make(struct toy *t)
{
    struct md_disk *d = md_new(1);
    toy_init(t, md_io(d), "/vault");
    t->archived = true;
    if (!CHECK_OK(toy_up(t, &place)))
        return d;
    use(t, 11, 100);
    CHECK_OK(toy_snapshot(t));
    toy_append(t, 0);
    use(t, 16, 300);
    CHECK_OK(toy_snapshot(t));
    use(t, 7, 50);
    return d;
}

static bool restart(struct toy *t)
{
    toy_down(t);
    return CHECK_OK(toy_up(t, &place));
}

static bool history_is(struct toy *t, const struct toy_history *expected)
{
    struct toy_history h;
    return CHECK_OK(toy_history(t, &h, 0, 0)) && CHECK(t->broken == NULL) &&
           CHECK(h.entries == expected->entries) &&
           CHECK(memcmp(h.digest, expected->digest, sizeof(h.digest)) == 0);
}

static void remove_files(struct md_disk *d, const char *prefix)
{
    const char *name;
    for (unsigned i = 0; (name = md_name(d, i));)
        if (strncmp(name, prefix, strlen(prefix)) == 0)
            md_resize(d, name, 0);
        else
            i++;
}

TEST(a_pack_has_the_same_history)
{
    struct toy_history before, paged;
    struct md_disk *d = make(&toy);
    NEED(CHECK_OK(toy_history(&toy, &before, 0, 0)));
    CHECK(before.entries == toy.count && files(d, "log.0") == 5);
    CHECK_OK(toy_pack(&toy, true));
    CHECK(files(d, "log.0") == 2 && files(d, "log.0000000000000001-0000000000000004") == 1);
    CHECK(history_is(&toy, &before));
    for (unsigned page = 1; page < 12; page++) {
        CHECK_OK(toy_history(&toy, &paged, 0, page));
        CHECK(memcmp(&paged, &before, sizeof(paged)) == 0);
    }
    NEED(restart(&toy));
    CHECK(toy.report.from_snapshot > 0 && history_is(&toy, &before));
    CHECK_OK(toy_scrub(&toy, &place));
    toy_down(&toy);
    md_free(d);
}

static bool take_one(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    uint64_t *wanted = ctx;
    (void)epoch;
    return entry->index == *wanted;
}

static pl_err read_one(struct pl_crypto *c, uint64_t *from)
{
    uint64_t wanted = *from;
    const pl_err e = pl_store_read(toy.store, c, from, take_one, &wanted);
    CHECK(e != PL_OK || *from == wanted + 1);
    return e;
}

/* A frame that both have passed is damaged, so a reader that began again would fail. */
TEST(readers_that_take_turns_each_continue_where_they_were)
{
    struct md_disk *d = md_new(1);
    struct pl_crypto *c = NULL;
    size_t bytes = 0;
    NEED(CHECK_OK(pl_crypto_new(&c)));
    toy_init(&toy, md_io(d), "/vault");
    toy.segment_bytes = (size_t)32 * PL_LOG_BLOCK_BYTES;
    NEED(CHECK_OK(toy_up(&toy, &place)));
    use(&toy, 24, 100);
    uint64_t behind = 4, ahead = 12, fresh = 3;
    CHECK_OK(read_one(c, &ahead));
    CHECK_OK(read_one(c, &behind));
    uint8_t *file = md_file(d, "log.0000000000000001", &bytes);
    NEED(CHECK(file && bytes > (size_t)3 * PL_LOG_BLOCK_BYTES));
    file[2 * PL_LOG_BLOCK_BYTES - 1] ^= 1;
    for (int turn = 0; turn < 8; turn++) {
        CHECK_OK(read_one(c, &ahead));
        CHECK_OK(read_one(c, &behind));
    }
    CHECK(read_one(c, &fresh) != PL_OK);
    toy_down(&toy);
    pl_crypto_free(c);
    md_free(d);
}

TEST(the_state_and_the_tree_are_rebuilt_from_packs)
{
    uint8_t root[PL_SHA256_BYTES];
    struct md_disk *d = make(&toy);
    NEED(restart(&toy));
    memcpy(root, toy.report.root, sizeof(root));
    CHECK_OK(toy_pack(&toy, true));
    static const char *const lost[] = {"tree.", "snapshot.000000000000001", "snapshot."};
    for (size_t i = 0; i < sizeof(lost) / sizeof(*lost); i++) {
        toy_down(&toy);
        remove_files(d, lost[i]);
        NEED(CHECK_OK(toy_up(&toy, &place)));
        CHECK(toy.broken == NULL && memcmp(root, toy.report.root, sizeof(root)) == 0);
        CHECK(toy.report.tree_made == (i == 0) && (toy.report.from_snapshot == 0) == (i == 2));
    }
    toy_down(&toy);
    md_free(d);
}

/* Frames that cross chunks, up to the largest, and pages that resume inside a section. */
TEST(long_frames_and_sections)
{
    struct toy_history before, paged;
    struct md_disk *d = md_new(1);
    toy_init(&toy, md_io(d), "/vault");
    toy.frame_bytes = PL_FRAME_BYTES_MAX;
    toy.segment_bytes = 2 << 20;
    NEED(CHECK_OK(toy_up(&toy, &place)));
    use(&toy, 5, 30000);
    toy_append(&toy, PL_ENTRY_BODY_MAX - 8);
    for (size_t n = PL_ENTRY_BODY_MAX - 8; !toy_append(&toy, n); n--)
        ;
    use(&toy, 9, 21000);
    NEED(restart(&toy));
    use(&toy, 1, 1);
    NEED(CHECK_OK(toy_history(&toy, &before, 0, 0)));
    CHECK_OK(toy_pack(&toy, true));
    CHECK(files(d, "log.0000000000000001-") == 1);
    CHECK_OK(toy_history(&toy, &paged, 0, 1));
    CHECK(memcmp(&paged, &before, sizeof(paged)) == 0);
    CHECK(restart(&toy) && history_is(&toy, &before));
    toy_down(&toy);
    md_free(d);
}

TEST(a_pack_stops_growing)
{
    struct md_disk *d = md_new(1);
    toy_init(&toy, md_io(d), "/vault");
    toy.segment_bytes = 1 << 18;
    for (unsigned i = 0; i < PL_PACK_SECTIONS + 3; i++) {
        NEED(restart(&toy));
        use(&toy, 1, 10);
        CHECK_OK(i == 0 ? toy_snapshot(&toy) : PL_OK);
    }
    CHECK_OK(toy_pack(&toy, true));
    CHECK(files(d, "log.0") == 3 && files(d, "log.0000000000000001-000000000000001f") == 1);
    toy_down(&toy);
    md_free(d);
    d = make(&toy);
    CHECK_OK(toy_pack(&toy, false));
    CHECK(files(d, "log.0") == 5 && files(d, "log.0000000000000002-0000000000000002") == 1);
    toy_down(&toy);
    md_free(d);
}

TEST(a_sections_size_is_coarse)
{
    for (uint64_t n = 1; n < 64 << 20; n += n / 97 + 1) {
        const uint64_t bytes = pl_section_bytes(n);
        const uint64_t chunks = (bytes + PL_PACK_CHUNK_BYTES - 1) / PL_PACK_CHUNK_BYTES;
        NEED(CHECK(bytes % PL_LOG_BLOCK_BYTES == 0 && bytes - chunks * PL_GCM_TAG_BYTES >= n));
        NEED(CHECK(bytes <= n + n / 31 + PL_LOG_BLOCK_BYTES + PL_GCM_TAG_BYTES));
    }
    CHECK(pl_section_bytes(1) == pl_section_bytes(4000));
    CHECK(pl_section_bytes(700000) == pl_section_bytes(704000));
}

TEST(a_start_reads_no_more_for_a_longer_history)
{
    struct md_disk *d = make(&toy);
    NEED(restart(&toy));
    const uint64_t frames = toy.report.frames;
    CHECK(frames < toy.count / 2);
    use(&toy, 80, 10);
    CHECK_OK(toy_pack(&toy, true));
    CHECK_OK(toy_snapshot(&toy));
    NEED(restart(&toy));
    CHECK(toy.report.frames <= frames && toy.broken == NULL);
    toy_down(&toy);
    md_free(d);
}

/* ---- A disk that fails ---- */

/* After a fault at call k: the vault goes on if it lives, and starts with its whole history. */
static bool pack_with_fault(struct md_plan plan, bool power, enum md_loss loss)
{
    struct toy_history before;
    struct md_disk *d = make(&toy);
    CHECK_OK(toy_history(&toy, &before, 0, 0));
    md_plan(d, plan);
    const pl_err e = toy_pack(&toy, true);
    const bool reached = md_calls(d) > plan.from;
    bool good = CHECK(pl_store_state(toy.store) == PL_STORE_RUNNING);
    if (!md_crashed(d)) {
        md_plan(d, (struct md_plan){.fault = MD_NONE});
        good &= history_is(&toy, &before);
        if (e != PL_OK && plan.from % 2)
            good &= CHECK_OK(toy_pack(&toy, true)) && history_is(&toy, &before);
    }
    toy_down(&toy);
    md_restart(d, power, loss, plan.from);
    good = good && CHECK_OK(toy_up(&toy, &place)) && history_is(&toy, &before) &&
           CHECK_OK(toy_pack(&toy, true)) && CHECK_OK(toy_scrub(&toy, &place));
    toy_down(&toy);
    md_restart(d, true, MD_LOSE_ALL, 0);
    good = good && CHECK_OK(toy_up(&toy, &place)) && history_is(&toy, &before);
    if (!good)
        printf("# fault %d at call %lu, power %d, loss %d\n", (int)plan.fault,
               (unsigned long)plan.from, power, (int)loss);
    toy_down(&toy);
    md_free(d);
    return reached && good;
}

static void every_call(enum md_fault fault, uint64_t calls, bool power, enum md_loss loss)
{
    struct md_plan plan = {.fault = fault, .calls = calls, .part = MD_BUT, .cut = 2};
    while (pack_with_fault(plan, power, loss))
        plan.from++;
    CHECK(plan.from > 60);
}

TEST(packing_fails_once) { every_call(MD_EIO, 1, true, MD_LOSE_SOME); }
TEST(packing_fails_twice) { every_call(MD_EIO, 2, true, MD_LOSE_ALL); }
TEST(packing_fills_the_disk) { every_call(MD_ENOSPC, UINT64_MAX, true, MD_LOSE_ALL); }
TEST(packing_reads_and_writes_short) { every_call(MD_SHORT, UINT64_MAX, true, MD_LOSE_SOME); }
TEST(packing_tears_a_write) { every_call(MD_TORN, 1, true, MD_KEEP_ALL); }
TEST(packing_crashes_and_loses_all) { every_call(MD_CRASH, 1, true, MD_LOSE_ALL); }
TEST(packing_crashes_and_loses_some) { every_call(MD_CRASH, 1, true, MD_LOSE_SOME); }
TEST(packing_is_killed) { every_call(MD_CRASH, 1, false, MD_LOSE_ALL); }

static ssize_t misplace(void *ctx, int fd, const void *in, size_t n, uint64_t at)
{
    return md_io(ctx)->pwrite(ctx, fd, in, n, at + (at > 0));
}

TEST(a_pack_that_does_not_read_back_replaces_nothing)
{
    struct toy_history before;
    struct md_disk *d = make(&toy);
    struct pl_io io = *md_io(d);
    toy.io = &io;
    NEED(restart(&toy));
    NEED(CHECK_OK(toy_history(&toy, &before, 0, 0)));
    io.pwrite = misplace;
    CHECK(pl_err_class(toy_pack(&toy, true)) == PL_C_CORRUPT);
    CHECK(files(d, "log.0") == 6 && files(d, "pack.") == 0 && history_is(&toy, &before));
    toy_down(&toy);
    md_free(d);
}

/* ---- A host that alters files ---- */

static void copy_file(struct md_disk *to, struct md_disk *from, const char *name)
{
    size_t n;
    const uint8_t *p = md_file(from, name, &n);
    const struct pl_io *io = md_io(to);
    NEED(CHECK(p != NULL));
    const int fd = io->open(io->ctx, 0, name, PL_IO_CREATE);
    io->pwrite(io->ctx, fd, p, n, 0);
    io->close(io->ctx, fd);
}

TEST(every_flipped_bit_of_a_pack_is_found)
{
    static const char name[] = "log.0000000000000001-0000000000000004";
    struct toy_history h;
    size_t n;
    unsigned at_start = 0, later = 0;
    struct md_disk *d = make(&toy);
    CHECK_OK(toy_pack(&toy, true));
    toy_down(&toy);
    uint8_t *p = md_file(d, name, &n);
    for (size_t at = 0; p && at < n; at += at < 128 ? 1 : 127) {
        p[at] ^= 4;
        struct md_disk *copy = md_copy(d);
        toy.io = md_io(copy);
        pl_err e = toy_up(&toy, &place);
        at_start += e != PL_OK;
        later += e == PL_OK;
        if (e == PL_OK) {
            CHECK(pl_err_class(toy_history(&toy, &h, 0, 0)) == PL_C_CORRUPT);
            e = toy_scrub(&toy, &place);
        }
        toy_down(&toy);
        md_free(copy);
        NEED(CHECK(pl_err_class(e) == PL_C_CORRUPT && strcmp(place.file, name) == 0));
        p[at] ^= 4;
    }
    CHECK(at_start > 128 && later > 50 && toy.broken == NULL);
    toy.io = md_io(d);
    md_resize(d, name, n - PL_LOG_BLOCK_BYTES);
    CHECK_ERR(toy_up(&toy, &place), STORE_SEGMENT);
    md_free(d);
}

TEST(a_damaged_segment_holds_up_no_other)
{
    size_t n;
    struct md_disk *d = make(&toy);
    uint8_t *p = md_file(d, "log.0000000000000002", &n);
    p[5000] ^= 1;
    CHECK_ERR(toy_pack(&toy, true), FRAME_SEAL);
    CHECK_ERR(toy_pack(&toy, true), FRAME_SEAL); /* not as a pack of its own either */
    CHECK_OK(toy_pack(&toy, true));
    CHECK(files(d, "log.0000000000000003-0000000000000004") == 1);
    CHECK_ERR(toy_scrub(&toy, &place), FRAME_SEAL);
    CHECK(strcmp(place.file, "log.0000000000000002") == 0 && place.offset == 4096);
    p[5000] ^= 1;
    CHECK_OK(toy_scrub(&toy, &place));
    CHECK_OK(toy_pack(&toy, true));
    CHECK(files(d, "log.0000000000000002-0000000000000002") == 1);
    toy_down(&toy);
    md_free(d);
}

/* Two copies of a vault go separate ways, and have valid files with the same names. */
static void swap_in_a_file_of_a_fork(bool packed, const char *name)
{
    struct toy_history h;
    struct md_disk *a = make(&toy);
    toy_down(&toy);
    struct md_disk *b = md_copy(a);
    other = toy;
    other.io = md_io(b);
    other.salts += 1000;
    struct toy *both[] = {&toy, &other};
    for (int i = 0; i < 2; i++) {
        NEED(CHECK_OK(toy_up(both[i], &place)));
        use(both[i], 20, 10);
        CHECK_OK(packed ? toy_pack(both[i], false) : PL_OK);
        CHECK_OK(toy_snapshot(both[i]));
    }
    copy_file(a, b, name);
    for (int started = 0; started < 2; started++) {
        CHECK(pl_err_class(toy_history(&toy, &h, 0, 0)) == PL_C_CORRUPT);
        CHECK(pl_err_class(toy_scrub(&toy, &place)) == PL_C_CORRUPT);
        CHECK(strcmp(place.file, name) == 0);
        CHECK_OK(toy_history(&toy, &h, toy.count - 2, 0));
        NEED(restart(&toy));
    }
    toy_down(&toy);
    remove_files(a, "snapshot.");
    CHECK_ERR(toy_up(&toy, &place), FRAME_CHAIN);
    toy_down(&other);
    md_free(a);
    md_free(b);
}

TEST(a_file_of_another_history_is_never_read)
{
    swap_in_a_file_of_a_fork(false, "log.0000000000000006");
    swap_in_a_file_of_a_fork(true, "log.0000000000000006-0000000000000006");
}

/* Both copies have a frame at the place that the snapshot names, and there it is packed. */
TEST(a_snapshot_of_another_history_does_not_follow_a_pack)
{
    char name[PL_STORE_NAME];
    struct md_disk *a = make(&toy);
    toy_down(&toy);
    struct md_disk *b = md_copy(a);
    other = toy;
    other.io = md_io(b);
    other.salts += 1000;
    struct toy *both[] = {&toy, &other};
    for (int i = 0; i < 2; i++) {
        NEED(CHECK_OK(toy_up(both[i], &place)));
        use(both[i], 2, 10);
        snprintf(name, sizeof(name), "snapshot.%016zx", both[i]->count);
        CHECK_OK(toy_snapshot(both[i]));
        use(both[i], 10, 10);
        CHECK_OK(toy_pack(both[i], true));
        toy_down(both[i]);
    }
    copy_file(a, b, name);
    copy_file(a, b, "tree.0");
    CHECK_ERR(toy_up(&toy, &place), SNAPSHOT_CHAIN);
    md_free(a);
    md_free(b);
}

TEST(a_missing_pack_stops_the_start)
{
    struct md_disk *d = make(&toy);
    CHECK_OK(toy_pack(&toy, false));
    toy_down(&toy);
    toy.archived = false;
    remove_files(d, "log.0000000000000002-");
    CHECK_ERR(toy_up(&toy, &place), STORE_SEGMENT);
    CHECK(place.epoch == 2);
    md_free(d);
}

/* As after a restore over an older copy, whose last segment was still growing. */
TEST(files_that_a_pack_covers_are_ignored_and_removed)
{
    struct toy_history before;
    struct md_disk *d = make(&toy), *old = md_copy(d);
    NEED(CHECK_OK(toy_history(&toy, &before, 0, 0)));
    CHECK_OK(toy_pack(&toy, true));
    toy_down(&toy);
    copy_file(d, old, "log.0000000000000002");
    copy_file(d, old, "log.0000000000000004");
    md_resize(d, "log.0000000000000004", 4096);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    CHECK(history_is(&toy, &before));
    CHECK_OK(toy_scrub(&toy, &place));
    CHECK(files(d, "log.0000000000000002") + files(d, "log.0000000000000004") == 0);
    CHECK(restart(&toy) && history_is(&toy, &before));
    toy_down(&toy);
    md_free(old);
    md_free(d);
}

/* ---- Archiving ---- */

static struct md_disk *with_spare_packs(struct pl_store_spare *last)
{
    struct pl_store_spare spare[8];
    struct md_disk *d = make(&toy);
    CHECK_OK(toy_snapshot(&toy));
    CHECK_OK(toy_pack(&toy, false));
    CHECK(pl_store_spare(toy.store, spare, 8) == 3);
    *last = spare[2];
    return d;
}

TEST(archived_files_are_removed_after_their_date)
{
    struct pl_store_spare spare;
    struct toy_history h;
    size_t n;
    struct md_disk *d = with_spare_packs(&spare);
    CHECK_OK(pl_store_put_away(toy.store, &(struct pl_store_spare){.epoch = 1}, 0, &n));
    CHECK_OK(pl_store_put_away(toy.store, &spare, 20300131, &n));
    CHECK(n == 2 && files(d, "archived.0000000000000003-0000000000000003.20300131") == 1);
    CHECK_OK(pl_store_remove_archived(toy.store, 20300131, &n));
    CHECK(n == 0 && files(d, "archived.") == 3);
    CHECK_OK(pl_store_remove_archived(toy.store, 20300201, &n));
    CHECK(n == 2 && files(d, "archived.0000000000000001-0000000000000001") == 1);
    NEED(restart(&toy));
    CHECK_OK(toy_history(&toy, &h, 0, 0));
    CHECK(toy.report.first_epoch == 4 && h.entries == toy.count - spare.end && toy.broken == NULL);
    toy_down(&toy);
    md_free(d);
}

static void use_in_bulk(struct toy *t, unsigned frames)
{
    for (unsigned i = 0; i < frames; i++) {
        for (unsigned k = 0; k < 30; k++)
            toy_append(t, 1);
        toy_turn(t);
    }
}

TEST(after_archiving_the_tree_is_rebuilt_from_an_older_copy)
{
    struct pl_store_spare spare[8];
    uint8_t root[PL_SHA256_BYTES];
    size_t n;
    struct md_disk *d = make(&toy);
    use_in_bulk(&toy, 20);
    CHECK_OK(toy_snapshot(&toy));
    use_in_bulk(&toy, 2);
    CHECK_OK(toy_snapshot(&toy));
    CHECK_OK(toy_pack(&toy, false));
    n = pl_store_spare(toy.store, spare, 8);
    NEED(CHECK(n > 0 && spare[n - 1].end > PL_TILE_WIDTH));
    const uint64_t first = spare[n - 1].end;
    CHECK_OK(pl_store_put_away(toy.store, &spare[n - 1], 0, &n));
    struct md_disk *backup = md_copy(d);
    for (int i = 0; i < 2; i++) {
        use_in_bulk(&toy, 10);
        CHECK_OK(toy_snapshot(&toy));
    }
    NEED(restart(&toy));
    memcpy(root, toy.report.root, sizeof(root));
    toy_down(&toy);
    remove_files(d, "tree.");
    CHECK_ERR(toy_up(&toy, &place), STORE_SEGMENT);
    for (int damaged = 1; damaged >= 0; damaged--) {
        copy_file(d, backup, "tree.0");
        copy_file(d, backup, "tree.1");
        md_file(d, "tree.0", &n)[(first - 1) * PL_SHA256_BYTES] ^= (uint8_t)damaged;
        const pl_err e = toy_up(&toy, &place);
        CHECK(damaged ? e != PL_OK && strcmp(place.file, "tree.0") == 0 : e == PL_OK);
    }
    NEED(CHECK(toy.store && toy.report.tree_made && toy.broken == NULL));
    CHECK(memcmp(root, toy.report.root, sizeof(root)) == 0);
    CHECK(pl_store_spare(toy.store, spare, 8) == 0); /* until the new files are durable */
    CHECK_OK(toy_snapshot(&toy));
    CHECK(pl_store_spare(toy.store, spare, 8) > 0);
    CHECK(restart(&toy) && !toy.report.tree_made);
    toy_down(&toy);
    md_free(backup);
    md_free(d);
}

TEST(interrupted_archiving_loses_nothing_newer)
{
    for (uint64_t k = 0; k < 12; k++) {
        struct pl_store_spare spare;
        struct toy_history h;
        size_t n;
        struct md_disk *d = with_spare_packs(&spare);
        md_plan(d, (struct md_plan){.fault = k % 2 ? MD_CRASH : MD_EIO, .from = k / 2, .calls = 1});
        CHECK((pl_store_put_away(toy.store, &spare, 0, &n) == PL_OK) == (k / 2 > 4));
        toy_down(&toy);
        md_restart(d, true, MD_KEEP_ALL, 0);
        NEED(CHECK_OK(toy_up(&toy, &place)));
        CHECK_OK(toy_history(&toy, &h, 0, 0));
        CHECK(toy.report.first_epoch <= 4 && h.entries >= toy.count - spare.end);
        CHECK(toy.broken == NULL);
        toy_down(&toy);
        md_free(d);
    }
}

TEST_MAIN()
