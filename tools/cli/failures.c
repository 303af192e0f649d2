#include "tools/cli/failures.h"
#include "pleiad/restore.h"
#include "pleiad/team.h"

#include <string.h>
#include <sys/stat.h>

static bool has_one_cause(const struct pl_report *r)
{
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        if (!v->why || v->why == PL_OK || v->wrong ||
            pl_err_code(v->why) != pl_err_code(r->vault->why) ||
            strcmp(v->detail, r->vault->detail) != 0)
            return false;
    return r->vaults > 1;
}

void tool_print_report(const struct tool *t, const struct pl_report *report)
{
    static const char before_cause[] = " ms: ";
    const bool once = has_one_cause(report) && !(tool_takes(t, "report") && tool_flag(t, "report"));
    char line[PL_REPORT_LINE];
    for (size_t i = 0; i < report->vaults; i++) {
        pl_report_line(line, &report->vault[i]);
        const char *cause = once ? strstr(line, before_cause) : NULL;
        if (cause) {
            tool_note(t, "all %zu vaults: %s", report->vaults, cause + strlen(before_cause));
            return;
        }
        tool_note(t, "%s", line);
    }
}

/* A vault that has the key gives a member of its team the reason for a denial. */
static bool has_bare_denial(const struct pl_report *r)
{
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        if (v->why && pl_err_code(v->why) == PL_E_DENIED && !*v->detail)
            return true;
    return false;
}

bool tool_key_was_lost(const struct tool *t, const struct tool_job *j)
{
    const char *folder = tool_home_name(t), *path = tool_nth_if_taken(t, "descriptor", 0);
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = {0};
    struct pl_hsm *hsm = NULL;
    struct stat file;
    if (!path || !has_bare_denial(&j->report) || !pl_team_is_folder(folder))
        return false;
    if (stat(path, &file) != 0 || !S_ISREG(file.st_mode)) /* a pipe cannot be read again */
        return false;
    const bool lost =
        tool_read(&descriptor, path, TOOL_FILE_MAX) == PL_OK &&
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = folder, .as_owner = true)) == PL_OK &&
        pl_descriptor_check_lost(hsm, (struct pl_bytes){descriptor.p, descriptor.n}) != PL_OK;
    pl_hsm_close(hsm);
    return lost;
}
