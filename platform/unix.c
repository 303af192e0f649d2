#include "platform/unix.h"

#include "base/base.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static_assert(sizeof((struct sockaddr_un){}.sun_path) == PL_UNIX_PATH_MAX + 1);
static_assert(sizeof("/proc/self/fd/2147483647/") + PL_UNIX_NAME_MAX <= PL_UNIX_PATH_MAX + 1);

static int fail_with(int error)
{
    errno = error;
    return -1;
}

static void close_keeping_errno(const int *fd)
{
    const int error = errno;
    if (*fd >= 0)
        close(*fd);
    errno = error;
}

void pl_unix_path_in(char out[static PL_UNIX_PATH_MAX + 1], int folder, const char *name)
{
    PL_ASSERT(strlen(name) <= PL_UNIX_NAME_MAX);
    (void)snprintf(out, PL_UNIX_PATH_MAX + 1, "/proc/self/fd/%d/%s", folder, name);
}

int pl_unix_open_folder(char out[static PL_UNIX_PATH_MAX + 1], const char *path)
{
    char folder[PATH_MAX];
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    if (strlen(path) >= sizeof(folder) || strlen(name) > PL_UNIX_NAME_MAX)
        return fail_with(ENAMETOOLONG);
    (void)snprintf(folder, sizeof(folder), "%.*s", (int)(name - path), path);
    const int fd = open(slash ? folder : ".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0)
        pl_unix_path_in(out, fd, name);
    return fd;
}

/* Writes the address of a path. The caller keeps *folder open while it uses the address. */
static int address_of(struct sockaddr_un *out, int *folder, const char *path)
{
    const size_t n = strlen(path);
    *out = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (n == 0) /* the kernel would take it for an abstract name */
        return fail_with(ENOENT);
    if (n <= PL_UNIX_PATH_MAX) {
        memcpy(out->sun_path, path, n + 1);
        return 0;
    }
    *folder = pl_unix_open_folder(out->sun_path, path);
    return *folder < 0 ? -1 : 0;
}

int pl_unix_bind(int fd, const char *path)
{
    struct sockaddr_un address;
    int folder PL_CLEANUP(close_keeping_errno) = -1;
    if (address_of(&address, &folder, path) != 0)
        return -1;
    return bind(fd, (const struct sockaddr *)&address, sizeof(address));
}

int pl_unix_connect(int fd, const char *path)
{
    struct sockaddr_un address;
    int folder PL_CLEANUP(close_keeping_errno) = -1;
    if (address_of(&address, &folder, path) != 0)
        return -1;
    return connect(fd, (const struct sockaddr *)&address, sizeof(address));
}

int pl_unix_connect_abstract(int fd, const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const size_t n = strlen(name);
    if (n > PL_UNIX_PATH_MAX)
        return fail_with(ENAMETOOLONG);
    memcpy(address.sun_path + 1, name, n);
    return connect(fd, (const struct sockaddr *)&address,
                   (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + n));
}
