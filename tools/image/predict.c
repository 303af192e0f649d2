/* The profile of a vault image: what its evidence will show on a TPM or on SEV-SNP. */
#include "attest/tpm/tpm.h"
#include "platform/input/input.h"
#include "tools/boot/predict.h"
#include "tools/client.h"
#include "tools/image/image.h"
#include "tools/tee/tee.h"

#include <string.h>

/* daemons/image/init.c selects the same. The last two stay zero unless the stub is given a
 * command line, credentials or extensions from outside. */
static const unsigned selected[] = {PCR_APPLICATIONS, PCR_FILES, PCR_STUB, PCR_OPTIONS, 13};
enum { SELECTED = sizeof(selected) / sizeof(*selected) };

static void put_measurement(struct pl_jw *j, const char *name, struct pl_span value)
{
    pl_jw_key(j, name);
    pl_jw_open(j, '[');
    pl_jw_hex(j, value);
    pl_jw_close(j, ']');
}

static int put_pcrs(struct pl_jw *j, struct boot_prediction *p)
{
    uint8_t values[SELECTED][PL_SHA256_BYTES];
    uint8_t digest[PL_SHA256_BYTES] = {0};
    uint32_t mask = 0;
    for (size_t i = 0; i < SELECTED; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "pcr%u", selected[i]);
        memcpy(values[i], p->pcrs.value[selected[i]], PL_SHA256_BYTES);
        put_measurement(j, name, PL_ARR(values[i]));
        mask |= 1U << selected[i];
    }
    const pl_err e =
        pl_tpm_pcr_digest(p->crypto, digest, PL_TPM_SHA256, mask, pl_span(values, sizeof(values)));
    put_measurement(j, "pcr_digest", PL_ARR(digest));
    return boot_check(p, "this process", e);
}

static int put_tpm(struct pl_jw *j, const struct tool *t)
{
    struct boot_images images = {0};
    struct boot_prediction p = {.t = t, .status = -1, .images = &images};
    if (boot_check(&p, "this process", pl_crypto_new(&p.crypto)) < 0 &&
        boot_predict_direct(&p, t->args[0]) < 0)
        put_pcrs(j, &p);
    pl_crypto_free(p.crypto);
    return p.status;
}

static int put_snp(struct pl_jw *j, const struct tool *t)
{
    uint8_t measurement[PL_SHA384_BYTES];
    if (!tool_text(t, "vcpus") || !tool_text(t, "cpu"))
        return tool_usage(t, "--firmware needs --vcpus and --cpu");
    const int code = tool_snp_predict(t, measurement, t->args[0], NULL, NULL);
    if (code < 0)
        put_measurement(j, "measurement", PL_ARR(measurement));
    return code;
}

int image_predict(struct tool *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    struct pl_jw j = pl_jw(&text);
    const bool snp = tool_text(t, "firmware") != NULL;
    if (!snp && (tool_text(t, "vcpus") || tool_text(t, "cpu") || tool_text(t, "features")))
        return tool_usage(t, "--vcpus, --cpu and --features describe SEV-SNP, and need --firmware");
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "tee");
    pl_jw_text(&j, snp ? "snp" : "custom-tpm");
    pl_jw_key(&j, "measurements");
    pl_jw_open(&j, '{');
    const int code = snp ? put_snp(&j, t) : put_tpm(&j, t);
    if (code >= 0)
        return code;
    pl_jw_close(&j, '}');
    pl_jw_key(&j, "memory");
    pl_jw_text(&j, snp ? "encrypted" : "host_readable");
    pl_jw_key(&j, "platforms");
    pl_jw_text(&j, "any");
    pl_jw_close(&j, '}');
    pl_wr_u8(&text, 0);
    const pl_err e = pl_wr_end(&text);
    return e == PL_OK ? tool_deliver(t, (const char *)text.p) : tool_fail(t, "profile", e);
}
