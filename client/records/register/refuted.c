#include "client/records/register/refuted.h"

#include <stdlib.h>

bool pl_refutes_entry(pl_err why)
{
    return why && (pl_err_code(why) == PL_E_ANCHOR_STATEMENT ||
                   pl_err_code(why) == PL_E_ANCHOR_COMMITMENT);
}

pl_err pl_descriptor_judge_entries(struct pl_entry_verdicts *out, struct pl_app *app,
                                   const struct pl_recover_order *order)
{
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*report));
    *out = (struct pl_entry_verdicts){0};
    PL_REQUIRE(report, NO_MEMORY);
    (void)!pl_keys_status(app, order, report);
    for (size_t i = 0; i < report->vaults; i++) {
        const pl_err why = report->vault[i].why;
        const bool refutes = pl_refutes_entry(why);
        out->refuted |= (uint64_t)refutes << i;
        out->confirmed |= (uint64_t)(!refutes && report->vault[i].step >= PL_STEP_REQUEST) << i;
        out->described |= (uint64_t)(!why && report->vault[i].step == PL_STEP_VERIFIED) << i;
    }
    return PL_OK;
}
