/* What a power cut undoes. The model is a journaling file system: a sync makes the data of its own
 * file durable, and all earlier changes of names. Everything is durable after 30 seconds. */
#include "preload.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WRITE_BACK (30 * SEC)
enum { SECTOR = 512 };

static const char *saved_path(unsigned number)
{
    static char path[64];
    snprintf(path, sizeof(path), DISK "/unsynced/%u", number);
    return path;
}

/* Copies a range between files, as far as the source reaches. */
static void copy_range(long to, int64_t to_offset, long from, int64_t from_offset, int64_t length)
{
    char block[16384];
    for (long n = 1; length > 0 && n > 0; length -= n, to_offset += n, from_offset += n) {
        n = RAW(pread64, from, block, length < (long)sizeof(block) ? length : (long)sizeof(block),
                from_offset);
        if (n > 0)
            RAW(pwrite64, to, block, n, to_offset);
    }
}

/* Takes an entry out. The earlier writes to a renamed file are found under its new name. */
static void commit(int index)
{
    struct unsynced *entry = &world->unsynced[index];
    if (entry->saved)
        RAW(unlink, saved_path(entry->saved));
    for (struct unsynced *e = world->unsynced; entry->what == RENAMED && e < entry; e++)
        if (strcmp(e->path, entry->old_path) == 0)
            memcpy(e->path, entry->path, sizeof(e->path));
    memmove(entry, entry + 1, (size_t)(--world->unsynced_n - index) * sizeof(*entry));
}

static void write_back(void)
{
    while (world->unsynced_n == UNSYNCED_MAX ||
           (world->unsynced_n && world->unsynced[0].time + WRITE_BACK < world->now))
        commit(0);
}

/* Returns NULL for the test's own node, whose power never fails. */
static struct unsynced *new_entry(enum change what, const char *path)
{
    if (me->node == 0)
        return NULL;
    write_back();
    struct unsynced *entry = &world->unsynced[world->unsynced_n++];
    *entry = (struct unsynced){.what = what, .node = me->node, .time = world->now};
    snprintf(entry->path, sizeof(entry->path), "%s", path);
    return entry;
}

/* A negative length stands for everything from the offset on. */
struct unsynced *remember_write(const char *path, int64_t offset, int64_t length)
{
    struct stat st = {0};
    struct unsynced *entry = new_entry(WROTE, path);
    if (!entry)
        return NULL;
    const long file = RAW(open, path, O_RDONLY | O_NONBLOCK);
    RAW(fstat, file, &st);
    entry->inode = st.st_ino;
    entry->old_size = st.st_size;
    entry->offset = offset;
    entry->length = length;
    if (offset < st.st_size) {
        entry->saved = ++world->next_saved;
        const long saved = RAW(open, saved_path(entry->saved), O_WRONLY | O_CREAT, 0600);
        copy_range(saved, 0, file, offset, length < 0 ? st.st_size : length);
        RAW(close, saved);
    }
    RAW(close, file);
    return entry;
}

struct unsynced *remember_name(enum change what, const char *path, const char *old_path)
{
    struct stat st = {0};
    struct unsynced *entry = new_entry(what, path);
    if (!entry)
        return NULL;
    snprintf(entry->old_path, sizeof(entry->old_path), "%s", old_path);
    if (what != CREATED && RAW(link, path, saved_path(world->next_saved + 1)) == 0) {
        entry->saved = ++world->next_saved;
        RAW(lstat, path, &st);
        entry->inode = st.st_ino;
    }
    return entry;
}

unsigned saved_links(uint64_t inode)
{
    unsigned links = 0;
    for (const struct unsynced *e = world->unsynced; e < world->unsynced + world->unsynced_n; e++)
        links += e->what != WROTE && e->saved && e->inode == inode;
    return links;
}

long settle(struct unsynced *entry, long raw)
{
    if (entry && raw < 0) {
        entry->what = WROTE; /* nothing was renamed */
        commit((int)(entry - world->unsynced));
    }
    return raw;
}

void commit_data(uint64_t inode)
{
    for (int i = world->unsynced_n; i--;)
        if (world->unsynced[i].what == WROTE && world->unsynced[i].inode == inode)
            commit(i);
}

void commit_names(void)
{
    for (int i = 0; i < world->unsynced_n;)
        if (world->unsynced[i].what != WROTE && world->unsynced[i].node == me->node)
            commit(i);
        else
            i++;
}

/* The first `torn` bytes of the write stay. */
static void undo_write(const struct unsynced *entry, int64_t torn)
{
    struct stat st = {0};
    const long file = RAW(open, entry->path, O_WRONLY | O_NONBLOCK);
    if (RAW(fstat, file, &st) == 0 && st.st_ino == entry->inode) {
        const int64_t end = torn ? entry->offset + torn : 0;
        const long saved = RAW(open, saved_path(entry->saved), O_RDONLY);
        RAW(ftruncate, file, end > entry->old_size ? end : entry->old_size);
        copy_range(file, entry->offset + torn, saved, torn, entry->old_size);
        RAW(close, saved);
    }
    RAW(close, file);
}

static void undo(struct unsynced *entry, int64_t torn)
{
    if (entry->what == WROTE)
        undo_write(entry, torn);
    else if (entry->what == RENAMED)
        RAW(rename, entry->path, entry->old_path);
    else if (entry->what == CREATED && RAW(unlink, entry->path) != 0)
        RAW(rmdir, entry->path);
    if (entry->what != WROTE && entry->saved)
        RAW(rename, saved_path(entry->saved), entry->path);
    trace(EVENTS, "undone", "a change of %s", entry->path);
    settle(entry, -1);
}

int drop_unsynced(int node, int64_t keep)
{
    int first = 0, dropped = 0;
    write_back();
    while (first < world->unsynced_n) {
        const struct unsynced *entry = &world->unsynced[first];
        const int64_t sectors = entry->length > 0 ? (entry->length + SECTOR - 1) / SECTOR : 1;
        if (entry->node != node) {
            first++;
        } else if (sectors <= keep) {
            keep -= sectors;
            commit(first);
        } else {
            break;
        }
    }
    for (int i = world->unsynced_n; i-- > first;)
        if (world->unsynced[i].node == node) {
            undo(&world->unsynced[i], i == first ? keep * SECTOR : 0);
            dropped++;
        }
    return dropped;
}
