#include "platform/net/lookup.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { KIND = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK };

int pl_net_listen(const struct sockaddr *address, unsigned len, int backlog)
{
    const int on = 1, off = 0;
    struct sockaddr_in any = {.sin_family = AF_INET};
    struct sockaddr_in6 given = {0};
    if (address->sa_family == AF_INET6)
        memcpy(&given, address, sizeof(given));
    const bool is_any = given.sin6_family && IN6_IS_ADDR_UNSPECIFIED(&given.sin6_addr);
    int fd = socket(address->sa_family, KIND, 0);
    if (fd < 0 && errno == EAFNOSUPPORT && is_any) {
        any.sin_port = given.sin6_port;
        address = (const struct sockaddr *)(const void *)&any;
        len = sizeof(any);
        fd = socket(AF_INET, KIND, 0);
    } else if (fd >= 0 && is_any) {
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    }
    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (bind(fd, address, len) == 0 && listen(fd, backlog) == 0)
        return fd;
    close(fd);
    return -1;
}
