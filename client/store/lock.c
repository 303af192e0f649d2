#include "client/store/lock.h"
#include "client/store/stored.h"
#include "platform/retry.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RETRY_MS = 20 };

/* Its holder removes the file, so the one that was opened may be outdated by now. */
static pl_err try_lock(int *out_fd, const char *path)
{
    struct stat held, there;
    const int created = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (created < 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", path);
    close(created);
    const pl_err e = pl_update_lock(out_fd, path);
    if (e == PL_OK && fstat(*out_fd, &held) == 0 && stat(path, &there) == 0 &&
        held.st_ino == there.st_ino)
        return PL_OK;
    if (*out_fd >= 0)
        close(*out_fd);
    *out_fd = -1;
    return PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY);
}

pl_err pl_lock_path(int *out_fd, const char *path, unsigned patience_ms)
{
    *out_fd = -1;
    for (struct pl_retry retry = pl_retry_within(patience_ms, RETRY_MS);;) {
        const pl_err e = try_lock(out_fd, path);
        if (pl_err_code(e) != PL_E_DESCRIPTOR_BUSY || !pl_retry_pause(&retry))
            return e;
    }
}

void pl_unlock_path(int fd, const char *path)
{
    unlink(path);
    close(fd);
}
