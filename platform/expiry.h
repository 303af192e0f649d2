/* How long before an expiry the clients and the services warn of it. */
#ifndef PL_PLATFORM_EXPIRY_H
#define PL_PLATFORM_EXPIRY_H

#include <stdint.h>

enum {
    PL_EXPIRY_WARNING_S = 14 * 24 * 3600, /* as in packaging/prometheus/pleiad.rules.yml */
    PL_AMD_CRL_WARNING_S = 5 * 24 * 3600, /* AMD has served a CRL that had only ten days left */
};

/* The Unix times by which a process's collateral is monitored. Each is 0 if there is none. */
struct pl_collateral_dates {
    int64_t expiry_s;  /* when the first part expires */
    int64_t warning_s; /* when the first part's warning begins, which depends on its vendor */
    int64_t renewed_s; /* the last successful fetch of the part that has waited longest */
};

#endif
