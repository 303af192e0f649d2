/* Programs that outlive the command that starts them: started, waited for until they are ready,
 * ended by pid. A pid file holds the pid and when that process began, so that a stranger who got
 * the number later is never taken for ours. */
#ifndef PL_TOOLS_PROC_H
#define PL_TOOLS_PROC_H

#include "base/base.h"

#include <limits.h>
#include <sys/types.h>

enum { TOOL_READY_MS = 120000, TOOL_STOP_MS = 5000 };

struct tool_proc {
    pid_t pid;     /* 0: none */
    uint64_t born; /* /proc/PID/stat, in ticks since the machine booted */
};

/* How a program says that it is ready. */
struct tool_proc_start {
    const char *const *argv; /* argv[0] is a path */
    const char *log;         /* its stderr, appended to */
    const char *pid_file;    /* NULL: none */
    bool ready_fd;           /* "--ready-fd 9" is among argv: a byte on descriptor 9 */
    /* Else: a line of JSON in the log with event "ready"; its id is put here. A vault that
     * waits for the others is ready as far as it can be alone. */
    char *vault_id; /* 65 bytes */
};
enum { TOOL_READY_FD = 9 };

/* The program beside this one: in its folder, in ../sbin and ../bin, in the build's folders, in
 * PATH. DEV_PROGRAM. */
PL_CHECKED pl_err tool_program(char out[static PATH_MAX], const char *name);
/* Starts it in a session of its own and waits until it is ready. On error it has ended. DEV_START:
 * its log says why. */
PL_CHECKED pl_err tool_proc_run(struct tool_proc *out, const struct tool_proc_start *how);
/* Reads a pid file; pid 0 when there is none or that process is gone. One that was killed and still
 * dies is waited for. */
struct tool_proc tool_proc_find(const char *pid_file);
/* TERM, then KILL at the deadline; returns when it is gone. The pid file is removed. DEV_STOP. */
PL_CHECKED pl_err tool_proc_stop(struct tool_proc p, const char *pid_file);
/* Runs to the end with stdout in a new file (NULL: dropped); DEV_START unless it exits with 0. */
PL_CHECKED pl_err tool_proc_wait(const char *const *argv, const char *out, const char *log);
/* Runs with its output on standard error, and returns its exit status. Returns -1 if it cannot be
 * started, is killed, or outlasts the limit, which ends its whole process group. */
int tool_proc_finish(const char *const *argv, int64_t limit_ms);
/* Runs a program of PATH to its end, and appends its standard output. It gets no input, but keeps
 * this terminal for its questions. Returns its exit status, or -1 if it cannot be started, is
 * killed, or prints more than `out` takes. */
int tool_proc_capture(struct pl_wr *out, const char *const *argv);

/* Acts as a service manager. It returns in a child process, whose pid is then in `pid_file`. When
 * that child exits with status 75, or ends after the parent got SIGHUP, it returns in a new child.
 * Otherwise the parent exits with the child's status. Only an error returns in the parent. */
PL_CHECKED pl_err tool_proc_supervise(const char *pid_file);
/* Has such a parent restart its child, and returns once the old child is gone. DEV_STOP. */
PL_CHECKED pl_err tool_proc_restart(struct tool_proc parent, struct tool_proc child);

#endif
