/* pleiad audit read and follow, for several keys or with a filter: one history of acts. */
#include "base/message.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "private/archive.h"
#include "private/team.h"
#include "tools/audit.h"
#include "tools/audit/acts.h"
#include "tools/audit/archived.h"
#include "tools/audit/filter.h"
#include "tools/audit/positions.h"
#include "tools/audit/saved.h"
#include "tools/audit/sources.h"
#include "tools/audit_key.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { EVERY_S = 60, PROBLEMS_MAX = 64 << 20, LINE_BYTES = 8192 };

struct history {
    struct tool *t;
    bool follows;
    struct audit_filter filter;
    struct tool_key_items items; /* none with --all */
    struct pl_history logs;
    struct pl_audit_events archived;
    struct audit_saver saver;
    struct pl_wr problems, earlier; /* JSON lines, of this pass and of the last */
    bool unreachable, incomplete;
};

static void history_end(struct history *h)
{
    tool_key_items_free(&h->items);
    pl_history_end(&h->logs);
    pl_audit_events_free(&h->archived);
    pl_wr_free(&h->problems);
    pl_wr_free(&h->earlier);
    pl_hsm_close(h->logs.hsm);
}

/* ---- Problems -------------------------------------------------------------------------------- */

static bool has_line(const struct pl_wr *lines, struct pl_span line)
{
    return lines->n && memmem(lines->p, lines->n, line.p, line.n);
}

/* Prints a problem of a key, a vault or both, once for as long as it lasts. */
static pl_err report(struct history *h, const char *key, const uint8_t *vault, const char *problem,
                     const char *text)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINE_BYTES);
    struct pl_jw j = pl_jw(&w);
    char id[2 * PL_ID_BYTES + 1] = "";
    if (vault)
        pl_hex(id, pl_span(vault, PL_ID_BYTES));
    pl_jw_open(&j, '{');
    audit_put_text(&j, "key", key);
    audit_put_text(&j, "problem", problem);
    audit_put_text(&j, "state", text);
    audit_put_text(&j, "vault_id", vault ? id : NULL);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    if (has_line(&h->problems, pl_wr_span(&w)))
        return PL_OK;
    pl_wr_bytes(&h->problems, pl_wr_span(&w));
    pl_wr_str(&h->problems, "\n");
    if (h->follows || h->t->json)
        return has_line(&h->earlier, pl_wr_span(&w)) ? PL_OK : tool_json(h->t, pl_wr_span(&w));
    tool_note(h->t, "%s%s%s%.8s%s%s [%s]", key ? key : "", key ? ": " : "", vault ? "vault " : "",
              id, vault ? ": " : "", text, problem);
    return PL_OK;
}

static pl_err report_problem(void *arg, const struct pl_history_problem *p)
{
    struct history *h = arg;
    if (p->error) {
        h->incomplete = true;
        h->unreachable |= tool_exit_of(pl_err_code(p->error)) != TOOL_REFUSED;
    }
    return report(h, p->key, p->vault_id, p->name, p->text);
}

/* Prints the problems of the last pass that this one did not meet. */
static pl_err report_resolved(struct history *h)
{
    for (size_t at = 0; at < h->earlier.n;) {
        const uint8_t *start = h->earlier.p + at, *end = memchr(start, '\n', h->earlier.n - at);
        const struct pl_span line = pl_span(start, (size_t)(end - start));
        if (!has_line(&h->problems, line))
            printf("{\"resolved\":%.*s}\n", (int)line.n, (const char *)line.p);
        at += line.n + 1;
    }
    pl_wr_free(&h->earlier);
    h->earlier = h->problems;
    h->problems = pl_wr_heap(PROBLEMS_MAX);
    return pl_wr_end(&h->earlier);
}

/* ---- The archive, and vaults that have left -------------------------------------------------- */

static pl_err take_archived(void *arg, const struct pl_audit_log *log,
                            const struct pl_audit_entry *m)
{
    struct history *h = arg;
    return pl_history_add_archived(&h->archived, &h->logs, log, m, tool_flag(h->t, "all"));
}

static pl_err report_gap(void *arg, const struct pl_audit_gap *gap)
{
    struct history *h = arg;
    if (strcmp(gap->problem, "LEFT") == 0 && !tool_flag(h->t, "all") && !h->logs.moved)
        return PL_OK;
    h->incomplete |= gap->error != NULL;
    return report(h, NULL, gap->vault_id, gap->problem, gap->text);
}

static pl_err report_unnamed(void *arg, const char *path)
{
    struct history *h = arg;
    char text[AUDIT_WORDS];
    h->incomplete = true;
    (void)snprintf(text, sizeof(text),
                   "%s is missing or damaged, so a key may lack events; use another copy of it",
                   path);
    return report(h, NULL, NULL, pl_code_name(PL_E_AUDIT_TILE), text);
}

static pl_err name_archived(struct history *h, const char *archive)
{
    PL_TRY(pl_history_name_copies(&h->logs));
    PL_TRY(audit_archive_add_names(&h->logs.copies,
                                   &(struct audit_naming){archive, h->logs.hsm, &h->logs.sources,
                                                          &h->items, report_unnamed, h}));
    pl_history_copies_sort(&h->logs.copies);
    return PL_OK;
}

/* Adds what the live logs have not given, and reports what the history still lacks. */
static pl_err read_archive(struct history *h)
{
    const struct pl_archive_order order = {.folder = tool_text(h->t, "archive"),
                                           .since_s = tool_time(h->t, "since", 0),
                                           .each = take_archived,
                                           .gap = report_gap,
                                           .arg = h};
    if (order.folder && tool_exists(order.folder)) /* the reading reports a missing folder */
        PL_TRY(name_archived(h, order.folder));
    const pl_err e = pl_archive_read(h->logs.hsm, &order);
    if (h->saver.error)
        return h->saver.error;
    h->incomplete |= e != PL_OK;
    if (e != PL_OK)
        PL_TRY(report(h, NULL, NULL, pl_error_name(e), pl_error_message(e, pl_hsm_detail())));
    return pl_audit_events_move_new(&h->logs.ready, &h->archived);
}

/* ---- The commands ---------------------------------------------------------------------------- */

/* A new handle has the newest roster. After an error, the old one stays in use. */
static pl_err connect_again(struct history *h)
{
    const struct tool *t = h->t;
    const char *folder = tool_home_name(t), *anchor = tool_text(t, "anchor");
    const bool is_app = tool_job_who(t, TOOL_OWNER) == TOOL_APP;
    const struct pl_app_config app = {.client_key = tool_text(t, "identity"), .no_tee = !is_app};
    struct pl_hsm *hsm;
    if (h->logs.hsm && is_app) /* a process is measured only once */
        return PL_OK;
    PL_TRY(pl_hsm_open(&hsm,
                       &PL_HSM_CONFIG(.folder = anchor && !tool_exists(folder) ? NULL : folder,
                                      .anchor = anchor, .as_owner = !is_app && !app.client_key,
                                      .app = &app, .connections = 1,
                                      .deadline_ms = (unsigned)tool_number(t, "deadline", 5000))));
    pl_hsm_close(h->logs.hsm);
    h->logs.hsm = hsm;
    return PL_OK;
}

static bool selects(void *arg, const struct pl_audit_entry *m)
{
    struct history *h = arg;
    return audit_filter_selects(&h->filter, m);
}

static pl_err save_entry(void *arg, const struct pl_audit_log *log, const struct pl_audit_entry *m)
{
    struct history *h = arg;
    return audit_save(&h->saver, log, m);
}

static void show_progress(void *arg, const char *task, size_t done, size_t total)
{
    const struct history *h = arg;
    tool_progress(h->t, task, done, total);
}

static pl_err print_ready(void *arg)
{
    struct history *h = arg;
    pl_history_paths_complete(&h->logs.paths, h->logs.hsm);
    return audit_events_print(&h->logs.ready, &h->logs.paths, h->t, h->follows || h->t->json);
}

static pl_err read_pass(struct history *h)
{
    const pl_err listed = audit_list_sources(&h->logs.sources, &h->items, h->t, h->logs.hsm);
    PL_TRY(pl_history_report(&h->logs, NULL, NULL, listed));
    PL_TRY(pl_history_read(&h->logs));
    tool_progress_end(h->t);
    if (!h->follows)
        PL_TRY(read_archive(h));
    PL_TRY(pl_history_finish(&h->logs));
    return print_ready(h);
}

static uint64_t distance_read(const struct history *h)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < h->logs.positions.n; i++)
        sum += h->logs.positions.at[i].next;
    return sum;
}

static pl_err follow(struct history *h)
{
    const struct timespec pause = {.tv_sec = (time_t)tool_number(h->t, "every", EVERY_S)};
    const char *state = tool_text(h->t, "state");
    PL_TRY(audit_positions_load(&h->logs.positions, state));
    PL_TRY(pl_archive_read(h->logs.hsm,
                           &(struct pl_archive_order){.gap = audit_note_gap, .arg = h->t}));
    for (;;) {
        const uint64_t before = distance_read(h);
        PL_TRY(read_pass(h));
        PL_TRY(report_resolved(h));
        PL_TRY(audit_positions_save(&h->logs.positions, state));
        if (h->logs.has_more && distance_read(h) != before)
            continue;
        if (tool_flag(h->t, "once"))
            return PL_OK;
        nanosleep(&pause, NULL);
        PL_TRY(pl_history_report(&h->logs, NULL, NULL, connect_again(h)));
    }
}

bool audit_is_merged(const struct tool *t)
{
    return tool_flag(t, "all") || tool_text(t, "since") || tool_text(t, "by") ||
           tool_many_keys(t) || tool_nth_if_taken(t, "archive", 0);
}

static int begin(struct history *h)
{
    const struct tool *t = h->t;
    if (tool_flag(t, "all") && tool_key_given(t))
        return tool_usage(t, "give either --key or --all");
    pl_err e = audit_save_begin(&h->saver);
    if (e != PL_OK)
        return tool_fail(t, h->saver.folder, e);
    e = tool_flag(t, "all") ? PL_OK : tool_key_items_read(&h->items, t);
    if (e != PL_OK)
        return tool_fail(t, "--key", e);
    e = connect_again(h);
    return e == PL_OK ? -1 : tool_use_fail(t, NULL, e);
}

static void note_limits(const struct history *h)
{
    const struct tool *t = h->t;
    if (h->logs.whole && !h->logs.team)
        tool_note(t, "this history lacks the team's changes");
    if (tool_nth_if_taken(t, "archive", 0))
        tool_note(t, "the archive has only the keys that the group auditors may audit");
    else if (h->logs.whole)
        tool_note(t, "this history lacks vaults that have left, and destroyed keys that you could "
                     "not audit");
    else
        tool_note(
            t, "this history lacks destroyed keys and vaults that have left, and may lack copies "
               "that have moved; a maintainer's archive or a running `pleiad audit follow` keeps "
               "those");
}

int audit_merged(struct tool *t, bool follows)
{
    struct history h PL_CLEANUP(history_end) = {
        .t = t,
        .follows = follows,
        .filter = {.t = t, .of_team = pl_team_is_folder(tool_home_name(t))},
        .saver.folder = tool_nth_if_taken(t, "save", 0),
        .problems = pl_wr_heap(PROBLEMS_MAX)};
    h.logs.order =
        (struct pl_history_order){.follows = follows,
                                  .whole_logs = !follows && tool_flag(t, "all") && h.filter.of_team,
                                  .name = tool_text(t, "name"),
                                  .patience_s = (unsigned)tool_number(t, "patience", 0),
                                  .since_s = tool_time(t, "since", 0),
                                  .events_max = PL_HISTORY_EVENTS_MAX,
                                  .problem = report_problem,
                                  .selects = selects,
                                  .added = save_entry,
                                  .progress = show_progress,
                                  .flush = print_ready,
                                  .arg = &h};
    const int code = begin(&h);
    if (code >= 0)
        return code;
    const pl_err e = follows ? follow(&h) : read_pass(&h);
    if (h.saver.error)
        return tool_fail(t, h.saver.path, e);
    if (e != PL_OK)
        return tool_fail(t, ferror(stdout) ? "standard output" : tool_nth_if_taken(t, "state", 0),
                         e);
    if (!follows && !h.logs.matched && tool_text(t, "by"))
        tool_note(t, "no entry that was read names %s as its caller or approver",
                  tool_text(t, "by"));
    (void)fflush(stdout);
    note_limits(&h);
    if (!h.incomplete)
        return TOOL_DONE;
    tool_note(t, "this history is incomplete, because some logs could not be read");
    return h.unreachable ? TOOL_UNREACHABLE : TOOL_REFUSED;
}
