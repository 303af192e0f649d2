#include "platform/stamp.h"
#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const uint64_t first_stamp = 0xcbf29ce484222325;

/* FNV-1a. */
static uint64_t mix(uint64_t stamp, const void *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++)
        stamp = (stamp ^ ((const uint8_t *)bytes)[i]) * 0x100000001b3;
    return stamp;
}

static uint64_t nonzero(uint64_t stamp) { return stamp ? stamp : 1; }

static uint64_t stamp_of_status(const struct stat *st)
{
    const uint64_t facts[] = {st->st_ino, (uint64_t)st->st_size, (uint64_t)st->st_ctim.tv_sec,
                              (uint64_t)st->st_ctim.tv_nsec};
    return nonzero(mix(first_stamp, facts, sizeof(facts)));
}

static uint64_t stamp_of_names(const char *path)
{
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(path);
    uint64_t sum = 0;
    if (!dir)
        return 0;
    for (const struct dirent *entry; (entry = readdir(dir));)
        sum += mix(first_stamp, entry->d_name, strlen(entry->d_name));
    return nonzero(sum);
}

/* Gramine forgets a file that another process has removed only when it lists the folder. Until
 * then, the name can be neither opened nor created. */
static int open_or_forget(const char *path)
{
    char folder[PATH_MAX];
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0 || errno != ENOENT)
        return fd;
    (void)snprintf(folder, sizeof(folder), "%s", path);
    (void)stamp_of_names(dirname(folder));
    errno = ENOENT;
    return -1;
}

static uint64_t stamp_of_contents(const char *path)
{
    const int fd PL_CLEANUP(pl_fd_cleanup) = open_or_forget(path);
    uint8_t block[4096];
    uint64_t stamp = first_stamp;
    ssize_t n = -1;
    while (fd >= 0 && (n = read(fd, block, sizeof(block))) > 0)
        stamp = mix(stamp, block, (size_t)n);
    pl_wipe(block, sizeof(block));
    return n < 0 ? 0 : nonzero(stamp);
}

uint64_t pl_file_stamp(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return 0;
    if (pl_library_os() && S_ISDIR(st.st_mode))
        return stamp_of_names(path);
    if (pl_library_os() && S_ISREG(st.st_mode))
        return stamp_of_contents(path);
    return stamp_of_status(&st);
}

uint64_t pl_file_stamp_before(const char *path, int64_t before_s)
{
    struct stat st;
    if (pl_library_os() || stat(path, &st) != 0 || st.st_ctim.tv_sec >= before_s)
        return 0;
    return stamp_of_status(&st);
}

bool pl_file_written_before(const char *path, int64_t before_s)
{
    struct stat st;
    return !pl_library_os() && lstat(path, &st) == 0 && st.st_mtim.tv_sec < before_s;
}

bool pl_file_is_absent(const char *path)
{
    struct stat st;
    if (lstat(path, &st) != 0)
        return errno == ENOENT;
    if (!pl_library_os())
        return false;
    const int fd PL_CLEANUP(pl_fd_cleanup) = open_or_forget(path);
    return fd < 0 && errno == ENOENT;
}
