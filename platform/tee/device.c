/* Device files, settings and key derivation for the hardware back ends. */
#include "platform/tee/internal.h"

#include "attest/runtime.h"
#include "crypto/crypto.h"
#include "platform/platform.h"
#include "platform/tee/container.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

static pl_err error_of(int error)
{
    switch (error) {
    case EACCES:
    case EPERM:
    case EROFS:
        return PL_FAIL(TEE_ACCESS);
    case EAGAIN:
    case EBUSY:
    case EINTR:
        return PL_FAIL(TEE_BUSY);
    case ENOENT:
    case ENXIO:
        return PL_FAIL(TEE_SETUP);
    default:
        return PL_FAIL(TEE_DEVICE);
    }
}

pl_err pl_tee_os_error(const char *path, int error)
{
    return pl_tee_explain(error_of(error), "%s: %s", path, strerrordesc_np(error));
}

pl_err pl_tee_present(const char *path)
{
    if (access(path, F_OK) == 0)
        return PL_OK;
    return errno == EACCES || errno == EPERM ? pl_tee_os_error(path, errno) : PL_FAIL(TEE_NONE);
}

static pl_err read_error(const char *path, pl_err e)
{
    if (pl_err_code(e) == PL_E_FILE_SIZE || pl_err_code(e) == PL_E_NO_SPACE)
        return pl_tee_explain(PL_FAIL(TEE_DEVICE), "%s is too long", path);
    return pl_tee_os_error(path, errno);
}

pl_err pl_tee_read(struct pl_wr *out, const char *path, size_t max_bytes)
{
    pl_err e = pl_file_read(out, path, max_bytes);
    return e == PL_OK ? e : read_error(path, e);
}

pl_err pl_tee_read_exact(uint8_t *out, size_t n, const char *path)
{
    struct pl_wr w = pl_wr_fixed(out, n);
    PL_TRY(pl_tee_read(&w, path, n));
    if (w.n != n)
        return pl_tee_explain(PL_FAIL(TEE_DEVICE), "%s has %zu bytes, not %zu", path, w.n, n);
    return PL_OK;
}

pl_err pl_tee_write(const char *path, struct pl_span bytes)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return pl_tee_os_error(path, errno);
    const ssize_t written = write(fd, bytes.p, bytes.n);
    const int error = written < 0 ? errno : EIO;
    close(fd);
    return written == (ssize_t)bytes.n ? PL_OK : pl_tee_os_error(path, error);
}

pl_err pl_tee_ioctl(const char *path, unsigned long request, void *argument)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return pl_tee_os_error(path, errno);
    const int error = ioctl(fd, request, argument) == 0 ? 0 : errno;
    close(fd);
    return error ? pl_tee_os_error(path, error) : PL_OK;
}

const char *pl_tee_setting(const char *variable, const char *otherwise)
{
    const char *value = secure_getenv(variable);
    return value && *value ? value : otherwise;
}

void pl_tee_add_measurement(struct pl_tee_self *self, const char *name, struct pl_span value)
{
    PL_ASSERT(self->measurements < PL_TEE_MEASUREMENTS_MAX);
    struct pl_tee_measurement *m = &self->measurement[self->measurements++];
    PL_ASSERT(value.n <= sizeof(m->bytes));
    *m = (struct pl_tee_measurement){.name = name, .n = value.n};
    memcpy(m->bytes, value.p, value.n);
}

const char *pl_tee_runtime_log(void)
{
    return pl_tee_setting("PLEIAD_RUNTIME_LOG", "/run/pleiad/runtime.log");
}

pl_err pl_tee_attach_runtime_log(struct pl_wr *out)
{
    const char *path = pl_tee_runtime_log();
    struct pl_wr log PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RUNTIME_LOG_MAX);
    pl_err e = pl_file_read(&log, path, PL_RUNTIME_LOG_MAX);
    if (e != PL_OK && pl_err_code(e) != PL_E_FILE_MISSING)
        return pl_tee_explain(e, "%s", path);
    if (log.n > 0)
        pl_runtime_attach(out, pl_wr_span(&log));
    return PL_OK;
}

pl_err pl_tee_derive(uint8_t *out, struct pl_span secret, struct pl_span label)
{
    struct pl_crypto *c = NULL;
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_hkdf(c, out, PL_TEE_SEAL_KEY_BYTES, secret, PL_LIT("pleiad seal key 1"), label);
    pl_crypto_free(c);
    return e;
}
