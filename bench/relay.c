/* A distant link on loopback, for kernels without netem: forwards TCP connections, and delays each
 * direction by half of a round trip. Opening a connection is not delayed.
 *
 *     bench_relay PORT TARGET_PORT
 *
 * Each line of standard input sets the round trip in microseconds, and is echoed once it applies.
 * The program ends with its input. */
#include "bench/kit.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

enum { CHUNK_MAX = 1 << 16, NS_PER_S = 1000000000 };

struct chunk {
    STAILQ_ENTRY(chunk) next;
    int64_t due_ns;
    size_t n;
    uint8_t data[];
};

/* It has its own thread, and its own descriptors of both sockets. */
struct direction {
    int from, to;
    STAILQ_HEAD(, chunk) queue;
};

static _Atomic int64_t delay_ns;
static struct sockaddr_in target;

static void spawn(void *(*run)(void *), void *arg)
{
    pthread_t thread;
    kit_need(pthread_create(&thread, NULL, run, arg) == 0 && pthread_detach(thread) == 0, "thread");
}

/* Returns false at the end of the stream, which is queued as an empty chunk. */
static bool receive(struct direction *d)
{
    uint8_t data[CHUNK_MAX];
    const ssize_t got = read(d->from, data, sizeof(data));
    const size_t n = got > 0 ? (size_t)got : 0;
    struct chunk *c = malloc(sizeof(*c) + n);
    if (!c)
        abort();
    *c = (struct chunk){.due_ns = pl_clock_mono_ns() + delay_ns, .n = n};
    memcpy(c->data, data, n);
    STAILQ_INSERT_TAIL(&d->queue, c, next);
    return n > 0;
}

static void *forward(void *arg)
{
    struct direction *d = arg;
    for (bool open = true; open || !STAILQ_EMPTY(&d->queue);) {
        struct chunk *c = STAILQ_FIRST(&d->queue);
        const int64_t wait_ns = c ? c->due_ns - pl_clock_mono_ns() : NS_PER_S;
        if (c && wait_ns <= 0) {
            if (!c->n || send(d->to, c->data, c->n, MSG_NOSIGNAL) != (ssize_t)c->n)
                shutdown(d->to, SHUT_RDWR);
            STAILQ_REMOVE_HEAD(&d->queue, next);
            free(c);
        } else if (ppoll(&(struct pollfd){.fd = d->from, .events = POLLIN}, open,
                         &(struct timespec){wait_ns / NS_PER_S, wait_ns % NS_PER_S}, NULL) > 0) {
            open = receive(d);
        }
    }
    close(d->from);
    close(d->to);
    free(d);
    return NULL;
}

static void start_direction(int from, int to)
{
    struct direction *d = malloc(sizeof(*d));
    if (!d)
        abort();
    *d = (struct direction){dup(from), dup(to), STAILQ_HEAD_INITIALIZER(d->queue)};
    kit_need(d->from >= 0 &&
                 setsockopt(d->to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0,
             "a socket");
    spawn(forward, d);
}

static void *serve(void *listener)
{
    for (;;) {
        const int near = accept(*(int *)listener, NULL, NULL);
        const int far = socket(AF_INET, SOCK_STREAM, 0);
        kit_need(near >= 0 && far >= 0, "a socket");
        if (connect(far, (const struct sockaddr *)&target, sizeof(target)) == 0) {
            start_direction(near, far);
            start_direction(far, near);
        }
        close(near);
        close(far);
    }
    return NULL;
}

static struct sockaddr_in loopback(const char *port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)kit_number(port)),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

int main(int argc, char **argv)
{
    kit_need(argc == 3, "usage: bench_relay PORT TARGET_PORT");
    const struct sockaddr_in own = loopback(argv[1]);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    target = loopback(argv[2]);
    kit_need(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                 bind(listener, (const struct sockaddr *)&own, sizeof(own)) == 0 &&
                 listen(listener, SOMAXCONN) == 0,
             argv[1]);
    spawn(serve, &listener);
    for (char line[32]; fgets(line, sizeof(line), stdin);) {
        delay_ns = strtoll(line, NULL, 10) * 1000 / 2;
        kit_need(fputs(line, stdout) >= 0 && fflush(stdout) == 0, "standard output");
    }
    _exit(0);
}
