/* The profile of a vault image: what its evidence will show on a TPM or on SEV-SNP. */
#include "attest/tpm/tpm.h"
#include "platform/input/input.h"
#include "tools/boot/predict.h"
#include "tools/client.h"
#include "tools/image/image.h"
#include "tools/tee/tee.h"

static int put_tpm(struct pl_jw *j, const struct tool *t)
{
    uint8_t memory[PL_TPM_PCRS * PL_SHA256_BYTES];
    uint8_t digest[PL_SHA256_BYTES] = {0};
    struct pl_wr values = pl_wr_fixed(memory, sizeof(memory));
    struct pl_crypto *c = NULL;
    struct pl_replay pcrs;
    uint32_t mask = 0;
    const int code = image_expected_pcrs(t, t->args[0], PL_TPM_SHA256, &mask, &pcrs);
    if (code >= 0)
        return code;
    for (unsigned i = 0; i < PL_TPM_PCRS; i++) {
        char name[16];
        if (!(mask >> i & 1))
            continue;
        (void)snprintf(name, sizeof(name), "pcr%u", i);
        pl_wr_bytes(&values, pl_span(pcrs.value[i], PL_SHA256_BYTES));
        pl_jw_put_hex_list(j, name, pl_span(pcrs.value[i], PL_SHA256_BYTES));
    }
    pl_err e = pl_crypto_new(&c);
    if (e == PL_OK)
        e = pl_tpm_pcr_digest(c, digest, PL_TPM_SHA256, mask, pl_wr_span(&values));
    pl_crypto_free(c);
    pl_jw_put_hex_list(j, "pcr_digest", PL_ARR(digest));
    return e == PL_OK ? -1 : tool_fail(t, "this process", e);
}

static bool is_for_tpm(const char *image)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    return pl_input_read_bytes(&file, image, BOOT_IMAGE_MAX) == PL_OK &&
           pl_span_contains(boot_pe_section(pl_wr_span(&file), ".cmdline"), " PLEIAD_IMAGE=tpm");
}

static int put_snp(struct pl_jw *j, const struct tool *t)
{
    uint8_t measurement[PL_SHA384_BYTES];
    if (!tool_text(t, "vcpus") || !tool_text(t, "cpu"))
        return tool_usage(t, "--firmware needs --vcpus and --cpu");
    if (tool_flag(t, "secure-boot") || tool_text(t, "events") || tool_flag(t, "accept-event"))
        return tool_usage(
            t, "--secure-boot, --events and --accept-event describe a TPM, and exclude --firmware");
    if (is_for_tpm(t->args[0]))
        return tool_usage(t, "%s runs the host's ACPI code; on SEV-SNP, use vault-snp.efi",
                          t->args[0]);
    const int code = tool_snp_predict(t, measurement, t->args[0], tool_text(t, "initrd"),
                                      tool_text(t, "cmdline"));
    if (code < 0)
        pl_jw_put_hex_list(j, "measurement", PL_ARR(measurement));
    return code;
}

int image_predict(struct tool *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    struct pl_jw j = pl_jw(&text);
    const bool snp = tool_text(t, "firmware") != NULL;
    if (!snp && (tool_text(t, "vcpus") || tool_text(t, "cpu") || tool_text(t, "features")))
        return tool_usage(t, "--vcpus, --cpu and --features describe SEV-SNP, and need --firmware");
    if (!snp && (tool_text(t, "initrd") || tool_text(t, "cmdline")))
        return tool_usage(t, "--initrd and --cmdline describe SEV-SNP, and need --firmware");
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "tee", snp ? "snp" : "custom-tpm");
    pl_jw_put_open(&j, "measurements", '{');
    const int code = snp ? put_snp(&j, t) : put_tpm(&j, t);
    if (code >= 0)
        return code;
    pl_jw_close(&j, '}');
    pl_jw_put_text(&j, "memory", snp ? "encrypted" : "host_readable");
    pl_jw_put_text(&j, "platforms", "any");
    pl_jw_close(&j, '}');
    pl_wr_u8(&text, 0);
    const pl_err e = pl_wr_end(&text);
    return e == PL_OK ? tool_deliver(t, (const char *)text.p) : tool_fail(t, "profile", e);
}
