/* Finds a file system by its disk's serial number or, since providers choose those, by its label.
 */
#include "daemons/image/init.h"
#include "platform/platform.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define DISKS "/sys/block/"

enum { FAT16_LABEL_AT = 43, FAT32_LABEL_AT = 71, EXT4_LABEL_AT = 1144, VPD_HEADER_BYTES = 4 };

struct matches {
    unsigned n;
    char device[2][DEVICE_SIZE]; /* the first and the last */
};

static bool has_serial(const char *disk, const char *serial)
{
    static const struct {
        const char *file;
        size_t offset;
    } places[] = {{"serial", 0},                          /* virtio */
                  {"device/serial", 0},                   /* NVMe */
                  {"device/vpd_pg80", VPD_HEADER_BYTES}}; /* SCSI */
    for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof(path), DISKS "%s/%s", disk, places[i].file);
        if (file_says(path, places[i].offset, serial))
            return true;
    }
    return false;
}

static bool has_label(const char *device, bool boot)
{
    static const char fat[] = "PLEIAD-BOOT";
    char start[EXT4_LABEL_AT + sizeof(DATA_DISK)];
    const int fd = open(device, O_RDONLY | O_CLOEXEC);
    const bool whole = read(fd, start, sizeof(start)) == sizeof(start);
    close(fd);
    if (!whole || !boot)
        return whole && memcmp(start + EXT4_LABEL_AT, DATA_DISK, sizeof(DATA_DISK)) == 0;
    return memcmp(start + FAT16_LABEL_AT, fat, strlen(fat)) == 0 ||
           memcmp(start + FAT32_LABEL_AT, fat, strlen(fat)) == 0;
}

/* The boot disk's file system may be on its first partition. NVMe's hidden paths have no device. */
static bool device_of(char out[static DEVICE_SIZE], const char *disk, bool boot)
{
    const bool numbered = isdigit((unsigned char)disk[strlen(disk) - 1]);
    (void)snprintf(out, DEVICE_SIZE, "/dev/%s%s", disk, numbered ? "p1" : "1");
    if (!boot || access(out, F_OK) != 0)
        (void)snprintf(out, DEVICE_SIZE, "/dev/%s", disk);
    return access(out, F_OK) == 0;
}

static struct matches scan(const char *name)
{
    const bool boot = strcmp(name, BOOT_DISK) == 0;
    struct matches by_serial = {0};
    struct matches by_label = {0};
    glob_t disks = {0};
    (void)glob(DISKS "*", 0, NULL, &disks);
    for (size_t i = 0; i < disks.gl_pathc; i++) {
        const char *disk = disks.gl_pathv[i] + strlen(DISKS);
        struct matches *m = has_serial(disk, name) ? &by_serial : &by_label;
        char device[DEVICE_SIZE] = "";
        if (device_of(device, disk, boot) && (m == &by_serial || has_label(device, boot)))
            memcpy(m->device[m->n++ > 0], device, DEVICE_SIZE);
    }
    globfree(&disks);
    return by_serial.n ? by_serial : by_label;
}

/* Drivers find disks and partitions in the background, so two scans in a row must agree. */
bool volume_find(struct machine *m, char out[static DEVICE_SIZE], const char *name)
{
    char text[256];
    struct matches found = scan(name);
    struct matches before;
    struct patience patience = {.event = "disk", .text = text};
    (void)snprintf(text, sizeof(text), "waiting for a disk with the serial number or label %s",
                   name);
    do {
        if (!machine_wait_more(m, &patience))
            return false;
        before = found;
        found = scan(name);
    } while (!found.n || memcmp(&found, &before, sizeof(found)) != 0);
    memcpy(out, found.device[0], DEVICE_SIZE);
    (void)snprintf(text, sizeof(text), "both %s and %s have this name; detach one of them",
                   found.device[0], found.device[1]);
    errno = EEXIST;
    return found.n == 1 || failed("disk", name, text);
}
