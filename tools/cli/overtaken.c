#include "tools/cli/overtaken.h"
#include "pleiad/team.h"
#include "private/cleanup.h"
#include "private/overtaken.h"
#include "tools/cli/requests.h"
#include "tools/seats.h"

int tool_check_overtaken(struct tool *t, struct pl_approval *const *request, size_t n,
                         const char *subject)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    for (size_t i = 0; i < n && pl_team_is_folder(tool_home_name(t)); i++) {
        /* Signing also works without the vaults. */
        if (!pl_approval_undoes_restriction(request[i]) ||
            (!hsm && tool_member_hsm(&hsm, t) != PL_OK))
            continue;
        const pl_err e = pl_approval_check_overtaken(request[i], hsm);
        if (e != PL_OK)
            return tool_request_fail(t, subject, e);
    }
    return -1;
}
