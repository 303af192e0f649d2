/* Writing metrics in Prometheus's text format, version 0.0.4. Errors show in the writer. */
#ifndef PL_PLATFORM_METRICS_H
#define PL_PLATFORM_METRICS_H

#include "base/base.h"
#include "platform/expiry.h"

/* Starts a metric. `kind` is "gauge" or "counter". */
void pl_metric_head(struct pl_wr *w, const char *name, const char *kind, const char *help);
/* A whole metric with one sample. */
void pl_metric(struct pl_wr *w, const char *name, const char *kind, const char *help, uint64_t v);
/* A gauge with a Unix time. It is left out if the time is 0. */
void pl_metric_time(struct pl_wr *w, const char *name, const char *help, int64_t at_s);
void pl_metric_collateral(struct pl_wr *w, struct pl_collateral_dates dates);

struct pl_label {
    const char *name;     /* NULL ends a list */
    struct pl_span value; /* any text, which is escaped */
};
/* One sample of a metric with at least one label. */
void pl_metric_sample(struct pl_wr *w, const char *name, const struct pl_label *labels, int64_t v);
#define PL_LABELS(...) ((const struct pl_label[]){__VA_ARGS__, {0}})

#endif
