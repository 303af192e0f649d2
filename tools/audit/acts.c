#include "tools/audit/acts.h"
#include "tools/audit.h"
#include "tools/audit/filter.h"
#include "tools/audit_key.h"
#include "tools/cli/screen.h"

#include <string.h>

enum { LINE_BYTES = 64 << 10, COLUMNS = 8, KEY_COLUMN = 1, SCREEN_COLUMNS = 100 };

void audit_put_text(struct pl_jw *j, const char *name, const char *text)
{
    if (!text)
        return;
    pl_jw_put_text(j, name, text);
}

static bool is_logged(const struct pl_audit_event *event)
{
    return !event->of_vault || !pl_span_zero(PL_ARR(event->vault_id));
}

/* `secret` is NULL unless the act has changed a KV secret whose path is known. */
static pl_err print_line(const struct tool *t, const struct pl_audit_event *event, size_t n,
                         const struct pl_history_path *secret)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINE_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    if (secret && secret->part)
        pl_jw_put_bool(&j, "part", true);
    audit_put_text(&j, "path", secret ? secret->path : NULL);
    if (event->act_s)
        pl_jw_put_time(&j, "time", event->act_s);
    pl_jw_put_open(&j, "vaults", '[');
    for (const struct pl_audit_event *e = event; e < event + n && is_logged(e); e++) {
        pl_jw_open(&j, '{');
        audit_put_text(&j, "caller", e->caller);
        pl_jw_key(&j, "index");
        audit_put_count(&j, e->index);
        pl_jw_put_bool(&j, "proved", e->proved);
        pl_jw_put_hex(&j, "vault_id", PL_ARR(e->vault_id));
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    pl_wr_str(&w, ",");
    pl_wr_str(&w, event->json + 1); /* its members, and the end of the object */
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static void put_subject(struct tool_table *table, const struct pl_audit_event *event,
                        const struct pl_history_path *secret)
{
    char text[AUDIT_WORDS];
    if (secret)
        tool_cell(table, secret->path);
    else if (*pl_audit_field(text, event, "record"))
        tool_cellf(table, "(record %.16s)", text);
    else if (pl_audit_is_of_team(pl_audit_field(text, event, "kind")))
        tool_cell(table, "(team)");
    else
        tool_cell(table, event->of_vault ? "(all)" : pl_audit_field(text, event, "key"));
}

static void put_caller(struct tool_table *table, const struct pl_audit_event *event)
{
    char text[AUDIT_WORDS], list[AUDIT_WORDS];
    const char *principals = pl_audit_field(list, event, "principals");
    const char *workload = strstr(principals, ",for/"); /* on whose behalf an agent asked */
    const bool former = pl_json_member(pl_span_str(event->json), "former").n > 0;
    if (*pl_audit_field(text, event, "member")) {
        tool_cellf(table, "%s%s%s", text, former ? " (former)" : "", workload ? workload : "");
        return;
    }
    if (*pl_audit_field(text, event, "build"))
        tool_cellf(table, "%s%s(build %s)", principals, *principals ? " " : "", text);
    else if (event->caller)
        tool_cellf(table, "%s%s(key %.8s)", principals, *principals ? " " : "", event->caller);
    else
        tool_cell(table, principals);
}

/* No other column shows why --by has selected the act of a requester. */
static void put_what(struct tool_table *table, const struct tool *t,
                     const struct pl_audit_event *event, const struct pl_history_path *secret)
{
    char text[AUDIT_WORDS], list[AUDIT_WORDS];
    const struct pl_span who = audit_wanted_requester(t, pl_audit_field(list, event, "principals"));
    const char *part = secret && secret->part ? "a part of " : "";
    if (who.n)
        tool_cellf(table, "%s%s; %.*s requested this", part, pl_audit_field(text, event, "text"),
                   (int)who.n, (const char *)who.p);
    else if (*part)
        tool_cellf(table, "%s%s", part, pl_audit_field(text, event, "text"));
    else
        tool_cell(table, pl_audit_field(text, event, "text"));
}

static void put_row(struct tool_table *table, const struct tool *t,
                    const struct pl_audit_event *event, size_t n,
                    const struct pl_history_path *secret)
{
    char text[AUDIT_WORDS], when[PL_TIME_LEN + 1] = "", vaults[9 * PL_VAULTS_MAX] = "";
    bool proved = true;
    for (size_t i = 0; i < n; i++) {
        pl_hex(vaults + 9 * i, pl_span(event[i].vault_id, 4));
        vaults[9 * i + 8] = i + 1 < n ? ',' : '\0';
        proved &= event[i].proved;
    }
    if (event->act_s)
        pl_time_format(when, event->act_s);
    tool_cell(table, when);
    put_subject(table, event, secret);
    put_caller(table, event);
    tool_cell(table, pl_audit_field(text, event,
                                    *pl_audit_field(text, event, "approved_by") ? "approved_by"
                                                                                : "approvers"));
    put_what(table, t, event, secret);
    tool_cell(table, is_logged(event) ? vaults : "(folder)");
    tool_cell(table, proved ? "yes" : "not yet");
    tool_cell(table, pl_audit_field(text, event, "reason"));
}

struct screen {
    const struct tool *t;
    size_t steps; /* that have no row */
};

static pl_err print_sentence(void *arg, const struct pl_audit_sentence *s)
{
    struct screen *screen = arg;
    struct tool_line line = tool_line(PL_TIME_LEN + 4);
    char when[PL_TIME_LEN + 1] = "", text[PL_AUDIT_SENTENCE_SIZE];
    const char *mark = "  ";
    enum tool_tint tint = TOOL_PLAIN;
    screen->steps += s->steps;
    if (s->only_reads && !s->doubtful && !screen->t->verbose) {
        screen->steps++;
        return PL_OK;
    }
    if (s->doubtful || !s->proved) {
        mark = s->doubtful ? "! " : "? ";
        tint = s->doubtful ? TOOL_BAD : TOOL_WARN;
    }
    if (s->when_s)
        pl_time_format(when, s->when_s);
    if (line.columns > SCREEN_COLUMNS)
        line.columns = SCREEN_COLUMNS;
    printf("%s", tool_tint(screen->t, tint));
    line.at = printf("%s%-*s  ", mark, PL_TIME_LEN, when);
    (void)snprintf(text, sizeof(text), "%s %s", s->who, s->what);
    tool_line_text(&line, text);
    (void)snprintf(text, sizeof(text), " (%s%s)", s->vaults, s->proved ? "" : "; not proved yet");
    if (line.indent + tool_text_width(text) <= line.columns)
        tool_line_word(&line, text);
    else
        tool_line_text(&line, text);
    printf("%s\n", tool_tint(screen->t, TOOL_PLAIN));
    return ferror(stdout) ? PL_FAIL(OUTPUT) : PL_OK;
}

static pl_err print_sentences(struct pl_audit_events *all, const struct pl_history_paths *paths,
                              const struct tool *t)
{
    struct screen screen = {.t = t};
    const struct pl_audit_wording order = {.shows_steps = t->verbose,
                                           .path_of = pl_history_path_of,
                                           .paths = paths,
                                           .each = print_sentence,
                                           .arg = &screen};
    const pl_err e = pl_audit_sentences(all, &order);
    pl_audit_events_free(all);
    PL_TRY(e);
    PL_TRY(tool_out_end());
    if (screen.steps)
        tool_note(
            t, "--verbose also lists the steps, and the reads of metadata, policies and logs (%zu)",
            screen.steps);
    return PL_OK;
}

pl_err audit_events_print(struct pl_audit_events *all, const struct pl_history_paths *paths,
                          const struct tool *t, bool json)
{
    static const char *const heads[COLUMNS] = {"WHEN", "KEY",    "BY",     "APPROVED BY",
                                               "WHAT", "VAULTS", "PROVED", "REASON"};
    if (!json && tool_columns())
        return print_sentences(all, paths, t);
    struct tool_table table = tool_table(COLUMNS, heads);
    table.ragged = 1u << KEY_COLUMN;
    pl_err e = PL_OK;
    pl_audit_events_merge(all);
    for (size_t i = 0, n; e == PL_OK && i < all->n; i += n) {
        char record[AUDIT_WORDS];
        const struct pl_history_path *secret =
            pl_history_paths_find(paths, pl_audit_field(record, &all->event[i], "record"));
        n = pl_audit_act_length(all, i);
        if (!json)
            put_row(&table, t, &all->event[i], n, secret);
        e = json ? print_line(t, &all->event[i], n, secret) : tool_table_flow(t, &table);
    }
    if (e == PL_OK && !json)
        e = tool_table_print(t, &table);
    pl_wr_free(&table.cells);
    pl_audit_events_free(all);
    return e;
}
