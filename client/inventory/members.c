/* The members of a threshold key: which of them have a usable share. */
#include "client/hsm/recipients.h"
#include "client/inventory/health.h"
#include "client/vault_list/list.h"

/* Members that have voted can still follow the newer share, but restored ones cannot. */
static bool is_survivor_ahead(const struct pl_plan *p, const struct pl_copy *member)
{
    bool ahead = false, restored = false;
    PL_EACH_COPY(c, p) {
        if (c->share.voted)
            return false;
        ahead |= c->share.member && c->share.generation > member->share.generation;
        restored |= c->successor && pl_copy_knows_sharing(c, member);
    }
    return ahead && restored;
}

static void fail_unusable(struct pl_copy_health *c, const struct pl_copy *member)
{
    c->outdated = c->is->empty || !pl_copy_knows_sharing(c->is, member);
    if (c->is->empty)
        pl_holder_fail(&c->holder, PL_FAIL(NOT_A_MEMBER), "it holds no share");
    else if (c->outdated)
        pl_holder_fail(&c->holder, PL_FAIL(CEREMONY_STATE), "its share is of another generation");
    else
        pl_holder_fail(&c->holder, PL_FAIL(RESHARE_UNFINISHED),
                       "a reshare or rotation is unfinished");
}

/* Whether a wrap sends this successor its parts. */
static bool gets_parts(const struct pl_health *h, const struct pl_health_entry *e,
                       const struct pl_copy_health *c)
{
    const struct pl_vault_list *list = h->hsm->anchor->list;
    size_t survivors = 0;
    PL_EACH_HOLDER(other, e)
        survivors += !other->is->successor;
    return list && pl_needs_successors(survivors, e->key.threshold) &&
           pl_successor_has_share(&list->chain, c->is->vault_id, c->vault->place.vault_id,
                                  c->got_key_s);
}

void pl_health_judge_members(struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_plan *p = &e->plan;
    const struct pl_copy *member = pl_plan_sharing(p).member;
    pl_plan_observe_members(p, member);
    PL_EACH_HOLDER(c, e) {
        const struct pl_copy *is = c->is;
        const bool is_misplaced = is->share.member != c - e->copy + 1;
        if (!is->share.described || !pl_copy_is_live(is))
            continue;
        if (is->unusable) {
            fail_unusable(c, member);
        } else if (is->successor && c->at_restored && is->frozen_by == PL_FROZEN_ON_REQUEST) {
            e->dormant = true; /* its share is intact, so nobody should unfreeze it for a repair */
        } else if (is->successor && e->kind == PL_KIND_THRESHOLD_ENCRYPTION &&
                   !gets_parts(h, e, c)) {
            pl_holder_fail(&c->holder, PL_FAIL(NOT_A_MEMBER),
                           "this successor cannot wrap before a repair");
            p->resharing = true;
        } else if (is->successor || is_misplaced) {
            pl_health_warn(h, e, "its descriptor does not list its present members");
            p->resharing = true;
            p->unsettled |= is_misplaced;
        }
    }
    e->survivor_ahead = member && is_survivor_ahead(p, member);
    if (p->vacancies)
        pl_health_warn(h, e, "a vault was down when it was created");
    pl_health_judge_versions(h, e);
}
