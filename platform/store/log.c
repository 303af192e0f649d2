#include "platform/store/internal.h"

#include "platform/platform.h"

#include <sched.h>
#include <stdlib.h>
#include <time.h>

/* A write costs more processor time than several requests, so a busy log waits for further entries:
 * for GATHER_STEP_NS for each one in progress, until the frame has GATHER_ENTRIES. */
enum { GATHER_STEP_NS = 50000, GATHER_MAX_NS = 1000000, GATHER_ENTRIES = 64 };
enum { NS_PER_S = 1000000000, STALL_PAUSE_S = 2 };

static void lock(struct pl_store *s) { PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0); }
static void unlock(struct pl_store *s) { PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0); }

pl_err pl_store_draw(const struct pl_store *s, uint8_t *out, size_t n)
{
    return s->entropy ? s->entropy(s->ctx, out, n) : pl_entropy(out, n);
}

/* ---- opening -------------------------------------------------------------------------------- */

/* A new epoch, with a new salt, in a new segment. */
static pl_err begin_epoch(struct pl_store *s, struct pl_store_place *out_place,
                          const struct pl_log_end *end, uint64_t number)
{
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    PL_TRY(pl_store_draw(s, salt, sizeof(salt)));
    struct pl_epoch_start start = {pl_root_secret(s->root, number), s->vault_id, salt, end, number};
    PL_TRY(pl_epoch_begin(s->crypto, &s->secrets->writer, &start));
    return pl_segments_advance(&s->segments, out_place, number);
}

static void check_options(const struct pl_store_options *o, size_t frame, size_t segment)
{
    PL_ASSERT(o->dir && o->dir->found == PL_FOUND_VAULT && o->root && o->vault_id && o->secrets);
    PL_ASSERT(frame % PL_LOG_BLOCK_BYTES == 0 && frame <= PL_FRAME_BYTES_MAX);
    PL_ASSERT(segment % PL_LOG_BLOCK_BYTES == 0 && segment >= frame &&
              segment <= SEGMENT_BYTES_MAX);
}

static pl_err prepare(struct pl_store *s, const struct pl_store_options *o, size_t segment)
{
    PL_REQUIRE(pthread_mutex_init(&s->reading, NULL) == 0 &&
                   pthread_mutex_init(&s->mutex, NULL) == 0 &&
                   pthread_cond_init(&s->work, NULL) == 0 && pthread_cond_init(&s->done, NULL) == 0,
               NO_MEMORY);
    s->secrets = (struct secrets *)(void *)pl_arena_take(o->secrets, sizeof(*s->secrets));
    s->frame_mem[0] = pl_map_pages(s->frame_bytes);
    s->frame_mem[1] = pl_map_pages(s->frame_bytes);
    PL_REQUIRE(s->secrets && s->frame_mem[0] && s->frame_mem[1], NO_MEMORY);
    PL_TRY(pl_crypto_new(&s->crypto));
    pl_tree_init(&s->tree, s->dir, &s->secrets->blanks);
    return pl_segments_init(&s->segments, s->dir, segment);
}

static pl_err open_log(struct pl_store *s, struct pl_store_report *report,
                       const struct pl_store_options *o, size_t segment)
{
    struct replayed r;
    struct pl_hash root;
    PL_TRY(prepare(s, o, segment));
    PL_TRY(pl_blanks_begin(s->crypto, &s->secrets->blanks, s->root->key));
    pl_err e = pl_replay(&r, report, o, s->crypto, s->secrets, &s->tree);
    s->spans = r.spans;
    if (e == PL_OK && o->on_replayed)
        e = o->on_replayed(o->ctx, report);
    PL_TRY(e);
    s->beginning = report->first_epoch > 1 ? BEGINNING_GONE : BEGINNING_SPARE;
    s->tree_unsynced = report->tree_made;
    PL_REQUIRE(s->tree.f.size == r.end.index, SNAPSHOT_CHAIN); /* no tree is ahead of its log */
    s->end = r.end;
    s->end_tree = s->tree.f;
    PL_TRY(pl_frontier_root(s->crypto, &root, &s->end_tree));
    memcpy(report->root, root.v, sizeof(report->root));
    s->appended = r.end.index;
    s->since = report->entries_read * PL_STORE_BLANKS;
    PL_TRY(pl_tree_fill(&s->tree, s->crypto, r.until));
    pl_tree_flush(&s->tree); /* a copy that is only read has no turn that would */
    s->cut_size = r.until;
    struct pl_store_place place = {.offset = 0};
    e = begin_epoch(s, &place, &r.end, report->next_epoch);
    if (e != PL_OK)
        report->place = place;
    PL_TRY(e);
    report->direct = s->segments.direct;
    s->open_frame = 1;
    pl_frame_begin(&s->open, s->frame_mem[0], s->frame_bytes, r.until);
    atomic_store(&s->durable, r.end.index);
    atomic_store(&s->state, PL_STORE_RUNNING);
    return PL_OK;
}

pl_err pl_store_open(struct pl_store **out, struct pl_store_report *out_report,
                     const struct pl_store_options *o)
{
    size_t frame = o->frame_bytes ? o->frame_bytes : PL_FRAME_BYTES_MAX;
    size_t segment = o->segment_bytes ? o->segment_bytes : SEGMENT_BYTES;
    *out = NULL;
    *out_report = (struct pl_store_report){.entries = 0};
    check_options(o, frame, segment);
    struct pl_store *s = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    s->root = o->root;
    s->entropy = o->entropy;
    s->wake = o->wake;
    s->ctx = o->ctx;
    s->dir = o->dir;
    s->frame_bytes = frame;
    s->segment_bytes = segment;
    s->error = PL_OK;
    memcpy(s->vault_id, o->vault_id, sizeof(s->vault_id));
    pl_err e = open_log(s, out_report, o, segment);
    if (e != PL_OK) {
        pl_store_close(s);
        return e;
    }
    *out = s;
    return PL_OK;
}

/* ---- appending ------------------------------------------------------------------------------ */

enum pl_store_state pl_store_state(const struct pl_store *s)
{
    return (enum pl_store_state)atomic_load(&s->state);
}

uint64_t pl_store_durable(const struct pl_store *s) { return atomic_load(&s->durable); }

uint64_t pl_store_resumed(const struct pl_store *s) { return atomic_load(&s->resumed); }

pl_err pl_store_error(struct pl_store *s, struct pl_store_place *out_place)
{
    lock(s);
    pl_err e = s->error;
    *out_place = s->place;
    unlock(s);
    return e;
}

pl_err pl_store_room(struct pl_store *s, size_t entries, size_t body_bytes)
{
    struct pl_frame empty;
    pl_frame_begin(&empty, NULL, s->frame_bytes, 0);
    PL_REQUIRE(entries > 1 || body_bytes <= PL_ENTRY_BODY_MAX, ENTRY_SIZE);
    entries++; /* the log thread may have a BLANK one to add */
    body_bytes += PL_BLANK_BODY_BYTES;
    PL_REQUIRE(pl_frame_fits(&empty, entries, body_bytes), ENTRY_SIZE);
    PL_REQUIRE(pl_store_state(s) == PL_STORE_RUNNING, LOG_LOCKED);
    lock(s);
    bool fits = pl_frame_fits(&s->open, entries, body_bytes);
    unlock(s);
    PL_REQUIRE(fits, LOG_FULL);
    return PL_OK;
}

bool pl_store_defer(struct pl_store *s, size_t body_bytes)
{
    lock(s);
    /* The store may have resumed since it has refused the room. */
    const bool takes = (s->stalled || pl_store_state(s) == PL_STORE_RUNNING) &&
                       pl_frame_fits(&s->open, 2, body_bytes + PL_BLANK_BODY_BYTES);
    s->deferred = takes ? s->open.index + s->open.count + 1 : UINT64_MAX;
    if (!takes) { /* The caller's state is now ahead of the log, so nothing may follow. */
        s->stalled = false;
        s->error = s->error == PL_OK ? PL_FAIL(STORE_FULL) : s->error;
        atomic_store(&s->state, PL_STORE_LOCKED);
        PL_ASSERT(pthread_cond_broadcast(&s->done) == 0);
    }
    unlock(s);
    return takes;
}

bool pl_store_awaits_restart(struct pl_store *s)
{
    lock(s);
    const enum pl_code code = pl_err_code(s->error);
    const bool awaits = (code == PL_E_STORE_FULL || code == PL_E_DISK_FULL) && !s->stalled &&
                        s->deferred <= pl_store_durable(s);
    unlock(s);
    return awaits;
}

uint64_t pl_store_append(struct pl_store *s, enum pl_entry_kind kind, struct pl_span body)
{
    lock(s);
    uint64_t index = pl_frame_add(&s->open, kind, body);
    s->appended = index + 1;
    if (s->open.count == 1 || s->open.count == GATHER_ENTRIES) /* what the log thread waits for */
        PL_ASSERT(pthread_cond_signal(&s->work) == 0);
    unlock(s);
    return index;
}

uint64_t pl_store_appended(struct pl_store *s)
{
    lock(s);
    uint64_t index = s->appended;
    unlock(s);
    return index;
}

void pl_store_cut(struct pl_store *s, enum pl_cut kind)
{
    lock(s);
    s->cut_wanted = kind > s->cut_wanted ? kind : s->cut_wanted;
    PL_ASSERT(pthread_cond_signal(&s->work) == 0);
    unlock(s);
}

void pl_store_end_segment(struct pl_store *s)
{
    lock(s);
    s->end_wanted = true;
    unlock(s);
}

/* ---- the log thread ------------------------------------------------------------------------- */

/* A segment ends early only once the next is ready, so that a full disk does not lock the log
 * sooner. It is never left without a frame. */
static bool segment_is_full(const struct pl_store *s, const struct pl_frame *f)
{
    const struct segments *g = &s->segments;
    return (g->ends_early && g->next_ready && g->at > 0) ||
           s->secrets->writer.number < s->least_epoch || f->n + PL_GCM_TAG_BYTES > g->bytes - g->at;
}

/* How many blank leaves the next head ends with. One for witnesses needs none, unless it would be
 * the one before: whoever waits for the time wants another. */
static uint64_t blanks(const struct pl_store *s, enum pl_cut kind, uint64_t size)
{
    return kind == PL_CUT_PUBLIC ? pl_cut_blanks(s->cut_size, size) : size <= s->shown.size;
}

/* The size that the tree will be shown with, if it is wanted; under the mutex. Its blank leaves are
 * reserved by an entry in the segment that is written, so that older ones are not needed. */
static uint64_t cut(struct pl_store *s)
{
    uint8_t body[PL_BLANK_BODY_BYTES];
    uint64_t size = s->open.index + s->open.count;
    const enum pl_cut kind = s->cut_wanted;
    s->cut_wanted = PL_CUT_NONE;
    if (segment_is_full(s, &s->open))
        s->reserved = 0;
    if (kind == PL_CUT_NONE)
        return 0;
    uint64_t n = blanks(s, kind, size);
    if (n > 0 && size + n > s->reserved) {
        size++;
        n = blanks(s, kind, size);
        s->reserved = size + n + PL_STORE_AHEAD;
        pl_blank_write(body, s->reserved);
        s->appended = 1 + pl_frame_add(&s->open, PL_ENTRY_BLANK, PL_ARR(body));
    }
    s->cut_size = kind == PL_CUT_PUBLIC ? size + n : s->cut_size;
    return size + n;
}

/* Takes the open frame, and opens the other one; nothing in out when there is nothing to do. A
 * stalled store keeps its turn. */
static void swap(struct pl_store *s, struct turn *out)
{
    lock(s);
    if (s->stalled) {
        unlock(s);
        return;
    }
    *out = (struct turn){.cut = 0};
    s->segments.ends_early |= s->end_wanted;
    s->end_wanted = false;
    if (pl_store_state(s) == PL_STORE_RUNNING) {
        out->cut = cut(s);
        out->f = s->open;
    }
    uint64_t next = out->cut ? out->cut : out->f.index + out->f.count;
    if (out->f.count > 0) {
        out->mark = s->marked_frame == s->open_frame ? s->marked.index : 0;
        s->open_in ^= 1;
        s->open_frame++;
    }
    if (out->f.count > 0 || out->cut)
        pl_frame_begin(&s->open, s->frame_mem[s->open_in], s->frame_bytes, next);
    unlock(s);
}

static pl_err grow_tree(struct pl_store *s, struct turn *t)
{
    struct pl_frame_reader r = pl_frame_entries(&t->f);
    struct pl_entry entry;
    while (pl_frame_next(&r, &entry)) {
        PL_TRY(pl_tree_add(&s->tree, s->crypto, &s->secrets->writer, &entry));
        if (s->tree.f.size == t->mark)
            t->at_mark = s->tree.f;
    }
    t->end_tree = s->tree.f;
    return PL_OK;
}

/* Where to find the entries again. */
static pl_err note_segment(struct pl_store *s, const struct turn *t)
{
    if (s->secrets->writer.sequence > 0)
        return PL_OK;
    lock(s);
    pl_err e = pl_spans_add(&s->spans, &s->secrets->writer, t->f.index);
    unlock(s);
    return e;
}

/* An epoch ends with its segment, long before its 2^32 frames. */
static pl_err seal_frame(struct pl_store *s, struct turn *t, struct pl_store_place *place)
{
    struct pl_epoch *epoch = &s->secrets->writer;
    if (s->segments.fd < 0) /* the epoch has begun, but the disk had no room for its segment */
        PL_TRY(pl_segments_advance(&s->segments, place, epoch->number));
    if (segment_is_full(s, &t->f))
        PL_TRY(begin_epoch(s, place, &s->end, epoch->number + 1));
    PL_TRY(grow_tree(s, t));
    PL_TRY(note_segment(s, t));
    return pl_frame_seal(s->crypto, epoch, &t->f, &t->sealed);
}

/* A frame is sealed only once, so a repetition writes the same bytes to the same place. */
static pl_err write_frame(struct pl_store *s, struct turn *t, struct pl_store_place *place)
{
    const struct pl_epoch *epoch = &s->secrets->writer;
    PL_TRY(t->sealed.n ? PL_OK : seal_frame(s, t, place));
    memcpy(place->file, s->segments.name, sizeof(place->file));
    place->offset = s->segments.at;
    place->epoch = epoch->number;
    place->sequence = epoch->sequence - 1;
    return pl_segments_write(&s->segments, t->sealed, &place->os_error);
}

/* What a mark waits for: the end of its frame, with the entries that the mark counted. */
static void settle_mark(struct pl_store *s, const struct turn *t)
{
    if (s->marked_known || s->marked_frame != s->frames_done)
        return;
    uint64_t index = s->marked.index;
    s->marked_tree = index == s->end.index ? s->end_tree : t->at_mark;
    s->marked = s->end;
    s->marked.index = index;
    s->marked_known = true;
}

static void frame_written(struct pl_store *s, const struct turn *t)
{
    const struct pl_epoch *epoch = &s->secrets->writer;
    s->end = (struct pl_log_end){epoch->number, epoch->sequence - 1, epoch->index, {0}};
    memcpy(s->end.tag, epoch->tag, sizeof(s->end.tag));
    s->end_tree = t->end_tree;
    pl_span_extend(&s->spans.v[s->spans.n - 1], epoch);
    s->since += (uint64_t)t->f.count * PL_STORE_BLANKS;
    s->frames_done++;
    settle_mark(s, t);
    atomic_store(&s->durable, s->end.index);
}

/* Returns whether the turn is to be repeated. */
static bool publish(struct pl_store *s, const struct turn *t, pl_err e,
                    const struct pl_store_place *place)
{
    lock(s);
    if (e == PL_OK && t->f.count > 0)
        frame_written(s, t);
    if (e == PL_OK && t->cut) {
        s->since += t->cut - (s->shown.size > s->end_tree.size ? s->shown.size : s->end_tree.size);
        s->shown = s->tree.f;
    }
    if (s->stalled || pl_store_state(s) == PL_STORE_RUNNING) { /* not locked for good meanwhile */
        if (s->stalled && e == PL_OK)
            atomic_store(&s->resumed, s->open.index + s->open.count + 1);
        s->stalled = pl_err_code(e) == PL_E_STORE_FULL && (!t->sealed.n || s->segments.fd >= 0);
        s->error = e;
        s->place = e == PL_OK ? (struct pl_store_place){.offset = 0} : *place;
        atomic_store(&s->state, e == PL_OK ? PL_STORE_RUNNING : PL_STORE_LOCKED);
    }
    const bool stalled = s->stalled;
    PL_ASSERT(pthread_cond_broadcast(&s->done) == 0);
    unlock(s);
    if (s->wake)
        s->wake(s->ctx);
    return stalled;
}

bool pl_store_turn(struct pl_store *s)
{
    struct turn *t = &s->turn;
    struct pl_store_place place = {.offset = 0};
    swap(s, t);
    if (t->f.count == 0 && t->cut == 0)
        return false;
    pl_err e = t->f.count ? write_frame(s, t, &place) : PL_OK;
    if (e == PL_OK)
        e = pl_tree_fill(&s->tree, s->crypto, t->cut);
    pl_tree_flush(&s->tree);
    const bool stalled = publish(s, t, e, &place);
    if (e != PL_OK && !stalled && t->f.count)
        pl_wipe(t->f.p, t->f.n);
    return !stalled;
}

/* Locked, entries that raced with the lock stay where they are. Under the mutex. */
static bool has_work(const struct pl_store *s)
{
    return (s->open.count > 0 || s->cut_wanted) && pl_store_state(s) == PL_STORE_RUNNING;
}

/* Under the mutex. */
static int wait_until(struct pl_store *s, int64_t due_ns)
{
    return pthread_cond_clockwait(&s->work, &s->mutex, CLOCK_MONOTONIC,
                                  &(struct timespec){due_ns / NS_PER_S, due_ns % NS_PER_S});
}

/* Waits for entries to write, or for the time to try a full disk again; false at the end. */
static bool wait_for_work(struct pl_store *s)
{
    lock(s);
    const int64_t due_ns = s->stalled ? pl_clock_mono_ns() + (int64_t)STALL_PAUSE_S * NS_PER_S : 0;
    while (s->stalled && !s->stopping && wait_until(s, due_ns) == 0)
        continue;
    for (bool preparing = true; !s->stopping && !s->stalled && !has_work(s);) {
        if (preparing) { /* the next segment, a step at a time, while nobody waits */
            unlock(s);
            preparing = pl_segments_prepare(&s->segments);
            lock(s);
        } else {
            PL_ASSERT(pthread_cond_wait(&s->work, &s->mutex) == 0);
        }
    }
    bool more = has_work(s) || (s->stalled && !s->stopping);
    unlock(s);
    return more;
}

/* Follows the write of so many entries. The log is busy only if others have arrived meanwhile, so a
 * lone caller does not wait. Neither does a checkpoint. */
static void gather(struct pl_store *s, uint64_t written)
{
    lock(s);
    if (s->open.count > 0 && s->open.count < GATHER_ENTRIES && !s->cut_wanted && !s->stopping) {
        const uint64_t wait_ns = (written + s->open.count) * GATHER_STEP_NS;
        const int64_t due_ns =
            pl_clock_mono_ns() + (wait_ns < GATHER_MAX_NS ? (int64_t)wait_ns : GATHER_MAX_NS);
        (void)wait_until(s, due_ns);
    }
    unlock(s);
}

static void *log_thread(void *arg)
{
    struct pl_store *s = arg;
    while (wait_for_work(s)) {
        (void)sched_yield(); /* who woke this thread may be about to append more for this frame */
        const uint64_t before = s->tree.f.size;
        pl_store_turn(s);
        gather(s, s->tree.f.size - before);
    }
    return NULL;
}

pl_err pl_store_start(struct pl_store *s)
{
    PL_ASSERT(!s->running);
    s->running = true;
    s->running = pthread_create(&s->thread, NULL, log_thread, s) == 0;
    PL_REQUIRE(s->running, NO_MEMORY);
    return PL_OK;
}

pl_err pl_store_wait(struct pl_store *s, uint64_t count)
{
    lock(s);
    PL_ASSERT(s->running || pl_store_durable(s) >= count);
    while (pl_store_durable(s) < count && pl_store_state(s) == PL_STORE_RUNNING)
        PL_ASSERT(pthread_cond_wait(&s->done, &s->mutex) == 0);
    unlock(s);
    PL_REQUIRE(pl_store_durable(s) >= count, LOG_LOCKED);
    return PL_OK;
}

uint64_t pl_store_since(struct pl_store *s)
{
    lock(s);
    uint64_t n = s->since / PL_STORE_BLANKS;
    unlock(s);
    return n;
}

pl_err pl_store_wait_shown(struct pl_store *s, uint64_t count)
{
    lock(s);
    while (s->shown.size < count && pl_store_state(s) == PL_STORE_RUNNING)
        PL_ASSERT(pthread_cond_wait(&s->done, &s->mutex) == 0);
    bool good = s->shown.size >= count;
    unlock(s);
    PL_REQUIRE(good, LOG_LOCKED);
    return PL_OK;
}

/* ---- marks and the end ---------------------------------------------------------------------- */

void pl_store_mark(struct pl_store *s, struct pl_store_mark *out)
{
    lock(s);
    s->marked_frame = s->open.count > 0 ? s->open_frame : s->open_frame - 1;
    s->marked_known = s->marked_frame == s->frames_done;
    s->marked = s->end;
    s->marked_tree = s->end_tree;
    s->marked.index = s->appended;
    s->since = 0;
    *out = (struct pl_store_mark){.index = s->marked.index, .frame = s->marked_frame};
    unlock(s);
}

static void stop_thread(struct pl_store *s)
{
    lock(s);
    s->stopping = true;
    PL_ASSERT(pthread_cond_broadcast(&s->work) == 0);
    unlock(s);
    if (s->running)
        PL_ASSERT(pthread_join(s->thread, NULL) == 0);
    s->running = false;
}

void pl_store_close(struct pl_store *s)
{
    if (!s)
        return;
    stop_thread(s);
    pl_segments_free(&s->segments);
    pl_tree_close(&s->tree);
    pl_crypto_free(s->crypto);
    if (s->secrets)
        pl_wipe(s->secrets, sizeof(*s->secrets));
    pl_unmap_pages(s->frame_mem[0], s->frame_bytes, s->frame_bytes);
    pl_unmap_pages(s->frame_mem[1], s->frame_bytes, s->frame_bytes);
    pthread_cond_destroy(&s->done);
    pthread_cond_destroy(&s->work);
    pthread_mutex_destroy(&s->mutex);
    free(s->spans.v);
    free(s);
}
