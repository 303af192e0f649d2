/* Verifying without a vault: what is trusted, and the report for people. */
#include "platform/platform.h"
#include "tools/import/import.h"

#include <stdlib.h>
#include <string.h>

/* The folder's roots apply unless the options name what is trusted. */
static pl_err open_app(struct pl_app **out, const struct tool *t)
{
    const struct pl_root_file root = {tool_text(t, "dev-root"), "dev", "sgx", true};
    const struct pl_app_config cfg = {.no_tee = true,
                                      .collateral = tool_text(t, "collateral"),
                                      .root = &root,
                                      .roots = root.path != NULL};
    struct tool_home home;
    if (!root.path && !cfg.collateral && (tool_text(t, "dir") || tool_exists(tool_home_name(t)))) {
        PL_TRY(tool_home(&home, t, false));
        return tool_app(out, &home, false);
    }
    PL_TRY(pl_app_open(out, &cfg));
    return pl_process_harden();
}

static int open_anchor(const struct tool *t, struct tool_offline *o)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *path = tool_text(t, "anchor");
    struct tool_home home;
    if (!path && !tool_exists(tool_home_name(t)))
        return tool_usage(t, "there is no folder here: name the genuine vaults with --anchor%s",
                          tool_takes(t, "profile") ? " or --profile" : "");
    pl_err e = path ? tool_read(&text, path, TOOL_FILE_MAX) : tool_home(&home, t, false);
    if (e == PL_OK)
        e = path ? pl_anchor_read(&o->anchor, o->app, text.p, text.n)
                 : pl_hsm_folder_anchor(&o->anchor, o->app, home.dir);
    return e == PL_OK ? -1 : tool_app_fail(t, o->app, path ? path : tool_home_name(t), e);
}

int tool_offline_begin(const struct tool *t, struct tool_offline *o, bool with_anchor)
{
    const pl_err e = open_app(&o->app, t);
    if (e != PL_OK)
        return tool_app_fail(t, NULL, NULL, e);
    return with_anchor ? open_anchor(t, o) : -1;
}

void tool_offline_end(struct tool_offline *o)
{
    pl_hsm_result_free(o->report);
    pl_anchor_free(o->anchor);
    pl_app_close(o->app);
}

struct pl_span tool_offline_report(const struct tool_offline *o)
{
    struct pl_span json;
    json.p = pl_hsm_result_bytes(o->report, &json.n);
    return json;
}

/* ---- The report ------------------------------------------------------------------------------ */

static bool is_true(struct pl_span object, const char *member)
{
    return pl_span_is(pl_json_member(object, member), "true");
}

/* Prints a string or any other JSON value, a line at a time. */
static void put_value(FILE *f, struct pl_span value)
{
    char *text = calloc(value.n + 1, 1);
    struct pl_json j;
    size_t n;
    if (!text)
        return;
    pl_json_init(&j, value);
    if (!pl_json_str(&j, text, value.n + 1, 0, &n))
        memcpy(text, value.p, value.n);
    for (char *rest = text; rest && *rest;) {
        tool_put(f, strsep(&rest, "\n"));
        fputc('\n', f);
    }
    free(text);
}

static void put_row(FILE *f, const char *label, struct pl_span value)
{
    if (!value.n)
        return;
    fprintf(f, "%-21s", label);
    if (pl_span_is(value, "true") || pl_span_is(value, "false"))
        fputs(pl_span_is(value, "true") ? "yes\n" : "no\n", f);
    else
        put_value(f, value);
}

static const char *mobility_text(struct pl_span report)
{
    const struct pl_span mobility = pl_json_member(report, "mobility");
    const struct pl_span kept = pl_json_member(report, "children_kept");
    if (pl_span_is(kept, "\"yes\""))
        return "YES: a derived key was kept, and this policy does not govern it";
    if (is_true(mobility, "other_vaults"))
        return "YES: the policy lets the key move to the vaults of its vault profiles";
    if (pl_span_is(pl_json_member(report, "custody"), "\"replicated\"") ||
        pl_span_is(kept, "\"unknown\""))
        return "not under this policy, but other copies may have other policies";
    return is_true(mobility, "policy_sealed") ? "no, and the policy cannot be changed"
                                              : "not under this policy, which is not sealed";
}

static void put_section(FILE *f, const char *title, struct pl_span value)
{
    if (!value.n)
        return;
    fprintf(f, "\n%s:\n", title);
    put_value(f, value);
}

void tool_offline_print(const struct tool *t, FILE *f, const struct tool_offline *o)
{
    static const struct {
        const char *label, *member;
        bool of_vault;
    } rows[] = {
        {"Name", "name", false},
        {"Owner", "owner_sha256", false},
        {"Type", "type", false},
        {"Version", "version", false},
        {"Origin", "origin", false},
        {"Exportable", "exportable", false},
        {"Custody", "custody", false},
        {"Children kept", "children_kept", false},
        {"Created by", "created_latest", false},
        {"Offer valid until", "not_after", false},
        {"Holds a sealed key", "sealed", false},
        {"Hybrid sealing", "hybrid", false},
        {"Vault", "vault_id", true},
        {"TEE", "tee", true},
        {"Measurement", "measurement", true},
        {"Configuration", "config_root", true},
        {"TCB status", "tcb", true},
        {"Debug", "debug", true},
        {"Memory", "memory", true},
        {"Evidence made", "certificate_not_before", true},
        {"Evidence valid at", "verified_at", true},
        {"Policy SHA-256", "policy_sha256", false},
    };
    const struct pl_span report = tool_offline_report(o), vault = pl_json_member(report, "vault");
    const struct pl_span mobility = pl_json_member(report, "mobility");
    if (t->json) {
        fprintf(f, "%s\n", (const char *)report.p);
        return;
    }
    if (is_true(vault, "simulated"))
        fputs("SIMULATED HARDWARE: this evidence proves nothing about a real TEE.\n", f);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        put_row(f, rows[i].label,
                pl_json_member(rows[i].of_vault ? vault : report, rows[i].member));
    fprintf(f, "%-21s%s\n", "Can move", mobility_text(report));
    put_row(f, "In vault backups", pl_json_member(mobility, "backups"));
    put_section(f, "Public key", pl_json_member(report, "public_key"));
    put_section(f, "Policy", pl_json_member(report, "policy_text"));
}
