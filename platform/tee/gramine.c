/* Intel SGX under Gramine, through its /dev/attestation files. */
#include "platform/tee/internal.h"

#include <pthread.h>
#include <stdlib.h>

#define FILES "/dev/attestation/"

enum {
    TARGET_INFO_BYTES = 512,
    KEY_BYTES = 16,
    /* REPORT (Intel SDM, volume 3D) */
    REPORT_BYTES = 432,
    ATTRIBUTES = 48,
    ATTRIBUTE_DEBUG = 1 << 1,
    MRENCLAVE = 64,
    MRSIGNER = 128,
    MEASUREMENT_BYTES = 32,
    ISVSVN = 258,
};

/* Gramine keeps one user_report_data for the process, however many handles are open. */
static pthread_mutex_t quote_mutex = PTHREAD_MUTEX_INITIALIZER;

/* A local report comes from the CPU, whereas a quote passes through the host. */
static pl_err own_report(uint8_t out[static REPORT_BYTES])
{
    uint8_t target[TARGET_INFO_BYTES];
    PL_TRY(pl_tee_read_exact(target, sizeof(target), FILES "my_target_info"));
    PL_TRY(pl_tee_write(FILES "target_info", PL_ARR(target)));
    return pl_tee_read_exact(out, REPORT_BYTES, FILES "report");
}

static pl_err gramine_open(void **out_dev, struct pl_tee_self *self)
{
    uint8_t type[16];
    uint8_t report[REPORT_BYTES];
    struct pl_wr w = pl_wr_fixed(type, sizeof(type));
    PL_TRY(pl_tee_present(FILES "attestation_type")); /* gramine-direct has none */
    PL_TRY(pl_tee_read(&w, FILES "attestation_type", sizeof(type)));
    if (!pl_span_is(pl_wr_span(&w), "dcap"))
        return pl_tee_explain(PL_FAIL(TEE_SETUP),
                              "the manifest needs sgx.remote_attestation = \"dcap\"");
    PL_TRY(own_report(report));
    struct pl_rd svn = pl_rd(pl_span(report + ISVSVN, sizeof(uint16_t)));
    *self = (struct pl_tee_self){.tee = "sgx",
                                 .format = "sgx",
                                 .debug = (report[ATTRIBUTES] & ATTRIBUTE_DEBUG) != 0,
                                 .seals = true,
                                 .svn = pl_rd_le16(&svn)};
    pl_tee_add_measurement(self, "mrenclave", pl_span(report + MRENCLAVE, MEASUREMENT_BYTES));
    pl_tee_add_measurement(self, "mrsigner", pl_span(report + MRSIGNER, MEASUREMENT_BYTES));
    *out_dev = NULL;
    return PL_OK;
}

static pl_err gramine_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                               unsigned timeout_ms)
{
    (void)dev, (void)timeout_ms; /* Gramine offers no way to bound the call */
    pthread_mutex_lock(&quote_mutex);
    pl_err e =
        pl_tee_write(FILES "user_report_data", pl_span(report_data, PL_TEE_REPORT_DATA_BYTES));
    if (e == PL_OK)
        e = pl_tee_read(out, FILES "quote", PL_TEE_EVIDENCE_MAX);
    pthread_mutex_unlock(&quote_mutex);
    if (pl_err_code(e) == PL_E_TEE_ACCESS) /* Gramine reports every failed quote as EACCES */
        return pl_tee_explain(PL_FAIL(TEE_DEVICE),
                              FILES "quote failed: check aesmd and the PCCS on the host");
    return e;
}

static pl_err gramine_seal_key(void *dev, uint8_t *out, struct pl_span label, const char *sealer)
{
    uint8_t key[KEY_BYTES];
    (void)dev, (void)sealer;
    pl_err e = pl_tee_read_exact(key, sizeof(key), FILES "keys/_sgx_mrenclave");
    if (e == PL_OK)
        e = pl_tee_derive(out, PL_ARR(key), label);
    pl_wipe(key, sizeof(key));
    return e;
}

const struct pl_tee_backend pl_backend_gramine = {
    .name = "gramine",
    .if_absent = "this process does not run under gramine-sgx",
    .ambient = true,
    .open = gramine_open,
    .close = free,
    .evidence = gramine_evidence,
    .seal_key = gramine_seal_key,
    .measured = pl_tee_measured_by_environment,
};
