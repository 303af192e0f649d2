/* An inventory in Prometheus's text format. */
#include "platform/platform.h"
#include "tools/key_rows.h"
#include "tools/status/status.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

static const char *const words[] = {"ok",          "at_risk",   "degraded",
                                    "unavailable", "suspended", "unknown"};
enum { WORDS = sizeof(words) / sizeof(*words) };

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

static void put_gauge(FILE *f, const char *name, const char *help)
{
    (void)fprintf(f, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

static void put_time(FILE *f, const char *name, const char *help, int64_t at_s)
{
    if (!at_s)
        return;
    put_gauge(f, name, help);
    (void)fprintf(f, "%s %lld\n", name, (long long)at_s);
}

static void put_number(FILE *f, const char *name, const char *help, size_t n)
{
    put_gauge(f, name, help);
    (void)fprintf(f, "%s %zu\n", name, n);
}

/* Items share a series if they have the same name or, for KV secrets, the same mount. */
static struct pl_span label_of(const struct pl_key_health *k)
{
    return pl_span(k->name,
                   strcspn(k->name, k->is_path ? "/" : "") + (k->is_path && strchr(k->name, '/')));
}

static void put_series(FILE *f, const char *start, struct pl_span label, const char *status,
                       long value)
{
    (void)fputs(start, f);
    for (size_t i = 0; i < label.n; i++) {
        if (label.p[i] == '\\' || label.p[i] == '"' || label.p[i] == '\n')
            (void)fputc('\\', f);
        (void)fputc(label.p[i] == '\n' ? 'n' : label.p[i], f);
    }
    (void)fprintf(f, "\",status=\"%s\"} %ld\n", status, value);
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

static void put_items(FILE *f, const struct pl_health *h)
{
    long total[WORDS] = {0};
    struct group g;
    put_gauge(f, "pleiad_key_margin", "how many more of a key's vaults may fail");
    for (int paths = 0; paths < 2; paths++)
        for (size_t at = 0; next_group(&g, h, &at, paths);)
            for (size_t w = 0; w < WORDS; w++) {
                total[w] += g.items[w];
                if (g.items[w])
                    put_series(f, "pleiad_key_margin{key=\"", g.label, words[w], g.margin[w]);
            }
    put_gauge(f, "pleiad_drill_keys", "keys, secrets and disks of each status");
    for (size_t w = 0; w < WORDS; w++)
        (void)fprintf(f, "pleiad_drill_keys{status=\"%s\"} %ld\n", words[w], total[w]);
    put_gauge(f, "pleiad_drill_secrets", "KV secrets of each mount and status");
    for (size_t at = 0; next_group(&g, h, &at, true);)
        for (size_t w = 0; w < WORDS; w++)
            put_series(f, "pleiad_drill_secrets{mount=\"", g.label, words[w], g.items[w]);
}

static void put_owners(FILE *f, const struct pl_health *h)
{
    static const char *const verdicts[PL_VERDICTS] = {[PL_VERDICT_UNAVAILABLE] = "unavailable",
                                                      [PL_VERDICT_DEGRADED] = "degraded",
                                                      [PL_VERDICT_SUSPENDED] = "suspended",
                                                      [PL_VERDICT_OK] = "ok"};
    put_gauge(f, "pleiad_data_owner_keys", "data owners' keys of each application and status");
    for (size_t i = 0; i < pl_health_keys(h); i++) {
        const struct pl_owners_keys keys = pl_inventory_owners(pl_health_key(h, i));
        for (size_t v = PL_VERDICT_UNAVAILABLE; keys.application && v < PL_VERDICTS; v++)
            put_series(f, "pleiad_data_owner_keys{application=\"", pl_span_str(keys.application),
                       verdicts[v], (long)keys.count[v]);
    }
}

static void put_metrics(FILE *f, const struct pl_health *h)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    put_items(f, h);
    put_owners(f, h);
    put_number(f, "pleiad_vaults_may_fail", "how many more vaults may fail", s->may_fail);
    put_number(f, "pleiad_unaccounted_copies", "copies that no descriptor explains",
               s->unaccounted);
    put_number(f, "pleiad_stale_copies", "unaccounted copies from before a vault left", s->stale);
    put_number(f, "pleiad_inventory_incomplete", "1 if a descriptor or record is unreadable",
               *s->unreadable != '\0');
    put_number(f, "pleiad_not_backed_up", "items that the last backup would not restore",
               s->not_backed_up);
    put_time(f, "pleiad_vault_list_expiry_timestamp_seconds", "when the vault list expires",
             pl_health_expiries(h)->vault_list_s);
    put_time(f, "pleiad_collateral_expiry_timestamp_seconds",
             "when the first of the collateral in use expires",
             pl_health_expiries(h)->collateral_s);
    put_time(f, "pleiad_drill_timestamp_seconds", "when the drill ran", time(NULL));
}

char *tool_metrics_text(const struct pl_health *h)
{
    char *text = NULL;
    size_t n = 0;
    FILE *f = open_memstream(&text, &n);
    if (!f)
        return NULL;
    put_metrics(f, h);
    const bool whole = !ferror(f);
    if (fclose(f) == 0 && whole)
        return text;
    free(text);
    return NULL;
}

/* The file is replaced at once, so that a collector never reads half of it. */
pl_err tool_metrics_write(const char *path, const struct pl_health *h)
{
    char *text = tool_metrics_text(h);
    PL_REQUIRE(text, NO_MEMORY);
    const pl_err e = pl_file_write(path, pl_span_str(text), 0644, PL_FILE_REPLACE);
    free(text);
    return e;
}
