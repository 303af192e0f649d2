#include "daemons/common/expiry.h"

#include "platform/metrics.h"

void pl_metric_expiries(struct pl_wr *w, struct pl_expiries e)
{
    pl_metric_collateral(w, e.collateral);
    pl_metric_time(w, "pleiad_certificate_expiry_timestamp_seconds",
                   "when the first of the TLS certificates in use expires", e.certificate_s);
    pl_metric_time(w, "pleiad_secret_id_expiry_timestamp_seconds",
                   "when the next secret id of the logins expires", e.secret_id_s);
    pl_metric_time(w, "pleiad_grant_expiry_timestamp_seconds",
                   "when the grant for new keys expires", e.grant_s);
}
