/* The vault that gets the next replica. */
#include "client/plan/shared.h"

/* A vault that the holders already count takes up no more of the policy's limit. */
static unsigned rank_target(const struct pl_copy *c) { return c->successor ? 2 : c->counted; }

struct pl_copy *pl_plan_target(const struct pl_plan *p)
{
    struct pl_copy *best = NULL;
    PL_EACH_COPY(c, p)
        if (c->role == PL_ROLE_UNRECORDED && c->state == PL_COPY_ABSENT &&
            pl_plan_can_receive(p, c) && (!best || rank_target(c) > rank_target(best)))
            best = c;
    return best;
}
