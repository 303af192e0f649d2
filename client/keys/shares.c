#include "client/keys/shares.h"
#include "client/hsm/round.h"
#include "private/admin.h"

#include <stdlib.h>

enum { SPARE_SHARES = 2, LINGER_MS = 200 };

struct pl_split_order pl_shares_order(const struct pl_hsm *hsm, unsigned k)
{
    struct pl_split_order o = {.anchor = hsm->anchor,
                               .place = hsm->place,
                               .places = hsm->places,
                               .deadline_ms = pl_round_ms(hsm, 0)};
    const unsigned lowest = o.anchor->k > 2 ? o.anchor->k : 2;
    o.k = k ? k : lowest;
    o.n = o.places < o.k + SPARE_SHARES ? (unsigned)o.places : o.k + SPARE_SHARES;
    o.min_vaults = o.n > o.k ? o.k + 1 : o.n;
    return o;
}

/* A refusal explains more than a vault that does not answer. */
pl_err pl_shares_explain(pl_err e, const struct pl_app *app, const struct pl_report *report)
{
    char line[PL_REPORT_LINE] = "";
    for (size_t i = 0; e != PL_OK && i < report->vaults; i++) {
        const pl_err why = report->vault[i].why;
        const enum pl_class c = why ? pl_err_class(why) : PL_C_PEER;
        if (why)
            pl_report_line(line, &report->vault[i]);
        if (c == PL_C_DENIED || c == PL_C_LIMIT || (why && pl_err_code(why) == PL_E_STATE)) {
            pl_vault_detail(line, &report->vault[i]);
            return pl_hsm_explain(why, "%s", line);
        }
    }
    return pl_hsm_explain(e, "%s", *line ? line : pl_app_detail(app));
}

pl_err pl_shares_recover(struct pl_wr *out, struct pl_hsm *hsm, struct pl_recover_order order,
                         const struct pl_exclusions *excluded)
{
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*report));
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    PL_REQUIRE(report, NO_MEMORY);
    /* A recovery closes the connections of the vaults that it does not wait for, and new ones cost
     * more than all the rest of a read. */
    pl_hsm_unreachable(hsm, report);
    order.linger_ms = report->vaults ? 0 : LINGER_MS;
    struct pl_app *app = pl_hsm_take_app(hsm, false);
    order.anchor = hsm->anchor;
    order.place = hsm->place;
    order.places = hsm->places;
    order.deadline_ms = order.deadline_ms ? order.deadline_ms : pl_round_ms(hsm, 0);
    const pl_err e =
        pl_shares_explain(pl_recover_without(app, &order, excluded, &secret, report), app, report);
    pl_hsm_return_app(hsm, app, false);
    PL_TRY(e);
    pl_wr_bytes(out, pl_span(secret.p, secret.n));
    return pl_wr_end(out);
}
