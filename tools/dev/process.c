/* The processes of a development constellation: starting them, saying why one failed, stopping. */
#include "platform/platform.h"
#include "tools/dev/dev.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static const char *const kind_name[TOOL_DEV_KINDS] = {[TOOL_DEV_MAINTAINER] = "maintainer",
                                                      [TOOL_DEV_VAULT] = "vault",
                                                      [TOOL_DEV_REGISTRY] = "registry",
                                                      [TOOL_DEV_MACHINE] = "machine"};

pl_err tool_dev_about(struct dev *d, const char *what, pl_err e)
{
    if (e != PL_OK)
        snprintf(d->failed, sizeof(d->failed), "%s", what);
    return e;
}

/* ---- why a program failed ---- */

static off_t file_size(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? st.st_size : 0;
}

/* Takes the reason from a line of a log: an event of level "error", or a plain message if there has
 * been no such event. */
static void read_reason(void *arg, struct pl_span line)
{
    struct dev *d = arg;
    char level[16] = "", event[64] = "", what[PATH_MAX] = "", text[512] = "", code[64] = "";
    const struct {
        const char *name;
        char *value;
        size_t size;
    } fields[] = {{"level", level, sizeof(level)},
                  {"event", event, sizeof(event)},
                  {"what", what, sizeof(what)},
                  {"text", text, sizeof(text)},
                  {"code", code, sizeof(code)}};
    if (line.p[0] != '{' && !*d->reason_code)
        snprintf(d->reason, sizeof(d->reason), "%.*s", (int)line.n, (const char *)line.p);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        struct pl_json j;
        pl_json_init(&j, tool_dev_member(line, fields[i].name));
        if (!pl_json_str(&j, fields[i].value, fields[i].size, 0, NULL))
            *fields[i].value = '\0';
    }
    if (strcmp(level, "error") != 0)
        return;
    snprintf(d->reason, sizeof(d->reason), "%s%s%s: %s [%s]", event, *what ? ", " : "", what, text,
             code);
    snprintf(d->reason_code, sizeof(d->reason_code), "%s", code);
}

/* Calls `each` for the lines that were appended to a log after `from`. */
static void read_log(const char *log, off_t from, void (*each)(void *arg, struct pl_span line),
                     void *arg)
{
    char *line = NULL;
    size_t cap = 0;
    FILE *f = fopen(log, "re");
    if (!f)
        return;
    if (fseeko(f, from, SEEK_SET) == 0)
        for (ssize_t n = getline(&line, &cap, f); n > 0; n = getline(&line, &cap, f))
            if (n > 1)
                each(arg, pl_span(line, (size_t)n - (line[n - 1] == '\n')));
    free(line);
    fclose(f);
}

/* Names the log as what failed, and sets the reason from what was appended to it after `from`. */
static void explain(struct dev *d, const char *log, off_t from, const char *otherwise)
{
    snprintf(d->failed, sizeof(d->failed), "%s", log);
    snprintf(d->reason, sizeof(d->reason), "%s", otherwise);
    *d->reason_code = '\0';
    read_log(log, from, read_reason, d);
}

/* ---- starting ---- */

pl_err tool_dev_start(struct dev *d, struct tool_dev_process *p, const struct tool_proc_start *how)
{
    const int64_t deadline_ms = pl_clock_mono_ms() + TOOL_READY_MS;
    *d->reason = *d->reason_code = '\0';
    p->log_from = file_size(how->log);
    pl_err e = tool_proc_run(&p->proc, how);
    if (pl_err_code(e) == PL_E_DEV_START)
        explain(d, how->log, p->log_from,
                pl_clock_mono_ms() >= deadline_ms ? "the program did not become ready in time"
                                                  : "the program ended without a message");
    return tool_dev_about(d, how->log, e);
}

pl_err tool_dev_run(struct dev *d, const char *const *argv, const char *out, const char *log)
{
    const off_t from = file_size(log);
    pl_err e = tool_proc_wait(argv, out, log);
    if (pl_err_code(e) == PL_E_DEV_START)
        explain(d, log, from, "the program ended without a message");
    return tool_dev_about(d, log, e);
}

struct search {
    const char *event; /* as JSON */
    bool found;
};

static void find_event(void *arg, struct pl_span line)
{
    struct search *s = arg;
    s->found |= pl_span_is(tool_dev_member(line, "event"), s->event);
}

static bool has_logged(const struct dev *d, unsigned i, const char *event)
{
    char log[PATH_MAX];
    struct search s = {event, false};
    tool_path(log, &d->h, "log/vault-%u.log", i);
    read_log(log, d->started[TOOL_DEV_VAULT][i].log_from, find_event, &s);
    return s.found;
}

bool tool_dev_is_starting(const struct dev *d, unsigned i)
{
    return d->started[TOOL_DEV_VAULT][i].proc.pid != 0 && !has_logged(d, i, "\"ready\"");
}

bool tool_dev_was_locked(const struct dev *d, unsigned i)
{
    return d->started[TOOL_DEV_VAULT][i].proc.pid != 0 && has_logged(d, i, "\"locked\"");
}

bool tool_dev_is_running(const struct dev *d, unsigned i)
{
    char vault[PATH_MAX], service[PATH_MAX];
    tool_dev_pid(vault, d, "vault", i);
    tool_dev_pid(service, d, "service", i);
    /* A service without a vault is about to restart it, or to end. */
    for (int waited_ms = 0; !tool_proc_find(vault).pid; waited_ms++) {
        if (!tool_proc_find(service).pid || waited_ms == TOOL_STOP_MS)
            return false;
        (void)poll(NULL, 0, 1);
    }
    return true;
}

pl_err tool_dev_may_restart(struct dev *d, unsigned i)
{
    char log[PATH_MAX];
    const struct tool_dev_process *p = &d->started[TOOL_DEV_VAULT][i];
    if (p->proc.pid == 0)
        return PL_OK;
    tool_path(log, &d->h, "log/vault-%u.log", i);
    explain(d, log, p->log_from, "the program ended without a message");
    return PL_FAIL(DEV_START);
}

pl_err tool_dev_registry_failed(struct dev *d, const char *log, pl_err e)
{
    char pid[PATH_MAX];
    const struct tool_dev_process *p = &d->started[TOOL_DEV_REGISTRY][0];
    tool_dev_pid(pid, d, "registry", 0);
    if (p->proc.pid == 0 || tool_proc_find(pid).pid != 0)
        return tool_dev_about(d, log, e);
    explain(d, log, p->log_from, "the program ended without a message");
    return PL_FAIL(DEV_START);
}

/* ---- stopping ---- */

pl_err tool_dev_stop(struct dev *d, enum tool_dev_kind kind, unsigned i, unsigned *stopped)
{
    char pid[PATH_MAX], service[PATH_MAX];
    tool_dev_pid(pid, d, kind_name[kind], i);
    tool_dev_pid(service, d, "service", i);
    const struct tool_proc p = tool_proc_find(pid);
    pl_err e = tool_proc_stop(p, NULL);
    if (e == PL_OK && kind == TOOL_DEV_VAULT)
        e = tool_proc_stop(tool_proc_find(service), service);
    if (e == PL_OK) /* the service may have started another meanwhile */
        e = tool_proc_stop(tool_proc_find(pid), pid);
    if (e != PL_OK)
        snprintf(d->failed, sizeof(d->failed), "%s-%u", kind_name[kind], i);
    else if (p.pid)
        (*stopped)++;
    return e;
}

pl_err tool_dev_stop_all(struct dev *d, unsigned *stopped)
{
    pl_err last = PL_OK;
    for (unsigned kind = 0; kind < TOOL_DEV_KINDS; kind++)
        for (unsigned i = 0; i <= TOOL_DEV_VAULTS_MAX; i++) {
            pl_err e = tool_dev_stop(d, (enum tool_dev_kind)kind, i, stopped);
            last = e == PL_OK ? last : e;
        }
    return last;
}

void tool_dev_stop_started(struct dev *d)
{
    char pid[PATH_MAX];
    unsigned stopped = 0;
    for (unsigned kind = 0; kind < TOOL_DEV_KINDS; kind++)
        for (unsigned i = 0; i <= d->n; i++) {
            const struct tool_proc p = d->started[kind][i].proc;
            tool_dev_pid(pid, d, kind_name[kind], i);
            const bool was_running = p.pid == 0 && tool_proc_find(pid).pid != 0;
            if (!was_running && tool_dev_stop(d, (enum tool_dev_kind)kind, i, &stopped) != PL_OK)
                tool_note(d->t, "process %d does not end", (int)p.pid);
        }
}
