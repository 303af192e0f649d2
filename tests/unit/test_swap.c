/* Which swap exposes memory, on a /proc and a /sys that the test writes. */
#include "platform/swap.h"
#include "test.h"

#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

static void put(const char *folder, const char *name, const char *text)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        (void)mkdir(path, 0700);
    }
    FILE *file = fopen(path, "we");
    CHECK(file && fputs(text, file) >= 0 && fclose(file) == 0);
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *)
{
    return remove(path);
}

static const struct row {
    const char *what, *areas; /* "." is a swap file on the device that `device` describes */
    const char *device[2][2];
    const char *limit; /* of the control group */
    bool is_exposed;
} rows[] = {
    {"no swap", "", {}, "max\n", false},
    {"a plain disk", ". file\n", {{"size", "1\n"}}, "max\n", true},
    {"an area that is not there", "/missing partition\n", {}, "max\n", true},
    {"LUKS", ". file\n", {{"dm/uuid", "CRYPT-LUKS2-01-swap\n"}}, "max\n", false},
    {"a random key", ". file\n", {{"dm/uuid", "CRYPT-PLAIN-swap\n"}}, "max\n", false},
    {"dm-integrity", ". file\n", {{"dm/uuid", "CRYPT-INTEGRITY-swap\n"}}, "max\n", true},
    {"LUKS and another area", ". file\n/missing\n", {{"dm/uuid", "CRYPT-LUKS2-\n"}}, "max\n", true},
    {"LVM on LUKS",
     ". file\n",
     {{"dm/uuid", "LVM-01\n"}, {"slaves/dm-0/dm/uuid", "CRYPT-LUKS2-\n"}},
     "max\n",
     false},
    {"LVM that is partly on LUKS",
     ". file\n",
     {{"slaves/sda1/size", "1\n"}, {"slaves/dm-0/dm/uuid", "CRYPT-LUKS2-\n"}},
     "max\n",
     true},
    {"zram", ". file\n", {{"comp_algorithm", "lzo\n"}, {"backing_dev", "none\n"}}, "max\n", false},
    {"zram that writes back",
     ". file\n",
     {{"comp_algorithm", "lzo\n"}, {"backing_dev", "/dev/sda2\n"}},
     "max\n",
     true},
    {"a group that may not swap", ". file\n", {{"size", "1\n"}}, "0\n", false},
    {"a group that may swap a little", ". file\n", {{"size", "1\n"}}, "4096\n", true},
};

TEST(only_unencrypted_swap_on_a_disk_exposes_memory)
{
    char folder[] = "/tmp/pleiad-unit.XXXXXX", root[64], device[PATH_MAX], areas[128];
    struct stat here;
    NEED(CHECK(stat(".", &here) == 0 && mkdtemp(folder)));
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        const struct row *r = &rows[i];
        (void)snprintf(root, sizeof(root), "%s/%zu", folder, i);
        (void)snprintf(device, sizeof(device), "%s/sys/dev/block/%u:%u", root, major(here.st_dev),
                       minor(here.st_dev));
        (void)snprintf(areas, sizeof(areas), "Filename Type\n%s", r->areas);
        put(root, "proc/swaps", areas);
        put(root, "proc/self/cgroup", "0::/pod\n");
        put(root, "sys/fs/cgroup/pod/memory.swap.max", r->limit);
        for (size_t f = 0; f < 2 && r->device[f][0]; f++)
            put(device, r->device[f][0], r->device[f][1]);
        if (!CHECK(pl_swap_is_exposed(root) == r->is_exposed))
            printf("# %s\n", r->what);
    }
    CHECK(nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS) == 0);
}

TEST_MAIN()
