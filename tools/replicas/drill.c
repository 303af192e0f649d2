/* pleiad drill. */
#include "pleiad/drill.h"
#include "platform/platform.h"
#include "pleiad/luks.h"
#include "tools/key_rows.h"
#include "tools/use/use.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

struct drill {
    struct tool_use use;
    struct pl_app *app; /* for reading a container */
    struct pl_luks *luks;
    struct pl_health *report;
};

static void drill_end(struct drill *d)
{
    pl_health_free(d->report);
    pl_luks_free(d->luks);
    pl_app_close(d->app);
    tool_use_end(&d->use);
}

static pl_err read_container(struct drill *d, struct pl_drill_order *order, const char *name)
{
    unsigned token;
    PL_TRY(pl_app_open(&d->app, &(struct pl_app_config){.no_tee = true}));
    PL_TRY(pl_luks_new(&d->luks, d->app, order->key, NULL));
    PL_TRY(pl_luks_load(d->luks));
    PL_TRY(pl_luks_find(d->luks, name, &token));
    const enum pl_luks_state state = pl_luks_token_state(d->luks, token);
    PL_REQUIRE(state != PL_LUKS_NO_KEYSLOT, LUKS_KEYSLOT);
    PL_REQUIRE(state == PL_LUKS_BOUND || state == PL_LUKS_STALE, LUKS_TOKEN);
    order->key = NULL;
    order->descriptor = pl_luks_token_descriptor(d->luks, token);
    order->bound = pl_luks_bound(d->luks);
    return PL_OK;
}

static pl_err examine(struct tool *t, struct drill *d)
{
    const char *key = tool_text(t, "key");
    char path[PL_HSM_PATH_SIZE];
    bool named;
    struct pl_drill_order order =
        PL_DRILL_ORDER(.key = key, .require_access = tool_flag(t, "require-access"),
                       .exercise = true);
    if (!key)
        return pl_hsm_inventory(&d->report, d->use.hsm, 0);
    PL_TRY(pl_hsm_key_find(path, &named, d->use.hsm, key));
    if (!named && pl_luks_is_container(path))
        PL_TRY(read_container(d, &order, tool_text(t, "name")));
    return pl_hsm_drill(&d->report, d->use.hsm, &order);
}

/* ---- Output ---------------------------------------------------------------------------------- */

static const char *reason_of(const struct pl_holder_health *v)
{
    return *v->detail && strncmp(v->detail, "vault ", 6) != 0 ? v->detail : pl_error_text(v->error);
}

/* The first holder that is not ready. */
static void print_cause(const struct pl_key_health *k)
{
    char id[2 * PL_ID_BYTES + 1];
    for (size_t i = 0; i < k->holders; i++) {
        const struct pl_holder_health *v = pl_health_holder(k, i);
        if (v->ready)
            continue;
        pl_hex(id, PL_ARR(v->place->vault_id));
        printf("; vault %.8s: ", id);
        tool_put(stdout, reason_of(v));
        return;
    }
}

static void print_summary(const struct pl_key_health *k, bool with_cause, bool is_disk)
{
    static const char *const words[] = {[PL_HEALTH_UNAVAILABLE] = "UNAVAILABLE",
                                        [PL_HEALTH_DEGRADED] = "DEGRADED",
                                        [PL_HEALTH_OK] = "OK"};
    printf("%s: ", k->status == PL_HEALTH_OK && k->at_risk ? "AT RISK" : words[k->status]);
    tool_put(stdout, k->name);
    printf(": %u of %u vaults ready, %u needed", k->ready, k->holders, k->needed);
    fputs(k->threshold && k->needed > k->threshold ? " to wrap" : "", stdout);
    if (k->margin > 0)
        printf("; %d more may fail", k->margin);
    else if (k->margin == 0)
        fputs(k->holders == 1 ? "; no more may fail: this is its only copy" : "; no more may fail",
              stdout);
    if (k->margin < (int)k->ready - (int)k->needed)
        fputs(", since the vaults witness each other", stdout);
    fputs(*k->warning ? "; " : "", stdout);
    tool_put(stdout, k->warning);
    if (with_cause)
        print_cause(k);
    if (k->repairable)
        printf("; `pleiad %s` restores what is missing",
               is_disk ? "luks reshare --replace" : "repair");
    putchar('\n');
}

static pl_err print_holders(const struct tool *t, const struct pl_key_health *k)
{
    static const char *const heads[] = {"VAULT", "ENDPOINT", "RESULT"};
    struct tool_table tab = tool_table(3, heads);
    for (size_t i = 0; i < k->holders; i++) {
        const struct pl_holder_health *v = pl_health_holder(k, i);
        char id[2 * PL_ID_BYTES + 1];
        pl_hex(id, PL_ARR(v->place->vault_id));
        tool_cellf(&tab, "%.8s", id);
        tool_cell(&tab, v->place->endpoint);
        if (!v->ready)
            tool_cellf(&tab, "%s [%s]", reason_of(v), pl_error_name(v->error));
        else if (v->exercised)
            tool_cell(&tab, "ready; its part of a trial use was correct");
        else if (v->permitted)
            tool_cellf(&tab, "ready; it would %s for this caller", k->operation);
        else
            tool_cellf(&tab, "ready; but not to %s for this caller", k->operation);
    }
    return tool_table_print(t, &tab);
}

/* With --json there is one line for each key. */
static pl_err print_key(const struct tool *t, const struct pl_key_health *k, bool is_disk)
{
    struct pl_hsm_result *json;
    struct pl_span text;
    if (!t->json) {
        print_summary(k, !tool_text(t, "key"), is_disk);
        return tool_text(t, "key") ? print_holders(t, k) : PL_OK;
    }
    PL_TRY(pl_health_json(&json, k));
    text.p = pl_hsm_result_bytes(json, &text.n);
    const pl_err e = tool_json(t, text);
    pl_hsm_result_free(json);
    return e;
}

/* ---- Metrics --------------------------------------------------------------------------------- */

/* A key that its owner has frozen or deleted is unavailable, but that is no reason for an alert. */
static const char *metric_status(const struct pl_key_health *k)
{
    for (size_t i = 0; k->status == PL_HEALTH_UNAVAILABLE && i < k->holders; i++) {
        const struct pl_holder_health *v = pl_health_holder(k, i);
        if (strcmp(v->frozen_by, "request") == 0 || tool_copy_is_deleted(v))
            return "suspended";
    }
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

/* The names of a folder's keys need no escaping in a label. */
static void put_metrics(FILE *f, const struct pl_health *h)
{
    static const char *const words[] = {"ok", "at_risk", "degraded", "unavailable", "suspended"};
    put_gauge(f, "pleiad_drill_keys", "keys of each status");
    for (size_t w = 0; w < sizeof(words) / sizeof(*words); w++) {
        size_t n = 0;
        for (size_t i = 0; i < pl_health_keys(h); i++)
            n += strcmp(metric_status(pl_health_key(h, i)), words[w]) == 0;
        (void)fprintf(f, "pleiad_drill_keys{status=\"%s\"} %zu\n", words[w], n);
    }
    put_gauge(f, "pleiad_key_margin", "how many more of a key's vaults may fail");
    for (size_t i = 0; i < pl_health_keys(h); i++) {
        const struct pl_key_health *k = pl_health_key(h, i);
        (void)fprintf(f, "pleiad_key_margin{key=\"%s\",status=\"%s\"} %d\n", k->name,
                      metric_status(k), k->margin);
    }
    put_time(f, "pleiad_vault_list_expiry_timestamp_seconds", "when the vault list expires",
             pl_health_expiries(h)->vault_list_s);
    put_time(f, "pleiad_collateral_expiry_timestamp_seconds",
             "when the first of the collateral in use expires",
             pl_health_expiries(h)->collateral_s);
    put_time(f, "pleiad_drill_timestamp_seconds", "when the drill ran", time(NULL));
}

/* The file is replaced at once, so that a collector never reads half of it. */
static pl_err write_metrics(const char *path, const struct pl_health *h)
{
    char *text = NULL;
    size_t n = 0;
    FILE *f = open_memstream(&text, &n);
    PL_REQUIRE(f, NO_MEMORY);
    put_metrics(f, h);
    const bool whole = !ferror(f);
    const pl_err e = fclose(f) == 0 && whole
                         ? pl_file_write(path, pl_span(text, n), 0644, PL_FILE_REPLACE)
                         : PL_FAIL(NO_MEMORY);
    free(text);
    return e;
}

/* ---- The command ----------------------------------------------------------------------------- */

static int exit_status(const struct tool *t, const struct pl_key_health *k)
{
    if (k->status == PL_HEALTH_UNAVAILABLE)
        return TOOL_UNREACHABLE;
    const bool enough = tool_text(t, "min-margin")
                            ? (uint64_t)k->margin >= tool_number(t, "min-margin", 0) && !*k->warning
                            : k->status == PL_HEALTH_OK;
    return enough ? TOOL_DONE : TOOL_REFUSED;
}

static pl_err print_keys(int *worst, const struct tool *t, const struct drill *d)
{
    const struct pl_health *report = d->report;
    const char *name = tool_text(t, "name");
    for (size_t i = 0; i < pl_health_keys(report); i++) {
        const struct pl_key_health *k = pl_health_key(report, i);
        const int status = exit_status(t, k);
        *worst = status > *worst ? status : *worst;
        PL_REQUIRE(!name || strcmp(name, k->name) == 0, ANCHOR_KEY);
        PL_TRY(print_key(t, k, d->luks != NULL));
    }
    return PL_OK;
}

/* An error proves nothing, so it has the status of an unavailable key and not of a degraded one. */
static int drill(struct tool *t)
{
    struct drill d PL_CLEANUP(drill_end) = {0};
    const char *key = tool_text(t, "key");
    if (!key == !tool_flag(t, "all"))
        return tool_usage(t, "give either --key or --all");
    if (!key && (tool_flag(t, "require-access") || tool_text(t, "name")))
        return tool_usage(t, "--require-access and --name go with --key");
    if (key && tool_text(t, "metrics"))
        return tool_usage(t, "--metrics goes with --all");
    const bool as_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER;
    if (tool_use_connect(t, &d.use, as_owner, tool_text(t, "identity")) >= 0)
        return TOOL_UNREACHABLE;
    int worst = TOOL_DONE;
    pl_err e = examine(t, &d);
    if (e == PL_OK)
        e = print_keys(&worst, t, &d);
    if (e == PL_OK && tool_text(t, "metrics")) {
        key = tool_text(t, "metrics");
        e = write_metrics(key, d.report);
    }
    if (e == PL_OK)
        return worst;
    tool_use_fail(t, key, e);
    return TOOL_UNREACHABLE;
}

static const struct tool_opt drill_opts[] = {
    {.name = "key",
     .arg = TOOL_TEXT,
     .meta = "KEY",
     .help = "a key's name in the folder, its descriptor, or a LUKS2 container"},
    {.name = "all", .arg = TOOL_FLAG, .help = "instead: a quick check of every key in the folder"},
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the name that the key must have; it selects one of a container's keys"},
    {.name = "min-margin",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .max = PL_VAULTS_MAX,
     .help = "succeed if at least N more vaults may fail (default: if all are ready)"},
    {.name = "require-access",
     .arg = TOOL_FLAG,
     .help = "count only vaults that would let this caller use the key"},
    {.name = "metrics",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "with --all: also write the result to this file for Prometheus"},
    TOOL_CALLER_OPTS,
    {0},
};

const struct tool_cmd tool_drill[] = {
    {.verb = "",
     .summary = "check that a key could be recovered or used now, without releasing it",
     .args = "",
     .opts = drill_opts,
     .example = "pleiad drill --key db --min-margin 1",
     .run = drill},
    {0},
};
