#include "platform/swap.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/sysmacros.h>

enum { STACKED_MAX = 8 }; /* devices on top of each other */

static bool join(char out[static PATH_MAX], const char *a, const char *b, const char *c)
{
    const int n = snprintf(out, PATH_MAX, "%s%s%s", a, b, c);
    return n > 0 && n < PATH_MAX;
}

static FILE *open_in(const char *folder, const char *name)
{
    char path[PATH_MAX];
    return join(path, folder, name, "") ? fopen(path, "re") : NULL;
}

/* False also if the file is missing. */
static bool starts_with(const char *folder, const char *name, const char *prefix)
{
    char line[64] = "";
    FILE *file = open_in(folder, name);
    if (!file)
        return false;
    const bool has_line = fgets(line, sizeof(line), file) != NULL;
    (void)fclose(file);
    return has_line && strncmp(line, prefix, strlen(prefix)) == 0;
}

/* These prefixes are libcryptsetup's. Its other devices, such as dm-integrity's, do not encrypt. */
static bool encrypts(const char *device)
{
    return starts_with(device, "/dm/uuid", "CRYPT-LUKS") ||
           starts_with(device, "/dm/uuid", "CRYPT-PLAIN");
}

/* A zram device writes pages out only if it has a backing device. */
static bool stays_in_memory(const char *device)
{
    char path[PATH_MAX];
    struct stat st;
    return join(path, device, "/comp_algorithm", "") && stat(path, &st) == 0 &&
           !starts_with(device, "/backing_dev", "/");
}

/* `device` is a folder in /sys. A logical volume is protected if all the devices below it are. */
static bool is_protected(const char *device, unsigned depth) // NOLINT(misc-no-recursion)
{
    char path[PATH_MAX];
    if (encrypts(device) || stays_in_memory(device))
        return true;
    DIR *below = depth < STACKED_MAX && join(path, device, "/slaves", "") ? opendir(path) : NULL;
    if (!below)
        return false;
    bool any = false, all = true;
    for (const struct dirent *one; all && (one = readdir(below));) {
        if (*one->d_name == '.')
            continue;
        any = true;
        all = join(path, device, "/slaves/", one->d_name) && is_protected(path, depth + 1);
    }
    closedir(below);
    return any && all;
}

/* `area` is a block device, or a file on one. */
static bool is_protected_area(const char *root, const char *area)
{
    char number[32], device[PATH_MAX];
    struct stat st;
    if (stat(area, &st) != 0)
        return false;
    const dev_t id = S_ISBLK(st.st_mode) ? st.st_rdev : st.st_dev;
    (void)snprintf(number, sizeof(number), "%u:%u", major(id), minor(id));
    return join(device, root, "/sys/dev/block/", number) && is_protected(device, 0);
}

static bool has_exposed_area(const char *root)
{
    char line[PATH_MAX];
    struct sysinfo machine;
    FILE *areas = open_in(root, "/proc/swaps");
    if (!areas) /* a service's sandbox can hide it */
        return sysinfo(&machine) != 0 || machine.totalswap > 0;
    bool exposed = false;
    for (bool is_heading = true; !exposed && fgets(line, sizeof(line), areas); is_heading = false) {
        line[strcspn(line, " \t\n")] = '\0';
        exposed = !is_heading && !is_protected_area(root, line);
    }
    (void)fclose(areas);
    return exposed;
}

/* Kubernetes gives its pods this limit, on a node that has swap. */
static bool group_may_not_swap(const char *root)
{
    char line[PATH_MAX], group[PATH_MAX];
    FILE *groups = open_in(root, "/proc/self/cgroup");
    if (!groups)
        return false;
    const bool is_unified = fgets(line, sizeof(line), groups) && strncmp(line, "0::", 3) == 0;
    (void)fclose(groups);
    if (!is_unified)
        return false;
    line[strcspn(line, "\n")] = '\0';
    return join(group, root, "/sys/fs/cgroup", line + strlen("0::")) &&
           starts_with(group, "/memory.swap.max", "0\n");
}

bool pl_swap_is_exposed(const char *root)
{
    return has_exposed_area(root) && !group_may_not_swap(root);
}
