#include "client/keys/refuted.h"

#include <stdlib.h>

pl_err pl_descriptor_is_refuted(bool *out, struct pl_app *app, const struct pl_recover_order *order)
{
    struct pl_report *report = calloc(1, sizeof(*report));
    *out = false;
    PL_REQUIRE(report, NO_MEMORY);
    (void)!pl_keys_status(app, order, report);
    for (size_t i = 0; i < report->vaults; i++) {
        const pl_err why = report->vault[i].why;
        *out |= why && (pl_err_code(why) == PL_E_ANCHOR_STATEMENT ||
                        pl_err_code(why) == PL_E_ANCHOR_COMMITMENT);
    }
    free(report);
    return PL_OK;
}
