#include "pleiad/repair.h"
#include "tools/team/team.h"

void tool_team_fill_vaults(const struct tool *t, const struct tool_home *h)
{
    struct pl_hsm *hsm;
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = h->dir, .as_owner = true));
    if (e == PL_OK)
        e = pl_hsm_repair(hsm, &PL_REPAIR_ORDER(.records_only = true));
    pl_hsm_close(hsm);
    if (e != PL_OK)
        tool_note(t, "not every vault has the team's records yet; run `pleiad repair --all` before "
                     "the next change of vaults");
}
