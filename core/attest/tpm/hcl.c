/* The report of Azure's paravisor: a header, the hardware's report, and the JSON that it covers. */
#include "attest/snp/snp.h"
#include "attest/tpm/tpm.h"

enum { REPORT_SNP = 2, REPORT_TDX = 4, HASH_SHA256 = 1, HCL_MAX = 16 * 1024 };

pl_err pl_hcl_parse(struct pl_span *out_snp_report, struct pl_span *out_runtime_data,
                    struct pl_span hcl)
{
    struct pl_rd r = pl_rd(hcl);
    PL_REQUIRE(hcl.n <= HCL_MAX && pl_span_is(pl_rd_bytes(&r, 4), "HCLA"), AZURE_FORMAT);
    const uint32_t version = pl_rd_le32(&r);
    pl_rd_bytes(&r, 24); /* size, request type, status */
    const struct pl_span report = pl_rd_bytes(&r, PL_SNP_REPORT_BYTES);
    pl_rd_bytes(&r, 8); /* size and version of the runtime data */
    const uint32_t type = pl_rd_le32(&r), hash = pl_rd_le32(&r);
    const struct pl_span json = pl_rd_bytes(&r, pl_rd_le32(&r));
    PL_REQUIRE(!r.bad && json.n > 0 && (version == 1 || version == 2), AZURE_FORMAT);
    PL_REQUIRE((type == REPORT_SNP || type == REPORT_TDX) && hash == HASH_SHA256, AZURE_FORMAT);
    *out_snp_report = type == REPORT_SNP ? report : pl_span(NULL, 0);
    *out_runtime_data = json;
    return PL_OK;
}
