/* For people: what happened at a vault. */
#include "client/hsm/engine.h"

#include <stdio.h>
#include <string.h>

struct pl_report_vault pl_report_row(const struct pl_place *place)
{
    struct pl_report_vault row = {0};
    memcpy(row.vault_id, place->vault_id, sizeof(row.vault_id));
    memcpy(row.endpoint, place->endpoint, sizeof(row.endpoint));
    return row;
}

size_t pl_answered(const struct pl_report *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->vaults; i++)
        n += r->vault[i].step == PL_STEP_VERIFIED && !r->vault[i].why;
    return n;
}

/* What else is to say of a failure: the vault's words; or, where it has none for a stranger, the
 * number that its owner can ask about. */
static void say_detail(char out[384], const struct pl_report_vault *v)
{
    bool mute = !*v->detail && *v->request_id && pl_err_code(v->why) == PL_E_DENIED;
    snprintf(out, 384, "%s%s%s",
             *v->detail ? ": "
             : mute     ? "; the key's owner can see why with pleiad policy explain --refused "
                        : "",
             v->detail, mute ? v->request_id : "");
}

void pl_report_line(char out[PL_REPORT_LINE], const struct pl_report_vault *v)
{
    char detail[384] = "";
    bool bad = v->why && !pl_ok(v->why);
    const char *what = v->wrong  ? "FAULTY: its share is not the one that was stored"
                       : bad     ? pl_error_text(v->why)
                       : v->used ? "verified, used"
                                 : pl_step_text(v->step);
    if (bad)
        say_detail(detail, v);
    snprintf(out, PL_REPORT_LINE, "vault %02x%02x%02x%02x %s %u ms: %s%s%s%s%s", v->vault_id[0],
             v->vault_id[1], v->vault_id[2], v->vault_id[3], v->endpoint, v->ms, what, detail,
             bad ? " [" : "", bad ? pl_error_name(v->why) : "", bad ? "]" : "");
}

void pl_vault_detail(char out[static PL_DETAIL_SIZE], const struct pl_report_vault *seen)
{
    char id[2 * 4 + 1];
    const bool denied = pl_err_code(seen->why) == PL_E_DENIED && seen->request_id[0];
    pl_hex(id, pl_span(seen->vault_id, 4));
    snprintf(out, PL_DETAIL_SIZE, "vault %s %s%s%s%s%s", id, seen->endpoint,
             seen->detail[0] ? ": " : "", seen->detail, denied ? "; request id " : "",
             denied ? seen->request_id : "");
}
