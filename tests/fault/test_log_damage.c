/* A vault's directory that is not as it was written: the start stops, or for an older segment the
 * scrub; it names the place, and changes nothing. A last frame with an all-zero sector is the only
 * thing that is cut. */
#include "test.h"
#include "fault/memdisk.h"
#include "fault/toy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct toy toy, other;

/* Two runs: two segments and more, two snapshots, frames behind the newest. */
static struct md_disk *make(struct toy *t)
{
    struct pl_store_place place;
    struct md_disk *d = md_new(1);
    toy_init(t, md_io(d), "/vault");
    for (int run = 0; run < 2; run++) {
        if (!CHECK_OK(toy_up(t, &place)))
            return d;
        for (size_t i = 0; i < 5; i++) {
            toy_append(t, 10 + 1500 * i);
            toy_turn(t);
        }
        CHECK_OK(toy_snapshot(t));
        for (size_t i = 0; i < 4; i++) { /* several frames in the last segment, and room behind */
            toy_append(t, 2000);
            toy_turn(t);
        }
        toy_down(t);
    }
    md_restart(d, true, MD_LOSE_ALL, 0);
    return d;
}

/* A start and a scrub on a copy of the disk: its error, the place, and that nothing was changed by
 * it. The remains of unfinished files apart, a start that fails leaves every byte. */
static pl_err start(const struct md_disk *disk, struct pl_store_place *out_place)
{
    struct md_disk *d = md_copy(disk);
    static struct toy t;
    t = toy;
    t.io = md_io(d);
    pl_err e = toy_up(&t, out_place);
    if (e != PL_OK)
        CHECK(md_same(disk, d) && md_same(d, disk));
    else
        e = toy_scrub(&t, out_place);
    toy_down(&t);
    CHECK(t.broken == NULL);
    md_free(d);
    return e;
}

static bool is_newest_snapshot(struct md_disk *d, const char *name)
{
    const char *n;
    for (unsigned i = 0; (n = md_name(d, i)); i++)
        if (strncmp(n, "snapshot.", 9) == 0 && strcmp(n, name) > 0)
            return false;
    return strncmp(name, "snapshot.", 9) == 0;
}

TEST(a_flipped_bit_at_every_64th_byte)
{
    struct md_disk *d = make(&toy);
    struct pl_store_place place;
    const char *name;
    unsigned flips = 0, files = 0, unwritten = 0;
    for (unsigned i = 0; (name = md_name(d, i)); i++) {
        if (strncmp(name, "tree.", 5) == 0 || /* a cache: test_log_tree.c */
            (strncmp(name, "snapshot.", 9) == 0 && !is_newest_snapshot(d, name)))
            continue;
        size_t n;
        uint8_t *p = md_file(d, name, &n);
        files++;
        for (size_t at = 0; at < n; at += 64, flips++) {
            unwritten += at + 64 <= n && pl_span_zero(pl_span(p + at, 64));
            p[at] ^= (uint8_t)(1 << at / 64 % 8);
            pl_err e = start(d, &place);
            p[at] ^= (uint8_t)(1 << at / 64 % 8);
            bool named = strcmp(place.file, name) == 0 || strcmp(name, "root.sealed") == 0;
            if (!CHECK(pl_err_class(e) == PL_C_CORRUPT) || !CHECK(named)) {
                printf("# %s byte %zu: %s, named %s\n", name, at, pl_code_name(pl_err_code(e)),
                       place.file);
                break;
            }
        }
    }
    printf("# %u flips in %u files\n", flips, files);
    CHECK(files >= 4 && flips > 2000 && unwritten > 20);
    CHECK_OK(start(d, &place));
    md_free(d);
}

/* The name of the last segment, and where its last frame begins and how long it is. */
static uint8_t *last_frame(struct md_disk *d, char name[32], size_t *out_at, size_t *out_n)
{
    const char *s;
    name[0] = 0;
    for (unsigned i = 0; (s = md_name(d, i)); i++)
        if (strncmp(s, "log.", 4) == 0 && strcmp(s, name) > 0)
            snprintf(name, 32, "%s", s);
    size_t n, length = 0;
    uint8_t *p = md_file(d, name, &n);
    for (size_t at = 0; at < n && memcmp(p + at, "PLFRAME1", 8) == 0; at += length) {
        *out_at = at;
        *out_n = length = (size_t)p[at + 57] << 16 | (size_t)p[at + 58] << 8 | p[at + 59];
    }
    return p;
}

/* Any sector of the last frame that was not written: it alone is cut. */
TEST(torn_last_frame_is_cut)
{
    struct md_disk *whole = make(&toy);
    struct pl_store_place place;
    size_t at = 0, n = 0;
    char name[32];
    last_frame(whole, name, &at, &n);
    NEED(CHECK(n >= 4096 && n < 16384));
    for (size_t sector = 0; sector < n / 512; sector++) {
        struct md_disk *d = md_copy(whole);
        static struct toy t;
        t = toy;
        t.io = md_io(d);
        t.acked--; /* the torn write was never acknowledged */
        memset(last_frame(d, name, &at, &n) + at + sector * 512, 0, 512);
        CHECK_OK(toy_up(&t, &place));
        CHECK(t.report.tail_cut && t.report.tail_bytes >= n && t.broken == NULL);
        CHECK(strcmp(t.report.place.file, name) == 0 && t.report.place.offset == at);
        CHECK(t.count == toy.count - 1);
        toy_append(&t, 5);
        toy_turn(&t);
        toy_down(&t);
        md_restart(d, true, MD_LOSE_ALL, 0);
        CHECK_OK(toy_up(&t, &place)); /* and the cut is not seen a second time */
        CHECK(!t.report.tail_cut && t.count == toy.count && t.broken == NULL);
        toy_down(&t);
        md_free(d);
    }
    md_free(whole);
}

/* A zeroed sector anywhere else is damage: another frame, or another segment, follows. */
TEST(missing_sector_before_the_last_frame)
{
    struct md_disk *d = make(&toy);
    struct pl_store_place place;
    size_t last_at = 0, last_n = 0;
    char last[32];
    last_frame(d, last, &last_at, &last_n);
    const char *name;
    unsigned tried = 0, in_last = 0;
    for (unsigned i = 0; (name = md_name(d, i)); i++) {
        size_t n;
        uint8_t *p = md_file(d, name, &n), keep[512];
        for (size_t at = 0; strncmp(name, "log.", 4) == 0 && at < n; at += 512) {
            if (pl_span_zero(pl_span(p + at, 512)) || (strcmp(name, last) == 0 && at >= last_at))
                continue;
            in_last += strcmp(name, last) == 0;
            memcpy(keep, p + at, 512);
            memset(p + at, 0, 512);
            NEED(CHECK(pl_err_class(start(d, &place)) == PL_C_CORRUPT));
            memcpy(p + at, keep, 512);
            tried++;
        }
    }
    CHECK(tried > 50 && in_last > 8);
    md_free(d);
}

TEST(segments_missing_or_cut)
{
    struct pl_store_place place;
    struct md_disk *whole = make(&toy);
    char last[32], keep[32];
    size_t at = 0, n = 0;
    const char *name;
    unsigned logs = 0;
    last_frame(whole, last, &at, &n);
    for (unsigned i = 0; (name = md_name(whole, i)); i++) {
        snprintf(keep, sizeof(keep), "%s", name);
        if (strncmp(keep, "log.", 4) != 0 || strcmp(keep, last) == 0)
            continue;
        logs++;
        md_file(whole, keep, &n);
        struct md_disk *gone = md_copy(whole), *odd = md_copy(whole), *half = md_copy(whole);
        md_resize(gone, keep, 0);
        CHECK_ERR(start(gone, &place), STORE_SEGMENT);
        md_resize(odd, keep, n - 100);
        CHECK_ERR(start(odd, &place), STORE_SEGMENT);
        CHECK(strcmp(place.file, keep) == 0);
        md_resize(half, keep, 4096);
        CHECK(pl_err_class(start(half, &place)) == PL_C_CORRUPT);
        md_free(gone);
        md_free(odd);
        md_free(half);
    }
    CHECK(logs >= 2);
    md_free(whole);
}

TEST(sealed_root_never_a_first_start)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy);
    toy.seal_key[0] ^= 1; /* another machine */
    CHECK_ERR(start(d, &place), ROOT_SEAL);
    toy.seal_key[0] ^= 1;
    for (size_t n = 1; n < PL_ROOT_BLOB_BYTES; n += 17) {
        struct md_disk *cut = md_copy(d);
        md_resize(cut, "root.sealed", n);
        CHECK_ERR(start(cut, &place), ROOT_FORMAT);
        md_free(cut);
    }
    md_resize(d, "root.sealed", 0);
    CHECK_ERR(start(d, &place), STORE_ROOT_MISSING);
    CHECK(strncmp(place.file, "log.", 4) == 0);
    const char *name;
    while ((name = md_name(d, 0)) && strncmp(name, "log.", 4) == 0)
        md_resize(d, name, 0);
    CHECK_ERR(start(d, &place), STORE_ROOT_MISSING); /* snapshots alone */
    md_free(d);
}

TEST(birth_needs_an_empty_directory)
{
    struct pl_store_place place;
    enum pl_store_found found;
    struct pl_store_dir *dir, *second;
    struct md_disk *d = md_new(1);
    const struct pl_io *io = md_io(d);
    int fd = io->open(io->ctx, 0, "letter", PL_IO_CREATE);
    io->close(io->ctx, fd);
    CHECK_ERR(pl_store_dir(&dir, &found, &place, io, "/v"), STORE_NOT_EMPTY);
    CHECK(strcmp(place.file, "letter") == 0 && dir == NULL && found == PL_FOUND_UNKNOWN);
    io->unlink(io->ctx, 0, "letter");
    fd = io->open(io->ctx, 0, "root.sealed.new", PL_IO_CREATE); /* a birth that was cut short */
    io->close(io->ctx, fd);
    CHECK_OK(pl_store_dir(&dir, &found, &place, io, "/v"));
    CHECK(found == PL_FOUND_NOTHING);
    CHECK_ERR(pl_store_dir(&second, &found, &place, io, "/v"), STORE_BUSY);
    CHECK_OK(pl_store_root_make(dir, &toy.root, toy.root.key, toy.root.key, "toy"));
    CHECK_ERR(pl_store_root_make(dir, &toy.root, toy.root.key, toy.root.key, "toy"),
              STORE_NOT_EMPTY);
    pl_store_dir_close(dir);
    CHECK_OK(pl_store_dir(&dir, &found, &place, io, "/v"));
    CHECK(found == PL_FOUND_VAULT);
    pl_store_dir_close(dir);
    md_free(d);
}

TEST(reseal_keeps_the_root)
{
    struct pl_store_place place;
    enum pl_store_found found;
    struct pl_store_dir *dir;
    struct pl_vault_root got;
    uint8_t key[32] = {9};
    char sealer[PL_SEALER_BYTES + 1];
    struct md_disk *d = make(&toy);
    NEED(CHECK_OK(pl_store_dir(&dir, &found, &place, md_io(d), "/v")));
    CHECK_OK(pl_store_root_reseal(dir, &toy.root, key, toy.vault_id, "next-machine"));
    CHECK_ERR(pl_store_root_load(dir, &got, sealer, toy.seal_key), ROOT_SEAL);
    CHECK(strcmp(sealer, "next-machine") == 0 && pl_span_zero(pl_span(&got, sizeof(got))));
    CHECK_OK(pl_store_root_load(dir, &got, NULL, key));
    CHECK(memcmp(&got, &toy.root, sizeof(got)) == 0);
    pl_store_dir_close(dir);
    md_free(d);
}

static void copy_file(struct md_disk *to, struct md_disk *from, const char *name)
{
    size_t n, m;
    const uint8_t *p = md_file(from, name, &n);
    const struct pl_io *io = md_io(to);
    int fd = io->open(io->ctx, 0, name, PL_IO_CREATE);
    io->pwrite(io->ctx, fd, p, n, 0);
    io->sync(io->ctx, fd);
    io->close(io->ctx, fd);
    io->sync(io->ctx, io->dir(io->ctx, "/", 0));
    CHECK(md_file(to, name, &m) && n == m);
}

static pl_err renew_at(struct pl_store_dir *dir, int64_t now_s, const struct pl_store_report *r)
{
    static const uint8_t salt[32] = {7};
    uint8_t fresh[32] = {(uint8_t)now_s, 1};
    const struct pl_store_renewal how = {.seal_key = toy.seal_key,
                                         .salt = salt,
                                         .fresh = fresh,
                                         .sealer = "toy",
                                         .now_s = now_s,
                                         .every_s = 100,
                                         .first_epoch = r->first_epoch,
                                         .next_epoch = r->next_epoch};
    return pl_store_root_renew(dir, &toy.root, &how);
}

static struct pl_store_report epochs_of(struct md_disk *d)
{
    struct pl_store_report r = {.first_epoch = 0};
    char name[32];
    size_t size;
    for (uint64_t n = 1; n <= 64; n++) {
        snprintf(name, sizeof(name), "log.%016llx", (unsigned long long)n);
        if (!md_file(d, name, &size))
            continue;
        r.first_epoch = r.first_epoch ? r.first_epoch : n;
        r.next_epoch = n + 1;
    }
    return r;
}

/* As each start does it, at this time; then a life with a segment and a snapshot more. */
static pl_err renew(struct md_disk *d, int64_t now_s)
{
    struct pl_store_place place;
    enum pl_store_found found;
    struct pl_store_dir *dir;
    PL_TRY(pl_store_dir(&dir, &found, &place, md_io(d), "/vault"));
    pl_err e = pl_store_root_load(dir, &toy.root, NULL, toy.seal_key);
    const struct pl_store_report r = epochs_of(d);
    if (e == PL_OK)
        e = renew_at(dir, now_s, &r);
    pl_store_dir_close(dir);
    return e;
}

static pl_err renew_in_start(void *t, struct pl_store_report *r)
{
    return renew_at(((struct toy *)t)->dir, 100, r);
}

static void live(struct md_disk *d)
{
    struct pl_store_place place;
    toy.io = md_io(d);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    toy_append(&toy, 100);
    toy_turn(&toy);
    CHECK_OK(toy_snapshot(&toy));
    toy_append(&toy, 100);
    toy_turn(&toy);
    toy_down(&toy);
    CHECK(toy.broken == NULL);
}

TEST(an_old_secret_goes_when_no_file_needs_it)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy), *old = md_copy(d);
    CHECK_OK(renew(d, 99));
    CHECK(toy.root.log[0].from == 1 && toy.root.log[1].from == 0); /* not yet */
    CHECK_OK(renew(d, 100));
    const uint64_t next = toy.root.log[0].from;
    CHECK(next > 2 && toy.root.log[1].from == 1);
    for (int i = 0; i < 3; i++)
        live(d);
    char name[32] = "";
    for (uint64_t n = 1; n < next; n++) {
        snprintf(name, sizeof(name), "log.%016llx", (unsigned long long)n);
        md_resize(d, name, 0);
    }
    toy.archived = true;
    CHECK_OK(renew(d, 199));
    CHECK(toy.root.log[0].from == next && toy.root.log[1].from == 0); /* and none was drawn */
    CHECK(pl_span_zero(PL_ARR(toy.root.log[1].secret)));
    live(d);
    copy_file(d, old, name); /* from a copy of the disk, with the seal key */
    CHECK_ERR(start(d, &place), LOG_FORGOTTEN);
    md_free(old);
    md_free(d);
}

TEST(secrets_rotate_while_old_segments_stay)
{
    struct pl_store_place place;
    struct toy_history history;
    size_t n;
    struct md_disk *d = make(&toy);
    for (int64_t i = 1; i <= 5; i++) {
        CHECK_OK(renew(d, 100 * i));
        CHECK_OK(renew(d, 100 * i + 1000)); /* a secret that sealed nothing is not replaced */
        CHECK(toy.root.log[0].made_s == 100 * i && toy.root.log[i].from == 1);
        live(d);
    }
    CHECK(memcmp(md_file(d, "root.sealed", &n), "PLROOT02", 8) == 0);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    CHECK_OK(toy_pack(&toy, false));
    CHECK_OK(toy_history(&toy, &history, 0, 0));
    CHECK(history.entries == toy.count && toy.broken == NULL);
    const struct pl_store_report archived = {.first_epoch = toy.root.log[2].from};
    CHECK_OK(renew_at(toy.dir, 0, &archived));
    CHECK(toy.root.log[2].from != 0 &&
          pl_span_zero(pl_span(toy.root.log + 3, 3 * sizeof(*toy.root.log))));
    toy_down(&toy);
    md_free(d);
}

TEST(a_full_root_keeps_every_secret)
{
    struct pl_store_place place;
    struct pl_vault_root stored;
    struct md_disk *d = make(&toy);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    for (uint64_t i = 1; i < PL_LOG_SECRETS + 2; i++)
        CHECK_OK(renew_at(toy.dir, 100 * (int64_t)i,
                          &(struct pl_store_report){.first_epoch = 1, .next_epoch = 100 + i}));
    CHECK_OK(pl_store_root_load(toy.dir, &stored, NULL, toy.seal_key));
    CHECK(memcmp(&stored, &toy.root, sizeof(stored)) == 0);
    CHECK(stored.log[0].from == 99 + PL_LOG_SECRETS && stored.log[PL_LOG_SECRETS - 1].from == 1);
    toy_down(&toy);
    md_free(d);
}

/* The host writes a whole life under a key of zeros, and puts it beside a true sealed root in which
 * zeros stand where the secret of those epochs was. */
TEST(a_forgotten_secret_is_no_key_of_zeros)
{
    struct pl_store_place place;
    struct md_disk *d = md_new(1);
    toy_init(&toy, md_io(d), "/vault");
    memset(toy.root.log[0].secret, 0, PL_ROOT_KEY_BYTES);
    live(d);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    toy.root.log[0] = (struct pl_log_secret){.from = 9, .secret = {1}};
    CHECK_OK(pl_store_root_reseal(toy.dir, &toy.root, toy.seal_key, toy.vault_id, "toy"));
    toy_down(&toy);
    CHECK_ERR(start(d, &place), LOG_FORGOTTEN);
    NEED(CHECK(strncmp(place.file, "snapshot.", 9) == 0));
    md_resize(d, place.file, 0);
    CHECK_ERR(start(d, &place), LOG_FORGOTTEN);
    CHECK(strcmp(place.file, "log.0000000000000001") == 0);
    md_resize(d, "log.0000000000000001", 0);
    md_resize(d, "log.0000000000000002", 0);
    CHECK_ERR(start(d, &place), LOG_FORGOTTEN); /* nor is anything written under it */
    md_free(d);
}

/* A start that was refused left a segment without a frame, which the next one takes over. */
TEST(new_keys_are_those_of_the_next_frames)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy);
    toy.io = md_io(d);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    toy_down(&toy);
    const uint64_t empty = toy.report.next_epoch;
    toy.on_replayed = renew_in_start;
    live(d);
    CHECK(toy.root.log[0].from == empty && toy.report.next_epoch == empty);
    live(d);
    CHECK(toy.report.next_epoch == empty + 1);
    toy.on_replayed = NULL;
    md_free(d);
}

/* Whatever call fails, or is the last before the power goes: the next start has a root that opens
 * its log. */
TEST(a_renewal_that_is_cut_short_loses_nothing)
{
    static const enum md_fault faults[] = {MD_EIO, MD_ENOSPC, MD_TORN, MD_CRASH};
    struct md_disk *whole = make(&toy);
    const struct toy before = toy;
    for (unsigned f = 0; f < sizeof(faults) / sizeof(faults[0]); f++)
        for (uint64_t k = 0; k < 16; k++)
            for (int loss = MD_LOSE_ALL; loss <= MD_KEEP_ALL; loss++) {
                struct md_disk *d = md_copy(whole);
                toy = before;
                md_plan(d, (struct md_plan){.fault = faults[f], .from = k, .calls = 1});
                pl_err e = renew(d, 100);
                md_restart(d, faults[f] == MD_CRASH || e != PL_OK, (enum md_loss)loss, k);
                CHECK_OK(renew(d, 0)); /* changes nothing, and says what is there */
                CHECK(toy.root.log[0].from > 0 &&
                      (toy.root.log[0].from == 1) == !toy.root.log[1].from);
                live(d);
                md_free(d);
            }
    toy = before;
    md_free(whole);
}

/* Two copies of a vault that ran on by themselves: the snapshot of one is no snapshot of the
 * other, though position, keys and vault are the same. */
TEST(snapshot_of_another_history)
{
    struct pl_store_place place;
    struct md_disk *a = make(&toy), *b = md_copy(a);
    other = toy;
    other.io = md_io(b);
    other.salts += 1000;
    other.next_seed += 1000;
    struct toy *both[] = {&toy, &other};
    for (int i = 0; i < 2; i++) {
        NEED(CHECK_OK(toy_up(both[i], &place)));
        toy_append(both[i], 100);
        toy_turn(both[i]);
        CHECK_OK(toy_snapshot(both[i]));
        toy_down(both[i]);
    }
    char name[32];
    snprintf(name, sizeof(name), "snapshot.%016lx", (unsigned long)toy.count);
    copy_file(a, b, name);
    CHECK_ERR(start(a, &place), SNAPSHOT_CHAIN);
    md_free(a);
    md_free(b);
}

static struct md_disk *forked;

static void fork_and_go_on(struct toy *t)
{
    forked = md_copy(forked);
    other = *t;
    toy_append(t, 100);
    toy_turn(t);
}

/* They part while a snapshot is written. It begins in the history of both, and may hold what
 * happened in one alone: beside the other log it would undo what that says. */
TEST(snapshot_that_ends_in_another_history)
{
    struct pl_store_place place;
    char name[32];
    struct md_disk *a = forked = make(&toy);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    toy_append(&toy, 100);
    toy_turn(&toy);
    snprintf(name, sizeof(name), "snapshot.%016lx", (unsigned long)toy.count);
    toy.meanwhile = fork_and_go_on;
    CHECK_OK(toy_snapshot(&toy));
    toy_down(&toy);
    CHECK_OK(start(a, &place));

    toy = other;
    toy.salts += 1000;
    toy.next_seed += 1000;
    md_restart(forked, true, MD_KEEP_ALL, 0);
    toy.io = md_io(forked);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    for (int i = 0; i < 3; i++) {
        toy_append(&toy, 100);
        toy_turn(&toy);
    }
    toy_down(&toy);
    CHECK_OK(start(forked, &place));
    copy_file(forked, a, name);
    CHECK_ERR(start(forked, &place), SNAPSHOT_CHAIN);
    md_free(forked);
    md_free(a);
}

/* The log's end taken away, as far as the snapshot shows it. */
TEST(log_shorter_than_its_snapshot)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy);
    size_t at = 0, n = 0;
    char name[32];
    memset(last_frame(d, name, &at, &n) + at, 0, n);
    toy.acked = 0;
    CHECK_OK(start(d, &place)); /* nothing but a witness can tell this from a shorter log */
    pl_err e = PL_OK;
    for (unsigned segments = 0; e == PL_OK && segments < 8; segments++) {
        last_frame(d, name, &at, &n);
        md_resize(d, name, 0);
        e = start(d, &place);
    }
    CHECK_ERR(e, STORE_LOG_SHORT);
    md_free(d);
}

/* Old segments archived: what a snapshot covers is not needed, what it does not is. */
TEST(archived_segments)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy), *no_snapshot;
    md_resize(d, "log.0000000000000001", 0);
    CHECK_ERR(start(d, &place), STORE_SEGMENT); /* not unless the caller knows of archives */
    toy.archived = true;
    CHECK_OK(start(d, &place));
    no_snapshot = md_copy(d);
    const char *name;
    for (unsigned i = 0; (name = md_name(no_snapshot, i));)
        if (strncmp(name, "snapshot.", 9) == 0)
            md_resize(no_snapshot, name, 0);
        else
            i++;
    CHECK_ERR(start(no_snapshot, &place), STORE_SEGMENT);
    md_free(no_snapshot);
    md_free(d);
}

TEST(unfinished_files_are_removed)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy);
    const struct pl_io *io = md_io(d);
    size_t n;
    int fd = io->open(io->ctx, 0, "snapshot.new", PL_IO_CREATE);
    io->close(io->ctx, fd);
    CHECK_OK(toy_up(&toy, &place));
    CHECK(md_file(d, "snapshot.new", &n) == NULL && md_file(d, "log.new", &n) == NULL);
    toy_down(&toy);
    md_free(d);
}

TEST(only_two_snapshots_are_kept)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    for (int i = 0; i < 4; i++) {
        toy_append(&toy, 10);
        toy_turn(&toy);
        CHECK_OK(toy_snapshot(&toy));
    }
    toy_down(&toy);
    const char *name;
    unsigned snapshots = 0;
    for (unsigned i = 0; (name = md_name(d, i)); i++)
        snapshots += strncmp(name, "snapshot.", 9) == 0;
    CHECK(snapshots == 2);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    CHECK(toy.applied == 0 && toy.report.from_snapshot == toy.count && toy.broken == NULL);
    toy_down(&toy);
    md_free(d);
}

static size_t unsynced, most;

static ssize_t count_pwrite(void *ctx, int fd, const void *in, size_t n, uint64_t at)
{
    unsynced += n;
    most = unsynced > most ? unsynced : most;
    return md_io(ctx)->pwrite(ctx, fd, in, n, at);
}

static int count_sync(void *ctx, int fd)
{
    unsynced = 0;
    return md_io(ctx)->sync(ctx, fd);
}

static pl_err pull_much(void *ctx, uint8_t *out, size_t cap, size_t *out_n)
{
    unsigned *chunks = ctx;
    memset(out, 0, cap);
    *out_n = (*chunks)-- > 0 ? cap : 0;
    return PL_OK;
}

/* What waits in the cache, the log's next write waits for. */
TEST(a_large_snapshot_is_synced_little_by_little)
{
    struct pl_store_place place;
    struct pl_store_mark mark;
    struct md_disk *d = make(&toy);
    struct pl_io io = *md_io(d);
    unsigned chunks = 100;
    io.pwrite = count_pwrite;
    io.sync = count_sync;
    toy.io = &io;
    NEED(CHECK_OK(toy_up(&toy, &place)));
    pl_store_mark(toy.store, &mark);
    most = 0;
    CHECK_OK(pl_store_snapshot(toy.store, &mark, pull_much, &chunks));
    CHECK(most >= 1 << 20 && most < (1 << 20) + 2 * PL_SNAPSHOT_CHUNK);
    toy_down(&toy);
    md_free(d);
}

/* Its first bytes are wanted when a frame fails twice. */
static pl_err pull_and_break(void *ctx, uint8_t *out, size_t cap, size_t *out_n)
{
    struct md_disk *d = ctx;
    (void)out, (void)cap;
    toy_append(&toy, 10);
    md_plan(d, (struct md_plan){.fault = MD_EIO, .calls = 2});
    toy_turn(&toy);
    md_plan(d, (struct md_plan){.fault = MD_NONE});
    *out_n = 0;
    return PL_OK;
}

/* The state that it is made of may hold what was only done in memory. */
TEST(no_snapshot_counts_once_the_log_is_locked)
{
    struct pl_store_place place;
    struct pl_store_mark mark;
    struct md_disk *d = make(&toy);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    toy_append(&toy, 10);
    toy_turn(&toy);
    pl_store_mark(toy.store, &mark);
    CHECK_ERR(pl_store_snapshot(toy.store, &mark, pull_and_break, d), LOG_LOCKED);
    toy_down(&toy);
    NEED(CHECK_OK(toy_up(&toy, &place)));
    CHECK(toy.report.from_snapshot > 0 && toy.report.from_snapshot < mark.index);
    toy_down(&toy);
    md_free(d);
}

TEST(another_vaults_files)
{
    struct pl_store_place place;
    struct md_disk *d = make(&toy);
    toy.vault_id[0] ^= 1;
    CHECK(pl_err_class(start(d, &place)) == PL_C_CORRUPT);
    toy.vault_id[0] ^= 1;
    md_free(d);
}

/* ---- a segment of another life -------------------------------------------------------------- */

static bool see(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    (void)epoch, (void)entry;
    ++*(unsigned *)ctx;
    return true;
}

/* The host runs a copy of the directory for a while, and puts the segment that this made in the
 * place of the one that the vault wrote. The vault has not ended: it still knows what it wrote. */
TEST(a_running_vault_reads_back_what_it_wrote_itself)
{
    static struct toy fork;
    struct pl_store_place place;
    struct pl_crypto *c = NULL;
    unsigned seen = 0;
    size_t n = 0, m = 0;
    char name[32];
    CHECK_OK(pl_crypto_new(&c));
    struct md_disk *d = make(&toy), *beside = md_copy(d);
    fork = toy;
    fork.io = md_io(beside);
    fork.salts += 1000;
    fork.next_seed += 1000;
    NEED(CHECK_OK(toy_up(&toy, &place)));
    NEED(CHECK_OK(toy_up(&fork, &place)));
    const uint64_t from = toy.count;
    for (int i = 0; i < 3; i++) {
        toy_append(&toy, 100), toy_turn(&toy);
        toy_append(&fork, 100), toy_turn(&fork);
    }
    last_frame(d, name, &n, &m); /* the last segment */
    uint8_t *mine = md_file(d, name, &n), *its = md_file(beside, name, &m);
    NEED(CHECK(mine && its && n == m));
    memcpy(mine, its, n);
    uint64_t at = from;
    pl_err e = pl_store_read(toy.store, c, &at, see, &seen);
    CHECK_ERR(e, FRAME_ORDER);
    CHECK(seen == 0);
    toy_down(&toy), toy_down(&fork);
    pl_crypto_free(c);
    md_free(d), md_free(beside);
}

TEST_MAIN()
