#include "machines/tee/devices.h"

#include "base/cbor.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/sev-guest.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#define REPORTS (getenv("DOUBLE_REPORTS") ?: "/sys/kernel/config/tsm/report")
#define RTMR3   "/sys/class/misc/tdx_guest/measurements/rtmr3:sha384"

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
#define WRAPPED(result, name, ...)                                                                 \
    result __real_##name(__VA_ARGS__);                                                             \
    result __wrap_##name(__VA_ARGS__)
WRAPPED(int, access, const char *path, int mode);
WRAPPED(int, faccessat, int dir, const char *path, int mode, int flags);
WRAPPED(int, mkdir, const char *path, mode_t mode);
WRAPPED(int, rmdir, const char *path);
WRAPPED(int, open64, const char *path, int flags, ...);
WRAPPED(int, close, int fd);
WRAPPED(ssize_t, read, int fd, void *out, size_t n);
WRAPPED(ssize_t, write, int fd, const void *in, size_t n);
WRAPPED(int, ioctl, int fd, unsigned long request, void *argument);
WRAPPED(int, statfs64, const char *path, struct statfs *out);

struct device device;

/* The one device file that is open. */
static atomic_int open_fd = -1;
static char open_path[128];
static int read_error;
/* The current report directory. */
static unsigned generation, privilege_level;
static bool has_inblob;

static bool starts(const char *path, const char *prefix)
{
    return strncmp(path, prefix, strlen(prefix)) == 0;
}

static enum device_kind owner_of(const char *path)
{
    const bool tsm = device.kind == DEVICE_TDX || device.kind == DEVICE_SNP;
    if (starts(path, REPORTS))
        return tsm ? device.kind : DEVICE_TDX;
    if (starts(path, "/dev/attestation/"))
        return DEVICE_GRAMINE;
    if (starts(path, "/dev/tdx_guest") || starts(path, RTMR3))
        return DEVICE_TDX;
    if (starts(path, "/dev/sev-guest"))
        return DEVICE_SNP;
    return starts(path, "/dev/nsm") ? DEVICE_NITRO : DEVICE_NONE;
}

/* The errno with which the kernel refuses this path, or 0. The nodes have no driver. */
static int kernel_refusal(const char *path)
{
    if (starts(path, REPORTS))
        return __real_faccessat(AT_FDCWD, REPORTS, W_OK, AT_EACCESS) == 0 ? 0 : errno;
    PL_ASSERT(__real_open64(path, O_RDWR | O_CLOEXEC) < 0);
    return errno == ENODEV || errno == ENXIO ? 0 : errno;
}

/* The errno with which a call on a device's path fails, or 0. */
static int fault(const char *path)
{
    if (owner_of(path) != device.kind)
        return ENOENT;
    if (device.has_nodes)
        return kernel_refusal(path);
    if (!device.failures || !strstr(path, device.failing))
        return 0;
    device.failures--;
    return device.error;
}

static int result(int error)
{
    errno = error;
    return error ? -1 : 0;
}

static const char *name_of(const char *path) { return strrchr(path, '/') + 1; }

static void put_repeated(struct pl_wr *w, size_t at, uint8_t byte, size_t n)
{
    memset(w->p + at, byte, n);
}

/* ---- files ---- */

static void put_sgx_report(struct pl_wr *w)
{
    pl_wr_zeros(w, 432);
    w->p[48] = device.debug ? 7 : 5;
    put_repeated(w, 64, device.measurement, 32);
    put_repeated(w, 128, 0x51, 32);
    w->p[258] = 3;
}

static void put_snp_report(struct pl_wr *w)
{
    pl_wr_zeros(w, 1184);
    w->p[0] = 2;
    w->p[0x0a] = (device.debug ? 0x0b : 0x03) | (device.migratable ? 0x04 : 0);
    w->p[0x30] = (uint8_t)privilege_level;
    w->p[0x34] = 1;
    w->p[0x48] = device.vlek ? 4 : 0;
    memcpy(w->p + 0x1e0, device.tcb, sizeof(device.tcb));
    memcpy(w->p + 0x1f0, device.tcb, sizeof(device.tcb));
    memcpy(w->p + 0x50, device.report_data, 64);
    put_repeated(w, 0x90, device.measurement, 48);
    memcpy(w->p + 0xc0, device.launch_data, 32);
}

static void put_evidence(struct pl_wr *w)
{
    if (device.evidence.p)
        pl_wr_bytes(w, device.evidence);
    else if (device.kind == DEVICE_SNP)
        put_snp_report(w);
    else
        pl_wr_bytes(w, PL_ARR(device.report_data));
}

static int gramine_file(struct pl_wr *w, const char *name)
{
    if (strcmp(name, "attestation_type") == 0)
        pl_wr_str(w, device.type ? device.type : "dcap");
    else if (strcmp(name, "my_target_info") == 0)
        pl_wr_zeros(w, 512);
    else if (strcmp(name, "report") == 0)
        put_sgx_report(w);
    else if (strcmp(name, "quote") == 0)
        put_evidence(w);
    else if (strcmp(name, "_sgx_mrenclave") == 0)
        pl_wr_bytes(w, pl_span((uint8_t[16]){device.chip, device.measurement}, 16));
    else if (strcmp(name, "user_report_data") != 0 && strcmp(name, "target_info") != 0)
        return ENOENT;
    return 0;
}

static void put_line(struct pl_wr *w, unsigned number)
{
    pl_wr_decimal(w, number);
    pl_wr_u8(w, '\n');
}

static int tsm_file(struct pl_wr *w, const char *name)
{
    const bool snp = device.kind == DEVICE_SNP;
    const char *provider = snp ? "sev_guest\n" : "tdx_guest\n";
    if (device.entries == 0)
        return ENOENT;
    if (strcmp(name, "provider") == 0)
        pl_wr_str(w, device.type ? device.type : provider);
    else if (strcmp(name, "generation") == 0)
        put_line(w, generation + device.second_writer);
    else if (snp && strcmp(name, "privlevel_floor") == 0)
        put_line(w, device.vmpl);
    else if (snp && strcmp(name, "auxblob") == 0)
        pl_wr_bytes(w, device.certificates);
    else if (strcmp(name, "outblob") == 0 && (!has_inblob || privilege_level < device.vmpl))
        read_error = EINVAL;
    else if (strcmp(name, "outblob") == 0)
        put_evidence(w);
    else if (strcmp(name, "inblob") != 0 && !(snp && strcmp(name, "privlevel") == 0))
        return ENOENT;
    return 0;
}

static int open_device(const char *path)
{
    static uint8_t bytes[128 * 1024];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    int error = fault(path);
    read_error = 0;
    if (error && strcmp(name_of(path), "outblob") == 0) /* configfs does the work in read(2) */
        read_error = error, error = 0;
    else if (!error && starts(path, REPORTS))
        error = tsm_file(&w, name_of(path));
    else if (!error && device.kind == DEVICE_GRAMINE)
        error = gramine_file(&w, name_of(path));
    else if (strcmp(path, RTMR3) == 0)
        pl_wr_bytes(&w, PL_ARR(device.rtmr3));
    if (error)
        return result(error);
    const int fd = memfd_create("device", MFD_CLOEXEC);
    PL_ASSERT(fd >= 0 && open_fd < 0 && pwrite(fd, w.p, w.n, 0) == (ssize_t)w.n);
    (void)snprintf(open_path, sizeof(open_path), "%s", path);
    open_fd = fd;
    return fd;
}

static ssize_t write_device(const char *name, const uint8_t *in, size_t n)
{
    if (strcmp(name, "privlevel") == 0) {
        privilege_level = (unsigned)(in[0] - '0');
        generation++;
    } else if (strcmp(name, "inblob") == 0 || strcmp(name, "user_report_data") == 0) {
        if (n != sizeof(device.report_data))
            return result(EFBIG);
        memcpy(device.report_data, in, n);
        has_inblob = !device.loses_inblob;
        generation += has_inblob;
    } else if (strcmp(name, name_of(RTMR3)) == 0) {
        if (n != sizeof(device.extended))
            return result(EINVAL);
        memcpy(device.extended, in, n);
    }
    return (ssize_t)n;
}

/* ---- ioctls ---- */

static void *pointer(uint64_t address)
{
    return (void *)(uintptr_t)address; // NOLINT(performance-no-int-to-ptr): the kernel's ABI
}

static int td_report(uint8_t *request)
{
    uint8_t *info = request + 64 + 512;
    info[0] = device.debug;
    memset(info + 16, device.measurement, 48);
    memcpy(info + 64, device.launch_data, 48);
    for (size_t i = 0; i < 4; i++)
        memset(info + 208 + 48 * i, (int)(0xa0 + i), 48);
    return 0;
}

static uint32_t key_status(const struct snp_derived_key_req *request)
{
    const uint8_t *tcb = (const uint8_t *)&request->tcb_version;
    bool invalid = request->vmpl < device.vmpl || (device.no_key_sel && request->root_key_select);
    for (size_t i = 0; i < sizeof(device.tcb); i++)
        invalid |= request->guest_field_select & 0x20 && tcb[i] > device.tcb[i];
    return invalid ? 0x16 : device.key_status;
}

/* As in AMD's firmware: the root is a loaded VLEK unless the VCEK is asked for, and the VCEK is
 * that of the committed TCB version unless another is selected. Other fields count only if
 * selected. */
static int derived_key(const struct snp_guest_request_ioctl *call)
{
    const struct snp_derived_key_req *request = pointer(call->req_data);
    uint8_t *response = pointer(call->resp_data);
    const uint32_t status = key_status(request);
    const bool provider = device.vlek && request->root_key_select != 2;
    const bool versioned = request->guest_field_select & 0x20;
    if (call->msg_version == 0)
        return EINVAL;
    memcpy(response, &status, sizeof(status));
    response[0x20] = provider ? 0xff : device.chip;
    response[0x21] = request->guest_field_select & 1 ? device.debug : 0;
    response[0x22] = request->guest_field_select & 8 ? device.measurement : 0;
    response[0x23] = versioned;
    memcpy(response + 0x28, versioned ? (const void *)&request->tcb_version : device.tcb, 8);
    return 0;
}

static void nsm_answer(struct pl_wr *w, struct pl_rd request)
{
    uint8_t pcr[48];
    pl_cbor_head(&request, PL_CBOR_MAP);
    const bool describe = pl_span_is(pl_cbor_text(&request), "DescribePCR");
    memset(pcr, device.debug ? 0 : device.measurement, sizeof(pcr));
    pl_cbor_put(w, PL_CBOR_MAP, 1);
    pl_cbor_put_text(w, describe ? "DescribePCR" : "Attestation");
    pl_cbor_put(w, PL_CBOR_MAP, describe ? 2 : 1);
    if (describe) {
        pl_cbor_put_text(w, "lock");
        pl_wr_u8(w, 0xf5);
    }
    pl_cbor_put_text(w, describe ? "data" : "document");
    pl_cbor_put_bytes(w, describe ? PL_ARR(pcr) : device.evidence);
}

static int nsm_call(uint64_t *call)
{
    uint8_t bytes[0x3000];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    if (call[1] > sizeof(device.request))
        return EMSGSIZE;
    device.request_n = call[1];
    memcpy(device.request, pointer(call[0]), device.request_n);
    if (device.response.p)
        pl_wr_bytes(&w, device.response);
    else
        nsm_answer(&w, pl_rd(pl_span(device.request, device.request_n)));
    call[3] = w.n < call[3] ? w.n : call[3];
    memcpy(pointer(call[2]), bytes, call[3]);
    return 0;
}

/* ---- the C library ---- */

int __wrap_access(const char *path, int mode)
{
    if (!owner_of(path) || device.has_nodes)
        return __real_access(path, mode);
    return result(owner_of(path) == device.kind ? 0 : ENOENT);
}

int __wrap_faccessat(int dir, const char *path, int mode, int flags)
{
    return owner_of(path) ? result(fault(path)) : __real_faccessat(dir, path, mode, flags);
}

int __wrap_mkdir(const char *path, mode_t mode)
{
    if (!owner_of(path))
        return __real_mkdir(path, mode);
    const int error = fault(path);
    device.entries += !error;
    generation = privilege_level = 0;
    has_inblob = false;
    return result(error);
}

int __wrap_rmdir(const char *path)
{
    if (!owner_of(path))
        return __real_rmdir(path);
    device.entries--;
    return 0;
}

static int open_text(const char *text)
{
    const int fd = memfd_create("attribute", MFD_CLOEXEC);
    PL_ASSERT(fd >= 0 && pwrite(fd, text, strlen(text), 0) == (ssize_t)strlen(text));
    return fd;
}

int __wrap_statfs64(const char *path, struct statfs *out)
{
    if (strcmp(path, "/") != 0 && strcmp(path, "/proc/self/exe") != 0)
        return __real_statfs64(path, out);
    *out = (struct statfs){.f_type = device.disk ? EXT4_SUPER_MAGIC : RAMFS_MAGIC};
    return 0;
}

int __wrap_open64(const char *path, int flags, ...)
{
    va_list arguments;
    va_start(arguments, flags);
    const int mode = flags & O_CREAT ? va_arg(arguments, int) : 0;
    va_end(arguments);
    if (strcmp(path, "/sys/class/dmi/id/sys_vendor") == 0)
        return open_text(device.vendor ? device.vendor : "QEMU\n");
    if (starts(path, "/sys/dev/block/"))
        return device.disk && *device.disk ? open_text(device.disk) : result(ENOENT);
    return owner_of(path) ? open_device(path) : __real_open64(path, flags, mode);
}

int __wrap_close(int fd)
{
    if (fd == open_fd)
        open_fd = -1;
    return __real_close(fd);
}

ssize_t __wrap_read(int fd, void *out, size_t n)
{
    return fd == open_fd && read_error ? result(read_error) : __real_read(fd, out, n);
}

ssize_t __wrap_write(int fd, const void *in, size_t n)
{
    return fd == open_fd ? write_device(name_of(open_path), in, n) : __real_write(fd, in, n);
}

int __wrap_ioctl(int fd, unsigned long request, void *argument)
{
    if (fd != open_fd)
        return __real_ioctl(fd, request, argument);
    if (device.kind == DEVICE_TDX && request == 0xc4405401)
        return result(td_report(argument));
    if (device.kind == DEVICE_SNP && request == 0xc0205301)
        return result(derived_key(argument));
    return result(device.kind == DEVICE_NITRO && request == 0xc0200a00 ? nsm_call(argument)
                                                                       : ENOTTY);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)
