/* The client side of sd_notify(3). It is one datagram, so libsystemd stays out of the vault. */
#include "daemons/common/daemon.h"
#include "platform/unix.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static int connect_to(int fd, const char *path)
{
    return *path == '@' ? pl_unix_connect_abstract(fd, path + 1) : pl_unix_connect(fd, path);
}

void pl_notify(const char *state)
{
    const char *path = secure_getenv("NOTIFY_SOCKET");
    if (!path || (*path != '/' && *path != '@'))
        return;
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect_to(fd, path) != 0 || send(fd, state, strlen(state), MSG_NOSIGNAL) < 0)
        pl_event(PL_LOG_WARN, "notify", "socket", path, "text",
                 "the service manager could not be notified; check NOTIFY_SOCKET", NULL);
    if (fd >= 0)
        close(fd);
}
