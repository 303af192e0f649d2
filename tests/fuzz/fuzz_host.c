/* What the kernel and other programs of the same machine say: procfs, sysfs, device-mapper, the
 * dynamic loader, the simulator and the logs of `pleiad dev`. The first byte selects the parser.
 * The rest is named files, except for the simulator's answer and the command line. No path of an
 * input reaches the real file system. */
#include "named_files.h"
#include "readers/readers.h"

#include "daemons/simd/measure.h"
#include "platform/platform.h"
#include "platform/tee/internal.h"
#include "tools/boot/root.h"
#include "tools/home.h"

#include <glob.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define ROOT "/dev/null" /* nothing exists below it */

enum { LINKS_MAX = 64, MATCHES_MAX = 4 };

static bool reading;
static unsigned links; /* followed for this input */

/* ---- The file system ------------------------------------------------------------------------- */

static int open_named(const char *path)
{
    const struct pl_span file = named_file(path);
    errno = ENOENT;
    if (!file.p)
        return -1;
    const int fd = memfd_create("file", MFD_CLOEXEC);
    FUZZ_CHECK(fd >= 0 && pwrite(fd, file.p, file.n, 0) == (ssize_t)file.n);
    return fd;
}

FUZZ_DOUBLE(int, open64, (const char *path, int flags, ...))
{
    (void)flags;
    return open_named(path);
}

FUZZ_DOUBLE(int, openat64, (int folder, const char *path, int flags, ...))
{
    (void)folder, (void)flags;
    return open_named(path);
}

FILE *__real_fopen64(const char *path, const char *mode);
FUZZ_DOUBLE(FILE *, fopen64, (const char *path, const char *mode))
{
    if (!reading)
        return __real_fopen64(path, mode);
    const struct pl_span file = named_file(path);
    errno = ENOENT;
    return file.p ? fmemopen((void *)(uintptr_t)file.p, file.n, "r") : NULL;
}

/* Every file is on device 0:0, and its size is also its inode number. */
static int describe(struct stat *out, off_t size)
{
    *out = (struct stat){.st_mode = S_IFREG, .st_size = size, .st_ino = (ino_t)size};
    return 0;
}

FUZZ_DOUBLE(int, stat64, (const char *path, struct stat *out))
{
    const struct pl_span file = named_file(path);
    return file.p ? describe(out, (off_t)file.n) : -1;
}

FUZZ_DOUBLE(int, fstat64, (int fd, struct stat *out))
{
    return describe(out, lseek(fd, 0, SEEK_END));
}

FUZZ_DOUBLE(int, statfs64, (const char *path, struct statfs *out))
{
    (void)path;
    *out = (struct statfs){0};
    return 0;
}

/* A file that has the name of a link holds its target. Any other path leads to itself. */
FUZZ_DOUBLE(char *, realpath, (const char *path, char *out))
{
    const struct pl_span target = named_file(path);
    errno = ELOOP;
    if (++links > LINKS_MAX || *path != '/')
        return NULL;
    if (target.p)
        snprintf(out, PATH_MAX, ROOT "/%.*s", (int)target.n, (const char *)target.p);
    else
        snprintf(out, PATH_MAX, "%s", path);
    return out;
}

FUZZ_DOUBLE(char *, __realpath_chk, (const char *path, char *out, size_t size))
{
    FUZZ_CHECK(size >= PATH_MAX);
    return __wrap_realpath(path, out);
}

/* A file that has the name of a pattern lists its matches. */
FUZZ_DOUBLE(int, glob64,
            (const char *pattern, int flags, int (*failed)(const char *, int), glob_t *out))
{
    (void)flags, (void)failed;
    FUZZ_CHECK((out->gl_pathv = calloc(MATCHES_MAX, sizeof(*out->gl_pathv))));
    for (struct pl_span rest = named_file(pattern); rest.n && out->gl_pathc < MATCHES_MAX;)
        out->gl_pathv[out->gl_pathc++] = fuzz_string(fuzz_until(&rest, PL_LIT("\n")));
    return out->gl_pathc ? 0 : GLOB_NOMATCH;
}

FUZZ_DOUBLE(void, globfree64, (glob_t * found))
{
    for (size_t i = 0; i < found->gl_pathc; i++)
        free(found->gl_pathv[i]);
    free((void *)found->gl_pathv);
}

pl_err tool_read(struct pl_wr *out, const char *path, size_t max)
{
    *out = pl_wr_heap(max);
    return pl_file_read(out, path, max);
}

/* ---- Block devices --------------------------------------------------------------------------- */

/* The file `table` has the type of the one target, a space, and its parameters. */
FUZZ_DOUBLE(int, ioctl, (int fd, unsigned long request, struct dm_ioctl *head))
{
    struct dm_target_spec *target = (void *)((char *)head + head->data_start);
    const size_t room = head->data_size - head->data_start - sizeof(*target);
    struct pl_span table = named_file("table");
    (void)fd;
    errno = ENXIO;
    FUZZ_CHECK(request == DM_TABLE_STATUS);
    if (!table.n)
        return -1;
    const struct pl_span type = fuzz_until(&table, PL_LIT(" "));
    head->target_count = 1;
    head->flags |= table.n > room ? DM_BUFFER_FULL_FLAG : 0;
    snprintf(target->target_type, sizeof(target->target_type), "%.*s", (int)type.n,
             (const char *)type.p);
    if (table.n)
        memcpy(target + 1, table.p, table.n < room ? table.n : room);
    return 0;
}

/* A device passes only through an opened LUKS2 mapping or a hash on the command line. */
static void read_devices(struct pl_span in)
{
    static struct boot_stack stack = {.system = ROOT};
    if (boot_opened_read(&stack.opened, ROOT) != PL_OK)
        return;
    const bool is_opened = stack.opened.n && pl_span_contains(in, "CRYPT-LUKS2-");
    const bool is_measured = boot_mapper_is_measured(ROOT, "root");
    if (is_measured)
        FUZZ_CHECK(pl_span_contains(named_file(ROOT "/proc/cmdline"), "hash=") &&
                   pl_span_contains(named_file("table"), "verity"));
    if (boot_stack_device(&stack, ROOT "/dev/root"))
        FUZZ_CHECK(is_opened || is_measured);
    if (boot_stack_mounts(&stack, "/sysroot"))
        FUZZ_CHECK(is_opened || is_measured);
}

static void read_guest(struct pl_span in)
{
    const char *cloud = pl_tee_cloud();
    FUZZ_CHECK(!cloud || pl_span_contains(in, cloud));
    FUZZ_CHECK(!pl_tee_system_is_verified() || pl_span_contains(in, "CRYPT-VERITY-"));
}

/* ---- Processes ------------------------------------------------------------------------------- */

static void read_maps(struct pl_span in)
{
    static struct pl_crypto *crypto;
    struct pl_measured m;
    FUZZ_CHECK(crypto || pl_crypto_new(&crypto) == PL_OK);
    if (pl_measure_process(crypto, &m, 2, -1, false) != PL_OK)
        return;
    FUZZ_CHECK(m.n >= 1 && m.n <= PL_MEASURE_FILES_MAX && pl_measured_lives(m.mem, m.probe_at));
    FUZZ_CHECK(pl_span_contains(in, "\nTracerPid:\t0\n"));
    close(m.mem);
}

static void read_process(struct pl_span in)
{
    (void)in;
    fuzz_read_process();
}

static void read_dev_folder(struct pl_span in)
{
    (void)in;
    fuzz_read_dev_folder();
}

/* The file `list` is what the dynamic loader prints, as for ldd. */
static void read_program(struct pl_span in)
{
    (void)in;
    fuzz_read_program(named_file("list"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {
        {'b', read_devices},    {'g', read_guest},        {'m', read_maps},
        {'p', read_process},    {'d', read_dev_folder},   {'l', read_program},
        {'h', fuzz_read_hello}, {'c', fuzz_read_cmdline}, {0}};
    named_files = size ? pl_span(data + 1, size - 1) : PL_LIT("");
    links = 0;
    reading = true;
    fuzz_one_of(parsers, data, size);
    reading = false;
    return 0;
}
