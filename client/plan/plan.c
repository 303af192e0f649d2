/* The next action of a plan. */
#include "client/plan/shared.h"

struct pl_copy *pl_plan_find(const struct pl_plan *p, enum pl_copy_role role)
{
    PL_EACH_COPY(c, p)
        if (c->role == role)
            return c;
    return NULL;
}

unsigned pl_plan_staying(const struct pl_plan *p)
{
    unsigned n = 0;
    PL_EACH_COPY(c, p)
        n += pl_copy_stays(c);
    return n;
}

struct pl_copy *pl_plan_departing(const struct pl_plan *p)
{
    struct pl_copy *found = NULL;
    PL_EACH_COPY(c, p)
        if (is_holder(c) && !pl_copy_stays(c) && (!found || (c->leaving && !found->leaving)))
            found = c;
    return found;
}

/* ---- State ----------------------------------------------------------------------------------- */

bool pl_plan_state_begun(const struct pl_plan *p)
{
    bool has_state = false, is_due = false;
    PL_EACH_COPY(c, p) {
        if (!is_holder(c))
            continue;
        if (!c->state_due && !c->never_stopped)
            return true;
        has_state |= !c->state_due;
        is_due |= c->state_due && !c->gone;
    }
    return has_state && !is_due;
}

/* Whether somebody has undone the recorded change since. One vault's word suffices against a change
 * that gives access; against one that removes access, all that had it must agree. */
static bool is_overtaken(const struct pl_plan *p)
{
    unsigned kept = 0, undone = 0;
    PL_EACH_COPY(c, p) {
        if (!is_holder(c) || c->state_due || !pl_copy_is_known(c))
            continue;
        kept += pl_copy_has_state(c, p->state);
        undone += !pl_copy_has_state(c, p->state);
    }
    return undone && (!kept || !pl_is_narrowing(p->state));
}

/* Whether more than a record that a maintainer may have forged says that the key is to stop. */
static bool stop_is_shown(const struct pl_plan *p)
{
    const enum pl_copy_state least = pl_is_removal(p->state) ? PL_COPY_ABSENT : PL_COPY_DELETED;
    PL_EACH_COPY(c, p)
        if (is_holder(c) && (c->held || (c->state >= least && c->state <= PL_COPY_FROZEN)))
            return true;
    return !p->doubts_record || p->changes_state;
}

bool pl_plan_freeze_has_failed(const struct pl_plan *p)
{
    unsigned due = 0, others = 0;
    PL_EACH_COPY(c, p) {
        due += is_holder(c) && c->state == PL_COPY_ACTIVE && c->state_due;
        others += is_holder(c) && c->state == PL_COPY_ACTIVE && !c->state_due;
    }
    return p->state == PL_HSM_FREEZE && due && due >= others && !stop_is_shown(p);
}

/* A freeze is in force even if no vault has heard of it, unless the record is in doubt. */
static bool state_in_force(const struct pl_plan *p)
{
    return p->state && !is_overtaken(p) &&
           (p->state == PL_HSM_FREEZE ? !pl_plan_freeze_has_failed(p) : pl_plan_state_begun(p));
}

/* The record cannot tell whether somebody else has undone the change; only such a holder can. */
static bool state_is_witnessed(const struct pl_plan *p)
{
    if (p->doubts_record && !p->changes_state && pl_is_removal(p->state))
        return false;
    PL_EACH_COPY(c, p)
        if (is_holder(c) && !c->state_due && pl_copy_has_state(c, p->state))
            return true;
    return p->changes_state;
}

bool pl_plan_is_stopped(const struct pl_plan *p)
{
    return pl_is_narrowing(p->state) && state_in_force(p);
}

bool pl_plan_is_being_removed(const struct pl_plan *p)
{
    return pl_is_removal(p->state) && state_in_force(p);
}

bool pl_plan_removal_is_due(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (is_holder(c) && c->state_due && !c->gone && c->state != PL_COPY_DELETED)
            return pl_plan_is_being_removed(p);
    return false;
}

struct pl_action pl_plan_remove_copy(struct pl_copy *c, bool destroy)
{
    if (c->unproven && c->state != PL_COPY_DELETED)
        return may_serve(c) ? act(PL_DO_FREEZE, c, NULL) : nothing;
    if (c->state == PL_COPY_DELETED)
        return destroy ? act(PL_DO_DESTROY, c, NULL) : nothing;
    if (!pl_copy_is_live(c) && !may_serve(c))
        return nothing;
    if (!has_failed(c, PL_DO_DELETE))
        return act(PL_DO_DELETE, c, NULL);
    return may_serve(c) ? act(PL_DO_FREEZE, c, NULL) : nothing;
}

static struct pl_action narrow_copy(const struct pl_plan *p, struct pl_copy *c)
{
    if (is_holder(c) && !stop_is_shown(p))
        return nothing;
    if (pl_is_removal(p->state) && (c->condemned || state_is_witnessed(p)))
        return c->state_due || !is_holder(c) ? pl_plan_remove_copy(c, p->state == PL_HSM_DESTROY)
                                             : nothing;
    const bool open =
        c->state == PL_COPY_HIDDEN
            ? c->state_due
            : c->state == PL_COPY_ACTIVE || (c->state == PL_COPY_HANDED_OVER && in_use(c));
    return open && (p->state == PL_HSM_FREEZE || c->state_due || c->role == PL_ROLE_FORMER)
               ? act(PL_DO_FREEZE, c, NULL)
               : nothing;
}

/* Why the change is not in effect at a former copy for which there is no action. */
static struct pl_action unreached(const struct pl_plan *p, struct pl_copy *c)
{
    if (pl_copy_is_live(c) && pl_is_removal(p->state) && !state_is_witnessed(p))
        return left(PL_LEFT_STATE, c);
    const bool concerned = p->state == PL_HSM_DESTROY || (pl_is_narrowing(p->state) && !c->deleted);
    return concerned && !c->gone && !pl_copy_is_known(c) ? unanswered(c) : nothing;
}

static struct pl_action plan_narrowing(const struct pl_plan *p)
{
    struct pl_action a = nothing;
    if (p->state == PL_HSM_UNFREEZE || !state_in_force(p))
        return nothing;
    PL_EACH_COPY(c, p) {
        /* A copy that nothing records may be in use under another descriptor. */
        const struct pl_action here = c->role == PL_ROLE_UNRECORDED ? nothing : narrow_copy(p, c);
        const bool is_forbidden = p->maintains && here.kind == PL_DO_FREEZE && is_holder(c);
        if (here.kind && !is_forbidden)
            return here;
        if (c->role == PL_ROLE_FORMER && !a.obstacle)
            a = unreached(p, c);
    }
    return a;
}

/* A copy regains access only after it has the policy that the others have, and in a team only with
 * the quorum's approval. */
static struct pl_action plan_widening(const struct pl_plan *p)
{
    const enum pl_copy_state from = p->state == PL_HSM_RESTORE ? PL_COPY_DELETED : PL_COPY_FROZEN;
    if (pl_is_narrowing(p->state) || p->lacks_quorum || !state_in_force(p) ||
        !state_is_witnessed(p))
        return nothing;
    PL_EACH_COPY(c, p) {
        const bool due = c->state_due && c->state == from;
        const enum pl_action_kind kind = (enum pl_action_kind)p->state;
        if (due && !has_failed(c, kind) && (!c->policy_due || from == PL_COPY_DELETED))
            return act(kind, c, NULL);
    }
    return nothing;
}

/* ---- Policy ---------------------------------------------------------------------------------- */

/* A change that no vault has, although all answer, was refused or never sent. */
static bool policy_in_force(const struct pl_plan *p)
{
    unsigned overtaken = 0;
    bool begun = false;
    PL_EACH_COPY(c, p) {
        if (!is_holder(c))
            continue;
        begun |= !differ(c->policy, p->policy);
        overtaken += !c->policy_due && !c->leaving && differ(c->policy, p->policy);
    }
    return p->changing && p->reviewed && begun && overtaken < p->needed;
}

static bool policy_is_witnessed(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (equal(c->policy, p->policy))
            return true;
    return false;
}

static struct pl_action plan_policy(const struct pl_plan *p)
{
    if (!(p->goals & PL_GOAL_POLICY) || !p->changing || pl_plan_is_being_removed(p))
        return nothing;
    if (!policy_in_force(p))
        return left(PL_LEFT_UNREVIEWED, p->copy);
    PL_EACH_COPY(c, p) {
        if (c->policy_due && pl_state_is_kept(c->state) && differ(c->policy, p->policy) &&
            !has_failed(c, PL_DO_SET_POLICY))
            return policy_is_witnessed(p) ? act(PL_DO_SET_POLICY, c, NULL)
                                          : left(PL_LEFT_UNREVIEWED, c);
    }
    return nothing;
}

/* ---- Versions -------------------------------------------------------------------------------- */

uint32_t pl_plan_confirmed_version(const struct pl_plan *p, unsigned witnesses)
{
    uint32_t newest = p->version;
    PL_EACH_COPY(c, p) {
        unsigned have = 0;
        PL_EACH_COPY(h, p)
            have += is_holder(h) && !h->differs && h->version >= c->version;
        if (is_holder(c) && have >= witnesses && c->version > newest)
            newest = c->version;
    }
    return newest;
}

unsigned pl_plan_witnesses(const struct pl_plan *p)
{
    return count_holders(p) == 1 ? 1 : p->needed > 2 ? p->needed : 2;
}

uint32_t pl_plan_newest(const struct pl_plan *p)
{
    const bool rotates = p->insists && p->goals == PL_GOAL_VERSIONS && !pl_plan_has_members(p);
    return pl_plan_confirmed_version(p, rotates ? 1 : pl_plan_witnesses(p));
}

static bool min_version_in_force(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (is_holder(c) && !c->versions_due && c->min_version && c->min_version != p->min_version)
            return false;
    return p->min_version != 0;
}

/* Whether a holder can pass on the next version of this replica, or may have it unseen. */
static bool has_next_version(const struct pl_plan *p, const struct pl_copy *c, bool or_unseen)
{
    PL_EACH_COPY(h, p)
        if (pl_copy_stays(h) && (h->version > c->version || (or_unseen && !h->version)))
            return true;
    return false;
}

static bool lacks_fresh_version(const struct pl_plan *p, const struct pl_copy *c)
{
    return pl_fresh_has(&p->fresh, c->version + 1);
}

/* Without a shared secret a new version is random, so only the key's one holder may add it. */
static bool may_rotate(const struct pl_plan *p, const struct pl_copy *c)
{
    if (pl_plan_has_members(p))
        return c->version < pl_plan_usable_version(p) ||
               c->version < pl_derived_last(&p->derived, c->epoch);
    if (lacks_fresh_version(p, c))
        return c == p->generator ||
               ((pl_copy_stays(c) || c->role == PL_ROLE_INCOMING) && has_next_version(p, c, false));
    return c->derives || (c->versions_due && is_holder(c));
}

/* Only a person makes a retired version usable again. */
static bool needs_min_version(const struct pl_plan *p, const struct pl_copy *c)
{
    return c->versions_due && min_version_in_force(p) && pl_plan_lacks_min_version(p, c) &&
           (p->insists || c->min_version < p->min_version);
}

static struct pl_action behind(const struct pl_plan *p, struct pl_copy *c, uint32_t newest)
{
    const bool is_nowhere =
        pl_plan_has_members(p) || (lacks_fresh_version(p, c) && !has_next_version(p, c, true));
    const bool lost = is_nowhere && c->version && c->version < newest && !may_rotate(p, c);
    return left(lost ? PL_LEFT_VERSION_LOST : PL_LEFT_BEHIND, c);
}

static struct pl_action update_versions(const struct pl_plan *p, struct pl_copy *c, uint32_t newest)
{
    const bool retires = needs_min_version(p, c);
    if (c->version >= newest && !retires)
        return nothing;
    const bool able = c->state == PL_COPY_ACTIVE || catches_up_frozen(p, c, newest);
    if (!able || c->differs || (c->version < newest && !may_rotate(p, c)))
        return pl_copy_stays(c) ? behind(p, c, newest) : nothing;
    if (c->version < newest && !has_failed(c, PL_DO_ROTATE))
        return act(PL_DO_ROTATE, c, NULL);
    return retires ? pl_plan_retire_versions(p, c) : nothing;
}

/* An interrupted rotation may leave a member one version ahead, which does no harm. */
static struct pl_action plan_versions(const struct pl_plan *p)
{
    const uint32_t newest = pl_plan_newest(p);
    struct pl_action a = nothing;
    if (!(p->goals & PL_GOAL_VERSIONS) || pl_plan_is_being_removed(p))
        return nothing;
    PL_EACH_COPY(c, p) {
        if (!in_use(c) || !c->version || c->state == PL_COPY_DELETED)
            continue;
        const struct pl_action here = update_versions(p, c, newest);
        if (here.kind)
            return here;
        if (here.obstacle)
            a = here;
        else if (pl_copy_stays(c) && c->version > newest + pl_plan_has_members(p))
            a = left(PL_LEFT_AHEAD, c);
    }
    return a;
}

/* ---- Agreement ------------------------------------------------------------------------------- */

/* Whether the record explains how the holder differs in this respect, and new copies can be made
 * regardless. Members can deal in different states, and a team's under different policies. */
static bool is_excused(const struct pl_plan *p, const struct pl_copy *c, enum pl_respect respect)
{
    const bool missed_state = c->state_due && state_in_force(p);
    const bool missed_policy = c->policy_due && policy_in_force(p);
    if (!pl_copy_is_live(c) || c->differs)
        return false;
    if (pl_plan_has_members(p))
        return respect == PL_RESPECT_STATE
                   ? missed_state
                   : respect == PL_RESPECT_POLICY && missed_policy && p->of_team;
    if (!pl_kind_is_restored(p->kind, PL_BY_REPLICATION))
        return false;
    if (respect == PL_RESPECT_STATE)
        return missed_state || (pl_plan_is_stopped(p) && !pl_copy_has_state(c, p->state));
    return respect == PL_RESPECT_POLICY ? missed_policy
                                        : c->versions_due && min_version_in_force(p);
}

/* In each respect, compares the copy with the first one that had no excuse, or makes it that. */
static enum pl_obstacle disagreement(struct pl_copy *first[static PL_RESPECTS],
                                     const struct pl_plan *p, struct pl_copy *c, bool excuses)
{
    static const enum pl_obstacle obstacles[PL_RESPECTS] = {PL_LEFT_STATE, PL_LEFT_POLICY,
                                                            PL_LEFT_MIN_VERSION};
    if (c->differs)
        return PL_LEFT_MATERIAL;
    for (enum pl_respect r = PL_RESPECT_STATE; r < PL_RESPECTS; r++) {
        if (excuses && is_excused(p, c, r))
            continue;
        first[r] = first[r] ? first[r] : c;
        if (pl_copies_differ(c, first[r], r))
            return obstacles[r];
    }
    return PL_LEFT_NOTHING;
}

static struct pl_action conflict_with_record(const struct pl_plan *p,
                                             struct pl_copy *const first[static PL_RESPECTS],
                                             bool excuses)
{
    struct pl_copy *c = first[PL_RESPECT_STATE];
    /* Even a change that has reached no holder may have replaced the record of a freeze. */
    if (c && c->state == PL_COPY_ACTIVE && p->state && p->state != PL_HSM_UNFREEZE &&
        !(excuses && pl_plan_freeze_has_failed(p)))
        return left(PL_LEFT_STATE, c);
    c = first[PL_RESPECT_POLICY];
    if (!c || (p->changing && c->policy_due))
        return nothing;
    return differ(c->policy, p->policy) ? left(PL_LEFT_POLICY, c) : nothing;
}

/* What the holders that stay disagree about, with each other or with the record. */
static struct pl_action conflict(const struct pl_plan *p, bool excuses)
{
    const bool fills_places = excuses && p->of_team && pl_plan_has_members(p);
    struct pl_copy *first[PL_RESPECTS] = {0};
    PL_EACH_COPY(c, p) {
        if (!pl_copy_stays(c) || !is_compared(p, c))
            continue;
        if (c->state == PL_COPY_ABSENT && !fills_places)
            return left(PL_LEFT_MISSING, c);
        /* An empty one has left, and the descriptor does not say so yet. */
        if (c->state == PL_COPY_ABSENT || c->empty)
            continue;
        const enum pl_obstacle obstacle = disagreement(first, p, c, excuses);
        if (obstacle)
            return left(obstacle, c);
    }
    return p->insists ? nothing : conflict_with_record(p, first, excuses);
}

static struct pl_action plan_agreement(const struct pl_plan *p)
{
    const bool removed = pl_plan_is_being_removed(p);
    const struct pl_action a = removed ? nothing : conflict(p, false);
    const bool told = a.obstacle == PL_LEFT_POLICY && plan_policy(p).obstacle;
    if (a.obstacle && !told)
        return a;
    PL_EACH_COPY(c, p) {
        if (!is_holder(c) || c->gone)
            continue;
        if (!pl_copy_is_known(c) && (!removed || c->state_due))
            return unanswered(c);
        if (c->pending)
            return left(PL_LEFT_PENDING, c);
        if (removed && pl_copy_is_live(c))
            return left(PL_LEFT_STATE, c);
    }
    return nothing;
}

/* ---- New replicas ---------------------------------------------------------------------------- */

bool pl_plan_is_current(const struct pl_plan *p, const struct pl_copy *c)
{
    return !(c->state_due && state_in_force(p)) && !(c->policy_due && policy_in_force(p)) &&
           !(c->versions_due && min_version_in_force(p)) && c->version >= pl_plan_newest(p) &&
           !(pl_plan_is_stopped(p) && !pl_copy_has_state(c, p->state));
}

/* A team's frozen replica makes frozen ones, unless it may be the exception among the holders. */
static bool can_be_copied(const struct pl_plan *p, const struct pl_copy *c)
{
    bool frozen = true;
    PL_EACH_COPY(h, p)
        frozen &= !is_holder(h) || h->state != PL_COPY_ACTIVE;
    return c->state == PL_COPY_ACTIVE ||
           (c->state == PL_COPY_FROZEN && (frozen || p->state == PL_HSM_FREEZE) && p->of_team &&
            pl_kind_is_restored(p->kind, PL_BY_REPLICATION));
}

/* A new replica starts with its source's counts. The holder with the lowest id has the largest part
 * of a quota, which the new replica may take over. */
static bool is_better_source(const struct pl_copy *c, const struct pl_copy *best)
{
    if (c->leaving != best->leaving)
        return best->leaving;
    if (c->version != best->version)
        return !c->leaving && c->version < best->version;
    return c->has_quota && memcmp(c->vault_id, best->vault_id, sizeof(c->vault_id)) < 0;
}

/* A holder that is leaving is the source only if none of the others answers. */
struct pl_copy *pl_plan_source(const struct pl_plan *p)
{
    struct pl_copy *best = NULL;
    bool others = false;
    PL_EACH_COPY(c, p) {
        others |= pl_copy_stays(c) && pl_copy_is_known(c);
        if (!is_holder(c) || !can_be_copied(p, c) || !is_set(c->policy) ||
            has_failed(c, PL_DO_TRANSFER) || !pl_plan_is_current(p, c))
            continue;
        if (!best || is_better_source(c, best))
            best = c;
    }
    return best && best->leaving && others ? NULL : best;
}

bool pl_plan_can_receive(const struct pl_plan *p, const struct pl_copy *c)
{
    bool updatable = c->acceptable;
    PL_EACH_COPY(h, p)
        updatable &= !has_failed(h, PL_DO_UPDATE_PROFILES) &&
                     !(p->changing && h->policy_due && is_holder(h) && !h->gone);
    return c->eligible && (c->accepted || updatable) && !has_failed(c, PL_DO_TRANSFER);
}

/* A vault that does not answer comes first, since the other obstacles may pass when it does. */
static struct pl_action unusable(struct pl_action earlier, struct pl_copy *c)
{
    if (!pl_copy_is_known(c))
        return unanswered(c);
    return earlier.obstacle == PL_LEFT_SILENT ? earlier : left(PL_LEFT_INACTIVE, c);
}

static struct pl_action without_source(const struct pl_plan *p)
{
    struct pl_action a = left(PL_LEFT_LOST, p->copy);
    PL_EACH_COPY(c, p) {
        if (!is_holder(c) || c->gone || (c->leaving && pl_plan_staying(p)))
            continue;
        if (c->state == PL_COPY_ACTIVE)
            return is_set(c->policy) ? nothing : left(PL_LEFT_HIDDEN, c);
        a = pl_copy_exists(c) || !pl_copy_is_known(c) ? unusable(a, c) : a;
    }
    return a;
}

/* A vault holds a key once, so a deleted former copy may be in the way. */
static struct pl_action without_target(const struct pl_plan *p)
{
    struct pl_action a = left(PL_LEFT_NO_VAULT, p->copy);
    PL_EACH_COPY(c, p) {
        if (c->role == PL_ROLE_FORMER && c->state == PL_COPY_DELETED && pl_plan_can_receive(p, c) &&
            pl_plan_is_redundant(p, c) && (c->replaceable || !has_failed(c, PL_DO_DESTROY)))
            return act(c->replaceable ? PL_DO_CHOOSE : PL_DO_DESTROY, c, NULL);
        if (c->role == PL_ROLE_UNRECORDED && c->eligible && !c->accepted &&
            c->state == PL_COPY_ABSENT)
            a = left(PL_LEFT_NOT_ACCEPTED, c);
    }
    return a;
}

static struct pl_action add_replica(const struct pl_plan *p)
{
    struct pl_copy *source = pl_plan_source(p), *target = pl_plan_target(p);
    if (!source)
        return without_source(p);
    PL_EACH_COPY(c, p) {
        if (pl_plan_can_adopt(p, c, source))
            return act(PL_DO_CHOOSE, c, NULL);
        /* It counts against the limit, and the descriptor may be outdated. */
        if (c->role == PL_ROLE_UNRECORDED && pl_copy_is_live(c) && !p->insists &&
            !p->observes_placement)
            return left(PL_LEFT_STRAY, c);
    }
    const struct pl_action stop = pl_plan_stop_counted(p);
    if (stop.kind)
        return stop;
    if (p->copies > p->limit || p->limit < 2)
        return left(PL_LEFT_LIMIT, source);
    if (!target)
        return without_target(p);
    return target->accepted ? act(PL_DO_CHOOSE, target, NULL)
                            : act(PL_DO_UPDATE_PROFILES, source, NULL);
}

/* The holder that is leaving may be the last one that has the key. */
static struct pl_action release(const struct pl_plan *p, struct pl_copy *holder)
{
    struct pl_action a = left(PL_LEFT_LOST, holder);
    PL_EACH_COPY(c, p) {
        if (pl_copy_stays(c) && pl_copy_is_live(c))
            return act(PL_DO_RELEASE, holder, NULL);
        if (pl_copy_stays(c))
            a = unusable(a, c);
    }
    return a;
}

static struct pl_action replace_shares(const struct pl_plan *p)
{
    const unsigned places = pl_plan_machines(p, pl_copy_takes_share);
    unsigned active = 0, possible = 0;
    struct pl_action a = nothing;
    PL_EACH_COPY(c, p) {
        if (!is_holder(c) || c->gone)
            continue;
        possible++;
        active += c->state == PL_COPY_ACTIVE && pl_plan_is_current(p, c);
        if (c->state != PL_COPY_ACTIVE)
            a = unusable(a, c);
    }
    if (active < p->needed)
        return possible < p->needed ? left(PL_LEFT_LOST, p->copy) : a;
    if (a.obstacle == PL_LEFT_SILENT && places < count_holders(p))
        return a;
    if (pl_plan_departing(p) && places < count_holders(p))
        return without_target(p);
    return act(PL_DO_RESHARE, p->copy, NULL);
}

static struct pl_action tidy_profiles(const struct pl_plan *p)
{
    if (!p->profiles_gone || p->changing || !p->owner || !(p->goals & PL_GOAL_FORMERS))
        return nothing;
    PL_EACH_COPY(c, p)
        if (is_holder(c) && (c->state != PL_COPY_ACTIVE || has_failed(c, PL_DO_UPDATE_PROFILES)))
            return nothing;
    return act(PL_DO_UPDATE_PROFILES, pl_plan_find(p, PL_ROLE_HOLDER), NULL);
}

static struct pl_action replace_replicas(const struct pl_plan *p)
{
    return pl_plan_staying(p) < p->copies ? add_replica(p) : release(p, pl_plan_departing(p));
}

static struct pl_action plan_copies(const struct pl_plan *p)
{
    static struct pl_action (*const restore[])(const struct pl_plan *) = {
        [PL_BY_REPLICATION] = replace_replicas,
        [PL_BY_CEREMONY] = pl_plan_replace_members,
        [PL_BY_RESHARING] = replace_shares};
    const enum pl_restoration by = pl_kind_row(p->kind)->restored_by;
    PL_ASSERT(by != PL_BY_REWRITING); /* records have no plan */
    struct pl_copy *holder = pl_plan_departing(p);
    const bool lacks = by == PL_BY_REPLICATION
                           ? pl_plan_staying(p) < p->copies
                           : p->resharing || pl_plan_member_is_stuck(p) || pl_plan_lacks_member(p);
    if (!(p->goals & PL_GOAL_COPIES) || pl_plan_is_being_removed(p) ||
        pl_plan_find(p, PL_ROLE_INCOMING))
        return nothing;
    const struct pl_action completion = p->owner ? pl_plan_complete_shares(p) : nothing;
    if (completion.kind || conflict(p, true).obstacle)
        return completion;
    if (!lacks && !holder)
        return tidy_profiles(p);
    if (!p->owner)
        return left(PL_LEFT_NOT_OWNER, holder ? holder : p->copy);
    return restore[by](p);
}

/* ---- Transfers ------------------------------------------------------------------------------- */

/* Whether the target lacks something that the source has, or else that the record has. */
static bool is_outdated(const struct pl_plan *p, const struct pl_copy *target,
                        const struct pl_copy *source)
{
    if (target->differs || target->state == PL_COPY_DELETED || target->state == PL_COPY_HANDED_OVER)
        return true;
    if (!source || !pl_copy_exists(source))
        return !pl_plan_is_current(p, target) ||
               (!p->changing && differ(target->policy, p->policy));
    /* The source of a hand-over is frozen, so only the target may have caught up. */
    const bool retired = source->versions_due && target->min_version == p->min_version;
    const bool changed = source->policy_due && equal(target->policy, p->policy);
    return target->version < source->version ||
           (target->min_version != source->min_version && !retired) ||
           (differ(target->policy, source->policy) && !changed);
}

static struct pl_action adopt(const struct pl_plan *p, struct pl_copy *target,
                              struct pl_copy *source, struct pl_copy *replaced)
{
    if (is_outdated(p, target, source))
        return act(PL_DO_ABANDON, target, NULL);
    if (source && source->state == PL_COPY_FROZEN && target->state == PL_COPY_ACTIVE)
        return act(PL_DO_FREEZE, target, NULL);
    if (source && pl_copy_exists(source) && !pl_copy_is_live(source))
        return left(PL_LEFT_INACTIVE, source);
    return target->pending ? left(PL_LEFT_PENDING, target) : act(PL_DO_ADOPT, target, replaced);
}

/* An operator could hide a share by stopping its vault, so silence is refused by default. */
static struct pl_action check_machines(const struct pl_plan *p, const struct pl_copy *target)
{
    PL_EACH_COPY(c, p) {
        if (!pl_plan_has_own_handles(p) || same_handle(c, target) || c->state == PL_COPY_ABSENT ||
            pl_plan_is_superseded(p, c))
            continue;
        if (same_machine(c, target))
            return left(PL_LEFT_MACHINE, c);
        if (!is_set(c->machine) && !p->allow_unreachable)
            return left(PL_LEFT_MACHINE_HIDDEN, c);
    }
    return nothing;
}

static struct pl_action abort_move(struct pl_copy *target, struct pl_copy *source)
{
    if (!pl_copy_is_known(source))
        return unanswered(source);
    if (target->state == PL_COPY_ACTIVE && source->state != PL_COPY_ACTIVE)
        return left(PL_LEFT_RECEIVED, target);
    return source->state == PL_COPY_HANDED_OVER ? act(PL_DO_UNFREEZE, source, NULL)
                                                : act(PL_DO_ABANDON, target, NULL);
}

static struct pl_action send_move(const struct pl_plan *p, struct pl_copy *target,
                                  struct pl_copy *source)
{
    const bool failed = has_failed(source, PL_DO_TRANSFER) || has_failed(target, PL_DO_TRANSFER);
    if (!pl_copy_is_known(source))
        return source->gone ? act(PL_DO_ABANDON, target, NULL) : unanswered(source);
    if (!pl_copy_is_live(source) || (failed && source->state != PL_COPY_HANDED_OVER))
        return act(PL_DO_ABANDON, target, NULL);
    if (failed)
        return nothing;
    const struct pl_action a = check_machines(p, target);
    return a.obstacle ? a : act(PL_DO_TRANSFER, target, source);
}

/* A source that serves again has gone on, so whatever the target has is outdated. */
static bool is_void(const struct pl_copy *source, const struct pl_copy *target)
{
    return !source->leaving || (source->gone && target->gone) ||
           (source->state == PL_COPY_ACTIVE && target->state != PL_COPY_ABSENT);
}

static struct pl_action plan_move(const struct pl_plan *p, struct pl_copy *target)
{
    struct pl_copy *source = pl_plan_departing(p);
    if (!source || is_void(source, target))
        return act(PL_DO_ABANDON, target, NULL);
    if (!(p->goals & PL_GOAL_MOVE))
        return nothing;
    if (p->aborts)
        return abort_move(target, source);
    if (!pl_copy_is_known(target))
        return target->gone ? left(PL_LEFT_TARGET_GONE, target) : unanswered(target);
    if (target->state == PL_COPY_ABSENT)
        return send_move(p, target, source);
    if (source->state == PL_COPY_ABSENT)
        return left(PL_LEFT_MISSING, source);
    if (!pl_copy_is_known(source) && !source->gone && !p->insists)
        return unanswered(source);
    return adopt(p, target, source, source);
}

static bool has_excuse(const struct pl_plan *p, const struct pl_copy *c)
{
    return is_excused(p, c, PL_RESPECT_STATE) || is_excused(p, c, PL_RESPECT_POLICY) ||
           is_excused(p, c, PL_RESPECT_MIN_VERSION);
}

/* Any holder that answers, when all of them agree. It is NULL if those have all missed a change. */
static struct pl_copy *reference(const struct pl_plan *p)
{
    struct pl_copy *found = NULL;
    PL_EACH_COPY(c, p)
        if (is_holder(c) && pl_copy_exists(c) && !has_excuse(p, c) &&
            (!found || (!c->leaving && (found->leaving || c->version < found->version))))
            found = c;
    return found;
}

static bool is_vacant(const struct pl_copy *c)
{
    return c->state == PL_COPY_ABSENT || (c->state == PL_COPY_DELETED && c->replaceable);
}

static struct pl_action plan_replica(const struct pl_plan *p, struct pl_copy *target)
{
    struct pl_copy *source = pl_plan_source(p);
    if (!(p->goals & PL_GOAL_COPIES) || conflict(p, true).obstacle)
        return nothing;
    if (pl_plan_staying(p) >= p->copies)
        return act(PL_DO_ABANDON, target, NULL);
    if (!pl_copy_is_known(target))
        return target->gone || (source && pl_plan_target(p)) ? act(PL_DO_ABANDON, target, NULL)
                                                             : unanswered(target);
    /* The reference may itself have missed a rotation, so it does not vouch for the version. */
    if (!is_vacant(target) && target->version < pl_plan_newest(p))
        return act(PL_DO_ABANDON, target, NULL);
    if (!is_vacant(target))
        return adopt(p, target, reference(p),
                     count_holders(p) >= p->copies ? pl_plan_departing(p) : NULL);
    if (!source || !target->accepted || !pl_plan_can_receive(p, target))
        return act(PL_DO_ABANDON, target, NULL);
    return act(PL_DO_TRANSFER, target, source);
}

static struct pl_action plan_transfer(const struct pl_plan *p)
{
    struct pl_copy *target = pl_plan_find(p, PL_ROLE_INCOMING);
    if (!target)
        return nothing;
    if (!p->owner)
        return p->goals & PL_GOAL_MOVE ? left(PL_LEFT_NOT_OWNER, target) : nothing;
    if (pl_plan_is_being_removed(p))
        return act(PL_DO_ABANDON, target, NULL);
    return p->moves ? plan_move(p, target) : plan_replica(p, target);
}

/* ---- The whole ------------------------------------------------------------------------------- */

struct pl_action pl_plan_part(const struct pl_plan *p, unsigned part)
{
    static struct pl_action (*const parts[PL_PLAN_PARTS])(const struct pl_plan *) = {
        plan_narrowing, plan_policy, plan_widening,   plan_versions,
        plan_transfer,  plan_copies, pl_plan_formers, plan_agreement};
    return parts[part](p);
}

struct pl_action pl_plan_next(const struct pl_plan *p)
{
    for (unsigned part = 0; part < PL_PLAN_PARTS; part++) {
        const struct pl_action a = pl_plan_part(p, part);
        if (a.kind)
            return a;
    }
    return nothing;
}
