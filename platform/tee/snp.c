/* AMD SEV-SNP. Reports come from configfs-tsm and the sealing key from /dev/sev-guest. Offsets and
 * bits are those of AMD's SEV-SNP Firmware ABI Specification (56860). */
#include "platform/tee/internal.h"

#include "attest/snp/snp.h"
#include "platform/platform.h"

#include <limits.h>
#include <linux/sev-guest.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#define DEVICE "/dev/sev-guest"
/* A sealer is this name, a colon, and a TCB version in base64url. The name alone selects the
 * firmware's default key, which comes from a VLEK if there is one, and changes with each update. */
#define SEALER "snp"

enum {
    REPORT_BYTES = 1184,
    GUEST_SVN = 0x04,
    POLICY = 0x08,
    VMPL = 0x30,
    KEY_INFO = 0x48,
    MEASUREMENT = 0x90,
    MEASUREMENT_BYTES = 48,
    HOST_DATA = 0xc0,
    HOST_DATA_BYTES = 32,
    COMMITTED_TCB = 0x1e0,
    LAUNCH_TCB = 0x1f0,
    TCB_BYTES = 8, /* one for each component */
    POLICY_MIGRATE_MA = 1 << 18,
    POLICY_DEBUG = 1 << 19,
    SIGNING_KEY_MASK = 7 << 2, /* in KEY_INFO */
    SIGNING_KEY_VLEK = 1 << 2,
    KEY_SEL_VCEK = 1 << 1,  /* in the first word of MSG_KEY_REQ */
    SELECT_POLICY = 1 << 0, /* in GUEST_FIELD_SELECT */
    SELECT_MEASUREMENT = 1 << 3,
    SELECT_TCB = 1 << 5,
    STATUS_INVALID_PARAM = 0x16,
    DERIVED_KEY = 0x20, /* in MSG_KEY_RSP, which starts with a status */
    DERIVED_KEY_BYTES = 32,
    OPEN_TIMEOUT_MS = 10000,
};

struct snp {
    uint32_t vmpl;
    bool vlek, migratable;
    uint8_t host_data[HOST_DATA_BYTES];
    uint8_t committed_tcb[TCB_BYTES], launch_tcb[TCB_BYTES];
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
    PL_TRY(pl_tee_present(DEVICE));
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
    snp->vlek = (le32(report + KEY_INFO) & SIGNING_KEY_MASK) == SIGNING_KEY_VLEK;
    snp->migratable = (le32(report + POLICY) & POLICY_MIGRATE_MA) != 0;
    memcpy(snp->committed_tcb, report + COMMITTED_TCB, TCB_BYTES);
    memcpy(snp->launch_tcb, report + LAUNCH_TCB, TCB_BYTES);
    memcpy(snp->host_data, report + HOST_DATA, HOST_DATA_BYTES);
    *out_dev = snp;
    return PL_OK;
}

/* Reads the VCEK that `pleiad collateral fetch` stored for this chip and TCB version. A version 2
 * report does not name its product, so each is tried. */
static pl_err read_fetched_vcek(struct pl_wr *out, struct pl_span report)
{
    static const char *const products[] = {"Milan", "Genoa", "Turin"};
    const char *dir = pl_tee_setting("PLEIAD_SNP_COLLATERAL", "/etc/pleiad/collateral");
    struct pl_crypto *c = NULL;
    PL_TRY(pl_crypto_new(&c));
    pl_err e = PL_FAIL(FILE_MISSING);
    for (size_t i = 0; i < sizeof(products) / sizeof(*products) && e != PL_OK; i++) {
        const char *product = products[i];
        char kds_path[PL_SNP_KDS_PATH_MAX];
        char folder[PL_SNP_FOLDER_MAX];
        char path[PATH_MAX];
        if (pl_snp_kds_path(kds_path, report, &product) == PL_OK &&
            pl_snp_vcek_folder(c, folder, kds_path, product) == PL_OK &&
            snprintf(path, sizeof(path), "%s/%s/vcek.pem", dir, folder) < PATH_MAX)
            e = pl_file_read(out, path, PL_TEE_EVIDENCE_MAX);
    }
    pl_crypto_free(c);
    return e;
}

/* The vault image has no login, so this message is all that its operator learns. */
static pl_err explain_missing_vcek(struct pl_span report, const char *file)
{
    char kds_path[PL_SNP_KDS_PATH_MAX];
    const char *product = NULL;
    const bool has_address = pl_snp_kds_path(kds_path, report, &product) == PL_OK;
    return pl_tee_explain(PL_FAIL(SNP_CERTIFICATES),
                          "no certificate matches this chip and its firmware version; unless "
                          "pleiad-collateral.service fetches it, save %s%s as %s, which the vault "
                          "image takes from boot/snp.pem",
                          has_address ? PL_SNP_KDS : "the host's VCEK or VLEK",
                          has_address ? kds_path : "", file);
}

/* The files are read each time, because a firmware update replaces the VCEK. A fetched one comes
 * before the configured file, since it is known to be for this TCB version. */
static pl_err snp_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                           unsigned timeout_ms)
{
    const char *path = pl_tee_setting("PLEIAD_SNP_CERTIFICATES", "/etc/pleiad/snp.pem");
    struct pl_wr table PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_wr fetched PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_wr evidence PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    uint8_t report[REPORT_BYTES];
    (void)dev;
    PL_TRY(get_report(report, &table, report_data, timeout_ms));
    PL_TRY(pl_tee_attach_runtime_log(out));
    const bool has_fetched = read_fetched_vcek(&fetched, PL_ARR(report)) == PL_OK;
    pl_err e = pl_file_read(&file, path, PL_TEE_EVIDENCE_MAX);
    const struct pl_span files[] = {pl_span(fetched.p, has_fetched ? fetched.n : 0),
                                    pl_wr_span(&file)};
    if (e == PL_OK || pl_err_code(e) == PL_E_FILE_MISSING)
        e = pl_snp_evidence(&evidence, PL_ARR(report), pl_wr_span(&table), files, 2);
    const bool is_stale = e == PL_OK && pl_snp_evidence_is_stale(pl_wr_span(&evidence));
    if (is_stale || pl_err_code(e) == PL_E_SNP_CERTIFICATES)
        return explain_missing_vcek(PL_ARR(report), path);
    if (e != PL_OK)
        return pl_tee_explain(e, "%s", path);
    pl_wr_bytes(out, pl_wr_span(&evidence));
    return pl_wr_end(out);
}

pl_err pl_tee_snp_report(struct pl_wr *out,
                         const uint8_t report_data[static PL_TEE_REPORT_DATA_BYTES])
{
    uint8_t report[REPORT_BYTES];
    PL_TRY(get_report(report, NULL, report_data, OPEN_TIMEOUT_MS));
    PL_TRY(pl_tee_attach_runtime_log(out));
    pl_wr_bytes(out, PL_ARR(report));
    return pl_wr_end(out);
}

/* ---- sealing ---- */

static bool tcb_of_sealer(uint8_t out[static TCB_BYTES], const char *sealer)
{
    return strncmp(sealer, SEALER ":", sizeof(SEALER)) == 0 &&
           pl_unb64u_exact(out, TCB_BYTES, pl_span_str(sealer + sizeof(SEALER))) == PL_OK;
}

static bool tcb_at_least(const uint8_t *tcb, const uint8_t *least)
{
    for (size_t i = 0; i < TCB_BYTES; i++)
        if (tcb[i] < least[i])
            return false;
    return true;
}

/* Firmware derives keys for its committed TCB version and all older ones. The version at launch is
 * at most that, and is used because the host must return to it at its next boot anyway. */
static void snp_sealer(const void *dev, char *out, const char *previous)
{
    const struct snp *snp = dev;
    uint8_t tcb[TCB_BYTES];
    char text[PL_B64U_LEN(TCB_BYTES) + 1];
    const bool versioned = tcb_of_sealer(tcb, previous);
    /* A provider with a VLEK moves guests between chips, where the chip's key would be lost. Data
     * that is bound to the chip stays so, whatever the host loads later. */
    if (snp->vlek && !versioned) {
        (void)snprintf(out, PL_TEE_SEALER_SIZE, SEALER);
        return;
    }
    for (size_t i = 0; i < TCB_BYTES; i++)
        if (!versioned || tcb[i] < snp->launch_tcb[i])
            tcb[i] = snp->launch_tcb[i];
    pl_b64u(text, PL_ARR(tcb));
    (void)snprintf(out, PL_TEE_SEALER_SIZE, SEALER ":%s", text);
}

/* Whoever has broken old firmware knows its keys, and could plant data sealed with one of them. */
static pl_err check_tcb(const struct snp *snp, const uint8_t *tcb)
{
    const char *floor = pl_tee_setting("PLEIAD_SNP_MIN_TCB", "0000000000000000");
    uint8_t least[TCB_BYTES];
    char sealed[2 * TCB_BYTES + 1];
    char committed[2 * TCB_BYTES + 1];
    pl_hex(sealed, pl_span(tcb, TCB_BYTES));
    pl_hex(committed, PL_ARR(snp->committed_tcb));
    if (pl_unhex(least, sizeof(least), pl_span_str(floor)) != PL_OK)
        return pl_tee_explain(PL_FAIL(TEE_SETUP),
                              "PLEIAD_SNP_MIN_TCB must be 16 lower-case hexadecimal digits, like "
                              "this host's version %s",
                              committed);
    if (!tcb_at_least(tcb, least))
        return pl_tee_explain(PL_FAIL(TEE_WEAK_SEALING),
                              "TCB version %s is below PLEIAD_SNP_MIN_TCB", sealed);
    if (!tcb_at_least(snp->committed_tcb, tcb))
        return pl_tee_explain(PL_FAIL(TEE_DOWNGRADED),
                              "it needs TCB version %s, and the host has committed %s", sealed,
                              committed);
    return PL_OK;
}

static pl_err request_key(struct snp_derived_key_resp *out, struct snp_derived_key_req request)
{
    struct snp_guest_request_ioctl call = {
        .msg_version = 1, .req_data = (uintptr_t)&request, .resp_data = (uintptr_t)out};
    return pl_tee_ioctl(DEVICE, SNP_GET_DERIVED_KEY, &call);
}

/* The firmware always mixes in the VMPL and HOST_DATA. Selecting the policy keeps the key from a
 * launch of the same image with debugging allowed. The chip's key is requested by name, because the
 * host can load a VLEK at any moment. Firmware without VLEKs rejects that as a reserved bit. */
static pl_err snp_seal_key(void *dev, uint8_t *out, struct pl_span label, const char *sealer)
{
    const struct snp *snp = dev;
    struct snp_derived_key_req request = {.guest_field_select = SELECT_POLICY | SELECT_MEASUREMENT,
                                          .vmpl = snp->vmpl};
    struct snp_derived_key_resp response = {0};
    const struct pl_span key = pl_span(response.data + DERIVED_KEY, DERIVED_KEY_BYTES);
    uint8_t tcb[TCB_BYTES];
    if (tcb_of_sealer(tcb, sealer)) {
        PL_TRY(check_tcb(snp, tcb));
        request.root_key_select = KEY_SEL_VCEK;
        request.guest_field_select |= SELECT_TCB;
        memcpy(&request.tcb_version, tcb, TCB_BYTES);
    }
    pl_err e = request_key(&response, request);
    if (e == PL_OK && request.root_key_select && !snp->vlek &&
        le32(response.data) == STATUS_INVALID_PARAM) {
        request.root_key_select = 0;
        e = request_key(&response, request);
    }
    if (e == PL_OK && (le32(response.data) != 0 || pl_span_zero(key)))
        e = pl_tee_explain(PL_FAIL(TEE_DEVICE), DEVICE ": the firmware derived no key (status %#x)",
                           le32(response.data));
    if (e == PL_OK)
        e = pl_tee_derive(out, key, label);
    pl_wipe(&response, sizeof(response));
    return e;
}

static pl_err snp_check_sealing(void *dev)
{
    const struct snp *snp = dev;
    const char *cloud = pl_tee_cloud();
    if (snp->vlek)
        return pl_tee_explain(PL_FAIL(TEE_WEAK_SEALING),
                              "the host has loaded a VLEK, so the key belongs to the provider and "
                              "is the same on all its machines");
    if (cloud)
        return pl_tee_explain(PL_FAIL(TEE_WEAK_SEALING),
                              "%s measures only its own firmware, so other tenants' guests on "
                              "this chip have the same key",
                              cloud);
    if (snp->migratable)
        return pl_tee_explain(PL_FAIL(TEE_WEAK_SEALING),
                              "the guest's policy allows a migration agent, which can export its "
                              "memory; clear bit 18 of the policy");
    if (!pl_tee_system_is_verified())
        return pl_tee_explain(PL_FAIL(TEE_WEAK_SEALING),
                              "this system runs from a disk that the host can edit without "
                              "changing the measurement; run it from the initramfs or dm-verity");
    return PL_OK;
}

static pl_err snp_measured(void *dev, struct pl_tee_files *out)
{
    const struct snp *snp = dev;
    return pl_tee_files_check(out, PL_ARR(snp->host_data), "HOST_DATA");
}

const struct pl_tee_backend pl_backend_snp = {
    .name = "snp",
    .if_absent = DEVICE
    " is missing, or a sandbox hides it: it needs an SEV-SNP guest with the sev-guest module",
    .ambient = true,
    .open = snp_open,
    .close = free,
    .evidence = snp_evidence,
    .seal_key = snp_seal_key,
    .sealer = snp_sealer,
    .check_sealing = snp_check_sealing,
    .measured = snp_measured,
};
