/* What the signer of a restore's confirmation knows beyond the request's loss report. */
#include "tools/approval/losses.h"
#include "pleiad/team.h"
#include "tools/home.h"

void tool_show_further_losses(const struct tool *t, const struct pl_approval *request)
{
    const struct pl_bytes report = pl_approval_losses(request);
    struct pl_hsm_result *lines = NULL;
    struct pl_hsm *hsm = NULL;
    size_t n = 0;
    if (!report.n || !pl_team_is_folder(tool_home_name(t)))
        return;
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true));
    if (e == PL_OK)
        e = pl_losses_beyond(&lines, hsm, report);
    const void *text = e == PL_OK ? pl_hsm_result_bytes(lines, &n) : NULL;
    if (e != PL_OK)
        tool_note(t, "the report was not compared with your folder: %s",
                  pl_error_message(e, pl_hsm_detail()));
    if (n)
        fprintf(stderr, "Your folder and the vaults show further losses:\n%.*s\n", (int)n,
                (const char *)text);
    pl_hsm_result_free(lines);
    pl_hsm_close(hsm);
}
