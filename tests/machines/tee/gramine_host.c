/* usage: gramine_host PROGRAM [ARGUMENT...]
 *
 * Runs an unmodified program under a seccomp filter that answers as Gramine does: ENOSYS for every
 * call that its table lacks, and its own answers about files, locks, limits and memory. The test
 * gramine_answers.py compares them with the real Gramine's. When `pleiad sim run` has started it,
 * this process also serves /dev/attestation, with quotes and keys from the simulator.
 *
 * GRAMINE_TRACE names a file that receives a line for each write, sync and rename of a file. While
 * the file that GRAMINE_BROKEN_DISK names exists, syncs fail. GRAMINE_CORES is the number of cores
 * that the host reports, up to 64. */
#include "gramine_host.h"
#include "platform/sim/sim.h"
#include "platform/tee/tee.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#define ATTESTATION "/dev/attestation/"

// clang-format off
static const int supervised[] = {
    SYS_access, SYS_faccessat, SYS_fallocate, SYS_fchmod, SYS_fcntl, SYS_fdatasync, SYS_fstat,
    SYS_fstatfs, SYS_fsync, SYS_ftruncate, SYS_getdents64, SYS_lstat, SYS_madvise, SYS_mlock,
    SYS_munlock, SYS_newfstatat, SYS_openat, SYS_prlimit64, SYS_pwrite64, SYS_rename, SYS_renameat,
    SYS_rmdir, SYS_sched_getaffinity, SYS_stat, SYS_statfs, SYS_unlink, SYS_unlinkat};
/* The rest of Gramine's table (libos/src/arch/x86_64/libos_table.c) that programs like these could
 * use. flock is off by default, and is left out. */
static const int implemented[] = {
    SYS_accept, SYS_accept4, SYS_arch_prctl, SYS_bind, SYS_brk, SYS_chdir, SYS_chmod,
    SYS_clock_getres, SYS_clock_gettime, SYS_clock_nanosleep, SYS_clone, SYS_close, SYS_connect,
    SYS_dup, SYS_dup2, SYS_dup3, SYS_epoll_create1, SYS_epoll_ctl, SYS_epoll_pwait, SYS_epoll_wait,
    SYS_eventfd2, SYS_execve, SYS_exit, SYS_exit_group, SYS_futex, SYS_getcwd, SYS_getegid,
    SYS_geteuid, SYS_getgid, SYS_getpeername, SYS_getpid, SYS_getppid, SYS_getrandom,
    SYS_getsockname, SYS_getsockopt, SYS_gettid, SYS_gettimeofday, SYS_getuid, SYS_ioctl, SYS_kill,
    SYS_listen, SYS_lseek, SYS_mkdir, SYS_mkdirat, SYS_mmap, SYS_mprotect, SYS_munmap,
    SYS_nanosleep, SYS_pipe2, SYS_poll, SYS_ppoll, SYS_pread64, SYS_read, SYS_readlink,
    SYS_readlinkat, SYS_readv, SYS_recvfrom, SYS_recvmsg, SYS_rt_sigaction, SYS_rt_sigprocmask,
    SYS_rt_sigreturn, SYS_sched_yield, SYS_sendmsg, SYS_sendto, SYS_set_robust_list,
    SYS_set_tid_address, SYS_setsockopt, SYS_shutdown, SYS_sigaltstack, SYS_socket, SYS_socketpair,
    SYS_sysinfo, SYS_tgkill, SYS_umask, SYS_uname, SYS_wait4, SYS_write, SYS_writev,
    SYS_restart_syscall};
// clang-format on

enum {
    SUPERVISED = sizeof(supervised) / sizeof(*supervised),
    IMPLEMENTED = sizeof(implemented) / sizeof(*implemented),
};

static struct pl_tee_device *simulator;
static int listener = -1, report_data_fd = -1, trace_fd = -1;
static volatile pid_t child;

union descriptor_message {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

/* ---- the child ---- */

static int install_filter(void)
{
    struct sock_filter code[2 + 2 * (SUPERVISED + IMPLEMENTED)] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr))};
    unsigned short n = 1;
    for (size_t i = 0; i < SUPERVISED + IMPLEMENTED; i++) {
        const int call = i < SUPERVISED ? supervised[i] : implemented[i - SUPERVISED];
        code[n++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (unsigned)call, 0, 1);
        code[n++] = (struct sock_filter)BPF_STMT(
            BPF_RET | BPF_K, i < SUPERVISED ? SECCOMP_RET_USER_NOTIF : SECCOMP_RET_ALLOW);
    }
    code[n++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS);
    PL_ASSERT(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0);
    return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER,
                        &(struct sock_fprog){n, code});
}

/* Sends fd over the socket, or receives and returns a descriptor if fd is -1. */
static int pass_descriptor(int socket, int fd)
{
    union descriptor_message control = {.header = {CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS}};
    struct msghdr message = {.msg_iov = &(struct iovec){(char[1]){0}, 1},
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof(control)};
    memcpy(CMSG_DATA(&control.header), &fd, sizeof(fd));
    PL_ASSERT((fd < 0 ? recvmsg(socket, &message, 0) : sendmsg(socket, &message, 0)) == 1);
    memcpy(&fd, CMSG_DATA(&control.header), sizeof(fd));
    return fd;
}

/* ---- the supervisor ---- */

static int open_memory(const struct seccomp_notif *call)
{
    char memory[64];
    (void)snprintf(memory, sizeof(memory), "/proc/%u/mem", call->pid);
    return open(memory, O_RDWR | O_CLOEXEC);
}

void read_path(char out[static PATH_MAX], const struct seccomp_notif *call, int argument)
{
    const int fd = open_memory(call);
    const ssize_t n = pread(fd, out, PATH_MAX - 1, (off_t)call->data.args[argument]);
    out[n > 0 ? n : 0] = '\0';
    close(fd);
}

int write_result(const struct seccomp_notif *call, int argument, const void *bytes, size_t n)
{
    const int fd = open_memory(call);
    const ssize_t written = pwrite(fd, bytes, n, (off_t)call->data.args[argument]);
    close(fd);
    return written == (ssize_t)n ? 0 : -EFAULT;
}

static bool is_attestation(const char *path)
{
    return simulator && strncmp(path, ATTESTATION, strlen(ATTESTATION)) == 0;
}

/* The path under /proc of the descriptor that is the call's first argument. */
static void descriptor_path(char out[static 64], const struct seccomp_notif *call)
{
    (void)snprintf(out, 64, "/proc/%u/fd/%d", call->pid, (int)call->data.args[0]);
}

static int inject(const struct seccomp_notif *call, int fd)
{
    struct seccomp_notif_addfd add = {.id = call->id,
                                      .flags = SECCOMP_ADDFD_FLAG_SEND,
                                      .srcfd = (unsigned)fd,
                                      .newfd_flags = O_CLOEXEC};
    (void)ioctl(listener, SECCOMP_IOCTL_NOTIF_ADDFD, &add); /* fails if the caller has died */
    close(fd);
    return ANSWERED;
}

static void put_report(struct pl_wr *w)
{
    const struct pl_tee_self *self = pl_tee_self(simulator);
    pl_wr_zeros(w, 432);
    memcpy(w->p + 64, self->measurement[0].bytes, 32);
    memcpy(w->p + 128, self->measurement[1].bytes, 32);
}

static bool attestation_file(struct pl_wr *w, const char *name)
{
    uint8_t bytes[PL_TEE_REPORT_DATA_BYTES] = {0};
    if (strcmp(name, "quote") == 0)
        return pread(report_data_fd, bytes, sizeof(bytes), 0) == sizeof(bytes) &&
               pl_tee_evidence(simulator, w, bytes, 30000) == PL_OK;
    if (strcmp(name, "attestation_type") == 0)
        pl_wr_str(w, "dcap");
    else if (strcmp(name, "my_target_info") == 0)
        pl_wr_zeros(w, 512);
    else if (strcmp(name, "report") == 0)
        put_report(w);
    else if (strcmp(name, "keys/_sgx_mrenclave") == 0 &&
             pl_tee_seal_key(simulator, bytes, PL_LIT("mrenclave"), "") == PL_OK)
        pl_wr_bytes(w, pl_span(bytes, 16));
    return w->n > 0 || strcmp(name, "target_info") == 0 || strcmp(name, "user_report_data") == 0;
}

static int open_attestation(const struct seccomp_notif *call, const char *name)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    if (!attestation_file(&w, name))
        return -EACCES;
    const int fd = memfd_create(name, MFD_CLOEXEC);
    PL_ASSERT(fd >= 0 && pwrite(fd, w.p, w.n, 0) == (ssize_t)w.n);
    if (strcmp(name, "user_report_data") == 0) {
        close(report_data_fd);
        report_data_fd = dup(fd);
    }
    return inject(call, fd);
}

static int on_open(const struct seccomp_notif *call)
{
    char path[PATH_MAX];
    char folder[64];
    const int flags = (int)call->data.args[2];
    read_path(path, call, 1);
    if (is_attestation(path))
        return open_attestation(call, path + strlen(ATTESTATION));
    const int result = on_file_call(call);
    if (result != LET_THROUGH || !(flags & (O_DIRECT | O_DSYNC)))
        return result;
    descriptor_path(folder, call);
    const int dir = open(folder, O_PATH | O_CLOEXEC);
    const int fd = openat(dir, path, flags & ~(O_DIRECT | O_SYNC), 0600);
    const int error = errno;
    close(dir);
    return fd < 0 ? -error : inject(call, fd);
}

static void trace(const char *what, const char *path)
{
    const char *slash = strrchr(path, '/');
    if (trace_fd >= 0)
        (void)dprintf(trace_fd, "%s %s\n", what, slash ? slash + 1 : path);
}

static int on_write_or_sync(const struct seccomp_notif *call)
{
    char link[64];
    char path[PATH_MAX] = "";
    struct stat st;
    const bool sync = call->data.nr != SYS_pwrite64;
    const char *broken = getenv("GRAMINE_BROKEN_DISK");
    descriptor_path(link, call);
    if (stat(link, &st) != 0 || readlink(link, path, sizeof(path) - 1) < 0)
        return LET_THROUGH;
    if (sync && S_ISDIR(st.st_mode))
        return 0;
    if (sync && broken && access(broken, F_OK) == 0)
        return -EIO;
    trace(sync ? "sync" : "write", path);
    return sync ? LET_THROUGH : on_file_call(call);
}

static int on_fcntl(const struct seccomp_notif *call)
{
    static const int known[] = {F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD,  F_SETFD, F_GETFL,
                                F_SETFL, F_SETLK,         F_SETLKW, F_GETLK, F_SETOWN};
    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++)
        if ((int)call->data.args[1] == known[i])
            return LET_THROUGH;
    return -EINVAL;
}

static int on_limit(const struct seccomp_notif *call)
{
    const struct rlimit fixed = {64 << 10, 64 << 10};
    if (call->data.args[1] != RLIMIT_MEMLOCK || !call->data.args[3])
        return LET_THROUGH;
    return write_result(call, 3, &fixed, sizeof(fixed));
}

static int on_cores(const struct seccomp_notif *call)
{
    const char *cores = getenv("GRAMINE_CORES");
    if (!cores)
        return LET_THROUGH;
    const uint64_t mask = UINT64_MAX >> (64 - strtol(cores, NULL, 10));
    return write_result(call, 2, &mask, sizeof(mask)) == 0 ? (int)sizeof(mask) : -EFAULT;
}

static int on_advice(uint64_t advice)
{
    if (advice == MADV_DONTNEED)
        return LET_THROUGH;
    return advice == MADV_DONTDUMP || advice == MADV_WIPEONFORK || advice == MADV_DONTFORK ? -ENOSYS
                                                                                           : 0;
}

static int on_disk_call(const struct seccomp_notif *call)
{
    const struct statfs invented = {
        .f_bsize = 4096, .f_blocks = 20000000, .f_bfree = 10000000, .f_bavail = 10000000};
    char path[PATH_MAX];
    switch (call->data.nr) {
    case SYS_openat:
        return on_open(call);
    case SYS_access:
        read_path(path, call, 0);
        return is_attestation(path) ? 0 : on_file_call(call);
    case SYS_rename:
    case SYS_renameat:
        read_path(path, call, call->data.nr == SYS_rename ? 1 : 3);
        trace("rename", path);
        return on_file_call(call);
    case SYS_fallocate:
        return call->data.args[1] ? -ENOSYS : on_file_call(call);
    case SYS_statfs:
    case SYS_fstatfs:
        return write_result(call, 1, &invented, sizeof(invented));
    case SYS_pwrite64:
    case SYS_fsync:
    case SYS_fdatasync:
        return on_write_or_sync(call);
    default:
        return on_file_call(call);
    }
}

static int handle(const struct seccomp_notif *call)
{
    switch (call->data.nr) {
    case SYS_madvise:
        return on_advice(call->data.args[2]);
    case SYS_mlock:
    case SYS_munlock:
        return 0;
    case SYS_fcntl:
        return on_fcntl(call);
    case SYS_prlimit64:
        return on_limit(call);
    case SYS_sched_getaffinity:
        return on_cores(call);
    default:
        return on_disk_call(call);
    }
}

static void serve_one(void)
{
    struct seccomp_notif call = {0};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0)
        return;
    const int result = handle(&call);
    struct seccomp_notif_resp response = {.id = call.id};
    if (result == LET_THROUGH)
        response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
    else if (result < 0)
        response.error = result;
    else
        response.val = result;
    if (result != ANSWERED)
        (void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void forward(int number) { kill(child, number); }

int main(int argc, char **argv)
{
    int pair[2];
    int status = 0;
    const char *trace_path = getenv("GRAMINE_TRACE");
    PL_ASSERT(argc > 1);
    PL_ASSERT(!getenv(PL_SIM_FD_ENV) || pl_tee_open(&simulator, "sim") == PL_OK);
    PL_ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    child = fork();
    PL_ASSERT(child >= 0);
    if (child == 0) {
        PL_ASSERT(prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0);
        PL_ASSERT(prctl(PR_SET_DUMPABLE, 1, 0, 0, 0) == 0);
        const int fd = install_filter();
        PL_ASSERT(fd >= 0);
        pass_descriptor(pair[1], fd);
        execv(argv[1], argv + 1);
        _exit(127);
    }
    close(pair[1]);
    listener = pass_descriptor(pair[0], -1);
    if (trace_path)
        trace_fd = open(trace_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    const struct sigaction action = {.sa_handler = forward, .sa_flags = SA_RESTART};
    PL_ASSERT(sigaction(SIGTERM, &action, NULL) == 0);
    struct pollfd fds[] = {{.fd = listener, .events = POLLIN},
                           {.fd = (int)syscall(SYS_pidfd_open, child, 0), .events = POLLIN}};
    while (!fds[1].revents)
        if (poll(fds, 2, -1) > 0 && fds[0].revents & POLLIN)
            serve_one();
    PL_ASSERT(waitpid(child, &status, 0) == child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
