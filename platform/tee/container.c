#include "platform/tee/container.h"
#include "platform/tee/internal.h"

#include "attest/runtime.h"
#include "platform/platform.h"

#include <string.h>

#define RTMR3 "/sys/class/misc/tdx_guest/measurements/rtmr3:sha384" /* since Linux 6.16 */

static struct pl_span line_of(struct pl_span log) { return pl_span(log.p, log.n - 1); }

static pl_err record_on_tpm(struct pl_crypto *c, struct pl_span log)
{
    uint8_t event[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(c, event, line_of(log)));
    return pl_tee_tpm_measure_runtime(event);
}

static pl_err record_on_tdx(struct pl_crypto *c, struct pl_span log)
{
    const struct pl_span line = line_of(log);
    uint8_t held[PL_SHA384_BYTES];
    uint8_t wanted[PL_SHA384_BYTES];
    uint8_t event[PL_SHA384_BYTES];
    PL_TRY(pl_tee_read_exact(held, sizeof(held), RTMR3));
    PL_TRY(pl_runtime_value(c, wanted, sizeof(wanted), PL_TEE_TDX, log));
    if (pl_span_eq(PL_ARR(held), PL_ARR(wanted)))
        return PL_OK;
    if (!pl_span_zero(PL_ARR(held)))
        return pl_tee_explain(PL_FAIL(TEE_SETUP),
                              "RTMR3 already holds something else: " PL_TEE_ONE_IMAGE);
    PL_TRY(pl_sha384(c, event, &line, 1));
    return pl_tee_write(RTMR3, PL_ARR(event));
}

static pl_err check_on_snp(struct pl_crypto *c, const struct pl_tee_self *self, struct pl_span log)
{
    uint8_t wanted[PL_SHA256_BYTES];
    char hex[2 * sizeof(wanted) + 1];
    PL_TRY(pl_runtime_value(c, wanted, sizeof(wanted), PL_TEE_SNP, log));
    for (size_t i = 0; i < self->measurements; i++) {
        const struct pl_tee_measurement *m = &self->measurement[i];
        if (strcmp(m->name, "host_data") == 0 && memcmp(m->bytes, wanted, sizeof(wanted)) == 0)
            return PL_OK;
    }
    pl_hex(hex, PL_ARR(wanted));
    return pl_tee_explain(PL_FAIL(TEE_SETUP),
                          "HOST_DATA does not name this image: launch the guest with %s", hex);
}

static pl_err record(struct pl_crypto *c, const struct pl_tee_self *self, struct pl_span log)
{
    if (strcmp(self->tee, "tpm") == 0)
        return record_on_tpm(c, log);
    if (strcmp(self->tee, "tdx") == 0)
        return record_on_tdx(c, log);
    if (strcmp(self->tee, "snp") == 0)
        return check_on_snp(c, self, log);
    return pl_tee_explain(PL_FAIL(TEE_NONE), "a container needs TDX, SEV-SNP or a TPM, not %s",
                          self->tee);
}

pl_err pl_tee_record_image(const struct pl_tee_self *self,
                           const uint8_t image[static PL_TEE_DIGEST_BYTES])
{
    uint8_t log[PL_RUNTIME_IMAGE_LOG_BYTES];
    struct pl_crypto *c = NULL;
    pl_runtime_image_log(log, image);
    PL_TRY(pl_crypto_new(&c));
    pl_err e = record(c, self, PL_ARR(log));
    pl_crypto_free(c);
    PL_TRY(e);
    e = pl_file_write(pl_tee_runtime_log(), PL_ARR(log), 0644, PL_FILE_REPLACE);
    return e == PL_OK ? e : pl_tee_explain(e, "%s", pl_tee_runtime_log());
}
