/* The plan for the copies that are no holders: former ones, and those that nothing records. */
#include "client/plan/shared.h"

bool pl_plan_is_superseded(const struct pl_plan *p, const struct pl_copy *c)
{
    PL_EACH_COPY(h, p)
        if (is_holder(h) && same_handle(h, c))
            return false;
    return true;
}

/* The holders that stay, and have everything that this former copy contains. */
static unsigned survivors(const struct pl_plan *p, const struct pl_copy *former)
{
    unsigned n = 0;
    PL_EACH_COPY(c, p) {
        if (!pl_copy_stays(c) || !pl_state_is_kept(c->state) || c->pending || c->differs ||
            c->unusable || c->version < former->version || former->differs)
            continue;
        n += p->insists && !pl_plan_has_members(p) && same_handle(c, former) ? p->needed : 1;
    }
    return n;
}

bool pl_plan_is_redundant(const struct pl_plan *p, const struct pl_copy *former)
{
    const bool margin = !p->insists && (!pl_plan_has_members(p) || count_holders(p) > p->needed);
    return (p->goals & PL_GOAL_FORMERS) && !former->spared &&
           (p->assured || survivors(p, former) >= p->needed + margin);
}

/* An adoption makes such a copy catch up with the source's versions, and with its freeze. A former
 * copy is never adopted, since the record does not say whether somebody has given it up. */
bool pl_plan_can_adopt(const struct pl_plan *p, const struct pl_copy *c,
                       const struct pl_copy *source)
{
    const bool active = c->state == PL_COPY_ACTIVE;
    const bool catches_up = active && c->derives && source->state == PL_COPY_ACTIVE;
    if (!p->observes_placement || c->role != PL_ROLE_UNRECORDED || !c->counted || !c->accepted ||
        c->unproven)
        return false;
    return (active || c->state == source->state) && !c->differs &&
           equal(c->policy, source->policy) && c->min_version == source->min_version &&
           (c->version == source->version || (c->version < source->version && catches_up));
}

static bool is_kept_frozen(const struct pl_plan *p, const struct pl_copy *c)
{
    return (c->retained || p->lacks_quorum) && pl_copy_is_live(c) && (!may_serve(c) || c->empty);
}

/* A source that was handed over can repeat that, under the policy that it had then. */
static bool could_revive(const struct pl_plan *p, const struct pl_copy *c)
{
    return p->of_team && c->state == PL_COPY_HANDED_OVER && !has_failed(c, PL_DO_FREEZE) &&
           survivors(p, c) >= p->needed;
}

static bool is_to_be_frozen(const struct pl_plan *p, const struct pl_copy *c)
{
    return c->state == PL_COPY_ACTIVE && !c->empty && !has_failed(c, PL_DO_FREEZE) &&
           survivors(p, c) >= p->needed;
}

/* A member that does not answer may have voted for a reshare in which this copy has certified. */
static bool may_be_awaited(const struct pl_plan *p, const struct pl_copy *c)
{
    PL_EACH_COPY(h, p)
        if (pl_plan_has_members(p) && is_holder(h) && !h->gone && !pl_copy_is_known(h))
            return pl_copy_is_live(c) && c->empty;
    return false;
}

static bool needs_quorum(const struct pl_plan *p, const struct pl_copy *c)
{
    return p->lacks_quorum && c->state == PL_COPY_ACTIVE;
}

static struct pl_action retire(const struct pl_plan *p, struct pl_copy *c)
{
    const bool reported = (p->goals & PL_GOAL_FORMERS) && !c->spared;
    if (c->deleted && !pl_copy_is_known(c))
        return nothing;
    if (c->serves_blob)
        return left(PL_LEFT_BLOB, c);
    if (is_kept_frozen(p, c) || may_be_awaited(p, c))
        return nothing;
    if (pl_plan_is_redundant(p, c) && c->state != PL_COPY_UNKNOWN && !needs_quorum(p, c))
        return pl_plan_remove_copy(c, p->destroys || pl_plan_has_members(p));
    if (is_to_be_frozen(p, c))
        return act(PL_DO_FREEZE, c, NULL);
    if (!reported || c->state == PL_COPY_DELETED)
        return nothing;
    return pl_copy_is_known(c) ? left(PL_LEFT_FORMER, c) : unanswered(c);
}

/* A copy that nothing records is frozen like a former one. That it is unrecorded does not prove it
 * redundant, so only the command that names it removes it. */
static struct pl_action set_aside(const struct pl_plan *p, struct pl_copy *c)
{
    if (!p->observes_placement || !(p->goals & PL_GOAL_FORMERS) || p->insists || c->unproven ||
        pl_plan_is_being_removed(p))
        return left(PL_LEFT_STRAY, c);
    if (survivors(p, c) < p->needed)
        return left(PL_LEFT_STRAY, c);
    return c->state == PL_COPY_ACTIVE ? act(PL_DO_FREEZE, c, NULL) : nothing;
}

struct pl_action pl_plan_formers(const struct pl_plan *p)
{
    struct pl_action a = nothing;
    if (pl_plan_has_members(p) && p->resharing) /* any of them may turn out to be a member */
        return nothing;
    PL_EACH_COPY(c, p) {
        const bool retires = c->role == PL_ROLE_FORMER && !c->gone && !pl_plan_is_being_removed(p);
        struct pl_action here = retires ? retire(p, c) : nothing;
        if (retires && here.kind != PL_DO_DELETE && could_revive(p, c))
            here = act(PL_DO_FREEZE, c, NULL);
        if (c->role == PL_ROLE_UNRECORDED && pl_copy_is_live(c))
            here = set_aside(p, c);
        if (here.kind)
            return here;
        a = a.obstacle ? a : here;
    }
    return a;
}

struct pl_action pl_plan_stop_counted(const struct pl_plan *p)
{
    const struct pl_action a = p->observes_placement ? pl_plan_formers(p) : nothing;
    return a.kind && a.at->role == PL_ROLE_FORMER && a.at->counted && may_serve(a.at) ? a : nothing;
}

bool pl_plan_awaits_target(const struct pl_plan *p)
{
    PL_EACH_COPY(copy, p)
        if (copy->role != PL_ROLE_HOLDER && copy->counted &&
            (!pl_copy_is_known(copy) || (copy->state == PL_COPY_ABSENT && !copy->eligible)))
            return true;
    return false;
}
