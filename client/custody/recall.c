#include "client/custody/recall.h"
#include "client/plan/shared.h"

/* The holders that answer and that no hold names. */
struct free_copies {
    const struct pl_copy *first;
    unsigned n, stopped, deleted;
    unsigned same_policy, same_min_version; /* as the first */
};

static void note_held(struct pl_custody *c, const struct pl_health_entry *item)
{
    PL_EACH_COPY(copy, &c->plan)
        PL_EACH_HOLDER(h, item)
            copy->held |= h->held && is_holder(copy) && pl_copy_is_live(copy) &&
                          memcmp(h->vault->place.vault_id, copy->vault_id, PL_ID_BYTES) == 0 &&
                          memcmp(h->holder.handle, copy->handle, sizeof(copy->handle)) == 0;
}

static struct free_copies count_free(const struct pl_plan *p)
{
    struct free_copies f = {0};
    PL_EACH_COPY(copy, p) {
        if (!is_holder(copy) || copy->held || !pl_copy_exists(copy))
            continue;
        f.first = f.first ? f.first : copy;
        f.n++;
        f.stopped += copy->state <= PL_COPY_FROZEN;
        f.deleted += copy->state == PL_COPY_DELETED;
        f.same_policy += equal(copy->policy, f.first->policy);
        f.same_min_version += copy->min_version == f.first->min_version;
    }
    return f;
}

static bool lags(const struct pl_copy *copy, bool is_deleted_elsewhere)
{
    return is_holder(copy) && (copy->state == PL_COPY_ACTIVE ||
                               (is_deleted_elsewhere && copy->state == PL_COPY_FROZEN));
}

/* Such a deletion is recorded because the copies stop showing it as their vaults leave or destroy
 * them. Recording it changes no copy. */
static bool is_deleted_everywhere(const struct pl_plan *p, const struct free_copies *f)
{
    PL_EACH_COPY(copy, p)
        if (pl_copy_is_live(copy) || (copy->role != PL_ROLE_UNRECORDED && !copy->gone &&
                                      !pl_copy_has_state(copy, PL_HSM_DELETE)))
            return false;
    return f->deleted > 1 && !p->is_value;
}

/* One vault's word that it is frozen must not stop the others. So a copy is frozen only if its own
 * vault says that it is held, or if most copies are frozen. */
static void recall_state(struct pl_plan *p, const struct free_copies *f, bool most_are_frozen)
{
    const bool deleted = f->deleted == f->n && f->n >= pl_plan_witnesses(p);
    bool recalls = deleted && is_deleted_everywhere(p, f), unfinished = false;
    PL_EACH_COPY(copy, p) {
        recalls |= lags(copy, deleted) && ((copy->held && f->stopped == f->n) || most_are_frozen);
        unfinished |= copy->state_due && !copy->gone;
    }
    const bool replaces_freeze = deleted && p->state == PL_HSM_FREEZE;
    if (!recalls || pl_plan_is_being_removed(p) || (unfinished && !replaces_freeze))
        return;
    p->state = deleted ? PL_HSM_DELETE : PL_HSM_FREEZE;
    PL_EACH_COPY(copy, p)
        copy->state_due = in_use(copy) && !pl_copy_has_state(copy, p->state);
}

static void recall_min_version(struct pl_plan *p, uint32_t min_version)
{
    PL_EACH_COPY(copy, p) {
        if (!copy->held || !copy->min_version || copy->min_version >= min_version)
            continue;
        p->min_version = min_version;
        copy->versions_due = true;
    }
}

static pl_err recall_policy(struct pl_custody *c, const struct pl_copy *current)
{
    if (c->plan.changing && c->plan.reviewed)
        return PL_OK;
    PL_EACH_COPY(copy, &c->plan)
        if (copy->held && differ(copy->policy, current->policy))
            return pl_custody_want_policy(c, copy,
                                          pl_policy_text(pl_location_of(c, current)->seen.policy));
    return PL_OK;
}

/* Vaults that have the key between them could do more harm than to misstate its policy. */
pl_err pl_custody_recall(struct pl_custody *c, const struct pl_health_entry *item)
{
    struct pl_plan *p = &c->plan;
    note_held(c, item);
    const struct free_copies f = count_free(p);
    if (!f.first)
        return PL_OK;
    recall_state(p, &f, pl_entry_is_mostly_frozen(item) && 2 * f.stopped > count_holders(p));
    if (f.n < p->needed || f.deleted)
        return PL_OK;
    if (f.same_min_version == f.n)
        recall_min_version(p, f.first->min_version);
    return f.same_policy == f.n ? recall_policy(c, f.first) : PL_OK;
}

pl_err pl_custody_recall_tracked(struct pl_custody *out, struct pl_run *run,
                                 const struct pl_custody_order *order,
                                 const struct pl_health_entry *item)
{
    PL_TRY(pl_custody_open(out, run, order));
    PL_TRY(pl_custody_survey(out));
    PL_TRY(pl_custody_recall(out, item));
    return pl_custody_settle(out);
}
