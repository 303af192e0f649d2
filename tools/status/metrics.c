/* An inventory in Prometheus's text format. */
#include "platform/metrics.h"
#include "platform/platform.h"
#include "private/requests.h"
#include "tools/key_rows.h"
#include "tools/status/status.h"

#include <string.h>
#include <time.h>

static const char *const words[] = {"ok",          "at_risk",   "degraded",
                                    "unavailable", "suspended", "unknown"};
enum { WORDS = sizeof(words) / sizeof(*words), METRICS_BYTES = 256 << 20 };

/* A key that its owner has frozen or deleted is unavailable, but that is no reason for an alert. */
static const char *metric_status(const struct pl_key_health *k)
{
    if (k->verdict == PL_VERDICT_SUSPENDED)
        return "suspended";
    if (k->verdict == PL_VERDICT_DEGRADED)
        return "degraded";
    if (k->verdict == PL_VERDICT_UNKNOWN)
        return "unknown";
    return tool_key_health_word(k);
}

/* Items share a series if they have the same name or, for KV secrets, the same mount. */
static struct pl_span label_of(const struct pl_key_health *k)
{
    return pl_span(k->name,
                   strcspn(k->name, k->is_path ? "/" : "") + (k->is_path && strchr(k->name, '/')));
}

static void put_series(struct pl_wr *out, const char *name, struct pl_label label,
                       const char *status, long value)
{
    pl_metric_sample(out, name, PL_LABELS(label, {"status", pl_span_str(status)}), value);
}

struct group {
    struct pl_span label;
    long items[WORDS], margin[WORDS];
};

/* Sums the next run of KV secrets, or of other items, that have one label. */
static bool next_group(struct group *g, const struct pl_health *h, size_t *at, bool paths)
{
    *g = (struct group){0};
    for (const struct pl_key_health *k; (k = pl_health_key(h, *at)); ++*at) {
        if (k->is_path != paths)
            continue;
        if (g->label.n && !pl_span_eq(g->label, label_of(k)))
            break;
        g->label = label_of(k);
        for (size_t w = 0; w < WORDS; w++)
            if (strcmp(metric_status(k), words[w]) == 0 &&
                (!g->items[w]++ || k->margin < g->margin[w]))
                g->margin[w] = k->margin;
    }
    return g->label.n > 0;
}

static void put_items(struct pl_wr *out, const struct pl_health *h)
{
    long total[WORDS] = {0};
    struct group g;
    pl_metric_head(out, "pleiad_key_margin", "gauge", "how many more of a key's vaults may fail");
    for (int paths = 0; paths < 2; paths++)
        for (size_t at = 0; next_group(&g, h, &at, paths);)
            for (size_t w = 0; w < WORDS; w++) {
                total[w] += g.items[w];
                if (g.items[w])
                    put_series(out, "pleiad_key_margin", (struct pl_label){"key", g.label},
                               words[w], g.margin[w]);
            }
    pl_metric_head(out, "pleiad_drill_keys", "gauge", "keys, secrets and disks of each status");
    for (size_t w = 0; w < WORDS; w++)
        pl_metric_sample(out, "pleiad_drill_keys", PL_LABELS({"status", pl_span_str(words[w])}),
                         total[w]);
    pl_metric_head(out, "pleiad_drill_secrets", "gauge", "KV secrets of each mount and status");
    for (size_t at = 0; next_group(&g, h, &at, true);)
        for (size_t w = 0; w < WORDS; w++)
            put_series(out, "pleiad_drill_secrets", (struct pl_label){"mount", g.label}, words[w],
                       g.items[w]);
}

static void put_owners(struct pl_wr *out, const struct pl_health *h)
{
    static const char *const verdicts[PL_VERDICTS] = {[PL_VERDICT_LOST] = "lost",
                                                      [PL_VERDICT_UNAVAILABLE] = "unavailable",
                                                      [PL_VERDICT_DEGRADED] = "degraded",
                                                      [PL_VERDICT_SUSPENDED] = "suspended",
                                                      [PL_VERDICT_OK] = "ok"};
    pl_metric_head(out, "pleiad_data_owner_keys", "gauge",
                   "data owners' keys of each application and status");
    for (size_t i = 0; i < pl_health_keys(h); i++) {
        const struct pl_owners_keys keys = pl_inventory_owners(pl_health_key(h, i));
        for (size_t v = 0; keys.application && v < PL_VERDICTS; v++)
            if (verdicts[v])
                put_series(out, "pleiad_data_owner_keys",
                           (struct pl_label){"application", pl_span_str(keys.application)},
                           verdicts[v], (long)keys.count[v]);
    }
}

static void put_requests(struct pl_wr *out, const struct pl_health *h)
{
    const struct pl_waiting_info *request;
    int64_t oldest_s = 0;
    size_t n = 0;
    for (; (request = pl_inventory_request(h, n)); n++)
        oldest_s = !n || request->date_s < oldest_s ? request->date_s : oldest_s;
    pl_metric(out, "pleiad_requests_waiting", "gauge", "requests that wait for `pleiad approve`",
              n);
    pl_metric_time(out, "pleiad_oldest_request_timestamp_seconds",
                   "when the oldest waiting request was made", oldest_s);
}

static void put_metrics(struct pl_wr *out, const struct pl_health *h)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    const struct pl_health_expiries *ends = pl_health_expiries(h);
    put_items(out, h);
    put_owners(out, h);
    put_requests(out, h);
    pl_metric(out, "pleiad_vaults_may_fail", "gauge", "how many more vaults may fail", s->may_fail);
    pl_metric(out, "pleiad_unaccounted_copies", "gauge", "copies that no descriptor explains",
              s->unaccounted);
    pl_metric(out, "pleiad_stale_copies", "gauge", "unaccounted copies from before a vault left",
              s->stale);
    pl_metric(out, "pleiad_inventory_incomplete", "gauge",
              "1 if a descriptor or record is unreadable", *s->unreadable != '\0');
    pl_metric(out, "pleiad_not_backed_up", "gauge", "items that the last backup would not restore",
              s->not_backed_up);
    pl_metric_time(out, "pleiad_vault_list_expiry_timestamp_seconds", "when the vault list expires",
                   ends->vault_list_s);
    pl_metric_collateral(out, (struct pl_collateral_dates){ends->collateral_s,
                                                           ends->collateral_warning_s,
                                                           ends->collateral_renewed_s});
    pl_metric_time(out, "pleiad_drill_timestamp_seconds", "when the drill ran", time(NULL));
}

pl_err tool_metrics_text(struct pl_wr *out, const struct pl_health *h)
{
    *out = pl_wr_heap(METRICS_BYTES);
    put_metrics(out, h);
    const pl_err e = pl_wr_end(out);
    if (e != PL_OK)
        pl_wr_free(out);
    return e;
}

/* The file is replaced at once, so that a collector never reads half of it. */
pl_err tool_metrics_write(const char *path, const struct pl_health *h)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_metrics_text(&text, h));
    return pl_file_write(path, pl_wr_span(&text), 0644, PL_FILE_REPLACE);
}
