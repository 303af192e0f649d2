/* Sending and receiving on sockets, and the faults of the network. */
#include "preload.h"

#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

enum { MESSAGES_PER_YIELD = 5, WATCHED_MAX = 65536 };

static int epoll_of[WATCHED_MAX]; /* the set in which each TCP socket is, or 0 */

static bool is_cut(int node, int other_side, int other)
{
    return suffers(node, PARTITION) && (other_side == ALL_NODES || other_side == other);
}

static int64_t later(int64_t a, int64_t b) { return a > b ? a : b; }

/* Returns when something that is sent now reaches the peer, or 0 if no fault delays it. */
static int64_t arrival(int fd)
{
    const int ends[] = {me->node, peer_of(fd)};
    int64_t due = 0;
    for (int i = 0; i < 2; i++) {
        const struct node *node = &world->nodes[ends[i]];
        if (suffers(ends[i], LATENCY)) {
            world->effects[LATENCY]++;
            due = later(due, world->now + node->latency);
        }
        if (is_cut(ends[i], i == 0 ? node->cut_to : node->cut_from, ends[1 - i])) {
            world->effects[PARTITION]++;
            due = later(due, node->until[PARTITION]);
        }
    }
    return due;
}

static long reset(int fd)
{
    RAW(shutdown, fd, SHUT_RDWR);
    return -ECONNRESET;
}

static long send_now(int fd, const char *bytes, size_t n, int flags)
{
    size_t done = 0;
    long raw = 0;
    do {
        raw = await_ready(fd, POLLOUT, flags);
        if (raw == 0)
            raw = RAW(sendto, fd, bytes + done, n - done, flags | MSG_DONTWAIT);
        done += raw > 0 ? (size_t)raw : 0;
    } while (raw > 0 && done < n);
    return done ? (long)done : raw;
}

static long send_tcp(int fd, const void *bytes, size_t n, int flags)
{
    if (is_hit_by(RESET))
        return reset(fd);
    if (n > 1 && is_hit_by(SHORT_WRITE))
        n = 1 + roll(&me->dice) % (n - 1);
    const int64_t due = arrival(fd);
    if (!due && !has_held(fd))
        return send_now(fd, bytes, n, flags);
    return hold(fd, bytes, n, due) ? (long)n : reset(fd);
}

static void record(const char *bytes, size_t n)
{
    uint64_t sum = n;
    for (size_t i = 0; i < n; i += sizeof(sum)) {
        uint64_t word = 0;
        memcpy(&word, bytes + i, n - i < sizeof(word) ? n - i : sizeof(word));
        sum = mix(sum + word);
    }
    absorb(sum);
    trace(STEPS, "bytes", "%zu with the hash %016lx", n, sum);
    trace(CONTENTS, "bytes", "%.*s", (int)n, bytes);
}

long send_message(int fd, const void *bytes, size_t n, int flags)
{
    attach();
    const bool tcp = is_tcp(fd) && me;
    const long sent = tcp ? send_tcp(fd, bytes, n, flags) : send_now(fd, bytes, n, flags);
    if (sent > 0)
        record(bytes, (size_t)sent);
    if (sent > 0 && tcp)
        point("send:%s:%s", world->nodes[peer_of(fd)].name, take_label());
    sometimes_yield(MESSAGES_PER_YIELD);
    return sent;
}

EXPORT ssize_t send(int fd, const void *bytes, size_t n, int flags)
{
    return result(send_message(fd, bytes, n, flags));
}

EXPORT ssize_t sendto(int fd, const void *bytes, size_t n, int flags, __CONST_SOCKADDR_ARG to,
                      socklen_t size)
{
    return to.__sockaddr__ ? result(RAW(sendto, fd, bytes, n, flags, to.__sockaddr__, size))
                           : send(fd, bytes, n, flags);
}

EXPORT ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    if (message->msg_name || message->msg_controllen) {
        const long error = await_ready(fd, POLLOUT, flags);
        return result(error ? error : RAW(sendmsg, fd, message, flags | MSG_DONTWAIT));
    }
    size_t n = 0;
    for (size_t i = 0; i < message->msg_iovlen; i++)
        n += message->msg_iov[i].iov_len;
    char *whole = malloc(n + 1), *end = whole;
    if (!whole)
        return -1;
    for (size_t i = 0; i < message->msg_iovlen; i++)
        end = mempcpy(end, message->msg_iov[i].iov_base, message->msg_iov[i].iov_len);
    const long sent = send_message(fd, whole, n, flags);
    free(whole);
    return result(sent);
}

EXPORT ssize_t recvfrom(int fd, void *out, size_t n, int flags, __SOCKADDR_ARG from,
                        socklen_t *room)
{
    size_t done = 0;
    long raw = 0;
    do {
        raw = await_ready(fd, POLLIN, flags);
        if (raw == 0)
            raw = RAW(recvfrom, fd, (char *)out + done, n - done, flags & ~MSG_WAITALL,
                      from.__sockaddr__, room);
        done += raw > 0 ? (size_t)raw : 0;
    } while (raw > 0 && done < n && flags & MSG_WAITALL);
    return done ? (ssize_t)done : result(raw);
}

EXPORT ssize_t recv(int fd, void *out, size_t n, int flags)
{
    return recvfrom(fd, out, n, flags, (struct sockaddr *)NULL, NULL);
}

EXPORT ssize_t __recv_chk(int fd, void *out, size_t n, size_t room, int flags);
EXPORT ssize_t __recv_chk(int fd, void *out, size_t n, size_t room, int flags)
{
    if (n > room)
        abort();
    return recv(fd, out, n, flags);
}

EXPORT ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
    const long error = await_ready(fd, POLLIN, flags);
    return result(error ? error : RAW(recvmsg, fd, message, flags));
}

EXPORT int shutdown(int fd, int how)
{
    const bool is_delayed = is_tcp(fd) && me && how != SHUT_RD && (has_held(fd) || arrival(fd)) &&
                            hold(fd, NULL, 0, arrival(fd));
    if (is_delayed && how == SHUT_WR)
        return 0;
    return status(RAW(shutdown, fd, is_delayed ? SHUT_RD : how));
}

EXPORT int epoll_ctl(int set, int operation, int fd, struct epoll_event *event)
{
    if (is_tcp(fd))
        epoll_of[fd] = operation == EPOLL_CTL_DEL ? 0 : set;
    return status(RAW(epoll_ctl, set, operation, fd, event));
}

/* The socket outlives its descriptor, so the kernel would not take it out of its epoll set. */
void delay_close(int fd)
{
    const int64_t due = me ? arrival(fd) : 0;
    if (((due && hold(fd, "", 0, due)) || has_held(fd)) && epoll_of[fd])
        RAW(epoll_ctl, epoll_of[fd], EPOLL_CTL_DEL, fd);
    epoll_of[fd] = 0;
}
