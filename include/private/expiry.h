/* What a service reports of its own expiry. */
#ifndef PL_PRIVATE_EXPIRY_H
#define PL_PRIVATE_EXPIRY_H

#include "private/key.h"

/* Returns the dates of this handle's collateral, which platform/expiry.h defines. It first reads
 * collateral that has been renewed. Any thread may call it. */
struct pl_collateral_dates pl_hsm_collateral_dates(struct pl_hsm *hsm);
/* Returns the Unix time at which an owner's grant expires, or 0 if it is no valid grant. */
int64_t pl_grant_expiry(struct pl_bytes grant);
/* Returns when the first of the certificates in this PEM text expires, or 0 if it has none. */
int64_t pl_certificates_expiry(struct pl_bytes pem);

/* Returns the earlier of two times, where 0 means never. */
static inline int64_t pl_earlier_expiry(int64_t a_s, int64_t b_s)
{
    return !a_s || (b_s && b_s < a_s) ? b_s : a_s;
}

#endif
