/* Process 1. It passes the baton on when its holder has died, because only then has the kernel
 * closed the holder's files. It also names a call that blocks outside the scheduler. */
#include "launcher.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { LOOK_MS = 5000, LOOKS = 6, SPINNING_S = 300 };

/* The bell, and then one descriptor for each living process. */
static struct pollfd watched[THREADS_MAX] = {{BELL_FD, POLLIN, 0}};
static int pids[THREADS_MAX];
static nfds_t watched_n = 1;

static void watch_new_processes(void)
{
    for (const struct thread *t = world->threads; t < world->threads + world->threads_n; t++) {
        const int pid = t->is_live ? t->pid : 0;
        nfds_t i = 1;
        while (i < watched_n && pids[i] != pid)
            i++;
        if (pid > 0 && i == watched_n && (watched[i].fd = (int)RAW(pidfd_open, pid)) >= 0) {
            watched[i].events = POLLIN;
            pids[watched_n++] = pid;
        }
    }
}

static void read_about_holder(char *out, size_t room, const char *what)
{
    const struct thread *t = &world->threads[world->holder];
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/task/%d/%s", t->pid, t->tid, what);
    const int fd = open(path, O_RDONLY);
    const ssize_t n = read(fd, out, room - 1);
    out[n > 0 ? n : 0] = '\0';
    close(fd);
}

/* A thread that only lacks a processor or waits for a disk is in another state. */
static bool holder_sleeps(void)
{
    char text[512];
    read_about_holder(text, sizeof(text), "stat");
    return strstr(text, ") S ") != NULL;
}

/* Whether the holder has used so much processor time in one step that it must be in a loop. */
static bool holder_spins(void)
{
    static uint64_t step = UINT64_MAX;
    static time_t start_s;
    struct timespec used = {0};
    clockid_t clock = 0;
    if (clock_getcpuclockid(world->threads[world->holder].pid, &clock) != 0 ||
        clock_gettime(clock, &used) != 0)
        return false;
    start_s = step == world->steps ? start_s : used.tv_sec;
    step = world->steps;
    return used.tv_sec - start_s > SPINNING_S;
}

static int report_blocked_holder(void)
{
    char text[256];
    read_about_holder(text, sizeof(text), "syscall");
    fprintf(stderr, "simulate: %s blocks or spins outside the scheduler; its system call is: %s\n",
            world->threads[world->holder].program, text);
    return BROKEN;
}

/* Returns the status of `first` if that has ended, and otherwise -1. */
static int pass_on_from_dead_holder(int first)
{
    int status = 0;
    trace(POINTS, "end", "the process has ended");
    bury(world->threads[world->holder].pid);
    for (int ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
        note_status(ended, status);
        if (ended == first)
            return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
    hand_to(choose());
    return -1;
}

int supervise(int first)
{
    for (int looks = 0; !world->is_over;) {
        watch_new_processes();
        const uint64_t steps = world->steps;
        const bool is_quiet = poll(watched, watched_n, LOOK_MS) == 0 && steps == world->steps;
        looks = is_quiet && holder_sleeps() ? looks + 1 : 0;
        if (looks == LOOKS || (is_quiet && holder_spins()))
            return report_blocked_holder();
        RAW(read, BELL_FD, &(uint64_t){0}, sizeof(uint64_t));
        for (nfds_t i = watched_n - 1; i > 0; i--) {
            if (!watched[i].revents)
                continue;
            const bool was_holder = pids[i] == world->threads[world->holder].pid;
            close(watched[i].fd);
            watched[i] = watched[--watched_n];
            pids[i] = pids[watched_n];
            const int status = was_holder ? pass_on_from_dead_holder(first) : -1;
            if (status >= 0)
                return status;
        }
    }
    fprintf(stderr, "simulate: %s\n",
            world->now >= NEVER ? "every thread waits for ever"
                                : "the simulated time has reached --limit");
    return TOO_LONG;
}
