/* How the answers of vaults, and actions that have succeeded, change a plan. */
#include "client/plan/shared.h"

bool pl_plan_lacks_min_version(const struct pl_plan *p, const struct pl_copy *c)
{
    if (!p->min_version || c->min_version <= p->min_version)
        return c->min_version < p->min_version;
    PL_EACH_COPY(other, p)
        if (is_holder(other) && other->min_version == p->min_version)
            return true;
    return p->sets_min_version;
}

struct pl_action pl_plan_retire_versions(const struct pl_plan *p, struct pl_copy *c)
{
    bool trusted = !p->doubts_record || p->sets_min_version;
    PL_EACH_COPY(other, p)
        trusted |= is_holder(other) && !other->unproven && other->min_version >= p->min_version;
    if (!trusted)
        return left(PL_LEFT_MIN_VERSION, c);
    return c->version >= p->min_version ? act(PL_DO_SET_MIN_VERSION, c, NULL) : nothing;
}

/* Beside a due rotation, the next reader takes the number as due as well. So it is left out if no
 * holder could confirm it: while all are due, or if replicas allow those versions again. */
uint32_t pl_plan_recorded_min_version(const struct pl_plan *p)
{
    bool due = false, confirmed = false, revived = false;
    PL_EACH_COPY(c, p) {
        due |= c->versions_due;
        confirmed |= is_holder(c) && !c->versions_due;
        revived |=
            pl_copy_stays(c) && !c->versions_due && c->version && c->min_version < p->retired_below;
    }
    if (p->min_version || p->retired_below <= 1)
        return p->min_version;
    return !due || pl_plan_has_members(p) || (confirmed && !revived) ? p->retired_below : 0;
}

/* Making every holder due would put a number in force again that somebody has changed since. */
static void settle_overtaken(struct pl_plan *p)
{
    bool overtaken = false;
    PL_EACH_COPY(c, p) {
        if (is_holder(c) && !c->versions_due && c->min_version == p->min_version)
            return;
        overtaken |= is_holder(c) && !c->versions_due && c->version;
    }
    if (!overtaken || !p->min_version)
        return;
    p->retired_below = p->min_version > p->retired_below ? p->min_version : p->retired_below;
    p->min_version = 0;
}

void pl_plan_want_versions(struct pl_plan *p, uint32_t version, uint32_t min_version)
{
    if (!min_version)
        settle_overtaken(p);
    p->version = version;
    p->min_version = min_version ? min_version : p->min_version;
    p->sets_min_version = min_version != 0;
    PL_EACH_COPY(c, p)
        c->versions_due = in_use(c);
}

bool pl_plan_undoes_unfinished(const struct pl_plan *p, enum pl_hsm_change change)
{
    const bool stops = p->state && p->state != PL_HSM_UNFREEZE; /* a restored key is frozen */
    PL_EACH_COPY(c, p)
        if (c->state_due)
            return stops && change != p->state && !pl_is_narrowing(change);
    return false;
}

void pl_plan_want_state(struct pl_plan *p, enum pl_hsm_change change)
{
    const bool reopens = pl_plan_undoes_unfinished(p, change);
    p->state = change;
    p->changes_state = true;
    PL_EACH_COPY(c, p) {
        c->never_stopped = reopens && c->state_due;
        c->state_due = in_use(c);
    }
}

bool pl_plan_records_first(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (c->never_stopped)
            return false;
    return p->state != PL_HSM_FREEZE;
}

static void observe_copy(const struct pl_plan *p, struct pl_copy *c)
{
    if (c->pending)
        return;
    c->state_due &= in_use(c) && !pl_copy_has_state(c, p->state);
    c->policy_due &= in_use(c) && !(p->reviewed && equal(c->policy, p->policy));
    c->versions_due &= in_use(c) && (c->version < p->version || pl_plan_lacks_min_version(p, c));
    /* A destroyed copy is forgotten. One that was handed over is no descriptor's holder. */
    if (c->role == PL_ROLE_FORMER && c->state == PL_COPY_ABSENT)
        c->role = PL_ROLE_UNRECORDED;
    if (c->role == PL_ROLE_UNRECORDED &&
        (c->state == PL_COPY_HANDED_OVER || c->state == PL_COPY_DELETED))
        c->role = PL_ROLE_FORMER;
    if (pl_copy_is_known(c))
        c->deleted = c->role == PL_ROLE_FORMER && c->state == PL_COPY_DELETED;
}

/* A change is over once no holder lacks it, not even one that is gone and may return. */
static bool policy_is_due(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (is_holder(c) && c->policy_due)
            return p->changing;
    return false;
}

/* A restored copy has the backup's policy, which is older than the record's. */
static bool may_be_restored(const struct pl_plan *p, const struct pl_copy *c)
{
    return p->of_team && c->successor && c->state == PL_COPY_FROZEN;
}

/* Somebody may have changed the policy without a record, which counts if enough holders agree. */
static void observe_policy(struct pl_plan *p)
{
    const struct pl_copy *first = NULL;
    unsigned agreeing = 0, unknown = 0;
    PL_EACH_COPY(c, p) {
        if (!is_holder(c) || c->gone)
            continue;
        first = first || !is_set(c->policy) ? first : c;
        if (first && differ(c->policy, first->policy))
            return;
        unknown += !is_set(c->policy) || c->pending;
        agreeing += is_set(c->policy) && !may_be_restored(p, c);
    }
    p->changing &= unknown > 0;
    const bool believed = p->insists && (p->goals & PL_GOAL_POLICY) && !unknown;
    if (first && !p->changing && (agreeing >= pl_plan_witnesses(p) || believed))
        memcpy(p->policy, first->policy, sizeof(p->policy));
}

/* A retirement outlasts holders that lack it, and so do those that nothing has recorded. */
static void observe_retired(struct pl_plan *p)
{
    PL_EACH_COPY(c, p) {
        unsigned agreeing = 0;
        PL_EACH_COPY(other, p)
            agreeing += pl_copy_stays(other) && other->min_version >= c->min_version;
        if (agreeing >= pl_plan_witnesses(p) && c->min_version > p->retired_below)
            p->retired_below = c->min_version;
    }
}

void pl_plan_observe(struct pl_plan *p)
{
    const bool is_still_due = pl_plan_freeze_has_failed(p);
    bool versions_due = false;
    PL_EACH_COPY(c, p) {
        c->state_due |= is_still_due && is_holder(c) && c->state == PL_COPY_ACTIVE;
        observe_copy(p, c);
        versions_due |= c->versions_due;
    }
    if (!versions_due && p->min_version) {
        p->retired_below = p->min_version;
        p->min_version = 0;
    }
    observe_retired(p);
    p->version = pl_plan_confirmed_version(p, pl_plan_witnesses(p));
    if (pl_plan_has_members(p))
        pl_plan_observe_derived(p);
    if (!policy_is_due(p))
        observe_policy(p);
}

static void make_former(struct pl_copy *c)
{
    c->role = PL_ROLE_FORMER;
    c->leaving = c->state_due = c->policy_due = c->versions_due = false;
}

static void apply_transfer(const struct pl_plan *p, struct pl_copy *target, struct pl_copy *source)
{
    if (p->moves && source->state == PL_COPY_ACTIVE)
        source->state = PL_COPY_HANDED_OVER;
    source->derives |= !p->moves;
    target->state = source->state == PL_COPY_FROZEN ? PL_COPY_FROZEN : PL_COPY_ACTIVE;
    target->derives = source->derives;
    target->version = source->version;
    target->min_version = source->min_version;
    target->state_due = source->state_due;
    target->policy_due = source->policy_due;
    target->versions_due = source->versions_due;
    memcpy(target->policy, source->policy, sizeof(target->policy));
}

static void apply_adoption(const struct pl_plan *p, struct pl_copy *target,
                           struct pl_copy *replaced)
{
    target->role = PL_ROLE_HOLDER;
    target->failed &= ~(1U << PL_DO_TRANSFER); /* it may be the next source */
    if (replaced && p->moves) { /* an interruption may have kept the transfer from recording this */
        target->state_due |= replaced->state_due;
        target->versions_due |= replaced->versions_due;
    }
    if (replaced)
        make_former(replaced);
}

static void apply_profiles(struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        c->accepted |= c->acceptable;
    p->profiles_gone = false;
}

/* Every member that stays gets a share of what the dealers have, even if it had none. */
static void apply_reshare(struct pl_plan *p)
{
    const struct pl_copy *dealer = pl_plan_has_members(p) ? pl_plan_newest_usable(p) : NULL;
    PL_EACH_COPY(c, p) {
        if (is_holder(c) && !pl_copy_stays(c))
            make_former(c);
        if (is_holder(c) && pl_plan_has_members(p) && c->state == PL_COPY_ABSENT)
            c->state = dealer ? dealer->state : PL_COPY_UNKNOWN;
        if (is_holder(c) && dealer && c->version < dealer->version)
            c->version = dealer->version;
    }
    p->resharing = p->unsettled = false;
    p->vacancies = 0;
}

static void apply_rebuild(const struct pl_plan *p, struct pl_copy *target, struct pl_copy *lost)
{
    /* It has missed an unfreeze too if it is frozen only because of holders that have. */
    bool has_missed = p->state == PL_HSM_UNFREEZE;
    target->state = PL_COPY_ACTIVE;
    PL_EACH_COPY(c, p)
        if (pl_copy_stays(c) && c->state != PL_COPY_ACTIVE) {
            target->state = PL_COPY_FROZEN;
            has_missed &= c->state_due;
        }
    target->state_due = has_missed && target->state == PL_COPY_FROZEN;
    apply_adoption(p, target, lost);
}

void pl_plan_apply(struct pl_plan *p, struct pl_action a)
{
    static const enum pl_copy_state states[PL_DO_KINDS] = {
        [PL_DO_FREEZE] = PL_COPY_FROZEN,   [PL_DO_UNFREEZE] = PL_COPY_ACTIVE,
        [PL_DO_ACTIVATE] = PL_COPY_ACTIVE, [PL_DO_DELETE] = PL_COPY_DELETED,
        [PL_DO_RESTORE] = PL_COPY_FROZEN,  [PL_DO_DESTROY] = PL_COPY_ABSENT,
        [PL_DO_DROP] = PL_COPY_ABSENT};
    struct pl_copy *c = a.at;
    c->state = states[a.kind] ? states[a.kind] : c->state;
    c->prepared &= a.kind != PL_DO_ACTIVATE;
    c->prepared &= a.kind != PL_DO_DROP;
    c->version += a.kind == PL_DO_ROTATE;
    if (a.kind == PL_DO_SET_POLICY)
        memcpy(c->policy, p->policy, sizeof(c->policy));
    if (a.kind == PL_DO_SET_MIN_VERSION)
        c->min_version = p->min_version;
    if (a.kind == PL_DO_UPDATE_PROFILES)
        apply_profiles(p);
    if (a.kind == PL_DO_TRANSFER)
        apply_transfer(p, c, a.other);
    if (a.kind == PL_DO_RESHARE)
        apply_reshare(p);
    if (a.kind == PL_DO_REBUILD)
        apply_rebuild(p, c, a.other);
    if (a.kind == PL_DO_CHOOSE)
        c->role = PL_ROLE_INCOMING;
    if (a.kind == PL_DO_ABANDON || a.kind == PL_DO_RELEASE)
        make_former(c);
    if (a.kind == PL_DO_ADOPT)
        apply_adoption(p, c, a.other);
    if (a.kind == PL_DO_ABANDON && p->moves && pl_plan_departing(p))
        pl_plan_departing(p)->leaving = false;
    p->moves &= pl_plan_find(p, PL_ROLE_INCOMING) != NULL;
    pl_plan_observe(p);
}
