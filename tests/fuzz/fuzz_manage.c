/* The arguments of pl_hsm_manage(). What is accepted has the required ones and no others. */
#include "fuzz.h"

#include "client/sdk/manage.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_manage_arguments in = {0};
    const pl_err e = pl_manage_read(&in, pl_span(data, size), "key policy? approvals? limit?");
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG);
    if (e == PL_OK) {
        FUZZ_CHECK(in.key && !in.approval && !in.vault && in.limit <= INT32_MAX);
        size_t total = strlen(in.key) + in.policy.n;
        for (size_t i = 0; i < in.approvals.n; i++)
            total += strlen(in.approvals.text[i]);
        FUZZ_CHECK(total < size);
    }
    pl_wr_free(&in.memory);
    return 0;
}
