#include "daemons/common/expiry.h"

#include "platform/metrics.h"

static void put_time(struct pl_wr *w, const char *name, const char *help, int64_t at_s)
{
    if (at_s > 0)
        pl_metric(w, name, "gauge", help, (uint64_t)at_s);
}

void pl_metric_expiries(struct pl_wr *w, struct pl_expiries e)
{
    put_time(w, "pleiad_collateral_expiry_timestamp_seconds",
             "when the first of the collateral in use expires", e.collateral_s);
    put_time(w, "pleiad_certificate_expiry_timestamp_seconds",
             "when the first of the TLS certificates in use expires", e.certificate_s);
    put_time(w, "pleiad_secret_id_expiry_timestamp_seconds",
             "when the next secret id of the logins expires", e.secret_id_s);
    put_time(w, "pleiad_grant_expiry_timestamp_seconds", "when the grant for new keys expires",
             e.grant_s);
}
