#include "tools/cli/pins.h"
#include "platform/input/input.h"
#include "pleiad/team.h"
#include "tools/client.h"

#include <string.h>

void tool_warn_of_names(const struct tool *t, const struct pl_health *h, const char *consequence)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    bool any = false;
    for (size_t i = 0; i < s->pieces; i++) {
        const struct pl_advice *a = s->advice[i];
        if (!strstr(a->text, ": the name is ")) /* see advise_on_name() */
            continue;
        tool_note(t, "%s%s%s", a->text, *a->command ? "; run: " : "", a->command);
        any = true;
    }
    if (any)
        tool_note(t, "%s", consequence);
}

/* Vaults that are declared lost have no pins left to lose. */
static bool removes_a_vault(const struct pl_approval *request, const char *folder)
{
    const struct pl_bytes text = pl_approval_bytes(request);
    const struct pl_span next =
        pl_json_member(pl_json_member(pl_span(text.p, text.n), "next"), "roster");
    struct pl_place listed[PL_VAULTS_MAX];
    char id[2 * PL_ID_BYTES + 1];
    size_t n;
    if (!next.n || !pl_team_is_folder(folder) || pl_hsm_folder_vaults(listed, &n, folder) != PL_OK)
        return false;
    for (size_t i = 0; i < n; i++) {
        pl_hex(id, PL_ARR(listed[i].vault_id));
        if (!pl_span_contains(pl_json_member(next, "vaults"), id) &&
            !pl_span_contains(pl_json_member(next, "lost"), id))
            return true;
    }
    return false;
}

void tool_warn_signer_of_names(const struct tool *t, const struct pl_approval *request)
{
    struct pl_hsm *hsm = NULL;
    struct pl_health *h = NULL;
    if (!removes_a_vault(request, tool_home_name(t)))
        return;
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true));
    if (e == PL_OK)
        e = pl_inventory_take(&h, hsm, NULL);
    pl_hsm_close(hsm);
    if (e == PL_OK && !pl_inventory_summary(h)->records_unread)
        tool_warn_of_names(t, h, TOOL_PINS_LEAVE);
    else
        tool_note(t, "the pins of the team's names were not checked; see `pleiad status`");
    pl_health_free(h);
}
