#include "tools/sim/trial.h"
#include "daemons/simd/measure.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PATIENCE_S = 120, QUIET_S = 5 };

struct trial {
    pid_t pid;
    int pidfd, ends[2]; /* the program gets the second end */
};

static void end_trial(struct trial *r)
{
    if (r->pid > 0 && kill(r->pid, SIGKILL) == 0)
        (void)waitpid(r->pid, NULL, 0);
    const int fds[] = {r->pidfd, r->ends[0], r->ends[1]};
    for (size_t i = 0; i < sizeof(fds) / sizeof(*fds); i++)
        if (fds[i] >= 0)
            close(fds[i]);
}

static pl_err start(struct trial *r, char *const *argv)
{
    posix_spawn_file_actions_t actions;
    char number[16];
    const int on = 1;
    PL_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, r->ends) == 0, TEE_DEVICE);
    PL_REQUIRE(setsockopt(r->ends[0], SOL_SOCKET, SO_PASSCRED, &on, sizeof(on)) == 0, TEE_DEVICE);
    (void)snprintf(number, sizeof(number), "%d", r->ends[1]);
    PL_REQUIRE(fcntl(r->ends[1], F_SETFD, 0) == 0 && setenv(PL_SIM_FD_ENV, number, 1) == 0,
               TEE_DEVICE);
    PL_REQUIRE(posix_spawn_file_actions_init(&actions) == 0, NO_MEMORY);
    const bool started =
        posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO) == 0 &&
        posix_spawnp(&r->pid, argv[0], &actions, NULL, argv, environ) == 0;
    posix_spawn_file_actions_destroy(&actions);
    PL_REQUIRE(started, LAUNCH_PROGRAM);
    r->pidfd = (int)syscall(SYS_pidfd_open, r->pid, 0);
    PL_REQUIRE(r->pidfd >= 0, MEASURE_ACCESS);
    return PL_OK;
}

/* The process that has sent the first request, or 0 if the program has exited or sent none. */
static pid_t await_hello(const struct tool *t, const struct trial *r)
{
    struct pollfd fds[] = {{.fd = r->ends[0], .events = POLLIN},
                           {.fd = r->pidfd, .events = POLLIN}};
    struct ucred sender = {0};
    alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(sender))];
    uint8_t byte;
    struct iovec data = {&byte, 1};
    struct msghdr m = {.msg_iov = &data,
                       .msg_iovlen = 1,
                       .msg_control = control,
                       .msg_controllen = sizeof(control)};
    if (poll(fds, 2, QUIET_S * 1000) == 0) {
        tool_note(t, "waiting up to %d seconds for the program to open its TEE", PATIENCE_S);
        (void)poll(fds, 2, PATIENCE_S * 1000);
    }
    struct cmsghdr *header = recvmsg(r->ends[0], &m, MSG_DONTWAIT) == 1 ? CMSG_FIRSTHDR(&m) : NULL;
    if (header && header->cmsg_type == SCM_CREDENTIALS)
        memcpy(&sender, CMSG_DATA(header), sizeof(sender));
    return sender.pid;
}

int tool_sim_trial(struct tool *t, struct pl_crypto *c, uint8_t mrenclave[static 32],
                   const struct pl_sim_image *image)
{
    struct trial r PL_CLEANUP(end_trial) = {.pidfd = -1, .ends = {-1, -1}};
    struct pl_measured files;
    const char *program = t->args[0];
    pl_err e = start(&r, t->args);
    if (e != PL_OK)
        return tool_fail(t, program, e);
    const pid_t sender = await_hello(t, &r);
    if (sender == 0)
        return tool_fail_with(
            t, program, PL_FAIL(MEASURE_GONE),
            "it did not open a simulated TEE; check its arguments, and that it uses libpleiad-sim");
    if (sender != r.pid)
        return tool_fail_with(t, program, PL_FAIL(TEE_REFUSED),
                              "a child of it opened the TEE, and children are not measured; run "
                              "that program directly");
    e = pl_measure_process(c, &files, r.pid, r.pidfd, image->generated_code);
    if (pl_err_code(e) == PL_E_MEASURE_CODE)
        return tool_fail_with(
            t, program, e,
            "a JIT compiler has such code; add --generated-code here and to `pleiad sim run`");
    if (e == PL_OK) {
        close(files.mem);
        e = pl_sim_mrenclave(c, mrenclave, files.digest, files.n, image);
    }
    return e == PL_OK ? 0 : tool_fail(t, program, e);
}
