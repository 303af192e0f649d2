/* The start of an unprivileged process. */
#include "daemons/image/init.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { LOCKED_BYTES = 16 << 20, OPEN_FILES = 65536, EXIT_NOT_STARTED = 127 };

static const struct rights {
    uid_t user;
    uint32_t capabilities;
    bool isolated;
} rights_of[] = {
    [ROLE_VAULT] = {VAULT_USER, 0, false},
    /* The kernel creates the files of an SEV-SNP report request for root only. */
    [ROLE_SNP_VAULT] = {VAULT_USER, CAP_TO_MASK(CAP_DAC_OVERRIDE), false},
    /* DHCP needs a packet socket until it has an address, and then port 68. */
    [ROLE_DHCP] = {DHCP_USER, CAP_TO_MASK(CAP_NET_RAW) | CAP_TO_MASK(CAP_NET_BIND_SERVICE), true},
    [ROLE_FETCH] = {FETCH_USER, 0, true},
};

/* Takes away the devices, the data disk and the console, on which a process could otherwise print
 * a false fingerprint. */
static bool isolate(int output)
{
    static const char *const mounts[] = {"/data", "/dev", "/proc", "/sys"};
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null < 0 || unshare(CLONE_NEWNS) != 0)
        return false;
    for (size_t i = 0; i < sizeof(mounts) / sizeof(*mounts); i++)
        if (umount2(mounts[i], MNT_DETACH) != 0 && errno != EINVAL) /* EINVAL: not mounted yet */
            return false;
    return system_close() && dup2(null, STDIN_FILENO) >= 0 && dup2(output, STDOUT_FILENO) >= 0 &&
           dup2(null, STDERR_FILENO) >= 0;
}

static bool keep_capabilities(uint32_t mask)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{mask, mask, mask}};
    bool ok = syscall(SYS_capset, &header, sets) == 0;
    for (; ok && mask; mask &= mask - 1)
        ok = prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, (unsigned long)__builtin_ctz(mask), 0,
                   0) == 0;
    return ok;
}

static bool drop_privileges(const struct rights *r)
{
    return setrlimit(RLIMIT_MEMLOCK, &(struct rlimit){LOCKED_BYTES, LOCKED_BYTES}) == 0 &&
           setrlimit(RLIMIT_NOFILE, &(struct rlimit){OPEN_FILES, OPEN_FILES}) == 0 &&
           setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) == 0 &&
           prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) == 0 && setgroups(0, NULL) == 0 &&
           setgid(r->user) == 0 && setuid(r->user) == 0 && keep_capabilities(r->capabilities) &&
           prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0;
}

pid_t system_spawn(const char *const *argv, enum role role, int output)
{
    const struct rights *r = &rights_of[role];
    char *const *arguments = NULL;
    sigset_t none;
    const pid_t pid = fork();
    if (pid < 0)
        failed("system", argv[0], NULL);
    if (pid != 0)
        return pid;
    memcpy(&arguments, &argv, sizeof(argv)); /* execv's type lacks a const */
    sigemptyset(&none);
    if (sigprocmask(SIG_SETMASK, &none, NULL) == 0 && (!r->isolated || isolate(output)) &&
        drop_privileges(r))
        execv(argv[0], arguments);
    failed("system", argv[0], NULL);
    _exit(EXIT_NOT_STARTED);
}
