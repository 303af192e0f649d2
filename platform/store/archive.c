/* The oldest part of the log, which no start needs any more. */
#include "platform/store/internal.h"

#include <stdio.h>

#define ARCHIVED "archived."
enum { DATE_DIGITS = 8 };

size_t pl_store_spare(struct pl_store *s, struct pl_store_spare *out, size_t max)
{
    struct names names;
    size_t n = 0;
    if (pl_dir_names(s->dir, &names) != PL_OK || names.snapshots < 2)
        return 0;
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    const bool stays = s->tree_unsynced || s->beginning == BEGINNING_KEPT;
    for (size_t i = s->spans.unverified; !stays && n < max && i + 1 < s->spans.n; i++) {
        const struct span *span = &s->spans.v[i];
        if (span->end >= names.second) /* the frame that the older snapshot follows stays */
            break;
        out[n++] = (struct pl_store_spare){span->file.last, span->end};
    }
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    return n;
}

/* Either this or that tree.* are made anew. */
static bool forget_up_to(struct pl_store *s, uint64_t epoch)
{
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    const bool may = !s->tree_unsynced && s->beginning != BEGINNING_KEPT;
    if (may) {
        s->beginning = BEGINNING_GONE;
        pl_spans_remove(&s->spans, 0, pl_spans_find(&s->spans, epoch + 1));
    }
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    return may;
}

struct walk {
    struct pl_store_dir *dir;
    uint64_t epoch;
    uint32_t date;
    size_t files;
    int error;
};

static void count(struct walk *w, int r)
{
    w->files += r >= 0;
    w->error = r < 0 ? r : w->error;
}

static pl_err walk_names(struct walk *w, void (*each)(void *to, const char *name), size_t *out)
{
    const int r = w->dir->io->list(w->dir->io->ctx, w->dir->fd, each, w);
    *out = w->files;
    if (r < 0 || w->error < 0)
        return pl_io_failed(NULL, ".", r < 0 ? r : w->error);
    return w->files ? pl_sync_names(w->dir) : PL_OK;
}

static void archive_if_old(void *to, const char *name)
{
    struct walk *w = to;
    struct log_file file;
    char archived[NAME_BYTES], date[16] = "";
    if (!pl_log_file(&file, name) || file.last > w->epoch)
        return;
    if (w->date)
        snprintf(date, sizeof(date), ".%08u", (unsigned)w->date);
    snprintf(archived, sizeof(archived), ARCHIVED "%.33s%s", name + strlen("log."), date);
    count(w, w->dir->io->rename(w->dir->io->ctx, w->dir->fd, name, archived));
}

/* In any order: a start ignores whatever precedes a gap. */
pl_err pl_store_put_away(struct pl_store *s, const struct pl_store_spare *spare,
                         uint32_t keep_until, size_t *out_files)
{
    struct walk w = {.dir = s->dir, .epoch = spare->epoch, .date = keep_until};
    *out_files = 0;
    PL_ASSERT(pthread_mutex_lock(&s->reading) == 0); /* nobody looks for them meanwhile */
    const pl_err e = forget_up_to(s, spare->epoch) ? walk_names(&w, archive_if_old, out_files)
                                                   : PL_FAIL(STORE_TREE);
    PL_ASSERT(pthread_mutex_unlock(&s->reading) == 0);
    return e;
}

/* The date of archived.EPOCHS.DATE; false for any other name. */
static bool archived_until(uint64_t *out, const char *name)
{
    struct log_file file;
    char original[NAME_BYTES];
    if (strncmp(name, ARCHIVED, strlen(ARCHIVED)) != 0)
        return false;
    const char *epochs = name + strlen(ARCHIVED), *dot = strchr(epochs, '.');
    if (!dot || strlen(dot + 1) != DATE_DIGITS)
        return false;
    snprintf(original, sizeof(original), "log.%.*s", (int)(dot - epochs), epochs);
    return pl_log_file(&file, original) && pl_undecimal(out, pl_span_str(dot + 1)) == PL_OK;
}

static void remove_if_expired(void *to, const char *name)
{
    struct walk *w = to;
    uint64_t until;
    if (archived_until(&until, name) && until < w->date)
        count(w, w->dir->io->unlink(w->dir->io->ctx, w->dir->fd, name));
}

pl_err pl_store_remove_archived(struct pl_store *s, uint32_t today, size_t *out_files)
{
    struct walk w = {.dir = s->dir, .date = today};
    return walk_names(&w, remove_if_expired, out_files);
}
