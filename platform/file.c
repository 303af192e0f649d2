#include "platform/platform.h"
#include "platform/stamp.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum pl_code pl_file_code(int error)
{
    switch (error) {
    case ENOENT:
        return PL_E_FILE_MISSING;
    case EEXIST:
        return PL_E_FILE_EXISTS;
    case EACCES:
    case EPERM:
    case EROFS:
        return PL_E_FILE_ACCESS;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return PL_E_DISK_FULL;
    case EISDIR:
    case ENOTDIR:
    case ELOOP:
    case ENAMETOOLONG:
        return PL_E_FILE_KIND;
    default:
        return PL_E_FILE_IO;
    }
}

/* Each code has its own record. */
pl_err pl_file_err(int error)
{
    switch ((int)pl_file_code(error)) {
    case PL_E_FILE_MISSING:
        return PL_FAIL(FILE_MISSING);
    case PL_E_FILE_EXISTS:
        return PL_FAIL(FILE_EXISTS);
    case PL_E_FILE_ACCESS:
        return PL_FAIL(FILE_ACCESS);
    case PL_E_DISK_FULL:
        return PL_FAIL(DISK_FULL);
    case PL_E_FILE_KIND:
        return PL_FAIL(FILE_KIND);
    default:
        return PL_FAIL(FILE_IO);
    }
}

static void close_fd(int *fd)
{
    int kept = errno;
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
    errno = kept;
}

pl_err pl_fd_read(int fd, uint8_t *out, size_t cap, size_t *out_n)
{
    *out_n = 0;
    for (;;) {
        uint8_t more;
        bool full = *out_n == cap;
        ssize_t n = full ? read(fd, &more, 1) : read(fd, out + *out_n, cap - *out_n);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return pl_file_err(errno);
        if (n == 0)
            return PL_OK;
        pl_wipe(&more, sizeof(more));
        PL_REQUIRE(!full, FILE_SIZE);
        *out_n += (size_t)n;
    }
}

/* Appends in pieces, so that a small file under a large bound takes little memory. */
static pl_err read_into(struct pl_wr *out, int fd, size_t max_bytes)
{
    uint8_t piece[4096];
    size_t total = 0;
    pl_err e = PL_OK;
    for (ssize_t n = 1; n != 0 && e == PL_OK;) {
        n = read(fd, piece, sizeof(piece));
        if (n < 0 && errno != EINTR)
            e = pl_file_err(errno);
        if (n <= 0)
            continue;
        total += (size_t)n;
        if (total > max_bytes)
            e = PL_FAIL(FILE_SIZE);
        else
            pl_wr_bytes(out, pl_span(piece, (size_t)n));
    }
    pl_wipe(piece, sizeof(piece));
    return e;
}

pl_err pl_file_read(struct pl_wr *out, const char *path, size_t max_bytes)
{
    PL_CLEANUP(close_fd) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    size_t before = out->n;
    if (fd < 0)
        return pl_file_err(errno);
    pl_err e = read_into(out, fd, max_bytes);
    if (e != PL_OK && !out->bad) {
        pl_wipe(out->p + before, out->n - before);
        out->n = before;
    }
    PL_TRY(e);
    return pl_wr_end(out);
}

pl_err pl_fd_write(int fd, struct pl_span bytes)
{
    while (bytes.n) {
        ssize_t n = write(fd, bytes.p, bytes.n);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return pl_file_err(n ? errno : EIO);
        bytes = pl_span_sub(bytes, (size_t)n, bytes.n - (size_t)n);
    }
    return PL_OK;
}

static pl_err drop(const char *path, pl_err e)
{
    int kept = errno;
    unlink(path);
    errno = kept;
    return e;
}

static pl_err fill(int fd, struct pl_span bytes, unsigned mode, bool syncs)
{
    PL_TRY(pl_fd_write(fd, bytes));
    if (fchmod(fd, mode) != 0 || (syncs && fsync(fd) != 0))
        return pl_file_err(errno);
    return PL_OK;
}

static pl_err write_new(const char *path, struct pl_span bytes, unsigned mode, bool syncs)
{
    PL_CLEANUP(close_fd)
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode & 0600);
    if (fd < 0)
        return pl_file_err(errno);
    pl_err e = fill(fd, bytes, mode, syncs);
    return e == PL_OK ? e : drop(path, e);
}

/* Gramine ignores fsync on a directory. Syncing the file after it was created or renamed makes
 * ext4, XFS and Btrfs commit its name too. */
static pl_err sync_name(const char *path)
{
    PL_CLEANUP(close_fd) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return PL_OK;
    return fd >= 0 && fsync(fd) == 0 ? PL_OK : pl_file_err(errno);
}

pl_err pl_folder_sync(const char *path)
{
    if (pl_library_os())
        PL_TRY(sync_name(path));
    char folder[PATH_MAX];
    const char *slash = strrchr(path, '/');
    size_t n = slash == path ? 1 : slash ? (size_t)(slash - path) : 0;
    memcpy(folder, n ? path : ".", n ? n : 1);
    folder[n ? n : 1] = 0;
    PL_CLEANUP(close_fd) int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0)
        return pl_file_err(errno);
    return PL_OK;
}

/* Gramine has neither renameat2 nor link, so another process could create `to` between the check
 * and the rename. Reserving the name first would leave an empty file after a crash. */
static int move_if_absent(const char *from, const char *to)
{
    static pthread_mutex_t other_threads = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&other_threads);
    int error = EEXIST;
    if (pl_file_is_absent(to))
        error = rename(from, to) == 0 ? 0 : errno;
    pthread_mutex_unlock(&other_threads);
    errno = error;
    return error ? -1 : 0;
}

static int move_new(const char *from, const char *to)
{
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
        return 0;
    if (errno != EINVAL && errno != ENOSYS)
        return -1;
    if (link(from, to) == 0) /* file systems without the flag */
        return unlink(from);
    return errno == ENOSYS && pl_library_os() ? move_if_absent(from, to) : -1;
}

pl_err pl_file_move(const char *from, const char *to)
{
    return move_new(from, to) == 0 ? pl_folder_sync(to) : pl_file_err(errno);
}

pl_err pl_file_write(const char *path, struct pl_span bytes, unsigned mode, enum pl_file_how how)
{
    char temporary[PATH_MAX], digits[17];
    uint8_t random[8];
    PL_TRY(pl_entropy(random, sizeof(random)));
    pl_hex(digits, PL_ARR(random));
    int n = snprintf(temporary, sizeof(temporary), "%s.%s", path, digits);
    PL_REQUIRE(n > 0 && (size_t)n < sizeof(temporary), FILE_KIND);
    PL_TRY(write_new(temporary, bytes, mode, how != PL_FILE_REPLACE_UNSYNCED));
    if ((how == PL_FILE_NEW ? move_new(temporary, path) : rename(temporary, path)) != 0)
        return drop(temporary, pl_file_err(errno));
    if (how == PL_FILE_REPLACE_CACHED || how == PL_FILE_REPLACE_UNSYNCED)
        return PL_OK;
    pl_err e = pl_folder_sync(path);
    return e != PL_OK && how == PL_FILE_NEW ? drop(path, e) : e;
}

void pl_fd_cleanup(const int *fd)
{
    if (*fd >= 0)
        close(*fd);
}

void pl_dir_cleanup(DIR **dir)
{
    if (*dir)
        closedir(*dir);
}
