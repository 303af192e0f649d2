/* The signals that end or reload a daemon, as a descriptor to poll. This is a signalfd where there
 * is one. Under Gramine it is an eventfd that a handler writes to, and the signals are unblocked
 * only inside pl_daemon_poll, so that they interrupt no other call. */
#include "daemons/common/daemon.h"

#include <errno.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

static const int handled[] = {SIGTERM, SIGINT, SIGHUP};
static int event_fd = -1; /* -1 where signalfd works */
static volatile sig_atomic_t end_requested;

static void on_signal(int number)
{
    const int kept = errno;
    if (number != SIGHUP)
        end_requested = 1;
    (void)eventfd_write(event_fd, 1);
    errno = kept;
}

static int install_handlers(void)
{
    const struct sigaction action = {.sa_handler = on_signal};
    event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    for (size_t i = 0; event_fd >= 0 && i < sizeof(handled) / sizeof(*handled); i++)
        if (sigaction(handled[i], &action, NULL) != 0)
            return -1;
    return event_fd;
}

int pl_daemon_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(handled) / sizeof(*handled); i++)
        sigaddset(&set, handled[i]);
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    if (sigaction(SIGPIPE, &ignore, NULL) != 0 || sigprocmask(SIG_BLOCK, &set, NULL) != 0)
        return -1;
    int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    return fd < 0 && errno == ENOSYS ? install_handlers() : fd;
}

int pl_daemon_poll(struct pollfd *fds, size_t n, int64_t timeout_ms)
{
    const int64_t ms = timeout_ms > 0 ? timeout_ms : 0;
    if (event_fd < 0)
        return poll(fds, n, (int)ms);
    const struct timespec timeout = {ms / 1000, ms % 1000 * 1000000};
    sigset_t none;
    sigemptyset(&none);
    int ready = ppoll(fds, n, &timeout, &none);
    return ready < 0 && errno == EINTR ? poll(fds, n, 0) : ready;
}

bool pl_daemon_ends(int signals)
{
    eventfd_t count;
    struct signalfd_siginfo s;
    if (signals == event_fd)
        return eventfd_read(signals, &count) != 0 || end_requested;
    return read(signals, &s, sizeof(s)) != sizeof(s) || s.ssi_signo != SIGHUP;
}
