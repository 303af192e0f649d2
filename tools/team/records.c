#include "private/cleanup.h"
#include "private/inventory.h"
#include "private/repair.h"
#include "private/repairers.h"
#include "tools/cli/keys.h"
#include "tools/team/team.h"

enum { URGENT_MS = 3000 }; /* a removal must not wait long for a silent vault */
enum { NAMED_MAX = 10 };

void tool_team_fill_vaults(const struct tool *t, const struct tool_home *h)
{
    struct pl_hsm *hsm;
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = h->dir, .as_owner = true));
    if (e == PL_OK)
        e = pl_hsm_repair(hsm, &(struct pl_repair_order){.records_only = true});
    pl_hsm_close(hsm);
    if (e != PL_OK)
        tool_note(t, "not every vault has the team's records yet; run `pleiad repair --all` before "
                     "the next change of vaults");
}

void tool_team_warn_of_repairers(const struct tool *t, const struct pl_approval *request)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    const struct pl_key_health *item;
    size_t n = 0;
    if ((request && !pl_approval_restricts_members(request)) || !tool_takes(t, "dir") ||
        !pl_team_is_folder(tool_home_name(t)))
        return;
    if (pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true,
                                         .deadline_ms = URGENT_MS)) != PL_OK)
        return;
    (void)!pl_inventory_take(&h, hsm, NULL); /* no failure may hinder the change */
    for (size_t i = 0; h && (item = pl_health_key(h, i)); i++) {
        const char *why = pl_inventory_loses_repairer(h, item, request);
        if (why && n++ < NAMED_MAX)
            tool_warn_of_repairer(t, item->name, why);
    }
    if (n > NAMED_MAX)
        tool_note(t, "WARNING: nor could anybody repair %zu more items", n - NAMED_MAX);
}
