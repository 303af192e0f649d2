/* SEV-SNP reports with their certificate tables: what verifies also does when it is rebuilt. */
#include "attest/snp/snp.h"
#include "vendor_evidence.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct pl_span in = pl_span(data, size);
    struct pl_wr rebuilt PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    char path[PL_SNP_KDS_PATH_MAX];
    const char *product = "Milan";
    const bool accepted = vendor_check(in);
    FUZZ_CHECK(!pl_snp_evidence_is_stale(in) || !accepted);
    if (pl_snp_kds_path(path, in, &product) == PL_OK)
        FUZZ_CHECK(path[0] == '/');
    if (size < PL_SNP_REPORT_BYTES)
        return 0;
    const struct pl_span table = pl_span_sub(in, PL_SNP_REPORT_BYTES, size - PL_SNP_REPORT_BYTES);
    if (pl_snp_evidence(&rebuilt, pl_span(data, PL_SNP_REPORT_BYTES), table, NULL, 0) == PL_OK)
        FUZZ_CHECK(vendor_check(pl_wr_span(&rebuilt)) || !accepted);
    return 0;
}
