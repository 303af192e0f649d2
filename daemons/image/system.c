/* The kernel's file systems, modules and devices. */
#include "daemons/common/boot_events.h"
#include "daemons/image/init.h"
#include "platform/input/input.h"
#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/input.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ATTRIBUTE_BYTES = 4096 };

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

bool file_says(const char *path, size_t offset, const char *text)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(ATTRIBUTE_BYTES);
    return pl_file_read(&w, path, ATTRIBUTE_BYTES) == PL_OK && w.n > offset &&
           pl_span_is(pl_trimmed(pl_span(w.p + offset, w.n - offset)), text);
}

static bool mount_kernel(const char *type, const char *path)
{
    return mount(type, path, type, MS_NOSUID | MS_NOEXEC, NULL) == 0 ||
           failed("system", path, NULL);
}

/* The names sort in the order of the dependencies. A driver whose hardware is absent says ENODEV,
 * and the modules that need its symbols then say ENOENT. */
static bool load_modules(void)
{
    glob_t found = {0};
    bool ok = glob("/modules/*.ko", 0, NULL, &found) == 0 || failed("system", "/modules", NULL);
    for (size_t i = 0; ok && i < found.gl_pathc; i++) {
        const int fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);
        ok = syscall(SYS_finit_module, fd, "", 0) == 0 || errno == ENODEV || errno == ENOENT ||
             failed("system", found.gl_pathv[i], NULL);
        close(fd);
        (void)unlink(found.gl_pathv[i]);
    }
    globfree(&found);
    return ok;
}

/* On a new kind of machine, this shows which driver is missing. */
static void log_devices(void)
{
    static const char *const keys[] = {"PCI_ID=", "DRIVER="};
    glob_t found = {0};
    (void)glob("/sys/bus/pci/devices/*/uevent", 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char text[ATTRIBUTE_BYTES] = "";
        char value[2][32];
        struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
        if (pl_file_read(&w, found.gl_pathv[i], sizeof(text) - 1) != PL_OK)
            continue;
        for (size_t k = 0; k < 2; k++) {
            const char *at = strstr(text, keys[k]);
            at = at ? at + strlen(keys[k]) : "none";
            (void)snprintf(value[k], sizeof(*value), "%.*s", (int)strcspn(at, "\n"), at);
        }
        pl_event(PL_LOG_INFO, "device", "pci", value[0], "driver", value[1], NULL);
    }
    globfree(&found);
}

/* Only root can read the original. A machine without one still runs its vault. */
static bool copy_event_log(void)
{
    struct pl_wr log PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_BOOT_EVENTS_BYTES);
    return pl_file_read(&log, "/sys/kernel/security/tpm0/binary_bios_measurements",
                        PL_BOOT_EVENTS_BYTES) != PL_OK ||
           put_file(EVENT_LOG, pl_wr_span(&log));
}

bool system_give(const char *device, uid_t user)
{
    return chown(device, user, user) == 0 || errno == ENOENT || failed("system", device, NULL);
}

bool system_prepare(void)
{
    if (!mount_kernel("devtmpfs", "/dev") || !mount_kernel("proc", "/proc") ||
        !mount_kernel("sysfs", "/sys") || !load_modules())
        return false;
    log_devices();
    /* The root begins as a tmpfs, in which anybody could create files. */
    return (chmod("/", 0755) == 0 || failed("system", "/", NULL)) &&
           put_file("/proc/sys/kernel/modules_disabled", PL_LIT("1")) &&
           mount_kernel("configfs", "/sys/kernel/config") &&
           mount_kernel("securityfs", "/sys/kernel/security") && mount_kernel("ramfs", "/run") &&
           copy_event_log() && system_give("/dev/tpmrm0", VAULT_USER);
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
