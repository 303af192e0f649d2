/* The log's tree on a disk that fails and a host that lies. What was shown of it stays true: every
 * later tree begins with each head that anybody saw. What its files hold is never believed. */
#include "test.h"
#include "fault/memdisk.h"
#include "ledger/witness.h"
#include "platform/store/store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HEADS = 64, TILES = 16, TILE_BYTES = 256 * 34, DAY_S = 86400 };

static struct {
    struct md_disk *disk;
    _Alignas(16) uint8_t secrets[4096];
    struct pl_arena arena;
    struct pl_store_dir *dir;
    struct pl_store *store;
    struct pl_store_report report;
    struct pl_head shown[HEADS]; /* to anybody, since the birth */
    unsigned heads;
} v;
static struct {
    struct pl_io io; /* the disk's, but for tree.* */
    bool full;
    uint64_t fds; /* bit: a file of the tree */
} cache;
static struct pl_crypto *c;
static const struct pl_vault_root root = {.key = {1}, .log = {{.from = 1, .secret = {3}}}};
static const uint8_t id[32] = {2};

static int cache_open(void *ctx, int dir, const char *name, enum pl_io_mode mode)
{
    bool tree = strncmp(name, "tree.", 5) == 0;
    if (tree && cache.full)
        return -ENOSPC;
    int fd = md_io(v.disk)->open(ctx, dir, name, mode);
    if (fd >= 0)
        cache.fds = (cache.fds & ~(1ull << fd)) | (uint64_t)tree << fd;
    return fd;
}

static ssize_t cache_pwrite(void *ctx, int fd, const void *in, size_t n, uint64_t at)
{
    bool refused = cache.full && cache.fds >> fd & 1;
    return refused ? -ENOSPC : md_io(v.disk)->pwrite(ctx, fd, in, n, at);
}

static const struct pl_io *cache_io(void)
{
    cache.io = *md_io(v.disk);
    cache.io.open = cache_open;
    cache.io.pwrite = cache_pwrite;
    return &cache.io;
}

static void down(void)
{
    pl_store_close(v.store);
    pl_store_dir_close(v.dir);
    v.store = NULL;
    v.dir = NULL;
}

static bool up(void)
{
    enum pl_store_found found;
    struct pl_store_place place;
    v.arena = pl_arena(v.secrets, sizeof(v.secrets));
    const struct pl_store_options o = {.secrets = &v.arena,
                                       .root = &root,
                                       .vault_id = id,
                                       .archived = true,
                                       .frame_bytes = 16384,
                                       .segment_bytes = 32768};
    if (!c && !CHECK_OK(pl_crypto_new(&c)))
        return false;
    pl_err e = pl_store_dir(&v.dir, &found, &place, cache_io(), "/vault");
    if (e == PL_OK && found == PL_FOUND_NOTHING)
        e = pl_store_root_make(v.dir, &root, root.key, id, "test");
    if (e == PL_OK) {
        struct pl_store_options here = o;
        here.dir = v.dir;
        e = pl_store_open(&v.store, &v.report, &here);
    }
    if (e != PL_OK)
        down();
    return e == PL_OK;
}

static void birth(int direct)
{
    v.disk = md_new(direct);
    v.heads = 0;
}

static void append(unsigned n)
{
    static const uint8_t body[40];
    for (unsigned i = 0; i < n; i++) {
        if (pl_store_room(v.store, 1, sizeof(body)) != PL_OK)
            pl_store_turn(v.store);
        if (pl_store_room(v.store, 1, sizeof(body)) == PL_OK)
            pl_store_append(v.store, PL_ENTRY_EXPORT, PL_ARR(body));
    }
}

/* Whoever it is for sees a new head. */
static void head(enum pl_cut kind)
{
    struct pl_store_view view;
    pl_store_cut(v.store, kind);
    while (pl_store_turn(v.store))
        ;
    if (pl_store_view(v.store, &view, c) != PL_OK)
        return;
    if (v.heads == 0 || v.shown[(v.heads - 1) % HEADS].size < view.head.size)
        v.shown[v.heads++ % HEADS] = view.head;
}

static void cut(void) { head(PL_CUT_PUBLIC); }

static pl_err no_state(void *ctx, uint8_t *out, size_t cap, size_t *out_n)
{
    (void)ctx, (void)out, (void)cap;
    *out_n = 0;
    return PL_OK;
}

static pl_err snapshot(void)
{
    struct pl_store_mark mark;
    pl_store_mark(v.store, &mark);
    while (pl_store_turn(v.store))
        ;
    return pl_store_durable(v.store) >= mark.index
               ? pl_store_snapshot(v.store, &mark, no_state, NULL)
               : PL_OK;
}

/* Does the tree of now begin with every head that was shown? */
static bool holds(void)
{
    struct pl_store_view view;
    if (!CHECK_OK(pl_store_view(v.store, &view, c)))
        return false;
    const struct pl_tiles tiles = pl_store_tiles(&view);
    for (unsigned i = 0; i < v.heads && i < HEADS; i++)
        if (!CHECK_OK(pl_log_holds(c, &tiles, view.head.size, &v.shown[i])))
            return false;
    return true;
}

/* ---- what is shown -------------------------------------------------------------------------- */

static unsigned tile_of(uint8_t *out, const struct pl_tile *tile)
{
    struct pl_store_view view;
    struct pl_wr w = pl_wr_fixed(out, TILE_BYTES);
    pl_err e = pl_store_view(v.store, &view, c);
    if (e == PL_OK)
        e = pl_store_tile(&view, &w, tile);
    CHECK(e == PL_OK || pl_err_code(e) == (cache.full ? PL_E_STORE_BEHIND : PL_E_STORE_TREE));
    return e == PL_OK ? (unsigned)w.n : 0;
}

static uint64_t size_now(void)
{
    struct pl_store_view view;
    return CHECK_OK(pl_store_view(v.store, &view, c)) ? view.head.size : 0;
}

/* From the bundles alone: the leaves, all tiles and the root. */
TEST(tiles_and_bundles_are_those_of_the_head)
{
    static uint8_t bundle[TILE_BYTES], row[TILE_BYTES];
    struct pl_frontier f = {.size = 0};
    struct pl_tile_hashes made;
    struct pl_hash leaf, all;
    struct pl_store_view view;
    birth(1);
    NEED(up());
    append(100);
    cut();
    append(900);
    cut();
    NEED(CHECK_OK(pl_store_view(v.store, &view, c)));
    CHECK(view.head.size > 1024);
    for (uint64_t i = 0; i < view.head.size; i++) {
        struct pl_tile t = {PL_TILE_ENTRIES, i / 256, pl_tile_has(0, i / 256, view.head.size)};
        if (i % 256 == 0)
            NEED(CHECK(tile_of(bundle, &t) == t.width * 34));
        t.level = 0;
        if (i % 256 == 0)
            NEED(CHECK(tile_of(row, &t) == t.width * 32));
        CHECK(bundle[i % 256 * 34] == 0 && bundle[i % 256 * 34 + 1] == 32);
        CHECK_OK(pl_leaf_hash(c, &leaf, pl_span(bundle + i % 256 * 34 + 2, 32)));
        NEED(CHECK(memcmp(&leaf, row + i % 256 * 32, 32) == 0));
        CHECK_OK(pl_frontier_add(c, &f, &made, &leaf));
    }
    CHECK_OK(pl_frontier_root(c, &all, &f));
    CHECK(pl_hash_eq(&all, &view.head.root));
    const struct pl_tile outside[] = {
        {0, 5, 1}, {0, 4, 256}, {1, 0, 5}, {2, 0, 1}, {PL_TILE_ENTRIES, 9, 1}, {0, 1, 0}};
    for (size_t i = 0; i < sizeof(outside) / sizeof(*outside); i++) {
        struct pl_wr w = pl_wr_fixed(row, sizeof(row));
        CHECK_ERR(pl_store_tile(&view, &w, &outside[i]), TREE_TILE);
    }
    down();
    md_free(v.disk);
}

static void count_writes(void *to, const void *p, size_t n)
{
    (void)p;
    *(size_t *)to += n;
}

/* Nothing happens for a day: blank leaves every ten seconds, and next to nothing written. */
TEST(an_idle_day_costs_no_disk)
{
    size_t written = 0;
    birth(1);
    NEED(up());
    append(1);
    cut();
    md_watch(v.disk, count_writes, &written);
    uint64_t from = size_now();
    for (int i = 0; i < DAY_S / PL_CUT_EVERY_S; i++)
        cut();
    uint64_t leaves = size_now() - from;
    CHECK(leaves == (uint64_t)PL_CUT_LEAVES * DAY_S / PL_CUT_EVERY_S);
    printf("# %zu bytes written for %llu leaves\n", written, (unsigned long long)leaves);
    CHECK(written < 1 << 20); /* zeros of new segments too */
    CHECK(holds());
    down();
    md_free(v.disk);
}

/* What witnesses are shown in between is always another head, and nobody else sees that it was. */
TEST(heads_for_witnesses_are_not_seen_in_the_growth)
{
    birth(1);
    NEED(up());
    cut();
    uint64_t from = size_now();
    for (unsigned i = 0; i < PL_CUT_LEAVES / 2; i++) {
        uint64_t before = size_now();
        append(i % 3);
        head(PL_CUT_BARE);
        CHECK(size_now() == before + (i % 3 ? i % 3 : 1));
    }
    cut();
    CHECK(size_now() == from + PL_CUT_LEAVES);
    CHECK(holds());
    down();
    md_free(v.disk);
}

/* ---- starts --------------------------------------------------------------------------------- */

static void life(void)
{
    for (int run = 0; run < 2 && up(); run++) {
        append(200);
        cut();
        cut(); /* idle */
        append(3);
        head(PL_CUT_BARE);
        head(PL_CUT_BARE); /* nothing was appended */
        (void)!snapshot();
        append(2);
        cut();
        append(1);
        pl_store_turn(v.store);
        cut();
        down();
    }
    down();
}

/* The disk's k-th call fails for good, or the power goes: nobody who looked before can show that
 * the log is another one now. */
static bool survives(struct md_plan plan, bool power, enum md_loss loss)
{
    birth((int)plan.from % 2);
    md_plan(v.disk, plan);
    life();
    bool reached = md_calls(v.disk) > plan.from;
    for (int i = 0; i < 2; i++) {
        md_restart(v.disk, power, loss, plan.from);
        if (!CHECK(up()))
            return false;
        append(1);
        cut();
        if (!holds()) {
            printf("# fault %d at call %lu, power %d loss %d, start %d\n", (int)plan.fault,
                   (unsigned long)plan.from, power, (int)loss, i);
            reached = false;
        }
        down();
    }
    md_free(v.disk);
    return reached;
}

TEST(no_start_contradicts_a_head_that_was_shown)
{
    for (int loss = MD_LOSE_ALL; loss <= MD_LOSE_SOME; loss++) {
        uint64_t k = 0;
        while (survives((struct md_plan){.fault = MD_CRASH, .from = k, .calls = 1}, true,
                        (enum md_loss)loss))
            k++;
        CHECK(k > 100);
    }
}

TEST(a_cache_that_cannot_be_written_costs_nothing_else)
{
    uint64_t k = 0;
    while (survives((struct md_plan){.fault = MD_EIO, .from = k, .calls = 1}, false, MD_KEEP_ALL))
        k++;
    CHECK(k > 100);
}

/* ---- reading back --------------------------------------------------------------------------- */

struct back {
    uint64_t next;
    unsigned n, exports, least;
};

static bool count(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    struct back *b = ctx;
    uint8_t salt[32];
    if (b->least && b->n == b->least)
        return false;
    CHECK(entry->index >= b->next);
    CHECK_OK(pl_entry_salt(c, salt, epoch, entry->index));
    b->next = entry->index + 1;
    b->n++;
    b->exports += entry->kind == PL_ENTRY_EXPORT;
    return true;
}

/* All that is durable from an entry on; a segment, or `least` entries, at a time. */
static pl_err read_back(struct back *b, uint64_t from, unsigned least)
{
    uint64_t before;
    *b = (struct back){.next = from, .least = least};
    do {
        before = from;
        PL_TRY(pl_store_read(v.store, c, &from, count, b));
        b->least += least;
    } while (from != before);
    return PL_OK;
}

TEST(entries_are_read_back_from_any_on)
{
    struct back b, half;
    birth(1);
    NEED(up());
    for (int i = 0; i < 6; i++) {
        append(300);
        cut();
        if (i == 3)
            CHECK_OK(snapshot());
        if (i % 2)
            continue;
        down();
        NEED(up());
    }
    append(5); /* not durable */
    NEED(CHECK_OK(read_back(&b, 0, 0)));
    CHECK(b.exports == 1800 && b.next == pl_store_durable(v.store));
    NEED(CHECK_OK(read_back(&half, 0, 7)));
    CHECK(half.n == b.n && half.next == b.next);
    NEED(CHECK_OK(read_back(&half, b.next - 40, 0)));
    CHECK(half.n > 0 && half.n <= 40 && half.next == b.next);
    pl_store_turn(v.store);
    NEED(CHECK_OK(read_back(&half, 0, 0)));
    CHECK(half.exports == 1805);
    size_t n;
    uint8_t *p = md_file(v.disk, "log.0000000000000002", &n);
    NEED(CHECK(p != NULL));
    p[9000] ^= 1;
    CHECK(pl_err_class(read_back(&half, 0, 0)) == PL_C_CORRUPT);
    memset(p, 0, n);
    CHECK(pl_err_class(read_back(&half, 0, 0)) == PL_C_CORRUPT);
    down();
    md_free(v.disk);
}

/* ---- a host that writes to the files -------------------------------------------------------- */

static struct pl_tile all[TILES];
static uint8_t want[TILES][TILE_BYTES];
static unsigned want_n[TILES], tiles;

static void remember(void)
{
    uint64_t size = size_now();
    static const unsigned levels[] = {0, 1, 2, PL_TILE_ENTRIES};
    tiles = 0;
    for (unsigned l = 0; l < 4; l++)
        for (uint64_t i = 0; pl_tile_has(levels[l], i, size) && tiles < TILES; i++) {
            all[tiles] = (struct pl_tile){levels[l], i, pl_tile_has(levels[l], i, size)};
            want_n[tiles] = tile_of(want[tiles], &all[tiles]);
            CHECK(want_n[tiles++] > 0);
        }
}

/* Each tile as it was, or none at all; how many none. */
static unsigned refused(void)
{
    static uint8_t got[TILE_BYTES];
    unsigned none = 0;
    for (unsigned i = 0; i < tiles; i++) {
        unsigned n = tile_of(got, &all[i]);
        none += n == 0;
        CHECK(n == 0 || (n == want_n[i] && memcmp(got, want[i], n) == 0));
    }
    return none;
}

static void grown(void)
{
    birth(1);
    NEED(up());
    append(300);
    cut();
    CHECK_OK(snapshot());
    append(20);
    cut();
    remember();
}

TEST(what_the_host_writes_into_a_running_vaults_files_is_never_shown)
{
    unsigned seen = 0, flips = 0;
    for (unsigned l = 0; l < 2; l++) {
        char name[] = {'t', 'r', 'e', 'e', '.', (char)('0' + l), 0};
        size_t n = 1;
        for (size_t at = 0; at < n; at += l ? 32 : 32 * 41, flips++) {
            grown();
            uint8_t *p = md_file(v.disk, name, &n);
            NEED(CHECK(p != NULL));
            p[at] ^= 0x10;
            unsigned none = refused();
            seen += none > 0;
            down();
            NEED(CHECK(up())); /* and the files are made anew */
            CHECK(v.report.tree_made == (none > 0));
            cut();
            CHECK(refused() == 0 && holds());
            down();
            md_free(v.disk);
        }
    }
    printf("# %u of %u noticed\n", seen, flips);
    CHECK(flips > 8 && seen == flips);
}

/* Room for the log, for a while none for the tree: nobody is shown it; later all of it is there. */
static void full_for_a_while(bool snapshot_then)
{
    birth(1);
    NEED(up());
    append(200);
    cut();
    cache.full = true;
    for (int i = 0; i < 4; i++) {
        append(300);
        cut();
        CHECK(tile_of(want[0], &(struct pl_tile){0, (size_now() - 1) / PL_TILE_WIDTH, 1}) == 0);
    }
    if (snapshot_then)
        CHECK_ERR(snapshot(), STORE_BEHIND);
    cache.full = false;
    append(1);
    cut();
    CHECK(holds());
    remember(); /* each is there */
    CHECK(tiles > 10 && refused() == 0);
    CHECK_OK(snapshot());
    down();
    NEED(CHECK(up()));
    CHECK(!v.report.tree_made);
    cut();
    CHECK(refused() == 0 && holds());
    down();
    md_free(v.disk);
}

TEST(a_disk_that_was_full_for_a_while_leaves_no_gap)
{
    full_for_a_while(false);
    full_for_a_while(true);
}

/* Whoever asks for it gets nothing, and stops nothing: the tree goes on, on the disk too. */
TEST(a_damaged_tile_costs_no_other)
{
    size_t n;
    grown();
    uint8_t *p = md_file(v.disk, "tree.0", &n);
    NEED(CHECK(p != NULL));
    p[32 * 41] ^= 1;
    CHECK(refused() == 2); /* the tile, and the bundle that it is made of */
    append(600);
    cut();
    append(1);
    cut();
    CHECK(holds());
    unsigned none = 0;
    for (uint64_t i = 0; pl_tile_has(0, i, size_now()); i++) {
        struct pl_tile t = {0, i, pl_tile_has(0, i, size_now())};
        none += tile_of(want[0], &t) == 0;
    }
    CHECK(none == 1);
    down();
    NEED(CHECK(up()));
    CHECK(v.report.tree_made);
    cut();
    remember();
    CHECK(refused() == 0 && holds());
    down();
    md_free(v.disk);
}

/* Three segments and two snapshots: the first segment can go. */
static bool long_enough(struct pl_store_spare *out)
{
    birth(1);
    if (!up())
        return false;
    for (int i = 0; i < 2; i++) {
        append(1200);
        cut();
        if (!CHECK_OK(snapshot()))
            return false;
    }
    return CHECK(pl_store_spare(v.store, out, 1));
}

static uint8_t *damage(void)
{
    const struct pl_tile first = {0, 0, 256};
    size_t n;
    uint8_t *p = md_file(v.disk, "tree.0", &n);
    if (CHECK(p != NULL))
        p[32 * 41] ^= 1;
    CHECK(tile_of(want[0], &first) == 0);
    return p;
}

/* Nobody can make the files anew then: no fault may cost them. */
TEST(without_the_logs_beginning_its_tree_stays)
{
    struct pl_store_spare spare;
    NEED(long_enough(&spare));
    CHECK_OK(pl_store_put_away(v.store, &spare, 0, &(size_t){0}));
    cache.full = true;
    append(900);
    cut();
    CHECK_ERR(snapshot(), STORE_BEHIND);
    cache.full = false;
    down(); /* what the disk did not take is lost */
    NEED(CHECK(up()));
    CHECK(!v.report.tree_made);
    cut();
    CHECK(holds());
    uint8_t *p = damage();
    down();
    NEED(CHECK(up()));
    p[32 * 41] ^= 1;
    cut();
    CHECK(holds());
    down();
    md_free(v.disk);
}

TEST(while_the_tree_is_to_be_made_anew_the_log_stays)
{
    struct pl_store_spare spare, none;
    NEED(long_enough(&spare));
    damage();
    CHECK(!pl_store_spare(v.store, &none, 1));
    CHECK_ERR(pl_store_put_away(v.store, &spare, 0, &(size_t){0}), STORE_TREE);
    down();
    NEED(CHECK(up()));
    CHECK(v.report.tree_made);
    cut();
    CHECK(holds());
    down();
    md_free(v.disk);
}

/* ---- files that were made anew, and are not durable yet ---- */

static void put_away_all(void)
{
    struct pl_store_spare spare;
    for (bool more = true; more;)
        CHECK_OK(pl_store_link(v.store, c, &more, &(struct pl_store_place){.offset = 0}));
    while (pl_store_spare(v.store, &spare, 1))
        CHECK_OK(pl_store_put_away(v.store, &spare, 0, &(size_t){0}));
}

/* The power goes, and nothing is left that was not synced. */
static void must_start(void)
{
    down();
    md_restart(v.disk, true, MD_LOSE_ALL, 1);
    if (CHECK(up())) {
        cut();
        CHECK(holds());
        down();
    }
    md_free(v.disk);
}

static bool made_anew(void)
{
    struct pl_store_spare spare;
    if (!long_enough(&spare))
        return false;
    damage();
    down();
    return CHECK(up()) && CHECK(v.report.tree_made);
}

TEST(the_log_stays_until_a_snapshot_says_that_its_new_tree_is_durable)
{
    NEED(made_anew());
    append(10);
    cut();
    put_away_all();
    must_start();
}

/* The kernel says once that it lost what it was to write; then its cache looks well. */
static int lose(void *ctx, int fd)
{
    if (cache.fds >> fd & 1)
        md_plan(v.disk, (struct md_plan){.fault = MD_EIO, .from = 0, .calls = 1});
    int e = md_io(v.disk)->sync(ctx, fd);
    md_plan(v.disk, (struct md_plan){.fault = MD_NONE});
    return e;
}

TEST(a_sync_that_failed_is_not_forgotten_by_the_next_start)
{
    NEED(made_anew());
    append(10);
    cut();
    cache.io.sync = lose;
    CHECK_ERR(snapshot(), STORE_BEHIND);
    down();
    NEED(CHECK(up()));
    append(10);
    cut();
    CHECK_OK(snapshot());
    put_away_all();
    must_start();
}

static int syncs;

/* Between two syncs the log thread writes what was late. */
static int catch_up(void *ctx, int fd)
{
    if ((cache.fds >> fd & 1) && ++syncs == 2) {
        cache.full = false;
        append(1);
        pl_store_turn(v.store);
    }
    return md_io(v.disk)->sync(ctx, fd);
}

TEST(what_was_late_while_it_synced_is_not_in_the_snapshot)
{
    struct pl_store_spare spare;
    NEED(long_enough(&spare));
    put_away_all();
    cache.full = true;
    append(900);
    cut();
    syncs = 0;
    cache.io.sync = catch_up;
    CHECK_ERR(snapshot(), STORE_BEHIND);
    must_start();
}

enum change { DELETE, HALVE, SWAP, EMPTY, CHANGES };

static void alter(const char *name, enum change how)
{
    size_t n, m;
    uint8_t *p = md_file(v.disk, name, &n), *q = md_file(v.disk, "tree.0", &m);
    if (how == DELETE)
        md_resize(v.disk, name, 0);
    else if (how == HALVE)
        md_resize(v.disk, name, n / 2);
    else if (how == SWAP)
        memmove(p, q + 64, n < m - 64 ? n : m - 64);
    else
        memset(p, 0, n);
}

TEST(damaged_between_two_starts)
{
    for (unsigned l = 0; l < 2; l++)
        for (int how = DELETE; how < CHANGES; how++) {
            char name[] = {'t', 'r', 'e', 'e', '.', (char)('0' + l), 0};
            grown();
            down();
            alter(name, (enum change)how);
            NEED(CHECK(up()));
            cut();
            if (!CHECK(refused() == 0 && holds()))
                printf("# %s, change %d\n", name, how);
            CHECK(v.report.tree_made || how == HALVE); /* perhaps behind the snapshot */
            down(), md_free(v.disk);
        }
}

static void put_file(struct md_disk *d, const char *name, const uint8_t *p, size_t n)
{
    md_resize(d, name, n);
    memcpy(md_file(d, name, &n), p, n);
}

static const char *a_snapshot(struct md_disk *d, bool newest)
{
    const char *best = NULL, *n;
    for (unsigned i = 0; (n = md_name(d, i)); i++)
        if (strncmp(n, "snapshot.", 9) == 0 && (!best || (strcmp(n, best) > 0) == newest))
            best = n;
    return best;
}

/* A host puts back an older log, with the newer tree and its snapshot in place of an older one. */
TEST(an_older_log_does_not_grow_from_a_newer_tree)
{
    size_t n;
    char name[64];
    birth(1);
    NEED(up());
    append(200), cut(), CHECK_OK(snapshot());
    append(20), cut(), CHECK_OK(snapshot());
    append(5), cut();
    struct md_disk *old = md_copy(v.disk), *now = v.disk;
    append(700), cut(), CHECK_OK(snapshot());
    down();
    snprintf(name, sizeof(name), "%s", a_snapshot(old, false));
    uint8_t *p = md_file(now, a_snapshot(now, true), &n);
    put_file(old, name, p, n);
    for (int l = 0; l < 3; l++) {
        snprintf(name, sizeof(name), "tree.%d", l);
        if ((p = md_file(now, name, &n)))
            put_file(old, name, p, n);
    }
    const unsigned long at = strtoul(a_snapshot(old, true) + 9, NULL, 16);
    p = md_file(old, "tree.0", &n);
    p[(at - 1) * 32] ^= 1; /* the tree of its own newest snapshot is not found */
    v.disk = old;
    CHECK(up() && v.report.tree_made); /* it is an older log still, as witnesses see */
    down();
    md_free(now), md_free(old);
}

/* It is opened and never started, when its keys go over to another vault. Reserved blank leaves end
 * in this range. */
TEST(a_copy_proves_that_its_log_grew)
{
    for (unsigned idle = 118; idle < 134; idle++) {
        struct pl_head h;
        struct pl_proof proof;
        birth(1);
        NEED(up());
        append(10), cut();
        const struct pl_head named = v.shown[0];
        for (unsigned i = 0; i < idle; i++)
            cut();
        append(3), pl_store_turn(v.store);
        down();
        NEED(up());
        CHECK_OK(pl_store_grown(v.store, c, &h, &proof, named.size));
        CHECK_OK(pl_check_growth(c, &proof, &named, &h));
        down(), md_free(v.disk);
    }
}

TEST_MAIN()
