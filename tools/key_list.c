/* pleiad key list and describe: what vaults hold, as far as the caller may see it. */
#include "api/api.h"
#include "private/team.h"
#include "tools/cli/screen.h"
#include "tools/key_rows.h"
#include "tools/registry.h"

#include <stdlib.h>
#include <string.h>

enum { JSON_MAX = 64 << 20 };

struct shown {
    struct pl_key_info *key;
    size_t n;
    struct tool_key_rows rows;
    const char *name; /* of the key of --descriptor */
    char name_buffer[PL_HSM_NAME_MAX + 1];
    struct pl_answer answer; /* about one typed key, from the vault of key[0] */
    struct pl_api_key typed; /* borrows from the answer and from `scratch` */
    void *scratch;
};

static void shown_end(struct shown *s)
{
    free(s->key);
    free(s->scratch);
    pl_answer_free(&s->answer);
    tool_key_rows_free(&s->rows);
}

static void time_text(char out[static PL_TIME_LEN + 1], int64_t at)
{
    pl_time_format(out, at);
    out[PL_TIME_LEN] = '\0';
}

/* ---- for programs ---- */

static void describe_json(struct pl_jw *j, const struct pl_key_info *k)
{
    pl_jw_key(j, "allowed");
    pl_jw_text(j, k->allowed);
    pl_jw_key(j, "created_earliest");
    pl_jw_time(j, k->created_earliest_s);
    pl_jw_key(j, "created_latest");
    pl_jw_time(j, k->created_latest_s);
    pl_jw_key(j, "custody");
    pl_jw_text(j, k->custody);
    pl_jw_key(j, "exportable");
    pl_jw_bool(j, k->exportable);
    pl_jw_key(j, "generation");
    pl_jw_u64(j, k->generation);
    pl_jw_key(j, "index");
    pl_jw_u64(j, k->index);
    pl_jw_key(j, "memory");
    pl_jw_text(j, k->memory);
    pl_jw_key(j, "origin");
    pl_jw_text(j, k->origin);
    pl_jw_key(j, "policy_sha256");
    pl_jw_hex(j, PL_ARR(k->policy_sha256));
}

static void name_json(struct pl_jw *j, const struct shown *s, size_t i)
{
    const struct pl_key_health *row = tool_key_rows_find(&s->rows, i);
    if (row && !s->key[i].described) {
        pl_jw_key(j, "custody");
        pl_jw_text(j, row->custody);
    }
    if (row) {
        pl_jw_key(j, "health");
        pl_jw_text(j, tool_key_health_word(row));
        pl_jw_key(j, "margin");
        pl_jw_i64(j, row->margin);
        pl_jw_key(j, "name");
        pl_jw_text(j, row->name);
        pl_jw_key(j, "whole");
        pl_jw_bool(j, row->whole);
    }
    if (row && row->threshold) {
        pl_jw_key(j, "members");
        pl_jw_open(j, '[');
        for (size_t m = 0; m < row->holders; m++)
            pl_jw_hex(j, PL_ARR(pl_health_holder(row, m)->place->vault_id));
        pl_jw_close(j, ']');
        pl_jw_key(j, "threshold");
        pl_jw_u64(j, row->threshold);
        pl_jw_key(j, "vacancies");
        pl_jw_u64(j, row->vacancies);
    }
    if (i > 0 || !s->typed.has_versions)
        return;
    pl_jw_key(j, "min_version");
    pl_jw_u64(j, s->typed.min_version);
    pl_jw_key(j, "versions");
    pl_jw_raw(j, pl_json_member(pl_span(s->answer.body, s->answer.n), "versions"));
}

static pl_err print_json(const struct tool *t, const struct shown *s)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < s->n; i++) {
        const struct pl_key_info *k = &s->key[i];
        pl_jw_open(&j, '{');
        if (k->described)
            describe_json(&j, k);
        pl_jw_key(&j, "handle");
        pl_jw_b64u(&j, PL_ARR(k->handle));
        name_json(&j, s, i);
        pl_jw_key(&j, "pending");
        pl_jw_bool(&j, k->pending);
        pl_jw_key(&j, "policy_version");
        pl_jw_u64(&j, k->policy_version);
        pl_jw_key(&j, "state");
        pl_jw_text(&j, k->state);
        pl_jw_key(&j, "type");
        pl_jw_text(&j, k->type);
        pl_jw_key(&j, "vault_id");
        pl_jw_hex(&j, PL_ARR(k->vault_id));
        pl_jw_close(&j, '}');
        PL_TRY(tool_json_flow(&w));
    }
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* ---- for people ---- */

static void key_cells(struct tool_table *tab, const struct pl_key_info *k)
{
    char vault[65], handle[PL_B64U_LEN(16) + 1];
    pl_hex(vault, PL_ARR(k->vault_id));
    pl_b64u(handle, PL_ARR(k->handle));
    tool_cellf(tab, "%.8s", vault);
    tool_cell(tab, handle);
    tool_cell(tab, k->type);
    tool_cellf(tab, "%s%s", k->state, tool_pending(k->pending));
}

static void print_members(const struct pl_api_key *key)
{
    char id[2 * PL_ID_BYTES + 1], word[16];
    struct tool_line line = tool_line(0);
    putchar('\n');
    line.at = printf("it is a %llu-of-%zu threshold key with the members",
                     (unsigned long long)key->threshold, key->members.n);
    for (size_t i = 0; i < key->members.n; i++) {
        pl_hex(id, key->members.v[i]);
        snprintf(word, sizeof(word), " %.8s%s", id, i + 1 < key->members.n ? "," : "");
        tool_line_word(&line, word);
    }
}

static pl_err print_versions(const struct tool *t, const struct shown *s)
{
    static const char *const heads[] = {"VERSION", "CREATED AFTER", "STATE"};
    struct tool_table tab = tool_table(3, heads);
    for (size_t i = 0; i < s->typed.versions.n; i++) {
        const struct pl_api_key_version *v = &s->typed.versions.v[i];
        char when[PL_TIME_LEN + 1];
        time_text(when, v->created);
        tool_cellf(&tab, "%llu", (unsigned long long)v->version);
        tool_cell(&tab, when);
        tool_cell(&tab, i == 0                              ? "newest"
                        : v->version < s->typed.min_version ? "retired"
                                                            : "usable");
    }
    if (s->typed.has_threshold)
        print_members(&s->typed);
    printf("\nthe key is %sexportable\n", s->typed.exportable ? "" : "not ");
    return tool_table_print(t, &tab);
}

static pl_err print_described(const struct tool *t, const struct shown *s)
{
    /* That column disregards a freeze or deletion, but scripts know it by its released heading. */
    const char *allowed = tool_columns() ? "POLICY ALLOWS" : "ALLOWED NOW";
    const char *const heads[] = {"VAULT",   "HANDLE", "TYPE",       "STATE", "CUSTODY", "ORIGIN",
                                 "CREATED", "POLICY", "GENERATION", "NAME",  allowed};
    struct tool_table tab = tool_table(11, heads);
    for (size_t i = 0; i < s->n; i++) {
        const struct pl_key_info *k = &s->key[i];
        const struct pl_key_health *row = tool_key_rows_find(&s->rows, i);
        const char *name = row ? row->name : s->name;
        char when[PL_TIME_LEN + 1] = "", policy[65] = "";
        if (k->described)
            time_text(when, (k->created_earliest_s + k->created_latest_s) / 2);
        if (k->described)
            pl_hex(policy, PL_ARR(k->policy_sha256));
        key_cells(&tab, k);
        const bool readable = k->described && strcmp(k->memory, "host_readable") == 0;
        tool_cellf(&tab, "%s%s", k->described ? k->custody : "not shown",
                   readable ? " (host_readable)" : "");
        tool_cell(&tab, k->described ? k->origin : "");
        tool_cell(&tab, when);
        tool_cellf(&tab, "%.16s", policy);
        tool_cellf(&tab, "%llu", (unsigned long long)k->generation);
        tool_cell(&tab, name ? name : "-");
        tool_cell(&tab, k->allowed);
        PL_TRY(tool_table_flow(t, &tab));
    }
    PL_TRY(tool_table_print(t, &tab));
    return s->typed.has_versions ? print_versions(t, s) : PL_OK;
}

/* ---- both ---- */

static pl_err only(struct tool *t, struct tool_job *j, struct pl_wr *text,
                   struct pl_descriptor_info *out)
{
    PL_TRY(tool_read(text, tool_text(t, "descriptor"), TOOL_FILE_MAX));
    const struct pl_recover_order key = {.descriptor = text->p,
                                         .descriptor_bytes = text->n,
                                         .anchor = j->anchor,
                                         .name = tool_text(t, "name")};
    return pl_descriptor_verify(out, j->app, &key);
}

static pl_err read_versions(struct shown *s, struct tool_job *j)
{
    const size_t room = pl_api_scratch(PL_API_key) + 64;
    const struct pl_report_vault *at = j->report.vault;
    struct pl_place place;
    char handle[PL_B64U_LEN(16) + 1], path[64];
    while (memcmp(at->vault_id, s->key->vault_id, PL_ID_BYTES) != 0)
        at++;
    memcpy(place.vault_id, at->vault_id, PL_ID_BYTES);
    memcpy(place.endpoint, at->endpoint, sizeof(place.endpoint));
    pl_b64u(handle, PL_ARR(s->key->handle));
    snprintf(path, sizeof(path), "/v1/keys/%s%s", handle,
             strcmp(s->key->custody, "threshold") == 0 ? "?copies" : "");
    const struct pl_call_order order = {
        .place = &place, .anchor = j->anchor, .method = "GET", .path = path};
    PL_TRY(pl_vault_call(j->app, &order, &s->answer, NULL));
    s->scratch = malloc(room);
    PL_REQUIRE(s->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(s->scratch, room);
    struct pl_api_in in = {.body = pl_span(s->answer.body, s->answer.n), .scratch = &scratch};
    return pl_api_read_key(&s->typed, &in);
}

static pl_err look(struct tool *t, struct tool_job *j, struct shown *s, bool describe)
{
    static struct pl_place places[TOOL_IDS_MAX];
    static struct pl_descriptor_info info;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_list_order o = {.anchor = j->anchor,
                              .describe = describe,
                              .deadline_ms = (unsigned)tool_number(t, "deadline", 0)};
    if (tool_text(t, "descriptor")) {
        PL_TRY(only(t, j, &text, &info));
        o.only = &info;
        s->name = pl_team_key_name(s->name_buffer, info.name);
    } else {
        o.place = places;
        PL_TRY(tool_places_all(t, j->app, &j->h, places, &o.places));
    }
    PL_TRY(pl_keys_list(j->app, &o, &s->key, &s->n, &j->report));
    if (!describe || t->json || !o.only)
        PL_TRY(pl_keys_health(&s->rows.health, j->app, &o, &j->report, tool_home_name(t),
                              (struct pl_bytes){text.p, text.n}));
    PL_TRY(tool_key_rows(&s->rows, t, s->key, s->n));
    if (!o.only && !j->identity && tool_job_who(t, TOOL_OWNER) == TOOL_OWNER)
        PL_TRY(tool_key_rows_add_tracked(&s->rows, t));
    if (describe && o.only && s->n && strcmp(s->key->type, "raw_share") != 0)
        PL_TRY(read_versions(s, j));
    if (t->json)
        return print_json(t, s);
    return describe ? print_described(t, s) : tool_key_rows_print(t, &s->rows);
}

/* Vaults that do not answer are named, and the exit code says so; the others' keys are shown. */
static int run(struct tool *t, bool describe)
{
    struct tool_job j PL_CLEANUP(tool_job_end) = {0};
    struct shown s PL_CLEANUP(shown_end) = {0};
    char line[PL_REPORT_LINE];
    bool whole = true;
    j.identity = tool_text(t, "identity");
    j.token = tool_text(t, "token");
    int code = tool_job_begin(t, &j, tool_job_who(t, TOOL_OWNER));
    if (code >= 0)
        return code;
    pl_err e = look(t, &j, &s, describe);
    for (size_t i = 0; e == PL_OK && i < j.report.vaults; i++) {
        const struct pl_report_vault *v = &j.report.vault[i];
        if (!v->why || pl_ok(v->why))
            continue;
        whole = false;
        pl_report_line(line, v);
        if (!tool_flag(t, "report"))
            tool_note(t, "%s", line);
    }
    const char *one = tool_text(t, "descriptor");
    code = tool_job_done(t, &j, one ? one : tool_text(t, "anchor"), e);
    return code == TOOL_DONE && !whole ? TOOL_UNREACHABLE : code;
}

int tool_key_list(struct tool *t) { return run(t, false); }
int tool_key_describe(struct tool *t) { return run(t, true); }
