/* TPM and Azure evidence, whose container has one encoding, and Azure's HCL reports. */
#include "attest/tpm/tpm.h"
#include "vendor_evidence.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct pl_span in = pl_span(data, size);
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    struct pl_span report, json;
    struct pl_tpm_parts parts;
    vendor_check(in);
    if (pl_hcl_parse(&report, &json, in) == PL_OK)
        FUZZ_CHECK(json.p > data && json.p + json.n <= data + size);
    if (pl_tpm_parts_parse(&parts, in) == PL_OK && pl_tpm_evidence(&again, &parts) == PL_OK)
        FUZZ_CHECK(pl_span_eq(pl_wr_span(&again), in));
    return 0;
}
