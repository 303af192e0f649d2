/* TCP sockets become abstract Unix sockets, which have no timers or queues that follow real time.
 * A socket's name contains its IP address and port. */
#include "preload.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

enum { SOCKETS_MAX = 65536, FIRST_PORT = 32768, FREE_PORTS = 28000, BACKLOG = 4096 };

#define TAG "\0tcp"

struct name {
    sa_family_t unix_family;
    char tag[4];
    sa_family_t family;
    in_port_t port;
    uint8_t address[16];
};

static struct {
    bool is_tcp;
    uint8_t peer;
} sockets[SOCKETS_MAX];

bool is_tcp(int fd) { return fd >= 0 && fd < SOCKETS_MAX && sockets[fd].is_tcp; }

int peer_of(int fd) { return sockets[fd].peer; }

static void note_socket(long fd, bool tcp, uint8_t peer)
{
    if (fd < 0 || fd >= SOCKETS_MAX || (!tcp && !sockets[fd].is_tcp))
        return;
    sockets[fd].is_tcp = tcp;
    sockets[fd].peer = peer;
}

void forget_socket(int fd) { note_socket(fd, false, 0); }

static struct name any_address(sa_family_t family, in_port_t port)
{
    return (struct name){AF_UNIX, {0, 't', 'c', 'p'}, family, port, {0}};
}

static struct name loopback(sa_family_t family)
{
    struct name name = any_address(family, 0);
    const uint8_t four[] = {127, 0, 0, 1};
    if (family == AF_INET)
        memcpy(name.address, four, sizeof(four));
    else
        name.address[15] = 1;
    return name;
}

/* Returns false for an address that is not one of IP. */
static bool to_name(struct name *out, const struct sockaddr *address)
{
    const struct sockaddr_in *four = (const void *)address;
    const struct sockaddr_in6 *six = (const void *)address;
    if (address->sa_family != AF_INET && address->sa_family != AF_INET6)
        return false;
    *out = any_address(address->sa_family, four->sin_port);
    if (out->family == AF_INET)
        memcpy(out->address, &four->sin_addr, sizeof(four->sin_addr));
    else
        memcpy(out->address, &six->sin6_addr, sizeof(six->sin6_addr));
    return true;
}

static socklen_t to_address(struct sockaddr_storage *out, const struct name *name)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = name->port};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = name->port};
    memcpy(&four.sin_addr, name->address, sizeof(four.sin_addr));
    memcpy(&six.sin6_addr, name->address, sizeof(six.sin6_addr));
    const socklen_t size = name->family == AF_INET ? sizeof(four) : sizeof(six);
    memcpy(out, name->family == AF_INET ? (void *)&four : (void *)&six, size);
    return size;
}

/* Makes the call getsockname or getpeername. `name` gets a port only if the socket is TCP. */
static long ask_name(long call, int fd, struct sockaddr *out, socklen_t *room, struct name *name)
{
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof(address);
    const long raw = raw_call(call, (const long[6]){fd, (long)&address, (long)&size});
    memcpy(name, &address, sizeof(*name));
    if (raw == 0 && name->unix_family == AF_UNIX && memcmp(name->tag, TAG, sizeof(name->tag)) == 0)
        size = to_address(&address, name);
    else
        *name = any_address(AF_INET, 0);
    if (raw == 0 && !name->port && is_tcp(fd)) /* it is not bound yet */
        size = to_address(&address, name);
    if (raw == 0 && out) {
        memcpy(out, &address, size < *room ? size : *room);
        *room = size;
    }
    return raw;
}

static long bind_name(int fd, struct name name)
{
    const bool takes_any_port = name.port == 0;
    long raw = 0;
    attach();
    do {
        if (takes_any_port)
            name.port = htons((uint16_t)(FIRST_PORT + world->next_port++ % FREE_PORTS));
        raw = RAW(bind, fd, &name, sizeof(name));
    } while (raw == -EADDRINUSE && takes_any_port);
    if (raw == 0)
        world->port_node[name.port] = (uint8_t)me->node;
    return raw;
}

EXPORT int socket(int family, int type, int protocol)
{
    const bool tcp = (family == AF_INET || family == AF_INET6) &&
                     (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) == SOCK_STREAM;
    const long fd = RAW(socket, tcp ? AF_UNIX : family, type, tcp ? 0 : protocol);
    note_socket(fd, tcp, 0);
    return status(fd);
}

EXPORT int bind(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
    struct name name;
    return status(is_tcp(fd) && to_name(&name, address.__sockaddr__)
                      ? bind_name(fd, name)
                      : RAW(bind, fd, address.__sockaddr__, size));
}

/* A full queue would block the connecting thread in the kernel. */
EXPORT int listen(int fd, int backlog)
{
    (void)backlog;
    return status(RAW(listen, fd, BACKLOG));
}

EXPORT int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
    struct name name;
    if (!is_tcp(fd) || !to_name(&name, address.__sockaddr__))
        return status(RAW(connect, fd, address.__sockaddr__, size));
    const struct name listeners[] = {name, any_address(name.family, name.port),
                                     any_address(AF_INET6, name.port)};
    bind_name(fd, loopback(name.family)); /* fails if the program has bound it */
    note_socket(fd, true, world->port_node[name.port]);
    long raw = -ECONNREFUSED;
    for (size_t i = 0; raw == -ECONNREFUSED && i < sizeof(listeners) / sizeof(*listeners); i++)
        raw = RAW(connect, fd, &listeners[i], sizeof(name));
    return status(raw);
}

EXPORT int accept4(int fd, __SOCKADDR_ARG address, socklen_t *room, int flags)
{
    struct name peer;
    const long error = await_ready(fd, POLLIN, 0);
    const long accepted = error ? error : RAW(accept4, fd, 0, 0, flags);
    forget_socket((int)accepted);
    if (accepted >= 0 &&
        ask_name(SYS_getpeername, (int)accepted, address.__sockaddr__, room, &peer) == 0)
        note_socket(accepted, peer.port != 0, world->port_node[peer.port]);
    return status(accepted);
}

EXPORT int accept(int fd, __SOCKADDR_ARG address, socklen_t *room)
{
    return accept4(fd, address, room, 0);
}

EXPORT int getsockname(int fd, __SOCKADDR_ARG address, socklen_t *room)
{
    struct name name;
    return status(ask_name(SYS_getsockname, fd, address.__sockaddr__, room, &name));
}

EXPORT int getpeername(int fd, __SOCKADDR_ARG address, socklen_t *room)
{
    struct name name;
    return status(ask_name(SYS_getpeername, fd, address.__sockaddr__, room, &name));
}

EXPORT int getsockopt(int fd, int level, int option, void *out, socklen_t *room)
{
    struct name name;
    if (level != SOL_SOCKET || option != SO_DOMAIN ||
        ask_name(SYS_getsockname, fd, NULL, NULL, &name) != 0 || !(name.port || is_tcp(fd)))
        return status(RAW(getsockopt, fd, level, option, out, room));
    *(int *)out = name.family;
    return 0;
}

EXPORT int setsockopt(int fd, int level, int option, const void *value, socklen_t size)
{
    const bool is_of_tcp = level != SOL_SOCKET || option == SO_REUSEPORT;
    return is_of_tcp ? 0 : status(RAW(setsockopt, fd, level, option, value, size));
}
