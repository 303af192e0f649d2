#include "tools/cli/pins.h"
#include "private/access.h"
#include "tools/client.h"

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
