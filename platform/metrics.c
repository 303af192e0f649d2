#include "platform/metrics.h"

void pl_metric_head(struct pl_wr *w, const char *name, const char *kind, const char *help)
{
    const char *const parts[] = {"# HELP ", name, " ", help, "\n# TYPE ", name, " ", kind, "\n"};
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
        pl_wr_str(w, parts[i]);
}

void pl_metric(struct pl_wr *w, const char *name, const char *kind, const char *help, uint64_t v)
{
    pl_metric_head(w, name, kind, help);
    pl_wr_str(w, name);
    pl_wr_u8(w, ' ');
    pl_wr_decimal(w, v);
    pl_wr_u8(w, '\n');
}

void pl_metric_time(struct pl_wr *w, const char *name, const char *help, int64_t at_s)
{
    if (at_s > 0)
        pl_metric(w, name, "gauge", help, (uint64_t)at_s);
}

void pl_metric_collateral(struct pl_wr *w, struct pl_collateral_dates dates)
{
    pl_metric_time(w, "pleiad_collateral_expiry_timestamp_seconds",
                   "when the first of the collateral in use expires", dates.expiry_s);
    pl_metric_time(w, "pleiad_collateral_warning_timestamp_seconds",
                   "when the first of it should have been replaced", dates.warning_s);
    pl_metric_time(w, "pleiad_collateral_renewal_timestamp_seconds",
                   "the last successful fetch of the part that has waited longest",
                   dates.renewed_s);
}

static void put_escaped(struct pl_wr *w, struct pl_span text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\\' || text.p[i] == '"' || text.p[i] == '\n')
            pl_wr_u8(w, '\\');
        pl_wr_u8(w, text.p[i] == '\n' ? 'n' : text.p[i]);
    }
}

void pl_metric_sample(struct pl_wr *w, const char *name, const struct pl_label *labels, int64_t v)
{
    pl_wr_str(w, name);
    for (const struct pl_label *label = labels; label->name; label++) {
        pl_wr_u8(w, label == labels ? '{' : ',');
        pl_wr_str(w, label->name);
        pl_wr_str(w, "=\"");
        put_escaped(w, label->value);
        pl_wr_u8(w, '"');
    }
    pl_wr_str(w, v < 0 ? "} -" : "} ");
    pl_wr_decimal(w, v < 0 ? -(uint64_t)v : (uint64_t)v);
    pl_wr_u8(w, '\n');
}
