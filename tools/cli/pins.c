#include "tools/cli/pins.h"
#include "private/access.h"
#include "private/cleanup.h"
#include "platform/retry.h"
#include "private/team.h"
#include "tools/client.h"

#include <string.h>

enum { RESTART_MS = 4000, PAUSE_MS = 1500 };

void tool_warn_of_names(const struct tool *t, const struct pl_health *h, const char *consequence)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    bool any = false;
    for (size_t i = 0; i < s->pieces; i++) {
        const struct pl_advice *a = s->advice[i];
        if (a->kind != PL_ADVICE_NAME)
            continue;
        tool_note(t, "%s%s%s", a->text, *a->command ? "; run: " : "", a->command);
        any = true;
    }
    if (any)
        tool_note(t, "%s", consequence);
}

int tool_check_pins(struct tool *t, const struct pl_approval *request, const struct pl_health *h,
                    bool forced)
{
    const pl_err e = pl_approval_check_pins(request, h);
    if (e == PL_OK)
        return -1;
    if (forced) {
        tool_note(t, "--force overrides this: %s", pl_hsm_detail());
        return -1;
    }
    tool_fail_as(t, NULL, e, "%s%s", pl_hsm_detail(),
                 pl_err_may_pass(e) ? "" : ", or else give --force");
    return tool_exit_for(e);
}

/* Waits for a holder that is restarting. */
static pl_err take_inventory(struct pl_health **out, struct pl_hsm *hsm,
                             struct pl_approval *const *requests, size_t n, bool forced)
{
    for (struct pl_retry retry = pl_retry_within(RESTART_MS, PAUSE_MS);; pl_health_free(*out)) {
        bool waits = false;
        PL_TRY(pl_inventory_take(out, hsm, NULL));
        for (size_t i = 0; i < n; i++)
            waits |= pl_err_may_pass(pl_approval_check_pins(requests[i], *out));
        if (forced || !waits || !pl_retry_pause(&retry))
            return PL_OK;
    }
}

int tool_check_signers_pins(struct tool *t, struct pl_approval *const *requests, size_t n)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_hsm *hsm = NULL;
    bool ends_pins = false;
    for (size_t i = 0; i < n; i++)
        ends_pins |= pl_approval_ends_pins(requests[i]);
    if (!ends_pins || !pl_team_is_folder(tool_home_name(t)))
        return -1;
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true));
    if (e == PL_OK)
        e = take_inventory(&h, hsm, requests, n, tool_flag(t, "force"));
    pl_hsm_close(hsm);
    if (e != PL_OK || pl_inventory_summary(h)->records_unread) {
        tool_note(t, "the pins of the team's names were not checked, nor which keys its KV secrets "
                     "need; see `pleiad status`");
        return -1;
    }
    if (!pl_approval_about(requests[0])->targets)
        tool_warn_of_names(t, h, TOOL_PINS_LEAVE);
    int code = -1;
    for (size_t i = 0; code < 0 && i < n; i++)
        code = tool_check_pins(t, requests[i], h, tool_flag(t, "force"));
    return code;
}
