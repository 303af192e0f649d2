/* Pseudo-terminals. The kernel passes their bytes on in the background, and only poll(2) waits for
 * that. A thread therefore looks at a terminal again and again instead of lending it. */
#include "preload.h"

#include <pty.h>
#include <unistd.h>
#include <utmp.h>

bool is_terminal(int fd)
{
    struct winsize size;
    return world->has_terminals && RAW(ioctl, fd, TIOCGWINSZ, &size) == 0;
}

EXPORT int openpty(int *master, int *slave, char *name, const struct termios *settings,
                   const struct winsize *size)
{
    attach();
    world->has_terminals = true;
    return REAL(openpty)(master, slave, name, settings, size);
}

/* The C library's own would fork without the scheduler. */
EXPORT int forkpty(int *master, char *name, const struct termios *settings,
                   const struct winsize *size)
{
    int slave = -1;
    if (openpty(master, &slave, name, settings, size) != 0)
        return -1;
    const pid_t pid = fork();
    if (pid <= 0)
        close(*master);
    if (pid != 0)
        close(slave);
    else if (login_tty(slave) != 0)
        _exit(1);
    return pid;
}
