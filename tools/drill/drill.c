/* pleiad drill. */
#include "tools/status/status.h"
#include "base/message.h"
#include "tools/cli/tracked.h"

#include <string.h>

struct drill {
    struct tool_use use;
    struct tool_container disk;
    struct pl_health *report;
};

static void drill_end(struct drill *d)
{
    pl_health_free(d->report);
    tool_container_end(&d->disk);
    tool_use_end(&d->use);
}

static pl_err examine(struct tool *t, struct drill *d)
{
    const char *key = tool_key_locator(&d->use.found);
    struct pl_drill_order order = {
        .key = key, .require_access = tool_flag(t, "require-access"), .exercise = true};
    if (!key)
        return tool_inventory(&d->report, t, d->use.hsm);
    if (d->use.found.form == TOOL_FORM_DISK) { /* its key must also be bound to this container */
        PL_TRY(tool_container_read(&d->disk, d->use.found.given, tool_text(t, "name")));
        order.key = NULL;
        order.descriptor = d->disk.descriptor;
        order.bound = pl_luks_bound(d->disk.luks);
    }
    return pl_hsm_drill(&d->report, d->use.hsm, &order);
}

/* ---- Output ---------------------------------------------------------------------------------- */

static bool only_lacks_copy(const struct pl_holder_health *v)
{
    return v->absent && pl_err_code(v->error) == PL_E_DENIED;
}

static const char *reason_of(const struct pl_holder_health *v)
{
    if (*v->detail && !pl_detail_names_vault(v->detail))
        return v->detail;
    return only_lacks_copy(v) ? "it has no copy" : pl_error_text(v->error);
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

static const char *headline(const struct pl_key_health *k)
{
    static const char *const words[] = {[PL_HEALTH_UNAVAILABLE] = "UNAVAILABLE",
                                        [PL_HEALTH_DEGRADED] = "DEGRADED",
                                        [PL_HEALTH_OK] = "OK"};
    if (tool_is_hidden_path(k))
        return "UNKNOWN";
    return k->status == PL_HEALTH_OK && k->at_risk ? "AT RISK" : words[k->status];
}

static const char *remedy(const struct pl_key_health *k)
{
    if (k->item_class == PL_ITEM_DISK)
        return "luks reshare --replace";
    return k->outside && k->item_class == PL_ITEM_SECRET ? "key reshare --replace" : "repair";
}

static void print_summary(const struct pl_key_health *k, bool with_cause)
{
    printf("%s: ", headline(k));
    tool_put(stdout, k->name);
    printf(": %u of %u vaults ready, %u needed", k->ready, k->holders, k->needed);
    fputs(k->threshold && strcmp(k->type, "aes256_gcm") == 0 ? " to wrap" : "", stdout);
    if (k->margin > 0)
        printf("; %d more may fail", k->margin);
    else if (k->margin == 0)
        fputs(k->holders == 1 ? "; no more may fail: this is its only copy" : "; no more may fail",
              stdout);
    if (k->margin < (int)k->ready - (int)k->needed)
        fputs(", since the vaults witness each other", stdout);
    if (k->verdict == PL_VERDICT_LOST)
        fputs("; it is lost, unless a backup has it", stdout);
    else if (k->verdict == PL_VERDICT_UNKNOWN && with_cause)
        fputs("; its health is unknown", stdout);
    fputs(*k->warning ? "; " : "", stdout);
    tool_put(stdout, k->warning);
    if (with_cause)
        print_cause(k);
    if (k->repairable)
        printf("; `pleiad %s` restores what is missing", remedy(k));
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
        if (!v->ready && only_lacks_copy(v))
            tool_cell(&tab, reason_of(v));
        else if (!v->ready)
            tool_cellf(&tab, "%s [%s]", reason_of(v), pl_error_name(v->error));
        else if (v->exercised)
            tool_cell(&tab, "ready; its part of a trial use was correct");
        else if (v->permitted)
            tool_cellf(&tab, "ready; it would %s for this caller", k->operation);
        else
            tool_cellf(&tab, "ready; but not to %s for this caller", k->operation);
    }
    PL_TRY(tool_table_print(t, &tab));
    if (*k->vendors)
        printf("Vendors: %s\n", k->vendors);
    return PL_OK;
}

/* With --json there is one line for each key. */
static pl_err print_key(const struct tool *t, const struct pl_key_health *k)
{
    struct pl_hsm_result *json;
    struct pl_span text;
    if (!t->json) {
        print_summary(k, !tool_text(t, "key"));
        return tool_text(t, "key") ? print_holders(t, k) : PL_OK;
    }
    PL_TRY(pl_health_json(&json, k));
    text.p = pl_hsm_result_bytes(json, &text.n);
    const pl_err e = tool_json(t, text);
    pl_hsm_result_free(json);
    return e;
}

/* ---- The command ----------------------------------------------------------------------------- */

static int exit_status(const struct tool *t, const struct pl_key_health *k)
{
    if (tool_is_hidden_path(k) || (k->outside && k->verdict == PL_VERDICT_SUSPENDED))
        return TOOL_DONE;
    if (k->status == PL_HEALTH_UNAVAILABLE)
        return TOOL_UNREACHABLE;
    const bool enough = tool_text(t, "min-margin")
                            ? (uint64_t)k->margin >= tool_number(t, "min-margin", 0) && !*k->warning
                            : k->status == PL_HEALTH_OK;
    return enough ? TOOL_DONE : TOOL_REFUSED;
}

/* Reports what belongs to no item, and returns whether that fails the drill. */
static bool has_gaps(const struct tool *t, const struct pl_inventory_summary *s)
{
    if (*s->unreadable)
        tool_note(t, "the inventory is incomplete: %s", s->unreadable);
    if (s->stale)
        tool_note(t,
                  "%zu copies are unaccounted, and a vault has left since they were made; give "
                  "their disks or descriptors to `pleiad key track`",
                  s->stale);
    return s->stale || *s->unreadable;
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
        PL_TRY(print_key(t, k));
    }
    if (tool_flag(t, "all") && has_gaps(t, pl_inventory_summary(report)) && *worst == TOOL_DONE)
        *worst = TOOL_REFUSED;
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
    if (tool_use_connect(t, &d.use, as_owner, tool_text(t, "identity")) >= 0 ||
        (key && tool_key_find(&d.use.found, t, d.use.hsm, key) >= 0))
        return TOOL_UNREACHABLE;
    int worst = TOOL_DONE;
    pl_err e = examine(t, &d);
    if (e == PL_OK)
        e = print_keys(&worst, t, &d);
    if (e == PL_OK && tool_text(t, "metrics")) {
        key = tool_text(t, "metrics");
        e = tool_metrics_write(key, d.report);
    }
    if (e == PL_OK)
        return worst;
    tool_use_fail(t, key, e);
    return TOOL_UNREACHABLE;
}

static const struct tool_opt drill_opts[] = {
    TOOL_KEY_OPT(false),
    {.name = "all",
     .arg = TOOL_FLAG,
     .help = "instead: a quick check of every key, secret and tracked disk"},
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
