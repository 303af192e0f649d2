/* Preloaded: injects a fault into a running process, at a rename or a sync.
 *
 * A test writes "N kill" or "N full" into $FAULT_DIR/fault-PID. Just before the Nth such call from
 * then on, the process appends that call's name to the file. It then kills itself, or lets that
 * call and all later ones fail as on a full disk. With " at NAME" after that, counting begins at
 * the first rename to a file with NAME in its name. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

static bool fails(const char *call, const char *name)
{
    static atomic_ulong calls;
    const char *dir = getenv("FAULT_DIR");
    char path[PATH_MAX], order[32] = "";
    (void)snprintf(path, sizeof(path), "%s/fault-%d", dir ? dir : "", (int)getpid());
    const int fd = dir ? open(path, O_RDWR | O_APPEND | O_CLOEXEC) : -1;
    if (fd < 0)
        return false;
    const unsigned long at =
        read(fd, order, sizeof(order) - 1) > 0 ? strtoul(order, NULL, 10) : ULONG_MAX;
    const char *from = strstr(order, " at ");
    const unsigned long n = calls || !from || strstr(name, from + strlen(" at ")) ? ++calls : 0;
    if (n == at)
        dprintf(fd, "\n%s %s", call, name);
    close(fd);
    if (n >= at && strstr(order, "kill"))
        kill(getpid(), SIGKILL);
    errno = ENOSPC;
    return n >= at;
}

EXPORTED int fsync(int fd) { return fails("fsync", "") ? -1 : (int)syscall(SYS_fsync, fd); }

EXPORTED int fdatasync(int fildes)
{
    return fails("fdatasync", "") ? -1 : (int)syscall(SYS_fdatasync, fildes);
}

EXPORTED int renameat(int oldfd, const char *old, int newfd, const char *new)
{
    return fails("rename to", new) ? -1 : (int)syscall(SYS_renameat2, oldfd, old, newfd, new, 0);
}

EXPORTED int rename(const char *old, const char *new)
{
    return renameat(AT_FDCWD, old, AT_FDCWD, new);
}
