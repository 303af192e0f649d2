/* The members of a threshold key: which of them have a usable share. */
#include "client/inventory/health.h"

#include <string.h>

static bool same_membership(const struct pl_share_health *a, const struct pl_share_health *b)
{
    return a->member && b->member && memcmp(a->membership, b->membership, 32) == 0;
}

/* The newest membership that enough members have to use the key, or else the newest of all. One
 * faulty member thus cannot make the others look outdated. */
static const struct pl_share_health *present_membership(const struct pl_health_entry *e)
{
    const struct pl_share_health *best = NULL;
    bool best_suffices = false;
    for (size_t i = 0; i < e->key.holders; i++) {
        const struct pl_share_health *share = &e->copy[i].share;
        unsigned same = 0;
        for (size_t other = 0; other < e->key.holders; other++)
            same += same_membership(share, &e->copy[other].share);
        const bool suffices = same >= e->key.threshold;
        if (same && (!best || suffices > best_suffices ||
                     (suffices == best_suffices && share->generation > best->generation))) {
            best = share;
            best_suffices = suffices;
        }
    }
    return best;
}

const uint8_t *pl_health_membership(const struct pl_health_entry *e)
{
    const struct pl_share_health *present = present_membership(e);
    return present ? present->membership : NULL;
}

static void lacks_share(struct pl_health_entry *e, struct pl_copy_health *c, pl_err why,
                        const char *detail)
{
    pl_holder_fail(&c->holder, why, detail);
    c->holder.version = 0;
    c->min_version = 0;
    e->key.repairable = true;
}

/* Members that have voted can still follow the newer share, but restored ones cannot. */
static bool is_survivor_ahead(const struct pl_health_entry *e,
                              const struct pl_share_health *present)
{
    bool ahead = false, restored = false;
    PL_EACH_HOLDER(c, e) {
        if (c->share.voted)
            return false;
        ahead |= c->share.member && c->share.generation > present->generation;
        restored |= c->at_successor && same_membership(&c->share, present);
    }
    return ahead && restored;
}

/* Its share is intact, so nobody should unfreeze the key only to have it repaired. */
static bool is_dormant(const struct pl_copy_health *c)
{
    return c->at_successor && c->at_restored && strcmp(c->holder.frozen_by, "request") == 0;
}

void pl_health_judge_members(struct pl_health *h, struct pl_health_entry *e)
{
    const struct pl_share_health *present = present_membership(e);
    for (size_t i = 0; i < e->key.holders; i++) {
        struct pl_copy_health *c = &e->copy[i];
        if (!c->share.described)
            continue;
        if (!c->share.member) {
            lacks_share(e, c, PL_FAIL(NOT_A_MEMBER), "it holds no share");
        } else if (!same_membership(&c->share, present)) {
            lacks_share(e, c, PL_FAIL(CEREMONY_STATE), "its share is of another generation");
        } else if (c->share.voted) {
            lacks_share(e, c, PL_FAIL(RESHARE_UNFINISHED), "a reshare or rotation is unfinished");
        } else if (is_dormant(c)) {
            e->dormant = true;
        } else if (c->at_successor && e->kind == PL_KIND_THRESHOLD_ENCRYPTION) {
            pl_holder_fail(&c->holder, PL_FAIL(NOT_A_MEMBER),
                           "this successor cannot wrap before a repair");
            e->key.repairable = true;
        } else if (c->at_successor || c->share.member != i + 1) {
            pl_health_warn(h, e, "its descriptor does not list its present members");
            e->key.repairable = true;
        }
    }
    e->survivor_ahead = present && is_survivor_ahead(e, present);
    e->key.vacancies = e->total > e->key.holders ? e->total - e->key.holders : 0;
    if (e->key.vacancies) {
        pl_health_warn(h, e, "a vault was down when it was created");
        e->key.repairable = true;
    }
    pl_health_judge_versions(h, e);
}
