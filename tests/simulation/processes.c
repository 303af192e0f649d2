/* Starting processes, waiting for them, and signals. */
#include "preload.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define PRELOAD "LD_PRELOAD="
enum { VARIABLES_MAX = 1024 };

/* Makes a new thread the first of a process, and has the launcher watch for its death. */
static void announce(struct thread *child, pid_t pid)
{
    child->parent = me->pid;
    child->pid = child->tid = pid;
    child->is_live = pid > 0;
    world->processes++;
    RAW(write, BELL_FD, &(uint64_t){1}, sizeof(uint64_t));
}

/* The C library takes locks while it forks, so the child must not be chosen until it exists. */
EXPORT pid_t fork(void)
{
    struct thread *child = new_thread();
    const uint64_t mask = block_signals();
    child->is_stopped = true;
    const pid_t pid = REAL(fork)();
    if (pid == 0) {
        me = child;
        await_baton();
    } else {
        child->is_stopped = false;
        announce(child, pid);
    }
    set_signals(mask);
    return pid;
}
ALIAS(vfork, fork);

/* Keeps this library in a new program's LD_PRELOAD. It goes last, so that a test's own wrap it. */
static char **with_library(char *const *variables)
{
    static char *copy[VARIABLES_MAX + 2], line[8192];
    const char *own = "";
    size_t n = 0;
    attach();
    for (; variables && *variables && n < VARIABLES_MAX; variables++)
        if (strncmp(*variables, PRELOAD, strlen(PRELOAD)) == 0)
            own = *variables + strlen(PRELOAD);
        else
            copy[n++] = *variables;
    const char *added = strstr(own, world->library) ? "" : world->library;
    snprintf(line, sizeof(line), PRELOAD "%s%s%s", own, *own && *added ? ":" : "", added);
    copy[n] = line;
    copy[n + 1] = NULL;
    return copy;
}

EXPORT int execve(const char *path, char *const words[], char *const variables[])
{
    return status(RAW(execve, path, words, with_library(variables)));
}

EXPORT int execv(const char *path, char *const words[]) { return execve(path, words, environ); }

EXPORT int execvp(const char *name, char *const words[])
{
    return execvpe(name, words, with_library(environ));
}

/* Waits until the child has attached, or has ended without loading any library, as `ld.so --list`
 * and static programs do. */
static int spawn(typeof(&posix_spawn) real, pid_t *out, const char *path,
                 const posix_spawn_file_actions_t *files, const posix_spawnattr_t *attributes,
                 char *const *const lists[2])
{
    struct thread *child = new_thread();
    siginfo_t ended = {0};
    pid_t pid = -1;
    const int slot = world->spawning = (int)(child - world->threads) + 1;
    const int error = real(&pid, path, files, attributes, lists[0], with_library(lists[1]));
    const uint64_t mask = block_signals();
    while (!error && !ended.si_pid && __atomic_load_n(&world->spawning, __ATOMIC_SEQ_CST)) {
        RAW(futex, &world->spawning, FUTEX_WAIT, slot, (&(struct timespec){0, MS}));
        RAW(waitid, P_PID, pid, &ended, WEXITED | WNOHANG | WNOWAIT);
    }
    announce(child, world->spawning ? -1 : pid);
    world->spawning = 0;
    set_signals(mask);
    if (out && !error)
        *out = pid;
    return error;
}

EXPORT int posix_spawn(pid_t *out, const char *path, const posix_spawn_file_actions_t *files,
                       const posix_spawnattr_t *attributes, char *const words[],
                       char *const variables[])
{
    return spawn(REAL(posix_spawn), out, path, files, attributes,
                 (char *const *const[]){words, variables});
}

EXPORT int posix_spawnp(pid_t *out, const char *name, const posix_spawn_file_actions_t *files,
                        const posix_spawnattr_t *attributes, char *const words[],
                        char *const variables[])
{
    return spawn(REAL(posix_spawnp), out, name, files, attributes,
                 (char *const *const[]){words, variables});
}

/* Python 3.13 closes a child's descriptors in this way. The launcher's must stay open. */
EXPORT int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *files, int first)
{
    int error = 0;
    for (int fd = first; !error && fd < WORLD_FD; fd++)
        error = posix_spawn_file_actions_addclose(files, fd);
    if (error)
        return error;
    const int rest = first > LAST_OWN_FD ? first : LAST_OWN_FD + 1;
    return REAL(posix_spawn_file_actions_addclosefrom_np)(files, rest);
}

EXPORT pid_t wait4(pid_t pid, int *out, int how, struct rusage *usage)
{
    int ending = 0;
    long raw = 0;
    while ((raw = RAW(wait4, pid, &ending, how | WNOHANG, usage)) == 0 && !(how & WNOHANG))
        if (wait_until(NEVER, "waits for a child") & INTERRUPTS)
            return status(-EINTR);
    if (raw > 0)
        note_status((int)raw, ending);
    if (raw > 0 && out)
        *out = ending;
    return status(raw);
}

EXPORT pid_t waitpid(pid_t pid, int *out, int how) { return wait4(pid, out, how, NULL); }

EXPORT pid_t wait3(int *out, int how, struct rusage *usage) { return wait4(-1, out, how, usage); }

EXPORT pid_t wait(int *out) { return wait4(-1, out, 0, NULL); }

EXPORT int waitid(idtype_t type, id_t id, siginfo_t *out, int how)
{
    long raw = 0;
    out->si_pid = 0;
    while ((raw = RAW(waitid, type, id, out, how | WNOHANG)) == 0 && !out->si_pid &&
           !(how & WNOHANG))
        if (wait_until(NEVER, "waits for a child") & INTERRUPTS)
            return status(-EINTR);
    return status(raw);
}

EXPORT int sigtimedwait(const sigset_t *set, siginfo_t *out, const struct timespec *limit)
{
    const int64_t until = time_after(limit);
    long raw = 0;
    while ((raw = RAW(rt_sigtimedwait, set, out, &(struct timespec){0}, sizeof(uint64_t))) ==
               -EAGAIN &&
           world->now < until)
        if (wait_until(until, "waits for a signal"))
            return status(-EINTR);
    return status(raw);
}

EXPORT int sigwaitinfo(const sigset_t *set, siginfo_t *out) { return sigtimedwait(set, out, NULL); }

EXPORT int sigwait(const sigset_t *set, int *out)
{
    do
        *out = sigwaitinfo(set, NULL);
    while (*out < 0 && errno == EINTR);
    return *out < 0 ? errno : 0;
}

EXPORT int kill(pid_t pid, int number)
{
    attach();
    if (number == 0 || pid > 0)
        return status(number ? send_signal(pid, number) : RAW(kill, pid, 0));
    const long group = pid ? -pid : RAW(getpgid, 0);
    long raw = -ESRCH;
    for (const struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
        if (t->is_live && t->tid == t->pid && t->pid != me->pid && RAW(getpgid, t->pid) == group)
            raw = send_signal(t->pid, number);
    return status(RAW(getpgid, 0) == group ? send_signal(me->pid, number) : raw);
}

EXPORT int killpg(pid_t group, int number) { return kill(-group, number); }

EXPORT int pidfd_send_signal(int fd, int number, siginfo_t *info, unsigned flags)
{
    char text[512] = "", path[64];
    (void)info, (void)flags;
    snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
    const long about = RAW(open, path, O_RDONLY);
    RAW(read, about, text, sizeof(text) - 1);
    RAW(close, about);
    const char *field = strstr(text, "\nPid:");
    const long pid = field ? strtol(field + strlen("\nPid:"), NULL, 10) : 0;
    return pid > 0 ? kill((pid_t)pid, number) : status(-ESRCH);
}

static void take_arguments(long out[], int n, va_list *rest)
{
    for (int i = 0; i < n; i++)
        out[i] = va_arg(*rest, long);
}

/* The kernel would send the signal for a parent's death out of turn, so bury() sends it. */
EXPORT int prctl(int option, ...)
{
    long arg[6] = {option};
    va_list rest;
    va_start(rest, option);
    take_arguments(arg + 1, 4, &rest);
    va_end(rest);
    if (option != PR_SET_PDEATHSIG)
        return status(raw_call(SYS_prctl, arg));
    attach();
    me->death_signal = (int)arg[1];
    return 0;
}

EXPORT long syscall(long number, ...)
{
    long arg[6];
    va_list rest;
    va_start(rest, number);
    take_arguments(arg, 6, &rest);
    va_end(rest);
    switch (number) {
    case SYS_getrandom:
        return getrandom((void *)arg[0], (size_t)arg[1], 0);
    case SYS_clock_gettime:
        return clock_gettime((clockid_t)arg[0], (void *)arg[1]);
    case SYS_bind:
        return bind((int)arg[0], (struct sockaddr *)arg[1], (socklen_t)arg[2]);
    case SYS_connect:
        return connect((int)arg[0], (struct sockaddr *)arg[1], (socklen_t)arg[2]);
    case SYS_pidfd_send_signal:
        return pidfd_send_signal((int)arg[0], (int)arg[1], NULL, 0);
    default:
        return result(raw_call(number, arg));
    }
}
