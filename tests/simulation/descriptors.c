/* Waiting for descriptors, reading and closing them, and routing a write by its descriptor's kind.
 */
#include "preload.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <unistd.h>

enum { POLLS_PER_YIELD = 5 };

static int64_t time_in_ms(int ms)
{
    attach();
    return ms < 0 ? NEVER : world->now + ms * MS;
}

/* A program that polls a ready descriptor in a loop may be waiting for another thread, as curl does
 * for an HTTP/2 window. */
static void yield_if_spinning(void)
{
    enum { FREE_POLLS = 1000 };
    static uint64_t step, polls;
    attach();
    polls = step == world->steps ? polls + 1 : 0;
    step = world->steps;
    if (polls > FREE_POLLS)
        wait_until(0, "spins");
}

static int poll_until(struct pollfd *fds, nfds_t n, int64_t until)
{
    yield_if_spinning();
    sometimes_yield(POLLS_PER_YIELD);
    for (;;) {
        const long ready = RAW(poll, fds, n, 0);
        if (ready || world->now >= until)
            return status(ready);
        if (wait_on_descriptors(fds, n, until))
            return status(-EINTR);
    }
}

EXPORT int poll(struct pollfd *fds, nfds_t n, int ms) { return poll_until(fds, n, time_in_ms(ms)); }
ALIAS(__poll_chk, poll);

EXPORT int ppoll(struct pollfd *fds, nfds_t n, const struct timespec *limit, const sigset_t *mask)
{
    uint64_t old = 0, pending = 0;
    RAW(rt_sigpending, &pending, sizeof(pending));
    RAW(rt_sigprocmask, SIG_SETMASK, mask, &old, sizeof(old));
    const bool is_interrupted = mask && pending & ~mask->__val[0];
    const int ready = is_interrupted ? status(-EINTR) : poll_until(fds, n, time_after(limit));
    set_signals(old);
    return ready;
}
ALIAS(__ppoll_chk, ppoll);

EXPORT int sigsuspend(const sigset_t *mask) { return ppoll(NULL, 0, NULL, mask); }

EXPORT int pause(void) { return poll(NULL, 0, -1); }

EXPORT int pselect(int n, fd_set *readable, fd_set *writable, fd_set *others,
                   const struct timespec *limit, const sigset_t *mask)
{
    struct pollfd fds[FD_SETSIZE];
    nfds_t used = 0;
    for (int fd = 0; fd < n && fd < FD_SETSIZE; fd++) {
        const int events = (readable && FD_ISSET(fd, readable) ? POLLIN : 0) |
                           (writable && FD_ISSET(fd, writable) ? POLLOUT : 0);
        if (events)
            fds[used++] = (struct pollfd){fd, (short)events, 0};
    }
    if (ppoll(fds, used, limit, mask) < 0)
        return -1;
    return status(RAW(select, n, readable, writable, others, &(struct timeval){0}));
}

EXPORT int select(int n, fd_set *readable, fd_set *writable, fd_set *others, struct timeval *limit)
{
    return pselect(n, readable, writable, others,
                   limit ? &(struct timespec){limit->tv_sec, limit->tv_usec * US} : NULL, NULL);
}

EXPORT int epoll_wait(int fd, struct epoll_event *events, int n, int ms)
{
    if (poll(&(struct pollfd){fd, POLLIN, 0}, 1, ms) < 0)
        return -1;
    return status(RAW(epoll_wait, fd, events, n, 0));
}

long await_ready(int fd, short events, int flags)
{
    struct pollfd wanted = {fd, events, 0};
    struct timeval limit = {0};
    attach();
    if (!me || flags & MSG_DONTWAIT || RAW(fcntl, fd, F_GETFL) & O_NONBLOCK ||
        RAW(poll, &wanted, 1, 0))
        return 0;
    RAW(getsockopt, fd, SOL_SOCKET, events == POLLIN ? SO_RCVTIMEO : SO_SNDTIMEO, &limit,
        &(socklen_t){sizeof(limit)});
    const int64_t duration = limit.tv_sec * SEC + limit.tv_usec * US;
    const int64_t until = duration ? world->now + duration : NEVER;
    while (!RAW(poll, &wanted, 1, 0)) {
        if (world->now >= until)
            return -EAGAIN;
        if (wait_on_descriptors(&wanted, 1, until) & INTERRUPTS)
            return -EINTR;
    }
    return 0;
}

EXPORT ssize_t read(int fd, void *out, size_t n)
{
    struct stat st = {0};
    RAW(fstat, fd, &st);
    if (S_ISCHR(st.st_mode) && (st.st_rdev == makedev(1, 8) || st.st_rdev == makedev(1, 9))) {
        fill_random(out, n); /* for /dev/random and /dev/urandom */
        return (ssize_t)n;
    }
    const long error = S_ISREG(st.st_mode) || n == 0 ? 0 : await_ready(fd, POLLIN, 0);
    return result(error ? error : RAW(read, fd, out, n));
}
ALIAS(__read_chk, read);

EXPORT int eventfd_read(int fd, eventfd_t *out) { return read(fd, out, sizeof(*out)) > 0 ? 0 : -1; }

EXPORT ssize_t readv(int fd, const struct iovec *parts, int n)
{
    const long error = await_ready(fd, POLLIN, 0);
    return result(error ? error : RAW(readv, fd, parts, n));
}

/* A pipe that is ready takes PIPE_BUF bytes without blocking. */
static long write_pipe(int fd, const char *bytes, size_t n)
{
    size_t done = 0;
    long raw = 0;
    do {
        raw = await_ready(fd, POLLOUT, 0);
        if (raw == 0)
            raw = RAW(write, fd, bytes + done, n - done < PIPE_BUF ? n - done : PIPE_BUF);
        done += raw > 0 ? (size_t)raw : 0;
    } while (raw > 0 && done < n);
    return done ? (long)done : raw;
}

/* How fast somebody outside reads the simulation's output must not change its schedule. */
static bool leads_outside(const struct stat *st)
{
    for (const struct file_id *id = world->output; id < world->output + 2; id++)
        if (st->st_dev == id->device && st->st_ino == id->inode)
            return true;
    return false;
}

/* Puts what a daemon writes into its log file into the trace too. */
static void trace_log(const char *bytes, size_t n)
{
    while (n) {
        const char *end = memchr(bytes, '\n', n);
        const size_t length = end ? (size_t)(end - bytes) : n, used = length + (end != NULL);
        if (length)
            trace(EVENTS, "log", "%.*s", (int)length, bytes);
        bytes += used;
        n -= used;
    }
}

EXPORT ssize_t write(int fd, const void *bytes, size_t n)
{
    struct stat st = {0};
    attach();
    RAW(fstat, fd, &st);
    if (leads_outside(&st))
        return result(RAW(write, fd, bytes, n));
    if (S_ISSOCK(st.st_mode))
        return result(send_message(fd, bytes, n, 0));
    if (S_ISFIFO(st.st_mode))
        return result(write_pipe(fd, bytes, n));
    if (S_ISREG(st.st_mode) && fd > STDERR_FILENO)
        return result(write_file(fd, bytes, n, -1));
    if (S_ISREG(st.st_mode) && is_product)
        trace_log(bytes, n);
    return result(RAW(write, fd, bytes, n));
}

EXPORT ssize_t writev(int fd, const struct iovec *parts, int n)
{
    ssize_t total = 0;
    for (const struct iovec *part = parts; part < parts + n; part++) {
        const ssize_t done = part->iov_len ? write(fd, part->iov_base, part->iov_len) : 0;
        if (done < 0)
            return total ? total : -1;
        total += done;
        if ((size_t)done < part->iov_len)
            break;
    }
    return total;
}

EXPORT int flock(int fd, int how)
{
    long raw = 0;
    attach();
    while ((raw = RAW(flock, fd, how | LOCK_NB)) == -EAGAIN && !(how & LOCK_NB))
        if (wait_until(world->now + 5 * MS, "waits for a file's lock") & INTERRUPTS)
            return status(-EINTR);
    return status(raw);
}

EXPORT int close(int fd)
{
    if (fd >= WORLD_FD && fd <= LAST_OWN_FD)
        return 0;
    if (is_tcp(fd))
        delay_close(fd);
    forget_socket(fd);
    return status(RAW(close, fd));
}

EXPORT int close_range(unsigned first, unsigned last, int flags)
{
    RAW(close_range, first, last < WORLD_FD ? last : WORLD_FD - 1, flags);
    RAW(close_range, first > LAST_OWN_FD ? first : LAST_OWN_FD + 1, last, flags);
    return 0;
}

EXPORT void closefrom(int first) { close_range((unsigned)first, ~0U, 0); }
