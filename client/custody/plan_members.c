/* The plan for the members of a threshold key. */
#include "client/custody/plan_shared.h"

struct pl_action pl_plan_update_profiles(const struct pl_plan *p)
{
    struct pl_copy *source = pl_plan_source(p);
    PL_EACH_COPY(c, p)
        if (source && !c->accepted && pl_plan_can_receive(p, c))
            return act(PL_DO_UPDATE_PROFILES, source, NULL);
    return nothing;
}

/* The ceremony finds out whether enough members and vaults can take part, and says why not. */
struct pl_action pl_plan_replace_members(const struct pl_plan *p)
{
    const struct pl_action a = pl_plan_update_profiles(p);
    unsigned possible = 0;
    struct pl_copy *inactive = NULL;
    PL_EACH_COPY(c, p) {
        possible += pl_copy_exists(c) || (is_holder(c) && !c->gone && !pl_copy_is_known(c));
        inactive = is_holder(c) && pl_copy_exists(c) && c->state != PL_COPY_ACTIVE ? c : inactive;
    }
    if (possible < p->needed)
        return left(PL_LEFT_LOST, p->copy);
    if (inactive)
        return left(PL_LEFT_INACTIVE, inactive);
    return a.kind ? a : act(PL_DO_RESHARE, p->copy, NULL);
}
