#include "client/store/stored.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void unlock(struct pl_stored *s)
{
    if (s->locked)
        close(s->fd);
    s->locked = false;
}

/* The holder of the lock replaces the file, so the one that was opened may be outdated by now. */
static pl_err lock(struct pl_stored *s, const char *path)
{
    struct stat held, there;
    unlock(s);
    const pl_err e = pl_update_lock(&s->fd, path);
    s->locked = s->fd >= 0;
    PL_TRY(e);
    PL_REQUIRE(fstat(s->fd, &held) == 0 && stat(path, &there) == 0, DESCRIPTOR_BUSY);
    PL_REQUIRE(held.st_ino == there.st_ino, DESCRIPTOR_BUSY);
    return PL_OK;
}

static pl_err lock_slot(struct pl_stored *s)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_beside(path, s->path, PL_STORE_LOCK));
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    const pl_err e = fd < 0 ? pl_file_err(errno) : lock(s, path);
    if (fd >= 0)
        close(fd);
    PL_TRY(e);
    s->lock_file = strdup(path);
    PL_REQUIRE(s->lock_file, NO_MEMORY);
    return PL_OK;
}

static pl_err parse(struct pl_stored *s)
{
    PL_TRY(pl_wr_end(&s->text));
    pl_descriptor_free(&s->d);
    return pl_descriptor_read(&s->d, NULL, pl_wr_span(&s->text));
}

static pl_err read_text(struct pl_stored *s, struct pl_span text)
{
    s->text = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_REQUIRE(!s->slot || (s->slot->save && s->slot->descriptor), CALL_ARGUMENT);
    if (s->slot || !s->path)
        pl_wr_bytes(&s->text,
                    s->slot ? pl_span(s->slot->descriptor, s->slot->descriptor_bytes) : text);
    else
        PL_TRY(pl_file_read(&s->text, s->path, PL_DESCRIPTOR_MAX));
    return parse(s);
}

pl_err pl_stored_open(struct pl_stored *s, const char *path, const struct pl_descriptor_slot *slot)
{
    *s = (struct pl_stored){.path = path, .slot = slot};
    PL_TRY(slot ? lock_slot(s) : lock(s, path));
    return read_text(s, (struct pl_span){0});
}

pl_err pl_stored_read(struct pl_stored *s, const char *path, const struct pl_descriptor_slot *slot,
                      struct pl_span text)
{
    *s = (struct pl_stored){.path = path, .slot = slot};
    return read_text(s, text);
}

pl_err pl_stored_set(struct pl_stored *s, struct pl_span text)
{
    s->text.n = 0;
    pl_wr_bytes(&s->text, text);
    return parse(s);
}

pl_err pl_stored_replace(struct pl_stored *s, struct pl_span text, enum pl_file_how how)
{
    PL_TRY(s->slot ? s->slot->save(s->slot->arg, text.p, text.n)
                   : pl_file_write(s->path, text, 0600, how));
    if (!s->slot)
        PL_TRY(lock(s, s->path));
    return pl_stored_set(s, text);
}

pl_err pl_stored_confirm(const struct pl_stored *s)
{
    return s->slot ? s->slot->save(s->slot->arg, s->text.p, s->text.n) : PL_OK;
}

void pl_stored_close(struct pl_stored *s)
{
    if (s->lock_file)
        unlink(s->lock_file);
    free(s->lock_file);
    unlock(s);
    pl_wr_free(&s->text);
    pl_descriptor_free(&s->d);
    *s = (struct pl_stored){0};
}
