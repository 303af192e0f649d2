/* The expiry dates that services report as metrics. Times are Unix times. */
#ifndef PL_DAEMONS_COMMON_EXPIRY_H
#define PL_DAEMONS_COMMON_EXPIRY_H

#include "base/base.h"
#include "platform/expiry.h"

struct pl_expiries {
    struct pl_collateral_dates collateral;
    int64_t certificate_s, secret_id_s, grant_s; /* 0: it has none that expires */
};
void pl_metric_expiries(struct pl_wr *w, struct pl_expiries e);
/* As pl_metrics_start, for a page with only these dates. It may therefore have any IPv4 address,
 * and anybody may read it. */
PL_CHECKED pl_err pl_metrics_start_public(const char *address,
                                          void (*write)(void *arg, struct pl_wr *w), void *arg);

/* callers.c. Any thread may call these. */
/* Records when the certificate of an authorised caller expires, in place of its previous one. Logs
 * that once a day during the last 14 days. With an `expires_s` of 0, it forgets the caller. */
void pl_callers_note(const char *name, int64_t expires_s);
/* The same for a certificate from the caller's CA, unless it was issued for less than 31 days.
 * Programs renew those, and they would raise the alert every time. */
void pl_callers_note_issued(const char *name, int64_t from_s, int64_t expires_s);
/* Writes the earliest expiry among the callers of the last week, if there is one. */
void pl_metric_callers(struct pl_wr *w);

#endif
