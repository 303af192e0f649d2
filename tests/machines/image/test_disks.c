/* The image's copy of the collateral, in a root of its own whose /boot stands in for the disk. */
#include "daemons/image/init.h"
#include "platform/platform.h"
#include "tests/test.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define ON_DISK "/boot/collateral/crl.der"
#define IN_USE  "/etc/pleiad/collateral/crl.der"

static struct machine m;
static bool is_attached;
static int mounts;

typeof(mount) __wrap_mount;
int __wrap_mount(const char *disk, const char *at, const char *type, unsigned long flags,
                 const void *data)
{
    (void)disk, (void)at, (void)type, (void)data;
    CHECK(flags & MS_RDONLY && flags & MS_NOEXEC);
    mounts += is_attached;
    return is_attached ? 0 : -1;
}

typeof(umount) __wrap_umount;
int __wrap_umount(const char *at)
{
    (void)at;
    mounts--;
    return 0;
}

bool volume_find(struct machine *machine, char out[static DEVICE_SIZE], const char *name)
{
    (void)machine;
    snprintf(out, DEVICE_SIZE, "%s", name);
    return true;
}

static bool has_after_renewal(const char *text)
{
    m.renew_at_ms = 1;
    disks_renew_collateral(&m);
    return mounts == 0 && file_says(IN_USE, 0, text);
}

static void boot_and_renew(void)
{
    static const char *const folders[] = {"/boot", "/boot/collateral", "/etc", "/etc/pleiad",
                                          "/run"};
    for (size_t i = 0; i < sizeof(folders) / sizeof(*folders); i++)
        CHECK(mkdir(folders[i], 0755) == 0);
    is_attached = true;
    CHECK(put_file(ON_DISK, PL_LIT("first")) && disks_copy_settings(&m) && m.renew_at_ms);
    CHECK(put_file(ON_DISK, PL_LIT("second")) && put_file("/boot/vault.conf", PL_LIT("late")));
    disks_renew_collateral(&m);
    CHECK(file_says(IN_USE, 0, "first"));
    CHECK(has_after_renewal("second") && access(SETTINGS_FILE, F_OK) != 0);

    CHECK(put_file(ON_DISK, PL_LIT("third")));
    is_attached = false;
    CHECK(has_after_renewal("second"));
    is_attached = true;
    CHECK(put_file("/boot/collateral/large", PL_LIT("")) &&
          truncate("/boot/collateral/large", 8 << 20) == 0);
    CHECK(has_after_renewal("second"));
    CHECK(rename("/boot/collateral", "/boot/away") == 0 && has_after_renewal("second"));
    CHECK(rename("/boot/away", "/boot/collateral") == 0 &&
          truncate("/boot/collateral/large", 7 << 20) == 0);
    CHECK(has_after_renewal("third"));
    CHECK(put_file(ON_DISK, PL_LIT("fourth")) && has_after_renewal("fourth"));
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st, (void)type, (void)position;
    return remove(path);
}

TEST(only_a_complete_copy_replaces_the_collateral)
{
    char root[] = "/tmp/pl-disks-XXXXXX";
    NEED(CHECK(mkdtemp(root)));
    const int outside = open("/", O_RDONLY | O_CLOEXEC);
    if (chroot(root) == 0) {
        boot_and_renew();
        NEED(CHECK(fchdir(outside) == 0 && chroot(".") == 0));
    } else {
        test_skip("it needs root");
    }
    close(outside);
    CHECK(nftw(root, remove_entry, 8, FTW_PHYS | FTW_DEPTH) == 0);
}

TEST_MAIN()
