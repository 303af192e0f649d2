/* What a virtual machine can find out about how it was launched. */
#include "platform/tee/internal.h"

#include "platform/platform.h"

#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

enum { ATTRIBUTE_BYTES = 256 };

static bool attribute_starts_with(const char *path, const char *prefix)
{
    char text[ATTRIBUTE_BYTES + 1] = "";
    struct pl_wr w = pl_wr_fixed(text, ATTRIBUTE_BYTES);
    return pl_file_read(&w, path, ATTRIBUTE_BYTES) == PL_OK &&
           strncmp(text, prefix, strlen(prefix)) == 0;
}

const char *pl_tee_cloud(void)
{
    static const char *const vendors[] = {"Amazon EC2", "Google", "Microsoft"};
    for (size_t i = 0; i < sizeof(vendors) / sizeof(*vendors); i++)
        if (attribute_starts_with("/sys/class/dmi/id/sys_vendor", vendors[i]))
            return vendors[i];
    return NULL;
}

static bool is_verified(const char *path)
{
    struct statfs fs;
    struct stat st;
    char uuid[64];
    if (statfs(path, &fs) != 0 || stat(path, &st) != 0)
        return false;
    if (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC)
        return true;
    (void)snprintf(uuid, sizeof(uuid), "/sys/dev/block/%u:%u/dm/uuid", major(st.st_dev),
                   minor(st.st_dev));
    return attribute_starts_with(uuid, "CRYPT-VERITY-"); /* libcryptsetup's prefix */
}

bool pl_tee_system_is_verified(void) { return is_verified("/") && is_verified("/proc/self/exe"); }
