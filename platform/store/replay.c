#include "platform/store/internal.h"

#include <errno.h>
#include <stdio.h>

/* One start's reading. A segment is read whole, so that what follows a frame can be looked at. */
struct reading {
    const struct pl_store_options *o;
    struct pl_store_dir *dir;
    struct pl_store_report *report;
    struct pl_crypto *c;
    struct secrets *secrets;
    struct tree *tree;
    uint64_t until; /* of the BLANK entries */
    struct spans spans;
    struct names names;
    struct span *span; /* that is read */
    uint64_t from;     /* the first epoch to read */
    struct pl_log_end end;
    bool end_known; /* false before the first frame, unless that is the first of the log */

    struct pl_snapshot snapshot;
    uint8_t reach[PL_GCM_TAG_BYTES];
    bool has_snapshot, chained, reached; /* the two frames that the snapshot names were seen */
    /* The tree grows from a root that nothing vouches for; and has come by the snapshot's. */
    bool must_meet, met;

    uint8_t *mem; /* SEGMENT_BYTES_MAX */
    size_t n, high, at;
    uint8_t *last; /* the last segment's last good frame, as it is on disk */
    size_t last_n;
    uint64_t last_at;
};

static pl_err open_to_read(struct reading *r, const char *name, int *out_fd, uint64_t *out_size)
{
    const struct pl_io *io = r->dir->io;
    struct pl_store_place *place = &r->report->place;
    *place = (struct pl_store_place){.offset = 0};
    snprintf(place->file, sizeof(place->file), "%s", name);
    *out_fd = io->open(io->ctx, r->dir->fd, name, PL_IO_READ);
    PL_REQUIRE(*out_fd != -ENOENT, STORE_SEGMENT);
    if (*out_fd < 0)
        return pl_io_failed(place, name, *out_fd);
    int64_t size = io->size(io->ctx, *out_fd);
    *out_size = size < 0 ? 0 : (uint64_t)size;
    if (size >= 0)
        return PL_OK;
    io->close(io->ctx, *out_fd);
    return pl_io_failed(place, name, size);
}

/* ---- the snapshot --------------------------------------------------------------------------- */

static pl_err read_chunks(struct reading *r, int fd, uint64_t size)
{
    struct pl_snapshot_codec *k = &r->secrets->snapshot;
    const size_t sealed = PL_SNAPSHOT_CHUNK + PL_GCM_TAG_BYTES;
    size -= sizeof(r->reach);
    PL_TRY(pl_read_all(r->dir, fd, r->reach, sizeof(r->reach), size));
    memcpy(k->reach, r->reach, sizeof(k->reach));
    for (uint64_t at = PL_SNAPSHOT_HEADER_BYTES; !k->done;) {
        r->report->place.offset = at;
        uint64_t left = size - at;
        size_t n = left < sealed ? (size_t)left : sealed;
        PL_TRY(pl_read_all(r->dir, fd, r->mem, n, at));
        PL_TRY(pl_snapshot_open(r->c, k, r->mem, pl_span(r->mem, n), left <= sealed));
        if (r->o->on_snapshot)
            PL_TRY(r->o->on_snapshot(r->o->ctx, pl_span(r->mem, n - PL_GCM_TAG_BYTES), k->done));
        at += n;
    }
    return PL_OK;
}

static pl_err read_snapshot(struct reading *r, int fd, uint64_t size)
{
    PL_REQUIRE(size >= PL_SNAPSHOT_HEADER_BYTES + sizeof(r->reach), SNAPSHOT_HEADER);
    PL_TRY(pl_read_all(r->dir, fd, r->mem, PL_SNAPSHOT_HEADER_BYTES, 0));
    PL_TRY(pl_snapshot_read(r->c, &r->secrets->snapshot, &r->snapshot,
                            pl_span(r->mem, PL_SNAPSHOT_HEADER_BYTES), r->o->root));
    struct pl_span id = pl_span(r->o->vault_id, PL_VAULT_ID_BYTES);
    PL_REQUIRE(r->snapshot.at.index == r->names.newest &&
                   pl_span_eq(PL_ARR(r->snapshot.vault_id), id),
               SNAPSHOT_HEADER);
    PL_TRY(read_chunks(r, fd, size));
    r->has_snapshot = true;
    r->report->from_snapshot = r->snapshot.at.index;
    return PL_OK;
}

/* Only the newest. That an older one could do is for a person to decide: store.h says why. */
static pl_err newest_snapshot(struct reading *r)
{
    char name[NAME_BYTES];
    int fd;
    uint64_t size;
    if (r->names.snapshots == 0)
        return PL_OK;
    pl_snapshot_name(name, r->names.newest);
    PL_TRY(open_to_read(r, name, &fd, &size));
    pl_err e = read_snapshot(r, fd, size);
    r->dir->io->close(r->dir->io->ctx, fd);
    return e;
}

/* ---- frames --------------------------------------------------------------------------------- */

static pl_err read_segment(struct reading *r, uint64_t number)
{
    char name[NAME_BYTES];
    int fd;
    uint64_t size;
    pl_segment_name(name, number);
    PL_TRY(open_to_read(r, name, &fd, &size));
    pl_err e = size % PL_LOG_BLOCK_BYTES == 0 && size <= SEGMENT_BYTES_MAX
                   ? pl_read_all(r->dir, fd, r->mem, (size_t)size, 0)
                   : PL_FAIL(STORE_SEGMENT);
    r->dir->io->close(r->dir->io->ctx, fd);
    r->n = e == PL_OK ? (size_t)size : 0;
    r->high = r->n > r->high ? r->n : r->high;
    r->at = 0;
    return e;
}

/* A pack keeps only the start of a frame's tag. */
static bool is_frame(const struct reading *r, const uint8_t tag[static PL_GCM_TAG_BYTES])
{
    const size_t n = r->span->file.packed ? PL_PACKED_TAG_BYTES : PL_GCM_TAG_BYTES;
    return pl_span_eq(pl_span(r->end.tag, n), pl_span(tag, n));
}

/* The frame that the snapshot names must be this one: same place, same tag, holding its entry. */
static pl_err chain_snapshot(struct reading *r, const struct pl_frame_reader *frame)
{
    const struct pl_log_end *at = &r->snapshot.at;
    if (!r->has_snapshot || r->chained || r->end.index < at->index)
        return PL_OK;
    PL_REQUIRE(r->end.epoch == at->epoch && r->end.sequence == at->sequence &&
                   is_frame(r, at->tag) && frame->index < at->index,
               SNAPSHOT_CHAIN);
    r->chained = true;
    return PL_OK;
}

/* tree.* lack the hashes of the part of the log that was archived. */
static pl_err tree_is_lost(struct reading *r)
{
    r->report->place = (struct pl_store_place){.offset = 0};
    pl_tree_name(r->report->place.file, 0);
    return PL_FAIL(STORE_SEGMENT);
}

/* A tree that was made anew must come by the snapshot's root too. */
static pl_err grow_tree(struct reading *r, const struct pl_entry *entry)
{
    struct tree *t = r->tree;
    struct pl_hash root;
    uint64_t until;
    if (entry->kind == PL_ENTRY_BLANK) {
        PL_TRY(pl_blank_read(&until, entry));
        r->until = until > r->until ? until : r->until;
    }
    bool fresh = entry->index >= t->f.size;
    PL_TRY(pl_tree_add(t, r->c, &r->secrets->reader.epoch, entry));
    if (!fresh || !r->has_snapshot || t->f.size != r->snapshot.at.index)
        return PL_OK;
    PL_TRY(pl_frontier_root(r->c, &root, &t->f));
    r->met = pl_span_eq(PL_ARR(root.v), PL_ARR(r->snapshot.tree));
    if (!r->met && r->report->tree_made && r->must_meet)
        return tree_is_lost(r);
    PL_REQUIRE(r->met, SNAPSHOT_CHAIN);
    return PL_OK;
}

static pl_err give_entries(struct reading *r, struct pl_frame_reader *frame)
{
    struct pl_entry entry;
    while (pl_frame_next(frame, &entry)) {
        PL_TRY(grow_tree(r, &entry));
        bool covered = r->has_snapshot && entry.index < r->snapshot.at.index;
        PL_REQUIRE(covered || r->end.epoch >= r->o->root->generation.epoch, FRAME_ORDER);
        r->report->entries_read += !covered;
        if (!covered && r->o->on_entry)
            PL_TRY(r->o->on_entry(r->o->ctx, &entry));
    }
    return PL_OK;
}

static pl_err replay_frame(struct reading *r, struct pl_frame_reader *frame)
{
    const struct pl_epoch *epoch = &r->secrets->reader.epoch;
    r->end = (struct pl_log_end){epoch->number, epoch->sequence - 1, epoch->index, {0}};
    memcpy(r->end.tag, epoch->tag, sizeof(r->end.tag));
    r->report->frames++;
    r->reached |= is_frame(r, r->reach);
    PL_TRY(chain_snapshot(r, frame));
    return give_entries(r, frame);
}

static pl_err read_frame(struct reading *r, bool last_segment)
{
    struct pl_epoch *epoch = &r->secrets->reader.epoch;
    struct pl_frame_header h;
    struct pl_frame_reader frame;
    uint8_t *p = r->mem + r->at;
    PL_TRY(pl_frame_header(r->c, &h, pl_span(p, r->n - r->at)));
    if (last_segment) {
        memcpy(r->last, p, h.length);
        r->last_n = h.length;
        r->last_at = r->at;
    }
    if (r->at == 0)
        pl_span_begin(r->span, epoch, 0);
    PL_TRY(pl_frame_open(r->c, epoch, &frame, p, h.length));
    if (r->at == 0)
        r->span->first = frame.index;
    pl_span_extend(r->span, epoch);
    PL_TRY(replay_frame(r, &frame));
    r->at += h.length;
    return PL_OK;
}

/* The segment's epoch, from the salt in its first frame. The first frame that a start reads says
 * itself what it follows; the snapshot then has to chain to it or to a later one. */
static pl_err begin_epoch(struct reading *r, uint64_t number)
{
    struct pl_frame_header h;
    PL_TRY(pl_frame_header(r->c, &h, pl_span(r->mem, r->n)));
    if (!r->end_known) {
        memcpy(r->end.tag, h.before, sizeof(r->end.tag));
        r->end.index = PL_INDEX_ANY;
        r->end_known = true;
    }
    struct pl_epoch_start start = {pl_root_secret(r->o->root, number), r->o->vault_id, h.salt,
                                   &r->end, number};
    return pl_epoch_begin(r->c, &r->secrets->reader.epoch, &start);
}

static pl_err segment_end(struct reading *r, enum pl_tail tail, bool last_segment)
{
    if (tail == PL_TAIL_END)
        return PL_OK;
    PL_REQUIRE(tail == PL_TAIL_TORN && last_segment, FRAME_HEADER);
    r->report->tail_cut = true;
    r->report->tail_bytes = r->n - r->at;
    return PL_OK;
}

static pl_err replay_segment(struct reading *r, uint64_t number)
{
    bool last_segment = r->span == &r->spans.v[r->spans.n - 1];
    struct pl_store_place *place = &r->report->place;
    PL_TRY(read_segment(r, number));
    for (uint64_t sequence = 0;; sequence++) {
        enum pl_tail tail;
        place->offset = r->at;
        place->epoch = number;
        place->sequence = sequence;
        PL_TRY(pl_frame_tail(r->c, &tail, pl_span(r->mem + r->at, r->n - r->at), r->o->vault_id));
        if (tail != PL_TAIL_FRAME) {
            PL_REQUIRE(sequence > 0 || last_segment || tail == PL_TAIL_DAMAGED, STORE_SEGMENT);
            return segment_end(r, tail, last_segment);
        }
        if (sequence == 0)
            PL_TRY(begin_epoch(r, number));
        PL_TRY(read_frame(r, last_segment));
    }
}

static pl_err replay_section(struct reading *r, struct cursor *k, uint64_t number)
{
    struct pl_frame_reader frame;
    PL_TRY(pl_cursor_begin(k, number));
    if (r->end_known) {
        PL_REQUIRE(pl_span_eq(PL_ARR(k->section->before), PL_ARR(r->end.tag)), FRAME_CHAIN);
        PL_REQUIRE(k->section->first >= r->end.index, FRAME_ORDER);
    }
    r->end_known = true;
    while (!pl_cursor_done(k, r->span)) {
        PL_TRY(pl_cursor_next(k, &frame));
        PL_TRY(replay_frame(r, &frame));
    }
    return pl_cursor_padding(k);
}

static struct source source_of(const struct reading *r)
{
    return (struct source){r->dir, r->o->root,          r->o->vault_id,
                           r->c,   &r->secrets->reader, &r->report->place};
}

static pl_err replay_pack(struct reading *r)
{
    const struct source source = source_of(r);
    struct cursor k;
    pl_err e = pl_cursor_open(&k, &source, &r->span->file, NULL);
    if (e == PL_OK)
        pl_span_of_pack(r->span, &k.pack);
    uint64_t number = r->from > r->span->epoch ? r->from : r->span->epoch;
    for (; e == PL_OK && number <= r->span->file.last; number++)
        e = replay_section(r, &k, number);
    pl_cursor_close(&k);
    return e;
}

/* The log begins with epoch 1, or where a snapshot makes the older ones unnecessary. */
static pl_err check_beginning(struct reading *r)
{
    const uint64_t first = r->report->first_epoch = r->spans.n ? r->spans.v[0].epoch : 0;
    struct pl_store_place *place = &r->report->place;
    if (first <= 1)
        return PL_OK;
    *place = (struct pl_store_place){.epoch = first - 1};
    pl_segment_name(place->file, first - 1);
    PL_REQUIRE(r->has_snapshot && r->o->archived && first <= r->snapshot.at.epoch, STORE_SEGMENT);
    place->epoch = first;
    pl_log_name(place->file, &r->spans.v[0].file);
    PL_REQUIRE(pl_root_secret(r->o->root, first), LOG_FORGOTTEN);
    return PL_OK;
}

static pl_err replay_log(struct reading *r)
{
    r->end_known = r->from <= 1 && r->report->first_epoch <= 1;
    r->spans.unverified = pl_spans_find(&r->spans, r->from);
    for (size_t i = r->spans.unverified; i < r->spans.n; i++) {
        r->span = &r->spans.v[i];
        PL_TRY(r->span->file.packed ? replay_pack(r) : replay_segment(r, r->span->epoch));
        r->report->segments++;
    }
    if (r->span && r->span->end == 0) /* a last segment without a frame: its name is used again */
        r->spans.n--;
    r->report->entries = r->end.index;
    PL_REQUIRE(!r->has_snapshot || r->chained, STORE_LOG_SHORT);
    PL_REQUIRE(!r->has_snapshot || r->reached, SNAPSHOT_CHAIN);
    PL_REQUIRE(!r->must_meet || r->met, SNAPSHOT_CHAIN);
    return PL_OK;
}

/* ---- after everything was found good -------------------------------------------------------- */

/* The last frame may be in the kernel's cache and not on the disk: a process whose write failed
 * leaves that behind. Nothing may chain to it before it is durable, so it is written again: the
 * same bytes at the same place. Then all that follows it, zeros or a torn frame, is cut off. */
static int settle(struct reading *r, int fd)
{
    const struct pl_io *io = r->dir->io;
    ssize_t w = io->pwrite(io->ctx, fd, r->last, r->last_n, r->last_at);
    if (w < 0 || (size_t)w != r->last_n)
        return w < 0 ? (int)w : -EIO;
    int e = io->sync(io->ctx, fd);
    if (e >= 0 && r->n > r->last_at + r->last_n)
        e = io->truncate(io->ctx, fd, r->last_at + r->last_n);
    return e < 0 ? e : io->sync(io->ctx, fd);
}

static pl_err settle_end(struct reading *r)
{
    static const char *const unfinished[] = {"log.new", "snapshot.new", PACK_NEW,
                                             "root.sealed.new"};
    const struct pl_io *io = r->dir->io;
    for (size_t i = 0; i < sizeof(unfinished) / sizeof(unfinished[0]); i++)
        io->unlink(io->ctx, r->dir->fd, unfinished[i]); /* mostly not there; harmless if it stays */
    if (r->last_n == 0)
        return PL_OK; /* the last file is a pack, or a segment without a frame */
    char name[NAME_BYTES];
    pl_segment_name(name, r->end.epoch);
    int fd = io->open(io->ctx, r->dir->fd, name, PL_IO_WRITE);
    if (fd < 0)
        return pl_io_failed(&r->report->place, name, fd);
    int e = settle(r, fd);
    io->close(io->ctx, fd);
    return e < 0 ? pl_io_failed(&r->report->place, name, e) : PL_OK;
}

static bool resume(struct reading *r, const struct pl_snapshot *from)
{
    struct pl_head head = {.size = from->at.index};
    memcpy(head.root.v, from->tree, sizeof(head.root.v));
    if (!pl_tree_resume(r->tree, r->c, &head, r->names.tree))
        return false;
    r->from = from->at.epoch < r->snapshot.at.epoch ? from->at.epoch : r->snapshot.at.epoch;
    return true;
}

/* A start without the newest snapshot, which was refused perhaps, cut the files to the one before.
 * It is believed once the tree that grows from it has come by the root in the newest. */
static bool resume_second(struct reading *r)
{
    char name[NAME_BYTES];
    struct pl_snapshot second;
    int fd;
    uint64_t size;
    pl_snapshot_name(name, r->names.second);
    if (r->names.second == 0 || open_to_read(r, name, &fd, &size) != PL_OK)
        return false;
    bool read = size >= PL_SNAPSHOT_HEADER_BYTES &&
                pl_read_all(r->dir, fd, r->mem, PL_SNAPSHOT_HEADER_BYTES, 0) == PL_OK &&
                pl_snapshot_read(r->c, &r->secrets->snapshot, &second,
                                 pl_span(r->mem, PL_SNAPSHOT_HEADER_BYTES), r->o->root) == PL_OK;
    r->dir->io->close(r->dir->io->ctx, fd);
    r->must_meet = read && second.at.index == r->names.second && resume(r, &second);
    return r->must_meet;
}

/* Keeps only the hashes of what was archived, so tree.* from any later backup will do. They too are
 * believed once the tree has come by the snapshot's root. */
static pl_err resume_after_archive(struct reading *r)
{
    const struct source source = source_of(r);
    struct pl_frame_reader first;
    struct cursor k;
    pl_err e = pl_cursor_open(&k, &source, &r->spans.v[0].file, NULL);
    if (e == PL_OK)
        e = pl_cursor_begin(&k, r->spans.v[0].epoch);
    if (e == PL_OK)
        e = pl_cursor_next(&k, &first);
    pl_cursor_close(&k);
    PL_TRY(e);
    r->must_meet = true;
    return pl_tree_resume_at(r->tree, r->c, first.index, r->names.tree) ? PL_OK : tree_is_lost(r);
}

/* From a snapshot's root if the files have that tree; else from the oldest entry that is there. */
static pl_err begin_tree(struct reading *r)
{
    const bool resumed = r->has_snapshot && (resume(r, &r->snapshot) || resume_second(r));
    r->report->tree_made = r->has_snapshot && !resumed;
    if (resumed)
        return PL_OK;
    if (r->report->first_epoch > 1)
        return resume_after_archive(r);
    pl_tree_anew(r->tree);
    return PL_OK;
}

static pl_err read_everything(struct reading *r)
{
    PL_TRY(pl_generation_settle(r->dir, r->o->root));
    PL_TRY(pl_dir_names(r->dir, &r->names));
    PL_REQUIRE(r->names.newest >= r->o->root->generation.index, GENERATION_SNAPSHOT);
    PL_TRY(pl_spans_list(&r->spans, r->dir));
    PL_TRY(newest_snapshot(r));
    PL_TRY(check_beginning(r));
    PL_TRY(begin_tree(r));
    PL_TRY(replay_log(r));
    if (!r->report->tail_cut)
        r->report->place = (struct pl_store_place){.offset = 0};
    r->report->next_epoch = r->end.epoch + 1;
    return settle_end(r);
}

pl_err pl_replay(struct replayed *out, struct pl_store_report *report,
                 const struct pl_store_options *o, struct pl_crypto *c, struct secrets *secrets,
                 struct tree *tree)
{
    struct reading r = {
        .o = o, .dir = o->dir, .report = report, .c = c, .secrets = secrets, .tree = tree};
    r.mem = pl_map_pages(SEGMENT_BYTES_MAX);
    r.last = pl_map_pages(PL_FRAME_BYTES_MAX);
    pl_err e = r.mem && r.last ? read_everything(&r) : PL_FAIL(NO_MEMORY);
    size_t used = r.high > PL_SNAPSHOT_CHUNK ? r.high : PL_SNAPSHOT_CHUNK;
    pl_unmap_pages(r.mem, SEGMENT_BYTES_MAX, used);
    pl_unmap_pages(r.last, PL_FRAME_BYTES_MAX, 0);
    pl_wipe(&secrets->reader, sizeof(secrets->reader));
    pl_wipe(&secrets->snapshot, sizeof(secrets->snapshot));
    out->end = r.end;
    out->spans = r.spans;
    out->until = r.until > r.end.index ? r.until : r.end.index;
    return e;
}
