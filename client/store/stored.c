#include "client/store/stored.h"
#include "client/update.h"
#include "client/vault_list/list.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ID_DIGITS = 2 * PL_ID_BYTES, ID_DIGITS_MIN = 8 };

pl_err pl_follow_link(char path[static PL_HSM_PATH_SIZE])
{
    struct stat st;
    char target[PATH_MAX];
    if (lstat(path, &st) != 0 || !S_ISLNK(st.st_mode))
        return PL_OK;
    if (!realpath(path, target))
        return pl_file_err(errno);
    snprintf(path, PL_HSM_PATH_SIZE, "%s", target);
    return PL_OK;
}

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
    char *path = NULL;
    PL_REQUIRE(asprintf(&path, "%s.lock", s->path) > 0, NO_MEMORY);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    const pl_err e = fd < 0 ? pl_file_err(errno) : lock(s, path);
    if (fd >= 0)
        close(fd);
    if (e == PL_OK)
        s->lock_file = path;
    else
        free(path);
    return e;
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

pl_err pl_stored_replace(struct pl_stored *s, struct pl_span text)
{
    PL_TRY(s->slot ? s->slot->save(s->slot->arg, text.p, text.n)
                   : pl_file_write(s->path, text, 0600, PL_FILE_REPLACE));
    if (!s->slot)
        PL_TRY(lock(s, s->path));
    s->text.n = 0;
    pl_wr_bytes(&s->text, text);
    return parse(s);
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

bool pl_is_id_prefix(const char *text)
{
    const size_t n = text ? strspn(text, "0123456789abcdefABCDEF") : 0;
    return n >= ID_DIGITS_MIN && n <= ID_DIGITS && !text[n];
}

bool pl_id_starts_with(const uint8_t id[static PL_ID_BYTES], const char *prefix)
{
    char hex[ID_DIGITS + 1];
    pl_hex(hex, pl_span(id, PL_ID_BYTES));
    return strncasecmp(hex, prefix, strlen(prefix)) == 0;
}

const struct pl_place *pl_find_place(const struct pl_place *place, size_t n, const char *prefix)
{
    const struct pl_place *found = NULL;
    for (size_t i = 0; i < n; i++) {
        if (!pl_id_starts_with(place[i].vault_id, prefix))
            continue;
        if (found && memcmp(found->vault_id, place[i].vault_id, PL_ID_BYTES) != 0)
            return NULL;
        found = &place[i];
    }
    return found;
}

struct pl_place pl_newest_place(struct pl_place known, const struct pl_place *place, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(place[i].vault_id, known.vault_id, PL_ID_BYTES) == 0)
            known = place[i];
    return known;
}

struct pl_place pl_stored_place(const struct pl_stored *s, const struct pl_anchor *anchor, size_t i)
{
    struct pl_place place;
    pl_anchor_locate(&place, anchor, &s->d, i);
    return place;
}

pl_err pl_remove_file(const char *path)
{
    return unlink(path) == 0 || errno == ENOENT ? PL_OK : pl_file_err(errno);
}
