/* The vault that gets the next replica. */
#include "client/plan/shared.h"
#include "client/shares/choice.h"

/* A vault that the holders already count takes up no more of the policy's limit. */
static unsigned rank_target(const struct pl_copy *c) { return c->successor ? 0 : 2 - c->counted; }

/* The plan lists the vaults in turn from the key's own start, so the rule needs no other. */
struct pl_copy *pl_plan_target(const struct pl_plan *p)
{
    struct pl_choice choice = {.rule.n = 1};
    struct pl_copy *copy[PL_VAULTS_MAX];
    PL_EACH_COPY(c, p) {
        if (c->role != PL_ROLE_UNRECORDED || c->state != PL_COPY_ABSENT ||
            !pl_plan_can_receive(p, c) || choice.candidates == PL_VAULTS_MAX)
            continue;
        copy[choice.candidates] = c;
        choice.candidate[choice.candidates++] =
            (struct pl_candidate){.usable = true, .rank = rank_target(c)};
    }
    pl_choose_vaults(&choice);
    return choice.n ? copy[choice.chosen[0]] : NULL;
}
