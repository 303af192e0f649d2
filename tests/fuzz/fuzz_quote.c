/* Quotes: parts lie inside the input and leave nothing over but zeros. */
#include "attest/intel/intel.h"
#include "fuzz.h"

static bool inside(struct pl_span part, struct pl_span whole)
{
    return part.n == 0 || (part.p >= whole.p && part.p + part.n <= whole.p + whole.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_span in = pl_span(data, size);
    struct pl_quote q;
    enum pl_tee tee = pl_evidence_tee(in);
    if (pl_quote_parse(&q, in) != PL_OK)
        return 0;
    FUZZ_CHECK(tee == q.tee);
    FUZZ_CHECK(inside(q.report, in) && inside(q.signed_part, in) && inside(q.qe_report, in));
    FUZZ_CHECK(inside(q.qe_auth, in) && inside(q.cert_data, in) && inside(q.qe_sig, in));
    FUZZ_CHECK(
        (q.tee == PL_TEE_SGX ? q.report.n == PL_REPORT_BYTES : q.report.n >= PL_TD_10_BYTES) &&
        q.qe_report.n == PL_REPORT_BYTES);
    FUZZ_CHECK(q.sig.n == 64 && q.ak.n == 64 && q.qe_sig.n == 64);
    const uint8_t *end = q.cert_data.p + q.cert_data.n;
    FUZZ_CHECK(pl_span_zero(pl_span(end, (size_t)(data + size - end))));
    static struct pl_crypto *c;
    static struct pl_claims claims;
    struct pl_collateral_info wanted;
    FUZZ_CHECK(c || pl_crypto_new(&c) == PL_OK);
    FUZZ_CHECK(pl_evidence_stated(c, &claims, in) == PL_OK);
    FUZZ_CHECK(pl_claims_measurement(&claims).n == 32 && claims.trust == PL_TRUST_NONE);
    FUZZ_CHECK(pl_collateral_wanted(&wanted, in) != PL_OK || wanted.tee == tee);
    return 0;
}
