/* The expiry dates that the agent and the console report as metrics. Times are Unix times. */
#ifndef PL_DAEMONS_COMMON_EXPIRY_H
#define PL_DAEMONS_COMMON_EXPIRY_H

#include "base/base.h"

struct pl_expiries {
    int64_t collateral_s, certificate_s, secret_id_s, grant_s; /* 0: it has none that expires */
};
void pl_metric_expiries(struct pl_wr *w, struct pl_expiries e);
/* As pl_metrics_start, for a page with only these dates. It may therefore have any IPv4 address,
 * and anybody may read it. */
PL_CHECKED pl_err pl_metrics_start_public(const char *address,
                                          void (*write)(void *arg, struct pl_wr *w), void *arg);

#endif
