/* Verifying without a vault: what is trusted, and the report for people. */
#include "platform/platform.h"
#include "private/threshold.h"
#include "tools/import/import.h"

#include <stdlib.h>
#include <string.h>

enum { ROSTERS_MAX = 32 << 20 };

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

static int open_with_rosters(const struct tool *t, struct tool_offline *o, const char *path)
{
    struct pl_wr anchor PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr rosters PL_CLEANUP(pl_wr_free) = {0};
    if (!path)
        return tool_usage(t, "--rosters needs the team's --anchor");
    pl_err e = tool_read(&rosters, tool_text(t, "rosters"), ROSTERS_MAX);
    if (e != PL_OK)
        return tool_fail(t, tool_text(t, "rosters"), e);
    e = tool_read_anchor(&anchor, path);
    if (e == PL_OK)
        e = pl_anchor_offline(&o->anchor, o->app, tool_bytes(&anchor), tool_bytes(&rosters));
    return e == PL_OK ? -1 : tool_app_fail(t, o->app, path, e);
}

static int open_anchor(const struct tool *t, struct tool_offline *o)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *path = tool_text(t, "anchor");
    struct tool_home home;
    if (tool_text(t, "rosters"))
        return open_with_rosters(t, o, path);
    if (!path && !tool_exists(tool_home_name(t)))
        return tool_usage(t, "there is no folder here: name the genuine vaults with --anchor%s",
                          tool_takes(t, "profile") ? " or --profile" : "");
    pl_err e = path ? tool_read_anchor(&text, path) : tool_home(&home, t, false);
    if (e == PL_OK)
        e = path ? pl_anchor_read(&o->anchor, o->app, text.p, text.n)
                 : pl_hsm_folder_anchor(&o->anchor, o->app, home.dir);
    if (pl_err_code(e) == PL_E_ROSTER_NONE || pl_err_code(e) == PL_E_ROSTER_UNCONFIRMED)
        tool_note(t, "without a network, add --rosters with a copy of rosters.*.json from a "
                     "member's folder");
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

/* Prints a string or any other JSON value, with `end` after each line. */
static void put_text(FILE *f, struct pl_span value, const char *end)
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
        fputs(end, f);
    }
    free(text);
}

static void put_value(FILE *f, struct pl_span value) { put_text(f, value, "\n"); }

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

static bool has_value(struct pl_span object, const char *member, const char *json)
{
    return pl_span_is(pl_json_member(object, member), json);
}

static bool may_have_copies(struct pl_span report)
{
    return has_value(report, "custody", "\"replicated\"") ||
           has_value(report, "origin", "\"handed_over\"") ||
           has_value(report, "children_kept", "\"unknown\"");
}

static const char *mobility_text(struct pl_span report)
{
    const struct pl_span mobility = pl_json_member(report, "mobility");
    if (has_value(report, "children_kept", "\"yes\""))
        return "YES: a derived key was kept, and this policy does not govern it";
    if (has_value(mobility, "transfer", "\"now\""))
        return "YES: the policy lets the key move to the vaults of its vault profiles";
    if (has_value(mobility, "transfer", "\"after_change\""))
        return "YES, after a change of the policy";
    if (may_have_copies(report))
        return "not under this policy, but other copies may have other policies";
    return is_true(mobility, "policy_sealed") ? "no, and the policy cannot be changed"
                                              : "no, and no change of the policy can allow it";
}

/* What the policy cannot tell. */
static const char *other_holders(struct pl_span report)
{
    const struct pl_span origin = pl_json_member(report, "origin");
    if (!origin.n)
        return NULL;
    if (!pl_span_is(origin, "\"generated\""))
        return pl_json_member(report, "members").n
                   ? "also whoever could get it before it was imported"
                   : "also whoever could get it before it came into this vault";
    if (may_have_copies(report) || has_value(report, "children_kept", "\"yes\""))
        return "also whoever the policies of its other copies allow";
    return NULL;
}

static void put_extraction(FILE *f, struct pl_span report)
{
    const char *label = "Who can extract it", *others = other_holders(report);
    struct pl_json j;
    struct pl_span way;
    pl_json_init(&j, pl_json_member(report, "extraction"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &way); label = "") {
        fprintf(f, "%-21s", label);
        put_text(f, pl_json_member(way, "who"), ", by ");
        put_value(f, pl_json_member(way, "how"));
    }
    if (*label)
        fprintf(f, "%-21snobody%s\n", label, others ? " under this policy" : "");
    if (others)
        fprintf(f, "%-21s%s\n", "", others);
}

static void put_section(FILE *f, const char *title, struct pl_span value)
{
    if (!value.n)
        return;
    fprintf(f, "\n%s:\n", title);
    put_value(f, value);
}

struct row {
    const char *label, *member;
};

static void put_rows(FILE *f, const struct row *row, struct pl_span object)
{
    for (; row->label; row++)
        put_row(f, row->label, pl_json_member(object, row->member));
}

static void put_vault(FILE *f, struct pl_span holder)
{
    static const struct row rows[] = {
        {"Vault", "vault_id"},
        {"TEE", "tee"},
        {"Measurement", "measurement"},
        {"Configuration", "config_root"},
        {"TCB status", "tcb"},
        {"Debug", "debug"},
        {"Memory", "memory"},
        {"Evidence made", "certificate_not_before"},
        {"Evidence valid at", "verified_at"},
        {0},
    };
    put_rows(f, rows, pl_json_member(holder, "vault"));
    put_row(f, "Policy SHA-256", pl_json_member(holder, "policy_sha256"));
}

/* The report itself for a whole key, and otherwise its members. */
static size_t list_holders(struct pl_span out[static PL_HSM_MEMBERS_MAX], struct pl_span report)
{
    const struct pl_span members = pl_json_member(report, "members");
    struct pl_json j;
    size_t n = 0;
    out[0] = report;
    if (!members.n)
        return 1;
    pl_json_init(&j, members);
    for (pl_json_array(&j); n < PL_HSM_MEMBERS_MAX && pl_json_item(&j) && pl_json_raw(&j, &out[n]);)
        n++;
    return n;
}

static void put_ever_whole(FILE *f, struct pl_span report)
{
    const struct pl_span dealer = pl_json_member(report, "dealer");
    const bool unwitnessed = has_value(report, "origin", "\"handed_over\"");
    fprintf(f, "%-21s", "Ever whole");
    if (dealer.n) {
        fputs("YES: in vault ", f);
        put_text(f, dealer, "");
        fputs(unwitnessed ? ", according to earlier members\n" : ", which generated this version\n",
              f);
    } else if (has_value(report, "origin", "\"generated\"")) {
        fputs("no: this version was generated jointly\n", f);
    } else {
        fputs(unwitnessed ? "UNKNOWN: no present member took part in generating this version\n"
                          : "YES: one machine had it whole, and imported it\n",
              f);
    }
}

static void put_sharing(FILE *f, struct pl_span report, size_t members)
{
    fprintf(f, "%-21s", "Threshold");
    put_text(f, pl_json_member(report, "threshold"), "");
    fprintf(f, " of %zu members, each on another machine\n", members);
    put_row(f, "Vendors", pl_json_member(report, "vendors"));
    put_row(f, "Generation", pl_json_member(report, "generation"));
    put_ever_whole(f, report);
    if (!has_value(report, "generation", "1"))
        fprintf(f, "%-21s%s\n", "Earlier members",
                "not shown; if there were others, the key's policy at that time accepted their "
                "builds");
}

void tool_offline_print(const struct tool *t, FILE *f, const struct tool_offline *o)
{
    static const struct row rows[] = {
        {"Name", "name"},
        {"Owner", "owner_sha256"},
        {"Prepared by", "prepared_by"},
        {"Type", "type"},
        {"Version", "version"},
        {"Origin", "origin"},
        {"Exportable", "exportable"},
        {"Stays whole because", "whole_because"},
        {"Custody", "custody"},
        {"Children kept", "children_kept"},
        {"Created by", "created_latest"},
        {"Offer valid until", "not_after"},
        {"Holds a sealed key", "sealed"},
        {"Hybrid sealing", "hybrid"},
        {0},
    };
    const struct pl_span report = tool_offline_report(o);
    const struct pl_span mobility = pl_json_member(report, "mobility");
    struct pl_span holder[PL_HSM_MEMBERS_MAX];
    const size_t holders = list_holders(holder, report);
    bool simulated = false;
    if (t->json) {
        fprintf(f, "%s\n", (const char *)report.p);
        return;
    }
    for (size_t i = 0; i < holders; i++)
        simulated |= is_true(pl_json_member(holder[i], "vault"), "simulated");
    if (simulated)
        fputs("SIMULATED HARDWARE: this evidence proves nothing about a real TEE.\n", f);
    put_rows(f, rows, report);
    if (holders > 1)
        put_sharing(f, report, holders);
    else
        put_vault(f, report);
    fprintf(f, "%-21s%s\n", "Can move", mobility_text(report));
    put_extraction(f, report);
    put_row(f, "In vault backups", pl_json_member(mobility, "backups"));
    for (size_t i = 0; holders > 1 && i < holders; i++) {
        fprintf(f, "\nMember %zu:\n", i + 1);
        put_vault(f, holder[i]);
    }
    put_section(f, "Public key", pl_json_member(report, "public_key"));
    put_section(f, "Policy", pl_json_member(report, "policy_text"));
}
