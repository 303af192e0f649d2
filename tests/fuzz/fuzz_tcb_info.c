/* TCB info and QE identity: bounded, descending, and only from complete documents. */
#include "attest/intel/intel.h"
#include "fuzz.h"

#include <string.h>

static void as_tdx(struct pl_span inner)
{
    static struct pl_collateral c;
    static struct pl_tcb_levels levels;
    c = (struct pl_collateral){.tee = PL_TEE_TDX};
    if (pl_tcb_info_parse(&c, inner) != PL_OK)
        return;
    FUZZ_CHECK(c.tcb.n > 0 && c.tcb.level[0].has_tdx_svn && c.modules <= PL_TDX_MODULES_MAX);
    for (unsigned m = 0; m < c.modules; m++)
        if (c.module[m].major > 0 && pl_module_levels(&levels, &c.module[m]) == PL_OK)
            for (unsigned i = 1; i < levels.n; i++)
                FUZZ_CHECK(levels.level[i - 1].isvsvn > levels.level[i].isvsvn);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_collateral c;
    uint8_t sig[PL_P256_SIG_BYTES];
    struct pl_span in = pl_span(data, size), inner = in;
    if (pl_signed_json(in, "tcbInfo", &inner, sig) != PL_OK)
        inner = in;
    as_tdx(inner);
    memset(&c, 0, sizeof(c));
    if (pl_tcb_info_parse(&c, inner) == PL_OK) {
        FUZZ_CHECK(c.tcb.n > 0 && c.tcb.n <= PL_TCB_LEVELS_MAX);
        for (unsigned i = 1; i < c.tcb.n; i++) {
            int order = memcmp(c.tcb.level[i - 1].svn, c.tcb.level[i].svn, 16);
            FUZZ_CHECK(order > 0 ||
                       (order == 0 && c.tcb.level[i - 1].isvsvn > c.tcb.level[i].isvsvn));
        }
        static struct pl_claims claims;
        for (unsigned i = 0; i < c.tcb.n; i++) {
            FUZZ_CHECK(c.tcb.level[i].status != PL_TCB_NONE);
            if (pl_advisories_add(&claims, c.tcb.level[i].advisories) == PL_OK)
                FUZZ_CHECK(claims.tcb.advisories <= PL_ADVISORIES_MAX);
        }
        memset(&claims, 0, sizeof(claims));
    }
    if (pl_signed_json(in, "enclaveIdentity", &inner, sig) != PL_OK)
        inner = in;
    memset(&c, 0, sizeof(c));
    if (pl_qe_identity_parse(&c, inner) == PL_OK) {
        FUZZ_CHECK(c.qe_tcb.n > 0 && c.qe_tcb.n <= PL_TCB_LEVELS_MAX);
        for (unsigned i = 1; i < c.qe_tcb.n; i++)
            FUZZ_CHECK(c.qe_tcb.level[i - 1].isvsvn > c.qe_tcb.level[i].isvsvn);
    }
    return 0;
}
