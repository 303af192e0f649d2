/* When a retirement may end without a promotion. The drafter and the signers of a roster both ask.
 */
#include "client/holds/holds.h"

static size_t count_retirements(const struct pl_hold_list *list, const struct pl_roster *r)
{
    size_t n = 0;
    for (size_t i = 0; i < pl_hold_list_items(list); i++)
        n += pl_hold_list_item(list, r, i).subject == PL_API_HOLD_BUILD;
    return n;
}

bool pl_retirement_may_lapse(const struct pl_hold *hold, const struct pl_hold_list *list, size_t n,
                             const struct pl_roster *now)
{
    bool may = pl_hold_lists_show_obeyed(list, n, now, now, hold->id);
    for (size_t i = 0; may && i < n; i++)
        may = list[i].m.date - hold->m.date > PL_RETIREMENT_KEPT_S &&
              count_retirements(&list[i], now) > PL_RETIREMENTS_KEPT;
    return may;
}

/* A roster does not say why a hold has ended. A team with few holds has never needed room, and a
 * build that is listed was promoted again. The halves allow for clocks and for later promotions. */
bool pl_retirement_has_lapsed(const struct pl_hold *hold, const struct pl_roster *now)
{
    struct pl_build_id build;
    return pl_hold_retires(&build, hold) && pl_span_eq(PL_ARR(hold->m.team), PL_ARR(now->team)) &&
           now->m.date - hold->m.date > PL_RETIREMENT_KEPT_S / 2 &&
           now->manifest.kept.n / PL_HOLD_ID > PL_RETIREMENTS_KEPT / 2 &&
           !pl_roster_lists(now, build.application, build.sha256);
}
