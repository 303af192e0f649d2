/* Paths and files. */
#include "client/base/common.h"
#include "platform/lock.h"
#include "platform/stamp.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

pl_err pl_hsm_join(char out[static PL_HSM_PATH_SIZE], const char *first, const char *second)
{
    const int n = snprintf(out, PL_HSM_PATH_SIZE, "%s%s", first, second);
    PL_REQUIRE(n > 0 && n < PL_HSM_PATH_SIZE, FILE_KIND);
    return PL_OK;
}

bool pl_file_there(const char *path) { return !pl_file_is_absent(path); }

bool pl_hsm_has_file(const char *first, const char *second)
{
    char path[PL_HSM_PATH_SIZE];
    return pl_hsm_join(path, first, second) == PL_OK && pl_file_there(path);
}

pl_err pl_remove_file(const char *path)
{
    return unlink(path) == 0 || errno == ENOENT ? PL_OK : pl_file_err(errno);
}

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

pl_err pl_update_lock(int *out_fd, const char *descriptor)
{
    *out_fd = open(descriptor, O_RDWR | O_CLOEXEC); /* NFS locks no other */
    if (*out_fd < 0)
        *out_fd = open(descriptor, O_RDONLY | O_CLOEXEC);
    if (*out_fd < 0)
        return pl_file_err(errno);
    /* Where files cannot be locked there is none. */
    PL_REQUIRE(pl_lock_file(*out_fd) != EWOULDBLOCK, DESCRIPTOR_BUSY);
    return PL_OK;
}
