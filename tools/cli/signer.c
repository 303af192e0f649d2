#include "tools/cli/signer.h"
#include "private/cleanup.h"
#include "private/team.h"
#include "tools/client.h"

pl_err tool_run_signers_checks(const struct tool *t, const char *folder,
                               struct pl_approval *const *request, size_t n, unsigned checks)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    if (!pl_signer_has_checks(request, n, checks))
        return PL_OK;
    if (pl_team_is_folder(folder)) /* if it cannot be opened, the checks fail as without one */
        (void)!pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = folder, .as_owner = true));
    if (!tool_takes(t, "force") || !tool_flag(t, "force"))
        return pl_signer_check(request, n, hsm, checks);
    for (unsigned one = 1; one <= checks; one <<= 1)
        if (pl_signer_check(request, n, hsm, one & checks) != PL_OK)
            tool_note(t, "--force overrides this: %s", pl_hsm_detail());
    return PL_OK;
}

int tool_check_as_signer(struct tool *t, struct pl_approval *const *request, size_t n)
{
    const pl_err e = tool_run_signers_checks(t, tool_home_name(t), request, n,
                                             PL_CHECK_ALL & ~(unsigned)PL_CHECK_REMOVAL);
    if (e == PL_OK)
        return -1;
    tool_fail_as(t, NULL, e, "%s%s", pl_hsm_detail(),
                 pl_err_may_pass(e) ? "" : ", or else give --force");
    return tool_exit_for(e);
}
