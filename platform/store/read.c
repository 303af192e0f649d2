/* What was written, read back: for whoever may know the history of a key. */
#include "platform/store/internal.h"

#include <string.h>

enum { LINK_BYTES = 256 << 20 }; /* of older files that one call verifies before it gives up */

struct source pl_store_source(struct pl_store *s, struct pl_crypto *c, struct pl_store_place *place)
{
    return (struct source){s->dir, s->root, s->vault_id, c, &s->secrets->looking, place};
}

struct span pl_store_span(struct pl_store *s, size_t at)
{
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0 && at < s->spans.n);
    const struct span span = s->spans.v[at];
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    return span;
}

bool pl_store_closed_span(struct pl_store *s, uint64_t epoch, size_t *out_at, struct span *out)
{
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    const size_t at = pl_spans_find(&s->spans, epoch);
    *out_at = at > s->spans.unverified ? at : s->spans.unverified;
    const bool found = *out_at + 1 < s->spans.n;
    if (found)
        *out = s->spans.v[*out_at];
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    return found;
}

/* The file that has entry `from`, or the next one; false when nothing durable is behind it. */
static bool find_span(struct pl_store *s, uint64_t from, struct span *out)
{
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    size_t low = s->spans.unverified, high = s->spans.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s->spans.v[middle].end <= from)
            low = middle + 1;
        else
            high = middle;
    }
    const bool found = low < s->spans.n && s->spans.v[low].end > s->spans.v[low].first;
    if (found)
        *out = s->spans.v[low];
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    return found;
}

static pl_err link_back_to(struct pl_store *s, const struct source *source, uint64_t index)
{
    uint64_t bytes = 0;
    for (uint64_t total = 0; s->spans.unverified > 0; total += bytes) {
        if (pl_store_span(s, s->spans.unverified).first <= index)
            break;
        PL_REQUIRE(total < LINK_BYTES, LOG_UNVERIFIED);
        PL_TRY(pl_link_older(s, source, &bytes));
    }
    return PL_OK;
}

struct looking {
    struct pl_store *s;
    struct span span;
    struct cursor k;
    pl_store_each *each;
    void *ctx;
    uint64_t from;
    bool more; /* `each` wants what follows */
};

static void give_entries(struct looking *l, struct pl_frame_reader *frame)
{
    struct pl_entry entry;
    while (l->more && pl_frame_next(frame, &entry)) {
        if (entry.index < l->from)
            continue;
        l->from = entry.index;
        l->more = l->each(l->ctx, &l->s->secrets->looking.epoch, &entry);
        l->from += l->more;
    }
}

/* Takes out the bookmark that is nearest before entry `from` of this epoch, and starts the cursor
 * there. If there is none, the oldest is dropped. The first bookmark is then free. */
static pl_err resume(struct looking *l, uint64_t number)
{
    struct bookmark *all = l->s->secrets->bookmark, *nearest = NULL;
    for (struct bookmark *b = all; b < all + BOOKMARKS; b++)
        if (b->epoch.number == number && b->epoch.index <= l->from &&
            (!nearest || b->at > nearest->at))
            nearest = b;
    if (nearest) {
        l->s->secrets->looking.epoch = nearest->epoch;
        PL_TRY(pl_cursor_seek(&l->k, nearest->at));
    }
    memmove(all + 1, all, (nearest ? (size_t)(nearest - all) : BOOKMARKS - 1) * sizeof(*all));
    pl_wipe(all, sizeof(*all));
    return PL_OK;
}

/* Up to the last entry that was durable when this began, whatever the host put there. Whoever reads
 * a page after the other goes on at the frame where the last one ended. */
static pl_err read_epoch(struct looking *l, uint64_t number)
{
    struct secrets *secrets = l->s->secrets;
    PL_TRY(pl_cursor_enter(&l->k, &l->span, number));
    PL_TRY(resume(l, number));
    while (l->more && !pl_cursor_done(&l->k, &l->span)) {
        struct pl_frame_reader frame;
        secrets->bookmark->epoch = secrets->looking.epoch;
        secrets->bookmark->at = l->k.at;
        PL_TRY(pl_cursor_next(&l->k, &frame));
        give_entries(l, &frame);
    }
    return PL_OK;
}

static pl_err read_file(struct looking *l)
{
    const struct pl_pack *pack = &l->k.pack;
    for (uint64_t n = l->span.epoch; l->more && n <= l->span.file.last; n++)
        if (n == l->span.file.last || pack->section[n - pack->epoch].end > l->from)
            PL_TRY(read_epoch(l, n));
    return PL_OK;
}

static pl_err read_on(struct looking *l, struct pl_crypto *c)
{
    struct pl_store_place place;
    const struct source source = pl_store_source(l->s, c, &place);
    PL_TRY(link_back_to(l->s, &source, l->from));
    if (!find_span(l->s, l->from, &l->span))
        return PL_OK;
    pl_err e = pl_cursor_open(&l->k, &source, &l->span.file, NULL);
    if (e == PL_OK)
        e = read_file(l);
    pl_cursor_close(&l->k);
    if (e != PL_OK) /* the file may be replaced by a sound one */
        pl_wipe(l->s->secrets->bookmark, sizeof(l->s->secrets->bookmark));
    return e;
}

pl_err pl_store_read(struct pl_store *s, struct pl_crypto *c, uint64_t *from, pl_store_each *each,
                     void *ctx)
{
    struct looking l = {.s = s, .each = each, .ctx = ctx, .from = *from, .more = true};
    PL_ASSERT(pthread_mutex_lock(&s->reading) == 0);
    pl_err e = read_on(&l, c);
    PL_ASSERT(pthread_mutex_unlock(&s->reading) == 0);
    *from = l.from;
    return e;
}
