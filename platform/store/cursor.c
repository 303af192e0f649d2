/* Reads the frames of a segment or a pack in order, through a window of about a megabyte. */
#include "platform/store/internal.h"

#include <errno.h>
#include <stdio.h>

enum {
    FIRST_STEP_BYTES = 2 * PL_LOG_BLOCK_BYTES,
    STEP_BYTES = 256 << 10,
    WINDOW_BYTES = PL_FRAME_BYTES_MAX + STEP_BYTES,
};

static pl_err read_table(struct cursor *k)
{
    uint64_t bytes = PL_PACK_TABLE_BYTES;
    PL_REQUIRE(k->size >= PL_PACK_TABLE_BYTES, STORE_SEGMENT);
    uint8_t table[PL_PACK_TABLE_BYTES];
    PL_TRY(pl_read_all(k->source.dir, k->fd, table, sizeof(table), 0));
    PL_TRY(pl_pack_open(k->source.c, &k->pack, table, k->source.root, k->source.vault_id));
    PL_REQUIRE(k->pack.epoch == k->file.first &&
                   k->pack.sections - 1 == k->file.last - k->file.first,
               FRAME_ORDER);
    for (size_t i = 0; i < k->pack.sections; i++)
        bytes += k->pack.section[i].bytes;
    PL_REQUIRE(bytes == k->size, STORE_SEGMENT);
    return PL_OK;
}

pl_err pl_cursor_open(struct cursor *k, const struct source *source, const struct log_file *file,
                      const char *name)
{
    const struct pl_io *io = source->dir->io;
    struct pl_store_place *place = source->place;
    *k = (struct cursor){.source = *source, .file = *file, .fd = -1};
    *place = (struct pl_store_place){.epoch = file->first};
    if (name)
        snprintf(place->file, sizeof(place->file), "%s", name);
    else
        pl_log_name(place->file, file);
    k->fd = io->open(io->ctx, source->dir->fd, place->file, PL_IO_READ);
    PL_REQUIRE(k->fd != -ENOENT, STORE_SEGMENT);
    const int64_t size = k->fd < 0 ? k->fd : io->size(io->ctx, k->fd);
    if (size < 0) {
        place->os_error = (int)-size;
        return pl_io_failed(NULL, place->file, size);
    }
    k->size = (uint64_t)size;
    if (file->packed)
        return read_table(k);
    PL_REQUIRE(k->size % PL_LOG_BLOCK_BYTES == 0 && k->size <= SEGMENT_BYTES_MAX, STORE_SEGMENT);
    return PL_OK;
}

void pl_cursor_close(struct cursor *k)
{
    const struct pl_io *io = k->source.dir->io;
    if (k->fd >= 0)
        io->close(io->ctx, k->fd);
    pl_unmap_pages(k->window, WINDOW_BYTES, k->touched);
    pl_wipe(k->source.keys, sizeof(*k->source.keys));
    k->fd = -1;
    k->window = NULL;
}

/* Appends the next piece of the epoch to the window: of a section, one chunk, decrypted. The pieces
 * of a segment start small, since a reader of one page needs only a few frames. */
static pl_err load(struct cursor *k)
{
    k->step = k->step ? 2 * k->step : FIRST_STEP_BYTES;
    k->step = k->step < STEP_BYTES ? k->step : STEP_BYTES;
    const uint64_t step = k->section ? PL_PACK_CHUNK_BYTES : k->step;
    const size_t n = (size_t)(k->length - k->loaded < step ? k->length - k->loaded : step);
    uint8_t *to = k->window + k->filled;
    k->touched = k->filled + n > k->touched ? k->filled + n : k->touched;
    if (k->section)
        k->source.place->offset = k->base + k->loaded;
    PL_TRY(pl_read_all(k->source.dir, k->fd, to, n, k->base + k->loaded));
    if (k->section)
        PL_TRY(pl_chunk_open(k->source.c, to, n, k->source.keys->section,
                             k->loaded / PL_PACK_CHUNK_BYTES));
    k->loaded += n;
    k->filled += k->section ? n - PL_GCM_TAG_BYTES : n;
    return PL_OK;
}

static struct pl_span unread(const struct cursor *k)
{
    return pl_span(k->window + k->taken, k->filled - k->taken);
}

/* Makes n bytes unread, or as many as the epoch has left. */
static pl_err fill(struct cursor *k, size_t n)
{
    PL_ASSERT(n <= PL_FRAME_BYTES_MAX);
    if (unread(k).n >= n)
        return PL_OK;
    memmove(k->window, unread(k).p, unread(k).n);
    k->filled -= k->taken;
    k->taken = 0;
    while (k->filled < n && k->loaded < k->length)
        PL_TRY(load(k));
    return PL_OK;
}

pl_err pl_cursor_seek(struct cursor *k, uint64_t at)
{
    const size_t inside = k->section ? at % PL_PACK_CHUNK_PLAIN : 0;
    k->loaded = k->section ? at / PL_PACK_CHUNK_PLAIN * PL_PACK_CHUNK_BYTES : at;
    k->taken = k->filled = 0;
    k->at = at;
    PL_REQUIRE(k->loaded <= k->length, STORE_SEGMENT);
    PL_TRY(fill(k, inside));
    PL_REQUIRE(k->filled >= inside, STORE_SEGMENT);
    k->taken = inside;
    return PL_OK;
}

static pl_err begin_keys(struct cursor *k, uint64_t number, const uint8_t *salt,
                         const uint8_t *before, uint64_t index)
{
    struct pl_log_end end = {.index = index};
    const struct pl_epoch_start start = {pl_root_secret(k->source.root, number), k->source.vault_id,
                                         salt, &end, number};
    memcpy(end.tag, before, sizeof(end.tag));
    return pl_epoch_begin(k->source.c, &k->source.keys->epoch, &start);
}

static pl_err begin_section(struct cursor *k, uint64_t number)
{
    const size_t i = (size_t)(number - k->pack.epoch);
    const struct pl_section *s = k->section = &k->pack.section[i];
    k->base = PL_PACK_TABLE_BYTES;
    for (size_t before = 0; before < i; before++)
        k->base += k->pack.section[before].bytes;
    k->length = s->bytes;
    PL_TRY(pl_section_key(k->source.c, k->source.keys->section, &k->pack, i, k->source.root));
    PL_TRY(begin_keys(k, number, s->salt, s->before, s->first));
    return pl_cursor_seek(k, 0);
}

static pl_err begin_segment(struct cursor *k)
{
    struct pl_frame_header h;
    k->length = k->size;
    PL_TRY(pl_cursor_seek(k, 0));
    PL_TRY(fill(k, PL_LOG_BLOCK_BYTES));
    PL_TRY(pl_frame_header(k->source.c, &h, unread(k)));
    return begin_keys(k, k->file.first, h.salt, h.before, PL_INDEX_ANY);
}

pl_err pl_cursor_begin(struct cursor *k, uint64_t epoch)
{
    PL_ASSERT(epoch >= k->file.first && epoch <= k->file.last);
    k->source.place->epoch = epoch;
    k->source.place->sequence = 0;
    if (!k->window)
        k->window = pl_map_pages(WINDOW_BYTES);
    PL_REQUIRE(k->window, NO_MEMORY);
    return k->file.packed ? begin_section(k, epoch) : begin_segment(k);
}

static pl_err next_packed(struct cursor *k, struct pl_frame_reader *out, size_t *out_n)
{
    PL_TRY(fill(k, PL_PACKED_HEAD_MAX));
    PL_TRY(pl_packed_length(out_n, unread(k)));
    PL_TRY(fill(k, *out_n));
    return pl_packed_read(out, &k->source.keys->epoch, k->section, unread(k));
}

static pl_err next_sealed(struct cursor *k, struct pl_frame_reader *out, size_t *out_n)
{
    struct pl_frame_header h;
    k->source.place->offset = k->at;
    PL_TRY(fill(k, PL_LOG_BLOCK_BYTES));
    PL_TRY(pl_frame_header(k->source.c, &h, unread(k)));
    PL_TRY(fill(k, h.length));
    PL_REQUIRE(unread(k).n >= h.length, FRAME_HEADER);
    *out_n = h.length;
    return pl_frame_open(k->source.c, &k->source.keys->epoch, out, k->window + k->taken, h.length);
}

pl_err pl_cursor_next(struct cursor *k, struct pl_frame_reader *out)
{
    size_t n = 0;
    k->source.place->sequence = k->source.keys->epoch.sequence;
    PL_TRY(k->section ? next_packed(k, out, &n) : next_sealed(k, out, &n));
    k->taken += n;
    k->at += n;
    return PL_OK;
}

bool pl_cursor_done(const struct cursor *k, const struct span *span)
{
    const struct pl_epoch *e = &k->source.keys->epoch;
    if (k->section)
        return e->sequence == k->section->frames;
    return e->sequence > 0 && pl_span_eq(PL_ARR(e->tag), PL_ARR(span->tag));
}

pl_err pl_cursor_padding(struct cursor *k)
{
    do {
        PL_REQUIRE(pl_span_zero(unread(k)), FRAME_HEADER);
        k->at += unread(k).n;
        k->taken = k->filled;
        k->source.place->offset = k->base + k->loaded;
        PL_TRY(fill(k, 1));
    } while (unread(k).n > 0);
    return PL_OK;
}

pl_err pl_cursor_enter(struct cursor *k, const struct span *span, uint64_t epoch)
{
    /* A copy of this vault that ran beside it has valid epochs with the same numbers. */
    if (k->file.packed)
        PL_REQUIRE(pl_span_eq(PL_ARR(k->pack.section[k->pack.sections - 1].tag), PL_ARR(span->tag)),
                   FRAME_CHAIN);
    PL_TRY(pl_cursor_begin(k, epoch));
    PL_REQUIRE(k->file.packed || pl_span_eq(PL_ARR(k->source.keys->epoch.salt), PL_ARR(span->salt)),
               FRAME_ORDER);
    return PL_OK;
}
