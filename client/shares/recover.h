/* Recovering a secret from only some of its holders. */
#ifndef PL_CLIENT_SHARES_RECOVER_H
#define PL_CLIENT_SHARES_RECOVER_H

#include "client/internal.h"

/* For each entry of a descriptor: why its share must not be used, or NULL. */
struct pl_exclusions {
    pl_err why[PL_VAULTS_MAX];
};

/* pl_recover() that does not ask the excluded holders. `excluded` may be NULL. */
PL_CHECKED pl_err pl_recover_without(struct pl_app *app, const struct pl_recover_order *order,
                                     const struct pl_exclusions *excluded, struct pl_secret *out,
                                     struct pl_report *report);

#endif
