/* The boot disk and the data disk. */
#include "daemons/image/init.h"
#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define BOOT               "/boot"
#define DATA               "/data"
#define ETC                "/etc/pleiad"
#define COLLATERAL         "/run/collateral" /* the root becomes read-only */
#define NEXT_COLLATERAL    "/run/collateral.next"
#define UNTRUSTED          (MS_NOEXEC | MS_NODEV | MS_NOSUID | MS_NOSYMFOLLOW)
#define EXT4_IOC_RESIZE_FS _IOW('f', 16, uint64_t)

enum { COPY_BYTES = 8 << 20, COPY_ENTRY_BYTES = 4096, OPEN_FOLDERS = 8 };
enum { RENEWAL_MS = 600000 };

/* nftw passes no argument. */
static size_t copy_room = COPY_BYTES;
static const char *copy_from, *copy_to;

/* Returns 0 to go on, or 1 after it logged an error. */
static int copy_entry(const char *from, const struct stat *st, int type, struct FTW *position)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(COPY_BYTES);
    const size_t cost = COPY_ENTRY_BYTES + (size_t)st->st_size;
    char to[PATH_MAX];
    (void)position;
    if (cost > copy_room) {
        errno = EFBIG;
        return !failed("disk", from, "settings and collateral may take 8 MiB; remove some files");
    }
    copy_room -= cost;
    (void)snprintf(to, sizeof(to), "%s%s", copy_to, from + strlen(copy_from));
    if (type == FTW_D)
        return mkdir(to, 0755) == 0 ? 0 : !failed("disk", to, NULL);
    if (pl_file_read(&bytes, from, (size_t)st->st_size) != PL_OK)
        return !failed("disk", from, NULL);
    return !put_file(to, pl_wr_span(&bytes));
}

/* A file that does not exist is skipped. */
static bool copy(const char *path, const char *to)
{
    copy_from = path;
    copy_to = to;
    const int result = nftw(path, copy_entry, OPEN_FOLDERS, FTW_PHYS);
    if (result >= 0)
        return result == 0;
    return errno == ENOENT || failed("disk", path, NULL);
}

static bool mount_boot(const char *disk)
{
    return mount(disk, BOOT, "vfat", UNTRUSTED | MS_RDONLY, NULL) == 0 ||
           failed("disk", BOOT_DISK, "the disk or its first partition must be FAT");
}

/* The disk does not stay mounted, so its files can be replaced while the machine runs. */
bool disks_copy_settings(struct machine *m)
{
    if (!volume_find(m, m->boot_disk, BOOT_DISK) || !mount_boot(m->boot_disk))
        return false;
    const bool ok = copy(BOOT "/vault.conf", SETTINGS_FILE) &&
                    copy(BOOT "/snp.pem", ETC "/snp.pem") && copy(BOOT "/collateral", COLLATERAL);
    (void)umount(BOOT);
    if (!ok || access(COLLATERAL, F_OK) != 0)
        return ok;
    m->renew_at_ms = pl_clock_mono_ms() + RENEWAL_MS;
    return symlink(COLLATERAL, ETC "/collateral") == 0 || failed("disk", COLLATERAL, NULL);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    return remove(path);
}

/* Only a complete copy replaces the folder. The vault verifies it as it does any renewal. */
void disks_renew_collateral(struct machine *m)
{
    if (!m->renew_at_ms || pl_clock_mono_ms() < m->renew_at_ms)
        return;
    m->renew_at_ms = pl_clock_mono_ms() + RENEWAL_MS;
    if (!mount_boot(m->boot_disk))
        return;
    copy_room = COPY_BYTES;
    const bool copied = copy(BOOT "/collateral", NEXT_COLLATERAL);
    (void)umount(BOOT);
    if (copied && renameat2(AT_FDCWD, NEXT_COLLATERAL, AT_FDCWD, COLLATERAL, RENAME_EXCHANGE) != 0)
        failed("disk", BOOT "/collateral", "the vault keeps the collateral that it has");
    (void)nftw(NEXT_COLLATERAL, remove_entry, OPEN_FOLDERS, FTW_PHYS | FTW_DEPTH);
}

/* Makes the file system use all of a disk that was enlarged. */
static void grow(const char *disk)
{
    const int device = open(disk, O_RDONLY | O_CLOEXEC);
    const int folder = open(DATA, O_RDONLY | O_CLOEXEC);
    const off_t bytes = lseek(device, 0, SEEK_END);
    struct statvfs fs;
    if (bytes <= 0 || fstatvfs(folder, &fs) != 0 ||
        ioctl(folder, EXT4_IOC_RESIZE_FS, &(uint64_t){(uint64_t)bytes / fs.f_bsize}) != 0)
        failed("disk", DATA_DISK, "it keeps its size; run e2fsck and resize2fs on the host");
    close(device);
    close(folder);
}

static bool make_private(const char *path)
{
    return ((mkdir(path, 0700) == 0 || errno == EEXIST) &&
            lchown(path, VAULT_USER, VAULT_USER) == 0) ||
           failed("disk", path, "the data disk must be writable and have free space");
}

bool disks_mount_data(struct machine *m)
{
    char disk[DEVICE_SIZE];
    if (!volume_find(m, disk, DATA_DISK))
        return false;
    if (mount(disk, DATA, "ext4", UNTRUSTED | MS_NOATIME, "errors=remount-ro") != 0)
        return failed("disk", DATA_DISK,
                      "it needs a writable ext4 file system without partitions; on the host, run "
                      "e2fsck on a used disk, or mkfs.ext4 on a new one");
    grow(disk);
    return make_private(VAULT_DIRECTORY) && make_private(TPM_DIRECTORY);
}
