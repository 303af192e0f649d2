/* AMD SEV-SNP. Reports come from configfs-tsm and the sealing key from /dev/sev-guest. Offsets and
 * bits are those of AMD's SEV-SNP Firmware ABI Specification (56860). */
#include "platform/tee/internal.h"

#include "attest/snp/snp.h"
#include "platform/platform.h"

#include <linux/sev-guest.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define DEVICE "/dev/sev-guest"

enum {
    REPORT_BYTES = 1184,
    GUEST_SVN = 0x04,
    POLICY = 0x08,
    VMPL = 0x30,
    MEASUREMENT = 0x90,
    MEASUREMENT_BYTES = 48,
    HOST_DATA = 0xc0,
    HOST_DATA_BYTES = 32,
    POLICY_DEBUG = 1 << 19,
    SELECT_POLICY = 1 << 0, /* in GUEST_FIELD_SELECT */
    SELECT_MEASUREMENT = 1 << 3,
    DERIVED_KEY = 0x20, /* in MSG_KEY_RSP, which starts with a status */
    DERIVED_KEY_BYTES = 32,
    OPEN_TIMEOUT_MS = 10000,
};

struct snp {
    uint32_t vmpl;
    uint8_t host_data[HOST_DATA_BYTES];
};

static uint32_t le32(const uint8_t *p)
{
    struct pl_rd r = pl_rd(pl_span(p, sizeof(uint32_t)));
    return pl_rd_le32(&r);
}

static pl_err get_report(uint8_t out[static REPORT_BYTES], struct pl_wr *out_table,
                         const uint8_t *report_data, unsigned timeout_ms)
{
    const struct pl_tsm_request request = {.provider = "sev_guest",
                                           .report_data = report_data,
                                           .has_privilege_levels = true,
                                           .timeout_ms = timeout_ms};
    struct pl_wr w = pl_wr_fixed(out, REPORT_BYTES);
    PL_TRY(pl_tsm_report(&w, out_table, &request));
    if (w.n != REPORT_BYTES)
        return pl_tee_explain(PL_FAIL(TEE_DEVICE), "the report has %zu bytes, not %d", w.n,
                              REPORT_BYTES);
    return PL_OK;
}

static pl_err snp_open(void **out_dev, struct pl_tee_self *self)
{
    static const uint8_t no_data[PL_TEE_REPORT_DATA_BYTES];
    uint8_t report[REPORT_BYTES];
    PL_REQUIRE(access(DEVICE, F_OK) == 0, TEE_NONE);
    PL_TRY(pl_tsm_available());
    PL_TRY(get_report(report, NULL, no_data, OPEN_TIMEOUT_MS));
    *self = (struct pl_tee_self){.tee = "snp",
                                 .format = "snp",
                                 .debug = (le32(report + POLICY) & POLICY_DEBUG) != 0,
                                 .seals = true,
                                 .svn = le32(report + GUEST_SVN)};
    pl_tee_add_measurement(self, "measurement", pl_span(report + MEASUREMENT, MEASUREMENT_BYTES));
    pl_tee_add_measurement(self, "host_data", pl_span(report + HOST_DATA, HOST_DATA_BYTES));
    struct snp *snp = malloc(sizeof(*snp));
    PL_REQUIRE(snp, NO_MEMORY);
    snp->vmpl = le32(report + VMPL);
    memcpy(snp->host_data, report + HOST_DATA, HOST_DATA_BYTES);
    *out_dev = snp;
    return PL_OK;
}

/* The file is read each time, because a firmware update replaces the VCEK. */
static pl_err snp_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                           unsigned timeout_ms)
{
    const char *path = pl_tee_setting("PLEIAD_SNP_CERTIFICATES", "/etc/pleiad/snp.pem");
    struct pl_wr table PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    uint8_t report[REPORT_BYTES];
    (void)dev;
    PL_TRY(get_report(report, &table, report_data, timeout_ms));
    PL_TRY(pl_tee_attach_runtime_log(out));
    pl_err e = pl_file_read(&file, path, PL_TEE_EVIDENCE_MAX);
    const struct pl_span certificates = pl_wr_span(&file);
    if (e == PL_OK || pl_err_code(e) == PL_E_FILE_MISSING)
        e = pl_snp_evidence(out, PL_ARR(report), pl_wr_span(&table), &certificates,
                            certificates.n ? 1 : 0);
    return e == PL_OK ? e : pl_tee_explain(e, "%s", path);
}

/* The firmware always mixes in the chip, the VMPL and HOST_DATA. Selecting the policy keeps the key
 * from a launch of the same image with debugging allowed. */
static pl_err snp_seal_key(void *dev, uint8_t *out, struct pl_span label)
{
    const struct snp *snp = dev;
    struct snp_derived_key_req request = {.guest_field_select = SELECT_POLICY | SELECT_MEASUREMENT,
                                          .vmpl = snp->vmpl};
    struct snp_derived_key_resp response = {0};
    struct snp_guest_request_ioctl call = {
        .msg_version = 1, .req_data = (uintptr_t)&request, .resp_data = (uintptr_t)&response};
    const struct pl_span key = pl_span(response.data + DERIVED_KEY, DERIVED_KEY_BYTES);
    pl_err e = pl_tee_ioctl(DEVICE, SNP_GET_DERIVED_KEY, &call);
    if (e == PL_OK && (le32(response.data) != 0 || pl_span_zero(key)))
        e = pl_tee_explain(PL_FAIL(TEE_DEVICE), DEVICE ": the firmware derived no key (status %#x)",
                           le32(response.data));
    if (e == PL_OK)
        e = pl_tee_derive(out, key, label);
    pl_wipe(&response, sizeof(response));
    return e;
}

static pl_err snp_measured(void *dev, struct pl_tee_files *out)
{
    const struct snp *snp = dev;
    return pl_tee_files_check(out, PL_ARR(snp->host_data), "HOST_DATA");
}

const struct pl_tee_backend pl_backend_snp = {
    .name = "snp",
    .if_absent = DEVICE " is missing: it needs an SEV-SNP guest with the sev-guest module",
    .ambient = true,
    .open = snp_open,
    .close = free,
    .evidence = snp_evidence,
    .seal_key = snp_seal_key,
    .measured = snp_measured,
};
