/* The dates of files, which programs compare with the clock and even send to each other.
 *
 * The kernel dates files by the real clock. Writes replace that date at once, and any other real
 * date becomes the simulated time at which somebody first looks. */
#include "preload.h"

#include <fcntl.h>
#include <sys/sysmacros.h>

/* The kernel never leaves a file with a later access than change, since DISK has no access times.
 */
static struct timespec set_date(int folder, const char *path, int flags)
{
    struct timespec dates[2];
    world->now++; /* programs notice changes by their dates */
    clock_gettime(CLOCK_REALTIME, &dates[1]);
    dates[0] = (struct timespec){dates[1].tv_sec + 1, 0};
    RAW(utimensat, folder, path, dates, flags);
    return dates[1];
}

void stamp(int fd) { set_date(fd, NULL, 0); }

static bool has_real_date(const struct stat *st)
{
    struct timespec real = {0};
    if (st->st_mtime < world->real_start_s || st->st_atime == st->st_mtime + 1)
        return false;
    RAW(clock_gettime, CLOCK_REALTIME, &real);
    return st->st_mtime <= real.tv_sec + 1;
}

EXPORT int fstatat(int folder, const char *path, struct stat *st, int flags)
{
    attach();
    *st = (struct stat){0};
    const long raw = RAW(newfstatat, folder, path, st, flags);
    if (raw != 0 || (st->st_dev != world->device && !is_product))
        return status(raw); /* Python compares the real dates of its modules with their caches. */
    if (st->st_dev != world->device)
        st->st_mtim = (struct timespec){EPOCH / SEC - 86400, 0};
    else if (has_real_date(st))
        st->st_mtim =
            *path ? set_date(folder, path, flags & AT_SYMLINK_NOFOLLOW) : set_date(folder, NULL, 0);
    st->st_atim = st->st_ctim = st->st_mtim;
    if (st->st_dev == world->device) /* GnuPG's locks depend on this number */
        st->st_nlink -= saved_links(st->st_ino);
    return 0;
}
ALIAS(fstatat64, fstatat);

EXPORT int stat(const char *path, struct stat *st) { return fstatat(AT_FDCWD, path, st, 0); }
ALIAS(stat64, stat);

EXPORT int lstat(const char *path, struct stat *st)
{
    return fstatat(AT_FDCWD, path, st, AT_SYMLINK_NOFOLLOW);
}
ALIAS(lstat64, lstat);

EXPORT int fstat(int fd, struct stat *st) { return fstatat(fd, "", st, AT_EMPTY_PATH); }
ALIAS(fstat64, fstat);

EXPORT int statx(int folder, const char *path, int flags, unsigned mask, struct statx *out)
{
    struct stat st;
    if (fstatat(folder, path, &st, flags & (AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH)) != 0 ||
        status(RAW(statx, folder, path, flags, mask, out)) != 0)
        return -1;
    out->stx_nlink = (uint32_t)st.st_nlink;
    out->stx_mtime =
        (struct statx_timestamp){.tv_sec = st.st_mtime, .tv_nsec = (uint32_t)st.st_mtim.tv_nsec};
    out->stx_atime = out->stx_btime = out->stx_ctime = out->stx_mtime;
    return 0;
}
