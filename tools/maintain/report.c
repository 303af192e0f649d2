/* The maintainer's log and metrics. */
#include "platform/metrics.h"
#include "platform/platform.h"
#include "tools/maintain/maintain.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { LINE_BYTES = 20 * 1024, ADVICE_BYTES = 8 << 20, METRICS_BYTES = 256 << 20 };

static const char *const step_name[STEPS] = {
    [STEP_VAULTS] = "vaults",       [STEP_REPAIR] = "repair",     [STEP_BACKUP] = "backup",
    [STEP_REHEARSAL] = "rehearsal", [STEP_UPLOAD] = "upload",     [STEP_VERIFY] = "verify",
    [STEP_INVENTORY] = "inventory", [STEP_REQUESTS] = "requests", [STEP_ARCHIVE] = "archive",
    [STEP_REPLACED] = "replaced",   [STEP_WEBHOOK] = "webhook",   [STEP_CLOSING] = "closing"};

static void print_json(const struct tool *t, const char *event, pl_err e, const char *text)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)8 * LINE_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "code", e ? pl_error_name(e) : "");
    pl_jw_put_text(&j, "event", event);
    pl_jw_put_text(&j, "level", e ? "error" : "info");
    pl_jw_put_text(&j, "text", text);
    pl_jw_put_time(&j, "time", time(NULL));
    pl_jw_close(&j, '}');
    if (pl_wr_end(&w) == PL_OK)
        (void)!tool_json(t, pl_wr_span(&w));
}

void maintain_say(struct maintainer *m, const char *event, pl_err e, const char *format, ...)
{
    char text[LINE_BYTES], now[PL_TIME_LEN + 1];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    flockfile(stdout);
    if (m->t->json) {
        print_json(m->t, event, e, text);
    } else {
        pl_time_format(now, time(NULL));
        printf("%s %s: ", now, event);
        tool_put(stdout, text);
        if (e)
            printf(" [%s]", pl_error_name(e));
        putchar('\n');
    }
    (void)fflush(stdout);
    funlockfile(stdout);
}

bool maintain_outcome(struct maintainer *m, enum step step, pl_err e, const char *detail)
{
    if (e != PL_OK)
        maintain_say(m, step_name[step], e, "%s", pl_error_message(e, detail));
    else if (m->failing[step])
        maintain_say(m, step_name[step], NULL, "this step succeeds again");
    m->failing[step] = e != PL_OK;
    m->failures[step] += e != PL_OK;
    return e == PL_OK;
}

pl_err maintain_report_inventory(struct maintainer *m, const struct pl_health *h)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    struct pl_wr before PL_CLEANUP(pl_wr_free) = m->advice;
    m->advice = pl_wr_heap(ADVICE_BYTES);
    for (size_t i = 0; i < s->pieces; i++) {
        const struct pl_advice *a = s->advice[i];
        const struct pl_span text = pl_span(a->text, strlen(a->text) + 1);
        pl_wr_bytes(&m->advice, text);
        if (!before.n || !memmem(before.p, before.n, text.p, text.n))
            maintain_say(m, "status", NULL, "%s%s%s", a->text, *a->command ? "; remedy: " : "",
                         a->command);
    }
    if (!s->pieces && (before.n || !m->totals.n))
        maintain_say(m, "status", NULL, "all is well");
    pl_wr_free(&m->totals);
    return tool_metrics_text(&m->totals, h);
}

static void put_steps(struct pl_wr *w, const char *name, const char *kind, const char *help,
                      const uint64_t value[static STEPS])
{
    pl_metric_head(w, name, kind, help);
    for (size_t i = 0; i < STEPS; i++)
        pl_metric_sample(w, name, PL_LABELS({"step", pl_span_str(step_name[i])}),
                         (int64_t)value[i]);
}

pl_err maintain_write_metrics(const struct maintainer *m, const char *path)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(METRICS_BYTES);
    uint64_t failing[STEPS];
    for (size_t i = 0; i < STEPS; i++)
        failing[i] = m->failing[i];
    pl_wr_bytes(&w, pl_wr_span(&m->totals));
    pl_metric(&w, "pleiad_maintain_pass_timestamp_seconds", "gauge", "when the last pass ended",
              (uint64_t)time(NULL));
    if (m->folder)
        pl_metric(&w, "pleiad_maintain_backup_timestamp_seconds", "gauge",
                  "when the last good backup began", (uint64_t)m->good.date_s);
    if (m->archive.folder)
        pl_metric(&w, "pleiad_maintain_archive_behind", "gauge",
                  "1 while the archive has a backlog", !m->archive.has_caught_up);
    if (m->room.is_known)
        pl_metric(&w, "pleiad_maintain_room_backups", "gauge",
                  "how many more backups fit on the disk", m->room.backups);
    pl_metric(&w, "pleiad_maintain_disk_full_total", "counter", "backups that found the disk full",
              m->room.times_full);
    pl_metric(&w, "pleiad_maintain_awaiting_restore", "gauge", "1 until a restore is confirmed",
              m->now.awaiting_restore);
    put_steps(&w, "pleiad_maintain_failing", "gauge", "1 if the last attempt of a step failed",
              failing);
    put_steps(&w, "pleiad_maintain_failures_total", "counter", "failed attempts of each step",
              m->failures);
    PL_TRY(pl_wr_end(&w));
    return pl_file_write(path, pl_wr_span(&w), 0644, PL_FILE_REPLACE);
}
