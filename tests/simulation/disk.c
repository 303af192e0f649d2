/* Changes of files. Each is a fault point, and stays undoable until it is synced. */
#include "preload.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { BLOCK = 4096, SYNC_STEPS = 20, LARGE_WRITE = 64 << 10 };

/* Writes the absolute path of a name in a folder, or of the descriptor itself if `name` is NULL.
 * Returns false if nobody is interested in it. */
static bool find_path(char out[PATH_BYTES], int fd, const char *name)
{
    char link[32];
    long n = 0;
    attach();
    if (!is_watched())
        return false;
    snprintf(link, sizeof(link), fd == AT_FDCWD ? "/proc/self/cwd" : "/proc/self/fd/%d", fd);
    if (!name || *name != '/')
        n = RAW(readlink, link, out, PATH_BYTES - 1);
    if (n < 0)
        return false;
    const size_t room = (size_t)(PATH_BYTES - n);
    return (size_t)snprintf(out + n, room, "%s%s", n && name ? "/" : "", name ? name : "") < room &&
           strncmp(out, DISK "/", strlen(DISK "/")) == 0;
}

static void sync_file(int fd, bool with_names)
{
    char path[PATH_BYTES];
    struct stat st = {0};
    RAW(fstat, fd, &st);
    if (find_path(path, fd, NULL))
        point("sync:%s%s", path, S_ISDIR(st.st_mode) ? "/" : "");
    int64_t until = world->now;
    if (is_hit_by(SLOW_WRITE))
        until = world->nodes[me->node].until[SLOW_WRITE];
    until += (int64_t)(roll(&me->dice) % (uint64_t)(SYNC_STEPS * world->step));
    do
        wait_until(until, "syncs");
    while (world->now < until);
    commit_data(st.st_ino);
    if (with_names)
        commit_names();
}

EXPORT int fsync(int fd)
{
    const long flags = RAW(fcntl, fd, F_GETFL);
    if (flags >= 0)
        sync_file(fd, true);
    return status(flags < 0 ? flags : 0);
}
ALIAS(fdatasync, fsync);

/* Direct writes stay aligned. */
static size_t shortened(size_t n, long flags)
{
    const size_t unit = flags & O_DIRECT ? BLOCK : 1;
    return n > unit && is_hit_by(SHORT_WRITE) ? (1 + roll(&me->dice) % ((n - 1) / unit)) * unit : n;
}

/* A shortcut for the zeros with which a vault fills each segment of its log: the file gets a hole
 * instead. Returns false if the bytes must be written. */
static bool append_hole(int fd, const char *bytes, size_t n, int64_t offset)
{
    struct stat st = {};
    struct rlimit limit = {};
    if (!world->has_shortcuts || n < LARGE_WRITE || RAW(fstat, fd, &st) != 0 ||
        st.st_dev != world->device || offset != st.st_size || bytes[0] ||
        memcmp(bytes, bytes + 1, n - 1) != 0 || RAW(getrlimit, RLIMIT_FSIZE, &limit) != 0 ||
        limit.rlim_cur != RLIM_INFINITY || RAW(ftruncate, fd, offset + (int64_t)n) != 0)
        return false;
    world->shortcuts++;
    return true;
}

static long write_bytes(int fd, const void *bytes, size_t n, int64_t offset)
{
    if (offset < 0)
        return RAW(write, fd, bytes, n);
    return append_hole(fd, bytes, n, offset) ? (long)n : RAW(pwrite64, fd, bytes, n, offset);
}

long write_file(int fd, const void *bytes, size_t n, int64_t offset)
{
    char path[PATH_BYTES];
    struct stat st = {0};
    struct unsynced *entry = NULL;
    const long flags = RAW(fcntl, fd, F_GETFL);
    if (find_path(path, fd, NULL)) {
        point("file:write:%s", path);
        if (is_hit_by(FULL_DISK))
            return -ENOSPC;
        n = shortened(n, flags);
        const int64_t position = RAW(lseek, fd, 0, flags & O_APPEND ? SEEK_END : SEEK_CUR);
        entry = remember_write(path, offset < 0 ? position : offset, (int64_t)n);
    }
    const long written = settle(entry, write_bytes(fd, bytes, n, offset));
    if (written > 0 && RAW(fstat, fd, &st) == 0 && st.st_dev == world->device)
        stamp(fd);
    if (written > 0 && flags & O_DSYNC)
        sync_file(fd, false);
    return written;
}

EXPORT ssize_t pwrite(int fd, const void *bytes, size_t n, off_t offset)
{
    return result(offset < 0 ? -EINVAL : write_file(fd, bytes, n, offset));
}
ALIAS(pwrite64, pwrite);

EXPORT int ftruncate(int fd, off_t size)
{
    char path[PATH_BYTES];
    if (!find_path(path, fd, NULL))
        return status(RAW(ftruncate, fd, size));
    point("file:resize:%s", path);
    struct unsynced *entry = remember_write(path, size, -1);
    return status(settle(entry, RAW(ftruncate, fd, size)));
}
ALIAS(ftruncate64, ftruncate);

static bool waits_for_other_end(int folder, const char *name, int flags)
{
    struct stat st = {0};
    attach();
    return !(flags & (O_NONBLOCK | O_RDWR | O_PATH | O_DIRECTORY | O_EXCL)) &&
           RAW(newfstatat, folder, name, &st, 0) == 0 && S_ISFIFO(st.st_mode) &&
           st.st_dev == world->device;
}

/* Reading an empty pipe fails if it has a writer, and otherwise returns 0. */
static bool has_had_writer(long fd)
{
    return RAW(poll, (&(struct pollfd){(int)fd, POLLIN, 0}), 1, 0) || RAW(read, fd, &(char){0}, 1);
}

/* The kernel would block until the other end of a named pipe is opened. */
static long open_pipe(int folder, const char *name, int flags)
{
    long fd = 0;
    while ((fd = RAW(openat, folder, name, flags | O_NONBLOCK)) == -ENXIO)
        if (wait_until(world->now + 5 * MS, "waits for a pipe's reader") & INTERRUPTS)
            return -EINTR;
    while (fd >= 0 && !(flags & O_WRONLY) && !has_had_writer(fd))
        if (wait_until(world->now + 5 * MS, "waits for a pipe's writer") & INTERRUPTS) {
            RAW(close, fd);
            return -EINTR;
        }
    if (fd >= 0)
        RAW(fcntl, fd, F_SETFL, flags);
    return fd;
}

static int open_file(int folder, const char *name, int flags, unsigned mode)
{
    char path[PATH_BYTES];
    struct unsynced *entry = NULL;
    if (waits_for_other_end(folder, name, flags))
        return status(open_pipe(folder, name, flags));
    if (flags & (O_CREAT | O_TRUNC) && find_path(path, folder, name)) {
        point("file:create:%s", path);
        const bool is_new = RAW(access, path, F_OK) != 0;
        if (is_new && is_hit_by(FULL_DISK))
            return status(-ENOSPC);
        if (is_new || flags & O_TRUNC)
            entry = is_new ? remember_name(CREATED, path, "") : remember_write(path, 0, -1);
    }
    const long fd = settle(entry, RAW(openat, folder, name, flags, mode));
    forget_socket((int)fd);
    return status(fd);
}

#define MODE_AFTER(flags)                                                                          \
    (__extension__({                                                                               \
        va_list rest_;                                                                             \
        va_start(rest_, flags);                                                                    \
        const unsigned mode_ = __OPEN_NEEDS_MODE(flags) ? va_arg(rest_, unsigned) : 0;             \
        va_end(rest_);                                                                             \
        mode_;                                                                                     \
    }))

EXPORT int open(const char *name, int flags, ...)
{
    return open_file(AT_FDCWD, name, flags, MODE_AFTER(flags));
}
ALIAS(open64, open);

EXPORT int openat(int folder, const char *name, int flags, ...)
{
    return open_file(folder, name, flags, MODE_AFTER(flags));
}
ALIAS(openat64, openat);

EXPORT int mkdir(const char *name, mode_t mode)
{
    char path[PATH_BYTES];
    if (!find_path(path, AT_FDCWD, name) || RAW(access, path, F_OK) == 0)
        return status(RAW(mkdir, name, mode));
    point("file:mkdir:%s", path);
    if (is_hit_by(FULL_DISK))
        return status(-ENOSPC);
    struct unsynced *entry = remember_name(CREATED, path, "");
    return status(settle(entry, RAW(mkdir, name, mode)));
}

EXPORT int unlinkat(int folder, const char *name, int flags)
{
    char path[PATH_BYTES];
    if (!find_path(path, folder, name))
        return status(RAW(unlinkat, folder, name, flags));
    point("file:remove:%s", path);
    struct unsynced *entry = remember_name(REMOVED, path, "");
    return status(settle(entry, RAW(unlinkat, folder, name, flags)));
}

EXPORT int unlink(const char *name) { return unlinkat(AT_FDCWD, name, 0); }

EXPORT int renameat2(int old_folder, const char *old_name, int folder, const char *name,
                     unsigned flags)
{
    char old_path[PATH_BYTES], path[PATH_BYTES];
    struct unsynced *entry = NULL;
    if (find_path(old_path, old_folder, old_name) && find_path(path, folder, name)) {
        point("file:rename:%s", path);
        entry = remember_name(RENAMED, path, old_path);
    }
    return status(settle(entry, RAW(renameat2, old_folder, old_name, folder, name, flags)));
}

EXPORT int renameat(int old_folder, const char *old_name, int folder, const char *name)
{
    return renameat2(old_folder, old_name, folder, name, 0);
}

EXPORT int rename(const char *old_name, const char *name)
{
    return renameat2(AT_FDCWD, old_name, AT_FDCWD, name, 0);
}

/* The real figures would depend on the machine's memory. */
static int describe_disk(int error, struct statvfs *out)
{
    const fsblkcnt_t blocks = (UINT64_C(64) << 30) / BLOCK;
    attach();
    if (error)
        return error;
    out->f_bsize = out->f_frsize = BLOCK;
    out->f_blocks = blocks;
    out->f_bfree = out->f_bavail = suffers(me->node, FULL_DISK) ? 0 : blocks / 2;
    return 0;
}

EXPORT int statvfs(const char *path, struct statvfs *out)
{
    return describe_disk(REAL(statvfs)(path, out), out);
}
ALIAS(statvfs64, statvfs);

EXPORT int fstatvfs(int fd, struct statvfs *out)
{
    return describe_disk(REAL(fstatvfs)(fd, out), out);
}
ALIAS(fstatvfs64, fstatvfs);
