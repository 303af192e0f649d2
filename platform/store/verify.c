/* Verifies the files that a start did not read, newest first, and scrubs closed files. */
#include "platform/store/internal.h"

/* Reads a segment up to the frame that span->tag names. */
static pl_err link_segment(struct cursor *k, struct span *span)
{
    struct pl_frame_reader frame;
    PL_TRY(pl_cursor_begin(k, span->epoch));
    const struct pl_epoch *epoch = &k->source.keys->epoch;
    pl_span_begin(span, epoch, 0);
    PL_TRY(pl_cursor_next(k, &frame));
    span->first = frame.index;
    while (!pl_cursor_done(k, span))
        PL_TRY(pl_cursor_next(k, &frame));
    span->end = epoch->index;
    return PL_OK;
}

/* A file belongs to this log if it ends with the tag that the next one begins from. */
static pl_err link_file(struct cursor *k, struct span *span, const struct span *next)
{
    memcpy(span->tag, next->before, sizeof(span->tag));
    if (span->file.packed)
        pl_span_of_pack(span, &k->pack);
    else
        PL_TRY(link_segment(k, span));
    PL_REQUIRE(pl_span_eq(PL_ARR(span->tag), PL_ARR(next->before)), FRAME_CHAIN);
    return PL_OK;
}

pl_err pl_link_older(struct pl_store *s, const struct source *source, uint64_t *out_bytes)
{
    struct cursor k;
    const size_t at = s->spans.unverified - 1;
    struct span span = pl_store_span(s, at);
    const struct span next = pl_store_span(s, at + 1);
    pl_err e = pl_cursor_open(&k, source, &span.file, NULL);
    if (e == PL_OK)
        e = link_file(&k, &span, &next);
    pl_cursor_close(&k);
    PL_TRY(e);
    *out_bytes = span.file.packed ? PL_PACK_TABLE_BYTES : k.loaded;
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    s->spans.v[at] = span;
    s->spans.unverified = at;
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    s->pack_from = 0;
    return PL_OK;
}

pl_err pl_store_link(struct pl_store *s, struct pl_crypto *c, bool *out_more,
                     struct pl_store_place *out_place)
{
    const struct source source = pl_store_source(s, c, out_place);
    uint64_t bytes;
    PL_ASSERT(pthread_mutex_lock(&s->reading) == 0);
    const pl_err e = s->spans.unverified ? pl_link_older(s, &source, &bytes) : PL_OK;
    *out_more = e == PL_OK && s->spans.unverified > 0;
    PL_ASSERT(pthread_mutex_unlock(&s->reading) == 0);
    return e;
}

static pl_err verify_epochs(struct cursor *k, const struct span *span)
{
    struct pl_frame_reader frame;
    for (uint64_t epoch = span->epoch; epoch <= span->file.last; epoch++) {
        PL_TRY(pl_cursor_enter(k, span, epoch));
        while (!pl_cursor_done(k, span))
            PL_TRY(pl_cursor_next(k, &frame));
        PL_TRY(pl_cursor_padding(k));
    }
    return PL_OK;
}

pl_err pl_verify_file(const struct source *source, const struct span *span, const char *name,
                      uint64_t *out_bytes)
{
    struct cursor k;
    pl_err e = pl_cursor_open(&k, source, &span->file, name);
    if (e == PL_OK)
        e = verify_epochs(&k, span);
    *out_bytes = k.size;
    pl_cursor_close(&k);
    return e;
}

struct covering {
    struct pl_store_dir *dir;
    const struct span *pack;
};

static void remove_if_covered(void *to, const char *name)
{
    const struct covering *by = to;
    const struct log_file *pack = &by->pack->file;
    struct log_file f;
    if (!pl_log_file(&f, name) || f.first < by->pack->epoch || f.last > pack->last)
        return;
    if (f.first != pack->first || f.last != pack->last || !f.packed)
        by->dir->io->unlink(by->dir->io->ctx, by->dir->fd, name);
}

/* Removes what an interrupted packing left beside a pack that has just been verified. The pack may
 * have been copied here, so it is made durable first. A file that stays costs only space. */
static void remove_copies(struct pl_store *s, size_t at, const struct span *pack)
{
    const struct pl_io *io = s->dir->io;
    struct covering by = {s->dir, pack};
    char name[NAME_BYTES];
    pl_log_name(name, &pack->file);
    const int fd = io->open(io->ctx, s->dir->fd, name, PL_IO_READ);
    if (fd < 0)
        return;
    const int synced = io->sync(io->ctx, fd);
    io->close(io->ctx, fd);
    if (synced < 0 || pl_sync_names(s->dir) != PL_OK)
        return;
    io->list(io->ctx, s->dir->fd, remove_if_covered, &by);
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    s->spans.v[at].has_copies = false;
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
}

static pl_err scrub(struct pl_store *s, const struct source *source, struct pl_store_scrub *state)
{
    size_t at;
    struct span span;
    const bool found = pl_store_closed_span(s, state->epoch, &at, &span);
    *state = (struct pl_store_scrub){.epoch = found ? span.file.last + 1 : 0};
    if (!found)
        return PL_OK;
    PL_TRY(pl_verify_file(source, &span, NULL, &state->bytes));
    if (span.file.packed && span.has_copies)
        remove_copies(s, at, &span);
    if (!span.file.packed && span.epoch < s->pack_from) /* it was skipped, and is good again */
        s->pack_from = span.epoch;
    return PL_OK;
}

pl_err pl_store_scrub(struct pl_store *s, struct pl_crypto *c, struct pl_store_scrub *state,
                      struct pl_store_place *out_place)
{
    const struct source source = pl_store_source(s, c, out_place);
    PL_ASSERT(pthread_mutex_lock(&s->reading) == 0);
    const pl_err e = scrub(s, &source, state);
    PL_ASSERT(pthread_mutex_unlock(&s->reading) == 0);
    return e;
}
