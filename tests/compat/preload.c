/* Preloaded into the programs that run on a committed fixture, whose dates and addresses are fixed.
 *
 * COMPAT_CLOCK_SHIFT seconds are added to the wall clock, so certificates and grants never expire.
 * The loopback address COMPAT_ADDRESS replaces 127.0.0.1, so the ports that the descriptors name
 * belong to this test alone. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

static int call_at_own_address(long call, int fd, const struct sockaddr *addr, socklen_t len)
{
    const char *own = getenv("COMPAT_ADDRESS");
    struct sockaddr_in in;
    if (!own || len < sizeof(in) || addr->sa_family != AF_INET)
        return (int)syscall(call, fd, addr, len);
    memcpy(&in, addr, sizeof(in));
    if (in.sin_addr.s_addr == htonl(INADDR_LOOPBACK) && inet_pton(AF_INET, own, &in.sin_addr) != 1)
        abort();
    return (int)syscall(call, fd, &in, sizeof(in));
}

EXPORTED int bind(int fd, const struct sockaddr *addr, socklen_t len)
{
    return call_at_own_address(SYS_bind, fd, addr, len);
}

EXPORTED int connect(int fd, const struct sockaddr *addr, socklen_t len)
{
    return call_at_own_address(SYS_connect, fd, addr, len);
}

EXPORTED int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    const char *shift = clock_id == CLOCK_REALTIME ? getenv("COMPAT_CLOCK_SHIFT") : NULL;
    const int result = (int)syscall(SYS_clock_gettime, clock_id, tp);
    if (result == 0 && shift)
        tp->tv_sec += strtol(shift, NULL, 10);
    return result;
}

EXPORTED time_t time(time_t *timer)
{
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    if (timer)
        *timer = now.tv_sec;
    return now.tv_sec;
}
