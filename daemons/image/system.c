/* The kernel's file systems, modules and devices, and the start of an unprivileged process. */
#include "daemons/image/init.h"
#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <grp.h>
#include <linux/capability.h>
#include <linux/input.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { LOCKED_BYTES = 16 << 20, OPEN_FILES = 65536, EXIT_NOT_STARTED = 127 };

bool failed(const char *event, const char *what, const char *remedy)
{
    char buffer[128];
    pl_event(PL_LOG_ERROR, event, "what", what, "cause", strerror_r(errno, buffer, sizeof(buffer)),
             remedy ? "text" : NULL, remedy, NULL);
    return false;
}

bool put_file(const char *path, struct pl_span text)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    const bool ok = (fd >= 0 && pl_fd_write(fd, text) == PL_OK) || failed("system", path, NULL);
    if (fd >= 0)
        close(fd);
    return ok;
}

static bool mount_kernel(const char *type, const char *path)
{
    return mount(type, path, type, MS_NOSUID | MS_NOEXEC, NULL) == 0 ||
           failed("system", path, NULL);
}

/* The names sort in the order of the dependencies. A driver whose hardware is absent says ENODEV.
 */
static bool load_modules(void)
{
    glob_t found = {0};
    bool ok = glob("/modules/*.ko", 0, NULL, &found) == 0 || failed("system", "/modules", NULL);
    for (size_t i = 0; ok && i < found.gl_pathc; i++) {
        const int fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);
        ok = syscall(SYS_finit_module, fd, "", 0) == 0 || errno == ENODEV ||
             failed("system", found.gl_pathv[i], NULL);
        close(fd);
        (void)unlink(found.gl_pathv[i]);
    }
    globfree(&found);
    return ok;
}

bool system_prepare(void)
{
    return mount_kernel("devtmpfs", "/dev") && mount_kernel("proc", "/proc") &&
           mount_kernel("sysfs", "/sys") && load_modules() &&
           put_file("/proc/sys/kernel/modules_disabled", PL_LIT("1")) &&
           mount_kernel("configfs", "/sys/kernel/config") &&
           (chown("/dev/tpmrm0", VAULT_USER, VAULT_USER) == 0 || errno == ENOENT ||
            failed("system", "/dev/tpmrm0", NULL));
}

bool system_close(void)
{
    return mount(NULL, "/", NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID, NULL) == 0 ||
           failed("system", "/", NULL);
}

int system_power_button(void)
{
    glob_t found = {0};
    int fd = -1;
    (void)glob("/dev/input/event*", 0, NULL, &found);
    for (size_t i = 0; fd < 0 && i < found.gl_pathc; i++) {
        char name[32] = "";
        fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);
        if (ioctl(fd, EVIOCGNAME(sizeof(name) - 1), name) < 0 ||
            strcmp(name, "Power Button") != 0) {
            close(fd);
            fd = -1;
        }
    }
    globfree(&found);
    return fd;
}

/* The kernel creates the files of an SEV-SNP report request for root only. */
static bool keep_file_access(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    const uint32_t bit = CAP_TO_MASK(CAP_DAC_OVERRIDE);
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{bit, bit, bit}};
    return syscall(SYS_capset, &header, sets) == 0 &&
           prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_DAC_OVERRIDE, 0, 0) == 0;
}

static bool drop_privileges(bool snp)
{
    return setrlimit(RLIMIT_MEMLOCK, &(struct rlimit){LOCKED_BYTES, LOCKED_BYTES}) == 0 &&
           setrlimit(RLIMIT_NOFILE, &(struct rlimit){OPEN_FILES, OPEN_FILES}) == 0 &&
           setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) == 0 &&
           prctl(PR_SET_KEEPCAPS, (unsigned long)snp, 0, 0, 0) == 0 && setgroups(0, NULL) == 0 &&
           setgid(VAULT_USER) == 0 && setuid(VAULT_USER) == 0 && (!snp || keep_file_access()) &&
           prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0;
}

pid_t system_spawn(char *const *argv, bool snp)
{
    sigset_t none;
    const pid_t pid = fork();
    if (pid < 0)
        failed("system", argv[0], NULL);
    if (pid != 0)
        return pid;
    sigemptyset(&none);
    if (sigprocmask(SIG_SETMASK, &none, NULL) == 0 && drop_privileges(snp))
        execv(argv[0], argv);
    failed("system", argv[0], NULL);
    _exit(EXIT_NOT_STARTED);
}
