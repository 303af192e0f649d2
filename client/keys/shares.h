/* Splitting and recovering on a pl_hsm, for named secrets and for the values of private/kv.h. */
#ifndef PL_CLIENT_KEYS_SHARES_H
#define PL_CLIENT_KEYS_SHARES_H

#include "client/hsm/hsm.h"
#include "client/shares/recover.h"

/* An order whose secret survives the loss of a vault, if there is a vault to spare. With k 0, the
 * threshold is the lowest that the anchor allows. */
struct pl_split_order pl_shares_order(const struct pl_hsm *hsm, unsigned k);
/* Returns a vault's refusal if the report has one, and otherwise `e`. Sets the thread's detail. */
PL_CHECKED pl_err pl_shares_explain(pl_err e, const struct pl_app *app,
                                    const struct pl_report *report);
/* Appends the secret to `out`. The pl_hsm supplies the order's anchor and places, and its deadline
 * if that is 0. `excluded` may be NULL. */
PL_CHECKED pl_err pl_shares_recover(struct pl_wr *out, struct pl_hsm *hsm,
                                    struct pl_recover_order order,
                                    const struct pl_exclusions *excluded);

#endif
