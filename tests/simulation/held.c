/* Messages that latency or a partition keeps on their way.
 *
 * Their bytes are in the world. The sender's descriptor waits in a socket pair that every process
 * has, so whoever holds the baton can deliver them, even after the sender has died. */
#include "world.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

struct envelope {
    uint64_t socket;
    struct iovec part;
    struct msghdr header;
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static struct msghdr *prepare(struct envelope *e)
{
    e->part = (struct iovec){&e->socket, sizeof(e->socket)};
    e->header = (struct msghdr){.msg_iov = &e->part,
                                .msg_iovlen = 1,
                                .msg_control = e->control,
                                .msg_controllen = sizeof(e->control)};
    return &e->header;
}

static bool enqueue(int fd, uint64_t socket)
{
    struct envelope e = {.socket = socket};
    const struct cmsghdr rights = {CMSG_LEN(sizeof(fd)), SOL_SOCKET, SCM_RIGHTS};
    memcpy(e.control, &rights, sizeof(rights));
    memcpy(e.control + CMSG_LEN(0), &fd, sizeof(fd));
    const bool is_queued = RAW(sendmsg, HELD_IN_FD, prepare(&e), MSG_DONTWAIT) > 0;
    world->held_sockets += is_queued;
    return is_queued;
}

static int dequeue(uint64_t *socket)
{
    struct envelope e = {0};
    int fd = -1;
    if (RAW(recvmsg, HELD_OUT_FD, prepare(&e), MSG_DONTWAIT) > 0 && e.header.msg_controllen)
        memcpy(&fd, e.control + CMSG_LEN(0), sizeof(fd));
    world->held_sockets--;
    *socket = e.socket;
    return fd;
}

static uint64_t socket_of(int fd)
{
    struct stat st = {0};
    RAW(fstat, fd, &st);
    return st.st_ino;
}

static const struct held *last_of(uint64_t socket)
{
    for (int i = world->held_n; i--;)
        if (world->held[i].socket == socket)
            return &world->held[i];
    return NULL;
}

bool has_held(int fd) { return world->held_n && last_of(socket_of(fd)); }

bool hold(int fd, const void *bytes, size_t n, int64_t due)
{
    const uint64_t socket = socket_of(fd);
    const struct held *last = last_of(socket);
    if (world->held_n == HELD_MAX || n > HELD_BYTES - world->held_used ||
        (!last && !enqueue(fd, socket)))
        return false;
    due = last && last->due > due ? last->due : due;
    if (!world->held_n || due < world->next_due)
        world->next_due = due;
    world->held[world->held_n++] =
        (struct held){socket, due, world->held_used, (uint32_t)n, !bytes};
    if (bytes)
        memcpy(world->held_bytes + world->held_used, bytes, n);
    world->held_used += (uint32_t)n;
    return true;
}

/* Returns false if the receiver has no room for all of the message. */
static bool send_one(int fd, struct held *h)
{
    const long sent = RAW(sendto, fd, world->held_bytes + h->at, h->n, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) {
        h->at += (uint32_t)sent;
        h->n -= (uint32_t)sent;
    }
    if (h->shuts_down)
        RAW(shutdown, fd, SHUT_WR);
    return h->n == 0 || (sent < 0 && sent != -EAGAIN);
}

/* Returns whether the socket has messages left. None of those is due before the first. */
static bool deliver_through(int fd, uint64_t socket)
{
    int kept = 0;
    int64_t next = 0;
    for (struct held *h = world->held; h < world->held + world->held_n; h++) {
        if (h->socket == socket) {
            if (!next && h->due <= world->now && send_one(fd, h))
                continue;
            next = next ? next : world->now + MS;
            h->due = h->due > next ? h->due : next;
        }
        world->held[kept++] = *h;
    }
    world->held_n = kept;
    return next != 0;
}

void deliver(void)
{
    for (int left = world->held_sockets; left; left--) {
        uint64_t socket = 0;
        const int fd = dequeue(&socket);
        if (deliver_through(fd, socket) && !enqueue(fd, socket))
            __builtin_trap(); /* the queue had room for it a moment ago */
        RAW(close, fd);
    }
    world->next_due = NEVER;
    for (const struct held *h = world->held; h < world->held + world->held_n; h++)
        world->next_due = h->due < world->next_due ? h->due : world->next_due;
    if (!world->held_n)
        world->held_used = 0;
}
