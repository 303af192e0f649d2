/* The command line and the loop of pleiad maintain. */
#include "daemons/common/daemon.h"
#include "private/team.h"
#include "private/webhook.h"
#include "tools/maintain/maintain.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { INTERVAL_S = 10 };

static void maintainer_end(struct maintainer *m)
{
    pl_hsm_close(m->archive.hsm);
    tool_use_end(&m->use);
    pl_wr_free(&m->advice);
    pl_wr_free(&m->totals);
}

static int exit_status(const struct maintainer *m)
{
    bool failed = m->now.awaiting_restore;
    for (size_t i = 0; i < STEPS; i++)
        failed |= m->failures[i] > 0;
    if (m->failing[STEP_VAULTS] && m->now.maintains)
        return TOOL_UNREACHABLE;
    return failed ? TOOL_REFUSED : TOOL_DONE;
}

/* A service that cannot write its metrics goes on, and its last ones raise an alert by their age.
 */
static int serve(struct maintainer *m)
{
    const char *metrics = tool_text(m->t, "metrics");
    for (bool complained = false;;) {
        maintain_pass(m);
        const pl_err e = metrics ? maintain_write_metrics(m, metrics) : PL_OK;
        if (e != PL_OK && !complained)
            maintain_say(m, "metrics", e, "%s", pl_error_message(e, metrics));
        complained = e != PL_OK;
        if (tool_flag(m->t, "once"))
            return complained ? TOOL_REFUSED : exit_status(m);
        if (!m->archive.is_behind)
            (void)poll(NULL, 0, (int)m->interval_ms);
    }
}

/* NULL if the options fit together. */
static const char *find_conflict(const struct tool *t)
{
    if (!tool_text(t, "backup") && (tool_text(t, "after") || tool_text(t, "keep")))
        return "--after and --keep need --backup";
    if (!tool_text(t, "archive") && tool_text(t, "keep-archive-days"))
        return "--keep-archive-days needs --archive";
    return NULL;
}

/* Somebody may have given the URL instead of its file, and no message must repeat that. */
static int check_webhook(const struct tool *t)
{
    struct pl_wr url PL_CLEANUP(pl_wr_free) = {0};
    const char *path = tool_text(t, "webhook");
    if (path && !tool_exists(path))
        return tool_usage(t, "--webhook takes an existing file that has the URL, because other "
                             "users can read a command line");
    const pl_err e = path ? pl_webhook_read(&url, path) : PL_OK;
    if (e == PL_OK)
        return -1;
    return tool_usage(t, "--webhook: %s",
                      pl_err_code(e) == PL_E_NET_ADDRESS ? pl_hsm_detail()
                                                         : pl_error_message(e, pl_hsm_detail()));
}

static int maintain(struct tool *t)
{
    struct maintainer m PL_CLEANUP(maintainer_end) = {
        .t = t,
        .folder = tool_text(t, "backup"),
        .archive.folder = tool_text(t, "archive"),
        .archive.days = (unsigned)tool_number(t, "keep-archive-days", 0),
        .interval_ms = 1000 * (int64_t)tool_number(t, "interval", INTERVAL_S)};
    if (find_conflict(t))
        return tool_usage(t, "%s", find_conflict(t));
    struct stat st;
    if (m.folder && stat(m.folder, &st) == 0 && !S_ISDIR(st.st_mode))
        return tool_usage(t, "--backup needs a folder, and %s is a file", m.folder);
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_fail(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER));
    int code = check_webhook(t);
    if (code < 0)
        code = tool_use_connect(t, &m.use, true, tool_text(t, "identity"));
    if (code >= 0)
        return code;
    pl_notify("READY=1");
    maintain_begin(&m);
    if (m.folder)
        (void)maintain_backup_is_due(&m); /* for the metrics, even if no vault answers */
    if (!tool_flag(t, "once") || !m.folder)
        maintain_say(&m, "ready", NULL, "%s%s",
                     m.folder ? "backups go to " : "without --backup, no backups are taken",
                     m.folder ? m.folder : "");
    return serve(&m);
}

static const struct tool_opt maintain_opts[] = {
    {.name = "backup", .arg = TOOL_DIR, .meta = "FOLDER", .help = "keep backups in this folder"},
    {.name = "after",
     .arg = TOOL_TEXT,
     .meta = "COMMAND",
     .help = "a shell command that copies each rehearsed backup, $PLEIAD_BACKUP, off the site"},
    {.name = "wait",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .min = 1,
     .max = DAY_S,
     .help = "how long that command may take (default: an hour)"},
    {.name = "keep",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 10000,
     .help = "how many backups stay, besides one for each of the last 30 days (default: 7)"},
    {.name = "archive",
     .arg = TOOL_DIR,
     .meta = "FOLDER",
     .help = "keep the proved entries of the vaults' logs in this folder"},
    {.name = "keep-archive-days",
     .arg = TOOL_NUMBER,
     .meta = "DAYS",
     .min = 1,
     .max = 36500,
     .help = "remove older entries from that archive (default: keep all)"},
    {.name = "metrics",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "write metrics for Prometheus to this file after each pass"},
    {.name = "webhook",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "post each new request to the Slack or Mattermost webhook whose URL is in this file"},
    {.name = "interval",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .min = 1,
     .max = HOUR_S,
     .help = "the pause between passes (default: 10)"},
    {.name = "once", .arg = TOOL_FLAG, .help = "make one pass, and fail if any step fails"},
    TOOL_IDENTITY_OPT,
    TOOL_OWN_ANCHOR_OPT,
    TOOL_CALL_DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};

const struct tool_cmd tool_maintain[] = {
    {.verb = "",
     .summary = "restore lost copies, and take, rehearse and upload backups, until it is stopped",
     .args = "",
     .opts = maintain_opts,
     .example = "pleiad maintain --backup backups --once",
     .run = maintain},
    {0},
};
