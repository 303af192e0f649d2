/* A maintainer can write any record, and must not borrow the rights of whoever repairs the key. So
 * the loop finishes a recorded rotation only if a vault shows that it has begun. */
#include "client/custody/custody.h"
#include "client/plan/shared.h"
#include "policy/backup/backup.h"

/* A restore or a lost vault may have taken a version that only the record remembers. */
static bool may_have_lost_version(const struct pl_custody *c)
{
    const struct pl_roster *roster = pl_anchor_roster(c->run->anchor);
    PL_EACH_COPY(copy, &c->plan)
        if (copy->successor ||
            (is_holder(copy) && (copy->gone || pl_roster_restored(roster, copy->vault_id))))
            return true;
    return pl_roster_awaits_restore(roster);
}

void pl_custody_doubt_rotation(struct pl_custody *c)
{
    struct pl_plan *p = &c->plan;
    uint32_t shown = 0;
    bool all_answer = true, is_derived = !pl_plan_has_members(p);
    PL_EACH_COPY(copy, p) {
        if (!is_holder(copy))
            continue;
        shown = copy->version > shown ? copy->version : shown;
        all_answer &= copy->version != 0;
        is_derived |= copy->version && copy->version < pl_derived_last(&p->derived, copy->epoch);
    }
    if (!doubts(p, PL_GOAL_VERSIONS) || p->version <= shown || !is_derived ||
        may_have_lost_version(c))
        return;
    if (!all_answer) {
        p->goals &= ~(unsigned)PL_GOAL_VERSIONS;
        return;
    }
    p->version = shown;
    const struct pl_derived recorded = p->derived;
    p->derived = (struct pl_derived){0};
    for (unsigned i = PL_DERIVED_EPOCHS; i-- > 0;)
        pl_derived_note(&p->derived, recorded.range[i].epoch,
                        recorded.range[i].last < shown ? recorded.range[i].last : shown);
    pl_plan_observe(p);
}
