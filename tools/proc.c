#include "tools/proc.h"
#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

extern char **environ;

enum { STAT_MAX = 4096 };

static void close_fd(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

/* ---- which program, which process ---- */

pl_err tool_program(char out[static PATH_MAX], const char *name)
{
    static const char *const beside[] = {"",
                                         "../sbin/",
                                         "../bin/",
                                         "../daemons/simd/",
                                         "../daemons/vaultd/",
                                         "../daemons/registryd/",
                                         "../tools/"};
    char self[PATH_MAX];
    ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
    PL_REQUIRE(n > 0, DEV_PROGRAM);
    self[n] = '\0';
    char *slash = strrchr(self, '/');
    PL_REQUIRE(slash, DEV_PROGRAM);
    slash[1] = '\0';
    for (size_t i = 0; i < sizeof(beside) / sizeof(*beside); i++) {
        int made = snprintf(out, PATH_MAX, "%s%s%s", self, beside[i], name);
        if (made > 0 && made < PATH_MAX && access(out, X_OK) == 0)
            return PL_OK;
    }
    return PL_FAIL(DEV_PROGRAM);
}

/* /proc/PID/NAME as text; "" when there is no such process. */
static void about(char out[static STAT_MAX], pid_t pid, const char *name)
{
    char path[64];
    size_t n = 0;
    *out = '\0';
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    pl_err e = pl_fd_read(fd, (uint8_t *)out, STAT_MAX - 1, &n);
    close(fd);
    out[e == PL_OK ? n : 0] = '\0';
}

/* The 22nd field; the second, the name, is in brackets and may hold anything. 0: no such process,
 * or one that has ended and only waits to be reaped. */
static uint64_t born(pid_t pid)
{
    char text[STAT_MAX];
    about(text, pid, "stat");
    char *at = strrchr(text, ')');
    if (!at || at[1] != ' ' || at[2] == 'Z')
        return 0;
    for (int field = 2; at && field < 22; field++)
        at = strchr(at + 1, ' ');
    return at ? strtoull(at + 1, NULL, 10) : 0;
}

/* SIGKILL has been sent: it runs no code of its own any more, but is not gone yet. */
static bool dying(pid_t pid)
{
    static const char field[] = "\nShdPnd:\t";
    char text[STAT_MAX];
    about(text, pid, "status");
    const char *at = strstr(text, field);
    return at && strtoull(at + sizeof(field) - 1, NULL, 16) >> (SIGKILL - 1) & 1;
}

static bool gone(int pidfd, int64_t until_ms)
{
    struct pollfd f = {.fd = pidfd, .events = POLLIN};
    for (;;) {
        int64_t left = until_ms - pl_clock_mono_ms();
        int got = poll(&f, 1, left > 0 ? (int)left : 0);
        if (got > 0)
            return true;
        if (got == 0 || errno != EINTR)
            return false;
    }
}

/* It still holds its files while it dies, so whoever asks waits until it does not. */
static bool runs(pid_t pid, uint64_t when)
{
    int fd PL_CLEANUP(close_fd) = pidfd_open(pid, 0);
    if (fd < 0 || born(pid) != when)
        return false;
    return !dying(pid) || !gone(fd, pl_clock_mono_ms() + TOOL_STOP_MS);
}

struct tool_proc tool_proc_find(const char *pid_file)
{
    struct tool_proc p = {0};
    char *at;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(128);
    if (pl_file_read(&w, pid_file, 100) != PL_OK)
        return p;
    pl_wr_u8(&w, 0);
    if (pl_wr_end(&w) != PL_OK)
        return p;
    long pid = strtol((const char *)w.p, &at, 10);
    if (pid <= 1 || pid > INT_MAX || *at != ' ')
        return p;
    uint64_t when = strtoull(at + 1, &at, 10);
    if (*at == '\n' && when && runs((pid_t)pid, when))
        p = (struct tool_proc){.pid = (pid_t)pid, .born = when};
    return p;
}

static pl_err write_pid(const char *path, const struct tool_proc *p)
{
    char text[64];
    int n = snprintf(text, sizeof(text), "%d %" PRIu64 "\n", (int)p->pid, p->born);
    return pl_file_write(path, pl_span(text, (size_t)n), 0600, PL_FILE_REPLACE);
}

/* ---- ending one ---- */

pl_err tool_proc_stop(struct tool_proc p, const char *pid_file)
{
    if (p.pid > 1) {
        int fd = pidfd_open(p.pid, 0);
        /* Asked again now that the descriptor holds on to whoever has the number. */
        if (fd >= 0 && born(p.pid) == p.born) {
            bool ok = pidfd_send_signal(fd, SIGTERM, NULL, 0) == 0 &&
                      gone(fd, pl_clock_mono_ms() + TOOL_STOP_MS);
            if (!ok)
                ok = pidfd_send_signal(fd, SIGKILL, NULL, 0) == 0 &&
                     gone(fd, pl_clock_mono_ms() + TOOL_STOP_MS);
            if (!ok && born(p.pid) == p.born) {
                close(fd);
                return PL_FAIL(DEV_STOP);
            }
        }
        close_fd(&fd);
        waitpid(p.pid, NULL, WNOHANG); /* where it is a child of ours */
    }
    if (pid_file)
        unlink(pid_file);
    return PL_OK;
}

/* ---- starting one ---- */

/* Becomes the program once a byte arrives on `gate`; ends if the gate closes without one. */
static _Noreturn void child(const char *const *argv, int out_fd, int err_fd, int ready_fd, int gate)
{
    char byte;
    sigset_t none;
    union {
        const char *const *from;
        char *const *to; /* execve changes nothing in it */
    } args = {.from = argv};
    sigemptyset(&none);
    const int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (read(gate, &byte, 1) == 1 && setsid() >= 0 && sigprocmask(SIG_SETMASK, &none, NULL) == 0 &&
        dup2(out_fd, 1) == 1 && dup2(err_fd, 2) == 2 && dup2(null, 0) == 0 &&
        (ready_fd < 0 ||
         (dup2(ready_fd, TOOL_READY_FD) >= 0 && fcntl(TOOL_READY_FD, F_SETFD, 0) == 0))) {
        execve(argv[0], args.to, environ);
        dprintf(2, "%s: %s\n", argv[0], strerrordesc_np(errno));
    }
    _exit(127);
}

/* The program runs only after its pid file is written (NULL: none). If this process is killed
 * before that, nothing is left that `pleiad dev down` could not find. */
static pl_err spawn(struct tool_proc *out, const struct tool_proc_start *how, int out_fd,
                    int err_fd, int ready_fd)
{
    int ends[2];
    PL_REQUIRE(pipe2(ends, O_CLOEXEC) == 0, DEV_START);
    int gate PL_CLEANUP(close_fd) = ends[0];
    int opener PL_CLEANUP(close_fd) = ends[1];
    const pid_t pid = fork();
    PL_REQUIRE(pid >= 0, DEV_START);
    if (pid == 0) {
        close(opener);
        child(how->argv, out_fd, err_fd, ready_fd, gate);
    }
    const struct tool_proc p = {.pid = pid, .born = born(pid)};
    if (how->pid_file)
        PL_TRY(write_pid(how->pid_file, &p));
    PL_REQUIRE(write(opener, "", 1) == 1, DEV_START);
    *out = p;
    return PL_OK;
}

int tool_proc_finish(const char *const *argv, int64_t limit_ms)
{
    struct tool_proc p;
    int status = -1;
    if (spawn(&p, &(struct tool_proc_start){.argv = argv}, 2, 2, -1) != PL_OK)
        return -1;
    int fd PL_CLEANUP(close_fd) = pidfd_open(p.pid, 0);
    if (fd >= 0 && !gone(fd, pl_clock_mono_ms() + limit_ms))
        kill(-p.pid, SIGKILL);
    while (waitpid(p.pid, &status, 0) < 0 && errno == EINTR)
        ;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static bool spawn_into(pid_t *out, const char *const *argv, int out_fd)
{
    posix_spawn_file_actions_t actions;
    union {
        const char *const *from;
        char *const *to; /* posix_spawnp changes nothing in it */
    } args = {.from = argv};
    if (posix_spawn_file_actions_init(&actions) != 0)
        return false;
    const bool started =
        posix_spawn_file_actions_adddup2(&actions, out_fd, STDOUT_FILENO) == 0 &&
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0) == 0 &&
        posix_spawnp(out, argv[0], &actions, NULL, args.to, environ) == 0;
    posix_spawn_file_actions_destroy(&actions);
    return started;
}

int tool_proc_capture(struct pl_wr *out, const char *const *argv)
{
    uint8_t *bytes PL_CLEANUP(pl_heap_cleanup) = malloc(out->max);
    int ends[2], status = -1;
    size_t n = 0;
    pid_t pid;
    if (!bytes || pipe2(ends, O_CLOEXEC) != 0)
        return -1;
    int from PL_CLEANUP(close_fd) = ends[0];
    const bool started = spawn_into(&pid, argv, ends[1]);
    close(ends[1]);
    if (!started)
        return -1;
    const bool is_whole = pl_fd_read(from, bytes, out->max, &n) == PL_OK;
    pl_wr_bytes(out, pl_span(bytes, n));
    if (!is_whole)
        kill(pid, SIGKILL);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    return is_whole && !out->bad && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static pl_err open_log(int *out, const char *path)
{
    *out = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return *out >= 0 ? PL_OK : pl_file_err(errno);
}

/* One line of the log. True when it is the event that is waited for. */
static bool ready_line(struct pl_span line, const struct tool_proc_start *how)
{
    struct pl_json j;
    struct pl_span key;
    char event[32] = "", id[65] = "";
    pl_json_init(&j, line);
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        if (pl_span_is(key, "event"))
            pl_json_str(&j, event, sizeof(event), 1, NULL);
        else if (pl_span_is(key, "vault_id"))
            pl_json_str(&j, id, sizeof(id), 0, NULL);
        else
            pl_json_skip(&j);
    bool waits = strcmp(event, "waiting-for-witnesses") == 0 || /* others have to start first */
                 strcmp(event, "locked") == 0;
    if (pl_json_end(&j) != PL_OK || (strcmp(event, "ready") != 0 && !waits))
        return false;
    if (how->vault_id && *id)
        snprintf(how->vault_id, sizeof(id), "%s", id);
    return true;
}

static bool ready_in_log(const struct tool_proc_start *how, off_t from)
{
    bool found = false;
    char *line = NULL;
    size_t cap = 0;
    ssize_t n;
    FILE *f = fopen(how->log, "re");
    bool more = f && fseeko(f, from, SEEK_SET) == 0;
    while (more && !found && (n = getline(&line, &cap, f)) > 0 && line[n - 1] == '\n')
        found = ready_line(pl_span(line, (size_t)n - 1), how);
    free(line);
    if (f)
        fclose(f);
    return found;
}

/* Until it is ready, it ended, or the deadline. watch: the pipe, or inotify on the log. */
static bool wait_ready(const struct tool_proc_start *how, int watch, int pidfd, off_t from)
{
    int64_t until = pl_clock_mono_ms() + TOOL_READY_MS;
    char bytes[4096];
    for (;;) {
        struct pollfd f[2] = {{.fd = watch, .events = POLLIN}, {.fd = pidfd, .events = POLLIN}};
        if (!how->ready_fd && ready_in_log(how, from))
            return true;
        int64_t left = until - pl_clock_mono_ms();
        int got = left > 0 ? poll(f, 2, (int)left) : 0;
        if (got == 0 || (got < 0 && errno != EINTR) || (got > 0 && f[1].revents))
            return false;
        if (got > 0 && f[0].revents) {
            ssize_t n = read(watch, bytes, sizeof(bytes));
            if (how->ready_fd)
                return n > 0;
        }
    }
}

static pl_err start(struct tool_proc *out, const struct tool_proc_start *how, int log_fd,
                    int ready_fd, int *watch)
{
    off_t from = lseek(log_fd, 0, SEEK_END);
    if (!how->ready_fd) {
        *watch = inotify_init1(IN_CLOEXEC);
        PL_REQUIRE(*watch >= 0 && inotify_add_watch(*watch, how->log, IN_MODIFY) >= 0, DEV_START);
    }
    PL_TRY(spawn(out, how, log_fd, log_fd, ready_fd));
    int pidfd PL_CLEANUP(close_fd) = pidfd_open(out->pid, 0);
    if (ready_fd >= 0)
        close(ready_fd); /* so that its end shows when the child ends */
    if (pidfd >= 0 && wait_ready(how, *watch, pidfd, from))
        return PL_OK;
    if (tool_proc_stop(*out, how->pid_file) != PL_OK)
        return PL_FAIL(DEV_STOP);
    out->pid = 0;
    return PL_FAIL(DEV_START);
}

pl_err tool_proc_run(struct tool_proc *out, const struct tool_proc_start *how)
{
    int ends[2] = {-1, -1};
    int log_fd PL_CLEANUP(close_fd) = -1;
    *out = (struct tool_proc){0};
    PL_TRY(open_log(&log_fd, how->log));
    PL_REQUIRE(!how->ready_fd || pipe2(ends, O_CLOEXEC) == 0, DEV_START);
    int watch PL_CLEANUP(close_fd) = ends[0];
    return start(out, how, log_fd, ends[1], &watch);
}

pl_err tool_proc_wait(const char *const *argv, const char *out, const char *log)
{
    struct tool_proc p;
    const struct tool_proc_start how = {.argv = argv};
    int status = -1;
    int log_fd PL_CLEANUP(close_fd) = -1;
    PL_TRY(open_log(&log_fd, log));
    int out_fd PL_CLEANUP(close_fd) =
        open(out ? out : "/dev/null", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    PL_REQUIRE(out_fd >= 0, FILE_ACCESS);
    PL_TRY(spawn(&p, &how, out_fd, log_fd, -1));
    while (waitpid(p.pid, &status, 0) < 0 && errno == EINTR)
        ;
    PL_REQUIRE(WIFEXITED(status) && WEXITSTATUS(status) == 0, DEV_START);
    return PL_OK;
}

/* ---- restarting one ---- */

/* Like fork(), but the child goes on only once its pid file is written. */
static pl_err fork_recorded(pid_t *out, const char *pid_file)
{
    int ends[2];
    char byte;
    PL_REQUIRE(pipe2(ends, O_CLOEXEC) == 0, DEV_START);
    int gate PL_CLEANUP(close_fd) = ends[0];
    int opener PL_CLEANUP(close_fd) = ends[1];
    *out = fork();
    PL_REQUIRE(*out >= 0, DEV_START);
    if (*out == 0) {
        close_fd(&opener);
        if (read(gate, &byte, 1) != 1)
            _exit(127);
        return PL_OK;
    }
    PL_TRY(write_pid(pid_file, &(struct tool_proc){.pid = *out, .born = born(*out)}));
    PL_REQUIRE(write(opener, "", 1) == 1, DEV_START);
    return PL_OK;
}

/* Waits for the child, and passes SIGTERM on to it. Returns only if it is to start again. */
static void await_restart(pid_t pid, const sigset_t *signals)
{
    bool requested = false, stopping = false;
    int status = 0, got;
    do {
        got = sigwaitinfo(signals, NULL);
        requested |= got == SIGHUP;
        stopping |= got == SIGTERM;
        if (got == SIGTERM)
            kill(pid, SIGTERM);
    } while (got != SIGCHLD || waitpid(pid, &status, WNOHANG) == 0);
    const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    if (stopping || (!requested && code != EX_TEMPFAIL))
        _exit(code);
}

pl_err tool_proc_supervise(const char *pid_file)
{
    sigset_t signals, before;
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGHUP);
    sigaddset(&signals, SIGTERM);
    PL_REQUIRE(sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL) == 0 &&
                   sigprocmask(SIG_BLOCK, &signals, &before) == 0,
               DEV_START);
    for (;;) {
        pid_t pid = 0;
        PL_TRY(fork_recorded(&pid, pid_file));
        if (pid == 0)
            return sigprocmask(SIG_SETMASK, &before, NULL) == 0 ? PL_OK : PL_FAIL(DEV_START);
        await_restart(pid, &signals);
    }
}

pl_err tool_proc_restart(struct tool_proc parent, struct tool_proc child)
{
    int fd PL_CLEANUP(close_fd) = pidfd_open(parent.pid, 0);
    PL_REQUIRE(fd >= 0 && born(parent.pid) == parent.born &&
                   pidfd_send_signal(fd, SIGHUP, NULL, 0) == 0,
               DEV_STOP);
    return tool_proc_stop(child, NULL);
}
