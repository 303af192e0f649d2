/* What a set of holds means for a build. */
#include "client/holds/holds.h"

#include <string.h>

const struct pl_hold *pl_hold_set_retirement(const struct pl_hold_set *set,
                                             const struct pl_build_id *build)
{
    const struct pl_hold *newest = NULL;
    struct pl_build_id id;
    for (size_t i = 0; i < set->n; i++)
        if (pl_hold_retires(&id, set->at[i]) && pl_build_is_same(&id, build) &&
            (!newest || set->at[i]->m.date > newest->m.date))
            newest = set->at[i];
    return newest;
}

bool pl_hold_set_next_on_literal(struct pl_build_id *out, size_t *at, const struct pl_hold_set *set,
                                 const struct pl_policy *p, const char *born_under,
                                 const uint8_t profile[static 32])
{
    while (*at < set->n)
        if (pl_hold_retires(out, set->at[(*at)++]) &&
            memcmp(out->sha256, profile, sizeof(out->sha256)) == 0 &&
            pl_policy_can_be_held(p, set->roster) &&
            pl_retirement_concerns(out->application, p, pl_span_str(born_under)))
            return true;
    return false;
}

bool pl_hold_set_stops_literal(const struct pl_hold_set *set, const struct pl_policy *p,
                               const char *born_under, const uint8_t profile[static 32])
{
    struct pl_build_id id;
    size_t at = 0;
    return pl_hold_set_next_on_literal(&id, &at, set, p, born_under, profile);
}
