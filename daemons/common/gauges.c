/* Metrics that several daemons have, and that the shipped alert rules read. */
#include "crypto/crypto.h"
#include "daemons/common/daemon.h"
#include "platform/platform.h"

#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>

bool pl_disk_space(struct pl_disk_space *out, const char *path)
{
    struct statvfs fs;
    /* Gramine reports the same made-up figures for every disk. */
    if (!path || pl_library_os() || statvfs(path, &fs) != 0 || fs.f_blocks == 0)
        return false;
    out->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    out->size_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
    return true;
}

void pl_metric_disk(struct pl_wr *w, const char *path)
{
    struct pl_disk_space disk;
    if (!pl_disk_space(&disk, path))
        return;
    pl_metric(w, "pleiad_disk_free_bytes", "gauge", "space left for the service's files",
              disk.free_bytes);
    pl_metric(w, "pleiad_disk_size_bytes", "gauge", "size of the file system that holds them",
              disk.size_bytes);
}

void pl_metric_memory(struct pl_wr *w)
{
    struct sysinfo machine;
    struct rusage own;
    if (pl_library_os() || sysinfo(&machine) != 0 || getrusage(RUSAGE_SELF, &own) != 0)
        return;
    pl_metric(w, "pleiad_memory_peak_bytes", "gauge", "the most resident memory since the start",
              (uint64_t)own.ru_maxrss * 1024);
    pl_metric(w, "pleiad_memory_size_bytes", "gauge", "memory of the machine",
              (uint64_t)machine.totalram * machine.mem_unit);
}
