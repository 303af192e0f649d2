/* The log's Merkle tree: grown by the log thread, read by others through files that nobody has to
 * believe. internal.h says what stands in them. */
#include "platform/store/internal.h"

#include <errno.h>

/* So much is kept that the disk does not take: about what the log still takes then. */
enum { HASH = PL_SHA256_BYTES, LATE_BYTES = 4 << 20 };

void pl_tree_init(struct tree *t, struct pl_store_dir *dir, const struct pl_blanks *blanks)
{
    t->dir = dir;
    t->blanks = blanks;
    t->late = pl_wr_heap(LATE_BYTES);
    for (unsigned l = 0; l < PL_TILE_LEVELS; l++)
        atomic_init(&t->fd[l], -1);
}

static void close_files(struct tree *t)
{
    for (unsigned l = 0; l < PL_TILE_LEVELS; l++) {
        if (t->fd[l] >= 0)
            t->dir->io->close(t->dir->io->ctx, t->fd[l]);
        t->fd[l] = -1;
    }
}

void pl_tree_close(struct tree *t)
{
    if (!t->dir)
        return;
    close_files(t);
    pl_wr_free(&t->late);
    pl_wipe(t->blank, sizeof(t->blank));
}

/* ---- files ---------------------------------------------------------------------------------- */

static bool is_open(struct tree *t, unsigned level)
{
    const struct pl_io *io = t->dir->io;
    char name[NAME_BYTES];
    if (t->fd[level] >= 0)
        return true;
    pl_tree_name(name, level);
    t->fd[level] = io->open(io->ctx, t->dir->fd, name, PL_IO_KEEP);
    return t->fd[level] >= 0;
}

/* The next start finds no files, and makes them anew. Until then the open ones serve, and grow. */
static void disown(struct tree *t)
{
    const struct pl_io *io = t->dir->io;
    char name[NAME_BYTES];
    for (unsigned l = 0; l < PL_TILE_LEVELS; l++) {
        pl_tree_name(name, l);
        io->unlink(io->ctx, t->dir->fd, name); /* most are not there */
    }
}

static bool write_row(struct tree *t, unsigned level, uint64_t first, struct pl_span row)
{
    const struct pl_io *io = t->dir->io;
    return is_open(t, level) &&
           io->pwrite(io->ctx, t->fd[level], row.p, row.n, first * HASH) == (ssize_t)row.n;
}

static void put(struct tree *t, unsigned level, const struct pl_hash *hash, size_t n,
                uint64_t first)
{
    struct pl_span row = pl_span(hash, n * HASH);
    if (write_row(t, level, first, row))
        return;
    atomic_fetch_or(&t->behind, 1);
    pl_wr_u8(&t->late, (uint8_t)level);
    pl_wr_be64(&t->late, first);
    pl_wr_vec(&t->late, row);
}

/* All of it once more, until all succeeds; what was too much stays missing until the next start. */
static void catch_up(struct tree *t)
{
    struct pl_rd r = pl_rd(pl_wr_span(&t->late));
    if (!(t->behind & 1) || t->late.bad)
        return;
    while (pl_rd_left(&r) > 0) {
        unsigned level = pl_rd_u8(&r);
        uint64_t first = pl_rd_be64(&r);
        if (!write_row(t, level, first, pl_rd_vec(&r, sizeof(t->last))))
            return;
    }
    pl_wr_free(&t->late);
    atomic_fetch_add(&t->behind, 1);
}

void pl_tree_flush(struct tree *t)
{
    catch_up(t);
    size_t from = t->written % PL_TILE_WIDTH, n = (size_t)(t->f.size - t->written);
    if (!pl_span_zero(pl_span(t->last + from, n * HASH)))
        put(t, 0, t->last + from, n, t->written);
    t->written = t->f.size;
}

bool pl_tree_sync(struct tree *t)
{
    const struct pl_io *io = t->dir->io;
    const bool behind = t->behind & 1;
    for (unsigned l = 0; l < PL_TILE_LEVELS; l++)
        if (t->fd[l] >= 0 && io->sync(io->ctx, t->fd[l]) < 0)
            atomic_store(&t->lost, true); /* the next sync would say nothing of it */
    return !behind && !t->lost;
}

/* ---- growing -------------------------------------------------------------------------------- */

static pl_err blank(struct tree *t, struct pl_crypto *c, struct pl_span *out)
{
    uint64_t tile = t->f.size / PL_TILE_WIDTH;
    if (t->blank_of != tile + 1)
        PL_TRY(pl_blanks_make(c, t->blank, t->blanks, tile));
    t->blank_of = tile + 1;
    *out = PL_ARR(t->blank[t->f.size % PL_TILE_WIDTH].v);
    return PL_OK;
}

/* commitment: zeros for a blank leaf. */
static pl_err grow(struct tree *t, struct pl_crypto *c, const struct pl_hash *commitment)
{
    struct pl_tile_hashes made;
    struct pl_span data = PL_ARR(commitment->v);
    struct pl_hash leaf;
    size_t at = t->f.size % PL_TILE_WIDTH;
    if (pl_span_zero(data))
        PL_TRY(blank(t, c, &data));
    PL_TRY(pl_leaf_hash(c, &leaf, data));
    PL_TRY(pl_frontier_add(c, &t->f, &made, &leaf));
    t->last[at] = *commitment;
    for (unsigned l = 1; l < made.levels; l++)
        put(t, l, &made.made[l], 1, (t->f.size >> l * PL_TILE_HEIGHT) - 1);
    if (at == PL_TILE_WIDTH - 1)
        pl_tree_flush(t);
    return PL_OK;
}

pl_err pl_tree_fill(struct tree *t, struct pl_crypto *c, uint64_t size)
{
    static const struct pl_hash zeros;
    while (t->f.size < size)
        PL_TRY(grow(t, c, &zeros));
    return PL_OK;
}

pl_err pl_tree_add(struct tree *t, struct pl_crypto *c, const struct pl_epoch *e,
                   const struct pl_entry *entry)
{
    uint8_t salt[PL_SHA256_BYTES];
    struct pl_hash commitment;
    if (entry->index < t->f.size)
        return PL_OK;
    PL_TRY(pl_tree_fill(t, c, entry->index));
    PL_TRY(pl_entry_salt(c, salt, e, entry->index));
    PL_TRY(pl_entry_commitment(c, commitment.v, salt, entry));
    return grow(t, c, &commitment);
}

/* ---- reading -------------------------------------------------------------------------------- */

/* What a file has, zeros behind its end. */
static pl_err read_file(const struct tree *t, struct pl_hash *out, size_t n, unsigned level,
                        uint64_t first)
{
    const struct pl_io *io = t->dir->io;
    uint8_t *p = (uint8_t *)out;
    size_t done = 0;
    ssize_t r = 1;
    PL_REQUIRE(t->fd[level] >= 0, STORE_TREE);
    for (size_t i = 0; i < n; i++)
        out[i] = (struct pl_hash){{0}};
    for (; r > 0 && done < n * HASH; done += (size_t)r) {
        r = io->pread(io->ctx, t->fd[level], p + done, n * HASH - done, first * HASH + done);
        PL_REQUIRE(r >= 0, STORE_TREE);
    }
    return PL_OK;
}

/* Of one tile. */
static pl_err read_commitments(const struct tree *t, struct pl_crypto *c, struct pl_hash *out,
                               size_t n, uint64_t first)
{
    struct pl_hash blank[PL_TILE_WIDTH];
    bool made = false;
    PL_TRY(read_file(t, out, n, 0, first));
    for (size_t i = 0; i < n; i++) {
        if (!pl_span_zero(PL_ARR(out[i].v)))
            continue;
        if (!made)
            PL_TRY(pl_blanks_make(c, blank, t->blanks, first / PL_TILE_WIDTH));
        made = true;
        out[i] = blank[first % PL_TILE_WIDTH + i];
    }
    return PL_OK;
}

struct reader {
    const struct tree *t;
    struct pl_crypto *c;
};

static pl_err read_row(void *ctx, struct pl_hash *out, size_t n, unsigned level, uint64_t first)
{
    const struct reader *r = ctx;
    if (level > 0)
        return read_file(r->t, out, n, level, first);
    PL_TRY(read_commitments(r->t, r->c, out, n, first));
    for (size_t i = 0; i < n; i++)
        PL_TRY(pl_leaf_hash(r->c, &out[i], PL_ARR(out[i].v)));
    return PL_OK;
}

/* ---- going on after a start ----------------------------------------------------------------- */

/* The files' frontier at head->size, and its root. */
static bool read_frontier(struct tree *t, struct pl_crypto *c, struct pl_head *head, unsigned files)
{
    struct reader r = {t, c};
    const struct pl_tiles tiles = {read_row, &r};
    for (unsigned l = 0; head->size >> l * PL_TILE_HEIGHT; l++)
        if (!(files >> l & 1) || !is_open(t, l))
            return false;
    return head->size > 0 && pl_tree_frontier(c, &t->f, &tiles, head->size) == PL_OK &&
           pl_frontier_root(c, &head->root, &t->f) == PL_OK;
}

/* The files' frontier, if it is the head's. */
static bool resume(struct tree *t, struct pl_crypto *c, const struct pl_head *from, unsigned files)
{
    struct pl_head found = {.size = from->size};
    size_t part = from->size % PL_TILE_WIDTH;
    return read_frontier(t, c, &found, files) && pl_hash_eq(&found.root, &from->root) &&
           read_file(t, t->last, part, 0, from->size - part) == PL_OK;
}

bool pl_tree_resume(struct tree *t, struct pl_crypto *c, const struct pl_head *from, unsigned files)
{
    const struct pl_io *io = t->dir->io;
    bool good = resume(t, c, from, files);
    for (unsigned l = 0; l < PL_TILE_LEVELS && good; l++) /* what is behind is made again */
        good = !(files >> l & 1) ||
               (is_open(t, l) &&
                io->truncate(io->ctx, t->fd[l], (t->f.size >> l * PL_TILE_HEIGHT) * HASH) >= 0);
    t->written = t->f.size;
    return good;
}

bool pl_tree_resume_at(struct tree *t, struct pl_crypto *c, uint64_t size, unsigned files)
{
    struct pl_head claimed = {.size = size};
    return read_frontier(t, c, &claimed, files) && pl_tree_resume(t, c, &claimed, files);
}

void pl_tree_anew(struct tree *t)
{
    close_files(t);
    disown(t);
    t->f = (struct pl_frontier){.size = 0};
    t->written = 0;
}

/* ---- for others ----------------------------------------------------------------------------- */

pl_err pl_store_view(struct pl_store *s, struct pl_store_view *out, struct pl_crypto *c)
{
    *out = (struct pl_store_view){.store = s, .crypto = c, .behind = s->tree.behind};
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    out->f = s->shown;
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    PL_REQUIRE(out->f.size > 0, LOG_HEAD);
    out->head.size = out->f.size;
    return pl_frontier_root(c, &out->head.root, &out->f);
}

pl_err pl_store_view_opened(struct pl_store *s, struct pl_store_view *out, struct pl_crypto *c)
{
    *out = (struct pl_store_view){
        .store = s, .crypto = c, .f = s->tree.f, .head.size = s->tree.f.size};
    return pl_frontier_root(c, &out->head.root, &out->f);
}

pl_err pl_store_grown(struct pl_store *s, struct pl_crypto *c, struct pl_head *out,
                      struct pl_proof *out_grown, uint64_t from)
{
    struct reader r = {&s->tree, c};
    const struct pl_tiles tiles = {read_row, &r};
    out->size = s->end_tree.size;
    out_grown->n = 0;
    PL_TRY(pl_frontier_root(c, &out->root, &s->end_tree));
    return from <= out->size ? pl_prove_growth(c, out_grown, &tiles, from, out->size) : PL_OK;
}

static pl_err view_row(void *ctx, struct pl_hash *out, size_t n, unsigned level, uint64_t first)
{
    const struct pl_store_view *v = ctx;
    struct reader r = {&v->store->tree, v->crypto};
    return read_row(&r, out, n, level, first);
}

struct pl_tiles pl_store_tiles(struct pl_store_view *v) { return (struct pl_tiles){view_row, v}; }

void pl_tree_spoil(struct pl_store *s)
{
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    if (s->beginning != BEGINNING_GONE) {
        s->beginning = BEGINNING_KEPT;
        disown(&s->tree);
    }
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
}

pl_err pl_store_tiles_wrong(struct pl_store_view *v)
{
    /* What the disk did not take is no lie of its. */
    PL_REQUIRE(v->store->tree.behind == v->behind && !(v->behind & 1), STORE_BEHIND);
    pl_tree_spoil(v->store);
    return PL_FAIL(STORE_TREE);
}

/* The whole tile, as far as the tree has it, checked; entries: what its leaves commit to. */
static pl_err read_tile(struct pl_store_view *v, struct pl_hash *row, const struct pl_tile *tile)
{
    struct pl_hash leaves[PL_TILE_WIDTH];
    struct pl_tile at = *tile;
    const struct pl_tiles tiles = pl_store_tiles(v);
    const struct tree *t = &v->store->tree;
    unsigned n = pl_tile_has(tile->level, tile->index, v->f.size);
    if (tile->level < PL_TILE_ENTRIES) {
        PL_TRY(tiles.read(tiles.ctx, row, n, tile->level, tile->index * PL_TILE_WIDTH));
        return pl_check_tile(v->crypto, &v->f, &tiles, tile, row);
    }
    at.level = 0;
    PL_TRY(read_commitments(t, v->crypto, row, n, tile->index * PL_TILE_WIDTH));
    for (unsigned i = 0; i < n; i++)
        PL_TRY(pl_leaf_hash(v->crypto, &leaves[i], PL_ARR(row[i].v)));
    return pl_check_tile(v->crypto, &v->f, &tiles, &at, leaves);
}

pl_err pl_store_tile(struct pl_store_view *v, struct pl_wr *out, const struct pl_tile *tile)
{
    struct pl_hash row[PL_TILE_WIDTH];
    PL_REQUIRE(tile->width > 0 && tile->width <= pl_tile_has(tile->level, tile->index, v->f.size),
               TREE_TILE);
    pl_err e = read_tile(v, row, tile);
    if (pl_err_code(e) == PL_E_TREE_PROOF)
        return pl_store_tiles_wrong(v);
    PL_TRY(e);
    for (unsigned i = 0; i < tile->width; i++) {
        if (tile->level == PL_TILE_ENTRIES)
            pl_wr_be16(out, sizeof(row[i].v));
        pl_wr_bytes(out, PL_ARR(row[i].v));
    }
    return pl_wr_end(out);
}
