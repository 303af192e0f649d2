#include "tools/cli/failures.h"
#include "private/approval.h"
#include "base/message.h"
#include "private/restore.h"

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

/* A vault ends such a denial with the remedy for callers whose request cannot wait. */
static struct pl_report_vault without_wrong_advice(const struct tool *t, struct pl_report_vault v)
{
    char *clause = strrchr(v.detail, ';');
    if (t->request_waits && clause && strstr(clause, PL_DETAIL_NEEDS_APPROVAL))
        *clause = '\0';
    return v;
}

void tool_print_report(const struct tool *t, const struct pl_report *report)
{
    struct pl_report_vault v = without_wrong_advice(t, report->vault[0]);
    char line[PL_REPORT_LINE];
    if (has_one_cause(report) && !(tool_takes(t, "report") && tool_flag(t, "report"))) {
        pl_vault_message(line, sizeof(line), pl_err_code(v.why), v.detail, v.request_id);
        tool_note(t, "all %zu vaults: %s [%s]", report->vaults, line, pl_error_name(v.why));
        return;
    }
    for (size_t i = 0; i < report->vaults; i++) {
        v = without_wrong_advice(t, report->vault[i]);
        pl_report_line(line, &v);
        tool_note(t, "%s", line);
    }
}

/* A vault that has the key gives the reason for a denial to the callers that its policy names. */
static const struct pl_report_vault *find_bare_denial(const struct pl_report *r)
{
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++)
        if (v->why && pl_err_code(v->why) == PL_E_DENIED && !*v->detail)
            return v;
    return NULL;
}

bool tool_fail_if_lost(const struct tool *t, const struct tool_job *j, const char *name,
                       struct pl_bytes descriptor, pl_err e)
{
    const struct pl_report_vault *denial = find_bare_denial(&j->report);
    if (!j->anchor || (pl_err_code(e) != PL_E_KEYS_SOME && pl_err_code(e) != PL_E_RECOVER_FEW))
        return false;
    const enum pl_code found =
        pl_err_code(pl_descriptor_check_lost(j->app, j->anchor, j->h.dir, descriptor, name));
    if (found == PL_E_OK || (found != PL_E_RESTORE_LOST && !denial))
        return false;
    if (tool_takes(t, "report") && tool_flag(t, "report"))
        tool_print_report(t, &j->report);
    if (found == PL_E_DENIED && *denial->request_id)
        tool_fail_as(t, name, e, "%s (request id %s)", pl_hsm_detail(), denial->request_id);
    else
        tool_fail_as(t, name, e, "%s", pl_hsm_detail());
    return true;
}

bool tool_fail_if_key_lost(const struct tool *t, const struct tool_job *j, pl_err e)
{
    const char *path = tool_text(t, "descriptor");
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = {0};
    struct stat file;
    if (e == PL_OK || stat(path, &file) != 0 || !S_ISREG(file.st_mode))
        return false; /* a pipe cannot be read again */
    return tool_read(&descriptor, path, TOOL_FILE_MAX) == PL_OK &&
           tool_fail_if_lost(t, j, tool_key_given(t), (struct pl_bytes){descriptor.p, descriptor.n},
                             e);
}

bool tool_denial_is_loss(struct pl_hsm *hsm, const char *key, const struct pl_report *report)
{
    struct pl_health *health;
    if (!find_bare_denial(report) ||
        pl_hsm_drill(&health, hsm, &(struct pl_drill_order){.key = key}) != PL_OK)
        return false;
    const bool is_lost = pl_health_key(health, 0)->verdict == PL_VERDICT_LOST;
    pl_health_free(health);
    return is_lost;
}
