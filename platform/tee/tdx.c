/* Intel TDX. Quotes come from configfs-tsm. The TD's own measurements come from /dev/tdx_guest,
 * because a quote passes through the host and is not verified here. TDX has no sealing key. */
#include "platform/tee/internal.h"

#include "crypto/crypto.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#define DEVICE "/dev/tdx_guest"

/* struct tdx_report_req and TDX_CMD_GET_REPORT0 of <linux/tdx-guest.h>, which Linux 6.1 lacks. */
struct report_request {
    uint8_t report_data[PL_TEE_REPORT_DATA_BYTES];
    uint8_t report[1024];
};
#define GET_REPORT _IOWR('T', 1, struct report_request)

/* Offsets in TDREPORT_STRUCT (Intel TDX Module ABI). */
enum { ATTRIBUTES = 512, MRTD = 528, MRCONFIGID = 576, RTMR0 = 720, REGISTER_BYTES = 48 };

struct tdx {
    uint8_t config_id[REGISTER_BYTES];
};

/* The claim td_digest. */
static pl_err digest_registers(uint8_t out[static PL_SHA256_BYTES], const uint8_t *report)
{
    const struct pl_span parts[] = {pl_span(report + MRTD, REGISTER_BYTES),
                                    pl_span(report + RTMR0, 4 * (size_t)REGISTER_BYTES),
                                    pl_span(report + MRCONFIGID, REGISTER_BYTES)};
    struct pl_crypto *c = NULL;
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_sha256(c, out, parts, sizeof(parts) / sizeof(*parts));
    pl_crypto_free(c);
    return e;
}

static pl_err tdx_open(void **out_dev, struct pl_tee_self *self)
{
    static const char *const rtmr[] = {"rtmr0", "rtmr1", "rtmr2", "rtmr3"};
    struct report_request request = {0};
    const uint8_t *report = request.report;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_tee_present(DEVICE));
    PL_TRY(pl_tsm_available());
    PL_TRY(pl_tee_ioctl(DEVICE, GET_REPORT, &request));
    PL_TRY(digest_registers(digest, report));
    *self = (struct pl_tee_self){
        .tee = "tdx", .format = "tdx", .trusted_timer = true, .debug = report[ATTRIBUTES] != 0};
    pl_tee_add_measurement(self, "td_digest", PL_ARR(digest));
    pl_tee_add_measurement(self, "mrtd", pl_span(report + MRTD, REGISTER_BYTES));
    for (size_t i = 0; i < sizeof(rtmr) / sizeof(*rtmr); i++)
        pl_tee_add_measurement(self, rtmr[i],
                               pl_span(report + RTMR0 + i * REGISTER_BYTES, REGISTER_BYTES));
    pl_tee_add_measurement(self, "mr_config_id", pl_span(report + MRCONFIGID, REGISTER_BYTES));
    struct tdx *tdx = malloc(sizeof(*tdx));
    PL_REQUIRE(tdx, NO_MEMORY);
    memcpy(tdx->config_id, report + MRCONFIGID, REGISTER_BYTES);
    *out_dev = tdx;
    return PL_OK;
}

static pl_err tdx_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                           unsigned timeout_ms)
{
    const struct pl_tsm_request request = {
        .provider = "tdx_guest", .report_data = report_data, .timeout_ms = timeout_ms};
    (void)dev;
    PL_TRY(pl_tee_attach_runtime_log(out));
    const size_t before = out->n;
    PL_TRY(pl_tsm_report(out, NULL, &request));
    if (out->n == before)
        return pl_tee_explain(PL_FAIL(TEE_DEVICE),
                              "the quote is empty: check the host's quote generation service");
    return PL_OK;
}

static pl_err tdx_measured(void *dev, struct pl_tee_files *out)
{
    const struct tdx *tdx = dev;
    return pl_tee_files_check(out, PL_ARR(tdx->config_id), "MRCONFIGID");
}

const struct pl_tee_backend pl_backend_tdx = {
    .name = "tdx",
    .if_absent =
        DEVICE " is missing, or a sandbox hides it: it needs a TDX guest with the tdx_guest module",
    .ambient = true,
    .open = tdx_open,
    .close = free,
    .evidence = tdx_evidence,
    .measured = tdx_measured,
};
