#include "pleiad/inventory.h"
#include "pleiad/repair.h"
#include "tools/team/team.h"

#include <string.h>

enum { URGENT_MS = 3000 }; /* a removal must not wait long for a silent vault */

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

static void warn_of_member(const struct tool *t, const struct pl_health *h, const char *member)
{
    const struct pl_key_health *item, *example = NULL;
    size_t n = 0;
    for (size_t i = 0; (item = pl_health_key(h, i)); i++)
        if (item->item_class == PL_ITEM_SECRET && !item->outside && item->maker &&
            strcmp(item->maker, member) == 0 && !pl_inventory_is_rebuildable(item) && n++ == 0)
            example = item;
    if (example)
        tool_note(t,
                  "WARNING: %s has written %zu of the team's secrets whose shares the vaults "
                  "cannot rebuild, such as %s. Without %s, only "
                  "a new member with the same name and groups, or an administrator who may read "
                  "them, can give them new shares",
                  member, n, example->name, member);
}

void tool_team_warn_of_secrets(const struct tool *t)
{
    struct pl_health *h = NULL;
    struct pl_hsm *hsm;
    if (pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true,
                                         .deadline_ms = URGENT_MS)) != PL_OK)
        return;
    (void)!pl_inventory_take(&h, hsm, NULL); /* no failure may hinder the removal */
    for (unsigned i = 0; h && i < t->n_args; i++)
        warn_of_member(t, h, t->args[i]);
    pl_health_free(h);
    pl_hsm_close(hsm);
}
