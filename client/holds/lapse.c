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
