/* Packs a closed segment. No file of the log is modified: the new pack is written beside them, read
 * back, synced and renamed, and only then are the files that it replaces removed. */
#include "platform/store/internal.h"

enum { SYNC_CHUNKS = 16 }; /* a megabyte: the log's next write waits for what the disk has not */

struct packing {
    struct pl_store *s;
    struct source source;
    size_t at;            /* of the segment among the spans */
    struct span segment;  /* is packed */
    bool extends;         /* behind the sections of */
    struct span previous; /* this pack */
    struct span result;   /* and both become this one */
    struct pl_pack table; /* of the result */
    struct cursor in;
    int fd;
    uint64_t offset, writes;
    uint8_t *chunk;  /* PL_PACK_CHUNK_BYTES */
    size_t filled;   /* of it */
    uint64_t chunks; /* of the new section that are written */
};

static pl_err failed(struct packing *p, int64_t r)
{
    *p->source.place = (struct pl_store_place){.offset = p->offset, .epoch = p->segment.epoch};
    return pl_io_failed(p->source.place, PACK_NEW, r);
}

/* Writes n bytes of p->chunk. */
static pl_err put(struct packing *p, size_t n)
{
    const struct pl_io *io = p->s->dir->io;
    for (size_t done = 0; done < n;) {
        const ssize_t r = io->pwrite(io->ctx, p->fd, p->chunk + done, n - done, p->offset);
        if (r <= 0)
            return failed(p, r);
        done += (size_t)r;
        p->offset += (uint64_t)r;
    }
    const int r = ++p->writes % SYNC_CHUNKS ? 0 : io->sync(io->ctx, p->fd);
    return r < 0 ? failed(p, r) : PL_OK;
}

static pl_err put_chunk(struct packing *p, size_t sealed_bytes)
{
    memset(p->chunk + p->filled, 0, sealed_bytes - p->filled);
    PL_TRY(pl_chunk_seal(p->source.c, p->chunk, sealed_bytes, p->s->secrets->packing, p->chunks));
    p->chunks++;
    p->filled = 0;
    return put(p, sealed_bytes);
}

static pl_err put_stream(struct packing *p, struct pl_span bytes)
{
    while (bytes.n > 0) {
        const size_t room = PL_PACK_CHUNK_PLAIN - p->filled, n = bytes.n < room ? bytes.n : room;
        memcpy(p->chunk + p->filled, bytes.p, n);
        p->filled += n;
        bytes = pl_span_sub(bytes, n, bytes.n - n);
        if (p->filled == PL_PACK_CHUNK_PLAIN)
            PL_TRY(put_chunk(p, PL_PACK_CHUNK_BYTES));
    }
    return PL_OK;
}

static pl_err put_padding(struct packing *p, struct pl_section *section)
{
    section->bytes = pl_section_bytes(p->chunks * PL_PACK_CHUNK_PLAIN + p->filled);
    while (p->chunks * PL_PACK_CHUNK_BYTES < section->bytes) {
        const uint64_t left = section->bytes - p->chunks * PL_PACK_CHUNK_BYTES;
        PL_TRY(put_chunk(p, left < PL_PACK_CHUNK_BYTES ? (size_t)left : PL_PACK_CHUNK_BYTES));
    }
    return PL_OK;
}

static pl_err put_frames(struct packing *p, struct pl_section *section)
{
    const struct pl_epoch *epoch = &p->source.keys->epoch;
    PL_TRY(pl_cursor_enter(&p->in, &p->segment, p->segment.epoch));
    for (uint64_t end = section->first; !pl_cursor_done(&p->in, &p->segment); end = epoch->index) {
        uint8_t mem[PL_PACKED_HEAD_MAX];
        struct pl_wr head = pl_wr_fixed(mem, sizeof(mem));
        struct pl_frame_reader frame;
        PL_TRY(pl_cursor_next(&p->in, &frame));
        const struct pl_span entries = pl_packed_write(&head, &frame, end, epoch->tag);
        PL_TRY(put_stream(p, pl_wr_span(&head)));
        PL_TRY(put_stream(p, entries));
        section->frames++;
    }
    return put_padding(p, section);
}

static pl_err put_section(struct packing *p)
{
    const size_t i = (size_t)p->table.sections++;
    struct pl_section *section = &p->table.section[i];
    *section = (struct pl_section){.first = p->segment.first, .end = p->segment.end};
    memcpy(section->salt, p->segment.salt, sizeof(section->salt));
    memcpy(section->before, p->segment.before, sizeof(section->before));
    memcpy(section->tag, p->segment.tag, sizeof(section->tag));
    PL_TRY(pl_store_draw(p->s, section->key_salt, sizeof(section->key_salt)));
    PL_TRY(pl_section_key(p->source.c, p->s->secrets->packing, &p->table, i, p->s->root));
    pl_err e = pl_cursor_open(&p->in, &p->source, &p->segment.file, NULL);
    if (e == PL_OK)
        e = put_frames(p, section);
    pl_cursor_close(&p->in);
    return e;
}

/* They are verified with the rest: the new section must follow the last of them. */
static pl_err copy_sections(struct packing *p)
{
    p->table = p->in.pack;
    while (p->offset < p->in.size) {
        const uint64_t left = p->in.size - p->offset;
        const size_t n = left < PL_PACK_CHUNK_BYTES ? (size_t)left : PL_PACK_CHUNK_BYTES;
        PL_TRY(pl_read_all(p->s->dir, p->in.fd, p->chunk, n, p->offset));
        PL_TRY(put(p, n));
    }
    return PL_OK;
}

static pl_err put_previous(struct packing *p)
{
    pl_err e = pl_cursor_open(&p->in, &p->source, &p->previous.file, NULL);
    if (e == PL_OK)
        e = copy_sections(p);
    pl_cursor_close(&p->in);
    return e;
}

static pl_err put_all(struct packing *p, uint64_t *out_bytes)
{
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    p->offset = PL_PACK_TABLE_BYTES;
    p->table.epoch = p->segment.epoch;
    memcpy(p->table.vault_id, p->s->vault_id, sizeof(p->table.vault_id));
    if (p->extends)
        PL_TRY(put_previous(p));
    PL_TRY(put_section(p));
    PL_TRY(pl_store_draw(p->s, salt, sizeof(salt)));
    PL_TRY(pl_pack_seal(p->source.c, p->chunk, &p->table, p->s->root, salt));
    p->offset = 0;
    PL_TRY(put(p, PL_PACK_TABLE_BYTES));
    p->result.file = (struct log_file){p->table.epoch, p->segment.epoch, true};
    p->result.epoch = p->table.epoch;
    pl_span_of_pack(&p->result, &p->table);
    return pl_verify_file(&p->source, &p->result, PACK_NEW, out_bytes);
}

/* An error can leave the new pack beside the old files. Both are valid, and a start takes either.
 */
static pl_err write_pack(struct packing *p, uint64_t *out_bytes)
{
    const struct pl_io *io = p->s->dir->io;
    p->fd = io->open(io->ctx, p->s->dir->fd, PACK_NEW, PL_IO_CREATE);
    if (p->fd < 0)
        return failed(p, p->fd);
    const pl_err e = put_all(p, out_bytes);
    if (e != PL_OK) {
        io->close(io->ctx, p->fd);
        return e;
    }
    *p->source.place = (struct pl_store_place){.epoch = p->segment.epoch};
    pl_log_name(p->source.place->file, &p->result.file);
    return pl_finish_file(p->s->dir, p->fd, PACK_NEW, p->source.place->file);
}

static bool remove_file(struct pl_store *s, const struct log_file *file)
{
    char name[NAME_BYTES];
    pl_log_name(name, file);
    return s->dir->io->unlink(s->dir->io->ctx, s->dir->fd, name) >= 0;
}

static void replace_files(struct packing *p)
{
    struct pl_store *s = p->s;
    p->result.has_copies = !remove_file(s, &p->segment.file);
    if (p->extends)
        p->result.has_copies |= !remove_file(s, &p->previous.file) || p->previous.has_copies;
    pl_wipe(s->secrets->bookmark, sizeof(s->secrets->bookmark));
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    s->spans.v[p->at] = p->result;
    if (p->extends)
        pl_spans_remove(&s->spans, p->at - 1, 1);
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
}

static bool find_segment(struct packing *p)
{
    struct pl_store *s = p->s;
    while (pl_store_closed_span(s, s->pack_from, &p->at, &p->segment)) {
        if (!p->segment.file.packed)
            return true;
        s->pack_from = p->segment.file.last + 1;
    }
    return false;
}

static pl_err pack(struct packing *p, bool extend, uint64_t *out_bytes)
{
    struct pl_store *s = p->s;
    if (!find_segment(p))
        return PL_OK;
    if (p->at > 0)
        p->previous = pl_store_span(s, p->at - 1);
    p->extends = extend && p->at > 0 && s->growing == p->previous.file.last;
    s->growing = 0;
    p->chunk = pl_map_pages(PL_PACK_CHUNK_BYTES);
    PL_REQUIRE(p->chunk, NO_MEMORY);
    const pl_err e = write_pack(p, out_bytes);
    pl_unmap_pages(p->chunk, PL_PACK_CHUNK_BYTES, PL_PACK_CHUNK_BYTES);
    pl_wipe(s->secrets->packing, sizeof(s->secrets->packing));
    if (e != PL_OK) {
        s->dir->io->unlink(s->dir->io->ctx, s->dir->fd, PACK_NEW);
        /* A segment that may be damaged must not hold up the others. The scrub brings it back. */
        if (!p->extends && pl_err_code(e) != PL_E_STORE_FULL)
            s->pack_from = p->segment.epoch + 1;
        return e;
    }
    replace_files(p);
    if (*out_bytes < s->segment_bytes && p->table.sections < PL_PACK_SECTIONS)
        s->growing = p->segment.epoch;
    return PL_OK;
}

pl_err pl_store_pack(struct pl_store *s, struct pl_crypto *c, bool extend, uint64_t *out_bytes,
                     struct pl_store_place *out_place)
{
    struct packing p = {.s = s, .source = pl_store_source(s, c, out_place)};
    *out_bytes = 0;
    *out_place = (struct pl_store_place){.offset = 0};
    PL_ASSERT(pthread_mutex_lock(&s->reading) == 0);
    const pl_err e = pack(&p, extend, out_bytes);
    PL_ASSERT(pthread_mutex_unlock(&s->reading) == 0);
    return e;
}
