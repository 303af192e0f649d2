/* For people: what happened at a vault. */
#include "base/message.h"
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

void pl_report_line(char out[PL_REPORT_LINE], const struct pl_report_vault *v)
{
    char message[PL_REPORT_LINE - 384]; /* leaves room for the vault and the error's name */
    const bool bad = v->why && !pl_ok(v->why);
    if (bad)
        pl_vault_message(message, sizeof(message), pl_err_code(v->why), v->detail, v->request_id);
    const char *what = v->wrong  ? "FAULTY: its share is not the one that was stored"
                       : bad     ? message
                       : v->used ? "verified, used"
                       : v->step == PL_STEP_SESSION ? "connected, not asked"
                                                    : pl_step_text(v->step);
    snprintf(out, PL_REPORT_LINE, "vault %02x%02x%02x%02x %s %u ms: %s%s%s%s", v->vault_id[0],
             v->vault_id[1], v->vault_id[2], v->vault_id[3], v->endpoint, v->ms, what,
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
