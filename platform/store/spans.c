/* Which file has which epochs and entries. */
#include "platform/store/internal.h"

#include <stdlib.h>

static pl_err append(struct spans *s, const struct span *span)
{
    if (s->n == s->cap) {
        size_t cap = s->cap ? 2 * s->cap : 64;
        struct span *more = realloc(s->v, cap * sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        s->v = more;
        s->cap = cap;
    }
    s->v[s->n++] = *span;
    return PL_OK;
}

void pl_span_begin(struct span *span, const struct pl_epoch *epoch, uint64_t first)
{
    span->first = span->end = first;
    memcpy(span->salt, epoch->salt, sizeof(span->salt));
    memcpy(span->before, epoch->tag, sizeof(span->before));
}

void pl_span_extend(struct span *span, const struct pl_epoch *epoch)
{
    span->end = epoch->index;
    memcpy(span->tag, epoch->tag, sizeof(span->tag));
}

void pl_span_of_pack(struct span *span, const struct pl_pack *pack)
{
    const struct pl_section *first = &pack->section[span->epoch - pack->epoch];
    const struct pl_section *last = &pack->section[pack->sections - 1];
    span->first = first->first;
    span->end = last->end;
    memcpy(span->before, first->before, sizeof(span->before));
    memcpy(span->tag, last->tag, sizeof(span->tag));
}

pl_err pl_spans_add(struct spans *s, const struct pl_epoch *epoch, uint64_t first)
{
    struct span span = {.file = {epoch->number, epoch->number, false}, .epoch = epoch->number};
    pl_span_begin(&span, epoch, first);
    return append(s, &span);
}

void pl_spans_remove(struct spans *s, size_t at, size_t n)
{
    if (n == 0)
        return;
    memmove(s->v + at, s->v + at + n, (s->n - at - n) * sizeof(*s->v));
    s->n -= n;
    if (at < s->unverified)
        s->unverified = at + n < s->unverified ? s->unverified - n : at;
}

size_t pl_spans_find(const struct spans *s, uint64_t epoch)
{
    size_t low = 0, high = s->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s->v[middle].file.last < epoch)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- From the names in a directory ---- */

struct listing {
    struct spans *spans;
    pl_err error;
};

static void list_file(void *to, const char *name)
{
    struct listing *l = to;
    struct span span = {.epoch = 0};
    if (l->error == PL_OK && pl_log_file(&span.file, name))
        l->error = append(l->spans, &span);
}

/* By first epoch; then the longer file first, and a pack before its segment. */
static int in_order(const void *a, const void *b)
{
    const struct log_file *x = &((const struct span *)a)->file;
    const struct log_file *y = &((const struct span *)b)->file;
    if (x->first != y->first)
        return x->first < y->first ? -1 : 1;
    if (x->last != y->last)
        return x->last > y->last ? -1 : 1;
    return (int)y->packed - (int)x->packed;
}

pl_err pl_spans_list(struct spans *out, struct pl_store_dir *d)
{
    struct listing l = {out, PL_OK};
    size_t kept = 0;
    PL_REQUIRE(d->io->list(d->io->ctx, d->fd, list_file, &l) >= 0, STORE_IO);
    PL_TRY(l.error);
    if (out->n > 1)
        qsort(out->v, out->n, sizeof(*out->v), in_order);
    for (size_t i = 0; i < out->n; i++) {
        struct span span = out->v[i], *previous = kept ? &out->v[kept - 1] : NULL;
        if (previous && span.file.last <= previous->file.last) {
            previous->has_copies = true;
            continue;
        }
        const bool follows = previous && span.file.first <= previous->file.last + 1;
        span.epoch = follows ? previous->file.last + 1 : span.file.first;
        kept = follows ? kept : 0;
        out->v[kept++] = span;
    }
    out->n = kept;
    return PL_OK;
}
