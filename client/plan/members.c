/* The plan for holders that act together: the members of a threshold key, and the vaults that
 * rebuild a share. */
#include "client/plan/shared.h"

struct pl_action pl_plan_update_profiles(const struct pl_plan *p)
{
    struct pl_copy *source = pl_plan_source(p);
    PL_EACH_COPY(c, p)
        if (source && !c->accepted && pl_plan_can_receive(p, c))
            return act(PL_DO_UPDATE_PROFILES, source, NULL);
    return nothing;
}

bool pl_plan_lacks_member(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (pl_copy_stays(c) && (c->prepared || (c->state == PL_COPY_ABSENT && p->of_team)))
            return pl_plan_has_members(p);
    return false;
}

/* A member that is silent, hidden or without its copy may be the only one that has had a
 * restriction. That is ruled out for an acknowledged restriction, which has missed at most one
 * active member, if two show their state. A second member that shows none could hide one that has
 * reached all members that were active. */
static bool shows_restrictions(const struct pl_plan *p)
{
    unsigned shown = 0;
    PL_EACH_COPY(h, p)
        shown += is_holder(h) && (h->prepared || pl_copy_exists(h));
    return shown >= 2 && count_holders(p) - shown <= 1;
}

/* A maintainer can add the versions that other members have, but cannot retire any. */
static bool can_update_versions(const struct pl_plan *p, const struct pl_copy *c)
{
    bool retired = c->versions_due && p->min_version > 1;
    PL_EACH_COPY(h, p)
        retired |= is_holder(h) && pl_copy_exists(h) && h->min_version > 1;
    if (!c->versions_due)
        return !retired;
    return (p->goals & PL_GOAL_VERSIONS) && !(retired && p->maintains);
}

/* A prepared member starts as the key was created. Only a recorded change is made up afterwards,
 * and a change of policy may need approvals that no repair has. */
bool pl_plan_may_activate(const struct pl_plan *p, const struct pl_copy *c)
{
    const bool stopped = pl_plan_is_stopped(p);
    if (c->policy_due || !can_update_versions(p, c) || (stopped && p->maintains))
        return false;
    PL_EACH_COPY(h, p) {
        if (!is_holder(h) || !pl_copy_exists(h))
            continue;
        if ((h->state != PL_COPY_ACTIVE && !stopped) || h->amended)
            return false;
    }
    return shows_restrictions(p);
}

/* A prepared member is dropped only if a reshare can replace it although another one is faulty. */
static struct pl_action settle_prepared(const struct pl_plan *p, struct pl_copy *c)
{
    unsigned dealers = 0;
    PL_EACH_COPY(h, p)
        dealers += pl_copy_stays(h) && !h->unusable && pl_plan_can_reshare(p, h);
    if (pl_plan_may_activate(p, c))
        return act(PL_DO_ACTIVATE, c, NULL);
    return p->of_team && dealers > p->needed ? act(PL_DO_DROP, c, NULL) : left(PL_LEFT_PREPARED, c);
}

unsigned pl_plan_machines(const struct pl_plan *p, bool (*counts)(const struct pl_copy *))
{
    unsigned n = 0;
    PL_EACH_COPY(c, p) {
        bool is_new = counts(c);
        for (const struct pl_copy *earlier = p->copy; is_new && earlier < c; earlier++)
            is_new = !counts(earlier) || !same_machine(earlier, c);
        n += is_new;
    }
    return n;
}

static bool may_be_member(const struct pl_copy *c)
{
    return pl_copy_stays(c) ? !c->successor || pl_copy_is_known(c) : c->eligible;
}

/* A vault that does not answer may be the one that is lacking. */
static struct pl_action without_member(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (c->state == PL_COPY_UNKNOWN && !c->gone)
            return left(PL_LEFT_MEMBER_SILENT, c);
    return left(PL_LEFT_NO_MEMBER, p->copy);
}

/* Every new member must take part in a ceremony, and each needs a machine of its own. A member's
 * subkeys go only to its successor, unless the quorum says otherwise. */
static struct pl_action find_ceremony_obstacle(const struct pl_plan *p)
{
    const bool needs_successors = p->lacks_quorum && p->has_subkeys;
    unsigned successors = 0;
    PL_EACH_COPY(c, p) {
        if (pl_copy_stays(c) && c->state == PL_COPY_UNKNOWN && (!c->successor || needs_successors))
            return left(PL_LEFT_MEMBER_SILENT, c);
        successors += c->successor && !is_holder(c);
    }
    if (pl_plan_machines(p, may_be_member) < count_holders(p) + p->vacancies)
        return without_member(p);
    if (needs_successors && pl_plan_staying(p) + successors < count_holders(p))
        return left(PL_LEFT_QUORUM, pl_plan_departing(p));
    return nothing;
}

/* A reshare first finishes an interrupted ceremony, which may change who the members are. Only the
 * ceremony knows the key's further rules, such as its number of vendors. */
struct pl_action pl_plan_replace_members(const struct pl_plan *p)
{
    const struct pl_action a = pl_plan_update_profiles(p);
    unsigned possible = 0;
    struct pl_copy *inactive = NULL;
    PL_EACH_COPY(c, p) {
        if (pl_copy_stays(c) && c->prepared)
            return settle_prepared(p, c);
        possible += pl_copy_exists(c) || (is_holder(c) && !c->gone && !pl_copy_is_known(c));
        inactive = is_holder(c) && pl_copy_exists(c) && !pl_plan_can_reshare(p, c) ? c : inactive;
    }
    if (possible < p->needed)
        return left(PL_LEFT_LOST, p->copy);
    if (inactive)
        return left(PL_LEFT_INACTIVE, inactive);
    if (a.kind)
        return a;
    const struct pl_action ceremony = p->unsettled ? nothing : find_ceremony_obstacle(p);
    return ceremony.obstacle ? ceremony : act(PL_DO_RESHARE, p->copy, NULL);
}

bool pl_copy_knows_sharing(const struct pl_copy *c, const struct pl_copy *member)
{
    return member && c->share.has_membership &&
           memcmp(c->share.membership, member->share.membership, sizeof(c->share.membership)) == 0;
}

/* One of k vaults is honest, so a faulty one cannot make the others look outdated. For the same
 * reason, a sharing has the lowest generation that any of its members gives it. */
struct pl_sharing_found pl_plan_sharing(const struct pl_plan *p)
{
    struct pl_sharing_found best = {0};
    uint64_t newest = 0;
    PL_EACH_COPY(c, p) {
        uint64_t generation = UINT64_MAX;
        unsigned knowing = 0;
        if (!c->share.member || !c->share.has_membership)
            continue;
        PL_EACH_COPY(other, p) {
            const bool knows = pl_copy_knows_sharing(other, c);
            knowing += knows;
            if (knows && other->share.member && other->share.generation < generation)
                generation = other->share.generation;
        }
        const bool confirmed = knowing >= p->needed;
        if (!best.member || confirmed > best.confirmed ||
            (confirmed == best.confirmed && generation > newest)) {
            best = (struct pl_sharing_found){c, confirmed};
            newest = generation;
        }
    }
    return best;
}

void pl_plan_observe_members(struct pl_plan *p, const struct pl_copy *member)
{
    PL_EACH_COPY(c, p) {
        if (!c->share.described || !pl_copy_is_live(c))
            continue;
        const bool is_member = c->share.member && pl_copy_knows_sharing(c, member);
        c->empty = !c->share.member;
        c->unusable = !is_member || c->share.voted;
        if (c->unusable)
            c->version = c->min_version = c->epoch = 0;
        p->unsettled |= is_holder(c) ? c->unusable : is_member;
    }
    p->resharing |= p->unsettled || p->vacancies;
}

/* One of k members is honest, so a faulty one can invent neither a version nor an epoch. */
const struct pl_copy *pl_plan_newest_usable(const struct pl_plan *p)
{
    const struct pl_copy *best = NULL;
    PL_EACH_COPY(c, p) {
        unsigned have = 0;
        PL_EACH_COPY(other, p)
            have += pl_copy_is_live(other) && (!other->epoch || other->epoch == c->epoch) &&
                    other->version >= c->version;
        if (pl_copy_is_live(c) && c->version && have >= p->needed &&
            (!best || c->version > best->version))
            best = c;
    }
    return best;
}

uint32_t pl_plan_usable_version(const struct pl_plan *p)
{
    const struct pl_copy *c = pl_plan_newest_usable(p);
    return c ? c->version : 0;
}

void pl_plan_observe_derived(struct pl_plan *p)
{
    const struct pl_copy *c = pl_plan_newest_usable(p);
    if (c && c->epoch)
        pl_derived_note(&p->derived, c->epoch, c->version);
}

bool pl_plan_member_is_stuck(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (c->version && has_failed(c, PL_DO_ROTATE) && c->version < pl_plan_usable_version(p))
            return true;
    return false;
}

bool pl_plan_has_gap(const struct pl_plan *p)
{
    unsigned absent = 0, possible = 0;
    PL_EACH_COPY(c, p) {
        absent += pl_copy_stays(c) && c->state == PL_COPY_ABSENT;
        possible += is_holder(c) && !c->gone && c->state != PL_COPY_ABSENT;
    }
    return p->is_value && absent && possible >= p->needed;
}

/* The holder whose share this successor lacks, if the vaults may rebuild it. */
static struct pl_copy *find_lost(const struct pl_plan *p, const struct pl_copy *successor)
{
    if (!p->rebuilds || p->resharing || !successor->successor ||
        successor->state != PL_COPY_ABSENT || has_failed(successor, PL_DO_REBUILD))
        return NULL;
    PL_EACH_COPY(c, p)
        if (is_holder(c) && !pl_copy_stays(c) && same_handle(c, successor))
            return c;
    return NULL;
}

/* A rebuilt share is frozen if any holder's is, so the holders' states may differ. The vaults
 * require them to have one policy, and all of them to take part. */
struct pl_action pl_plan_rebuild(const struct pl_plan *p, struct pl_copy *successor)
{
    struct pl_copy *first = NULL, *lost = find_lost(p, successor), *silent = NULL;
    unsigned live = 0, frozen = 0;
    PL_EACH_COPY(c, p) {
        if (!lost || !pl_copy_stays(c))
            continue;
        if (c->state == PL_COPY_UNKNOWN) {
            silent = c;
            continue;
        }
        first = first ? first : c;
        if (!pl_copy_is_live(c) || pl_copies_differ(c, first, PL_RESPECT_POLICY))
            return nothing;
        live++;
        frozen += c->state == PL_COPY_FROZEN;
    }
    if (!lost || live < p->needed || (!frozen && pl_plan_is_stopped(p)))
        return nothing;
    return silent ? unanswered(silent) : act(PL_DO_REBUILD, successor, lost);
}

struct pl_action pl_plan_complete_shares(const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (p->rebuilds && !p->resharing && pl_copy_stays(c) && c->prepared &&
            pl_plan_may_activate(p, c))
            return act(PL_DO_ACTIVATE, c, NULL);
    PL_EACH_COPY(c, p) {
        const struct pl_action a = pl_plan_rebuild(p, c);
        if (a.kind)
            return a;
    }
    return nothing;
}
