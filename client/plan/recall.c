/* Restrictions that a key's record lacks, and that the copies which have made them show. */
#include "client/plan/shared.h"

/* The holders that answer and that no hold names. */
struct free_copies {
    struct pl_copy *first;
    unsigned n, stopped, deleted;
    unsigned same_policy, same_min_version; /* as the first */
};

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

enum pl_deletion_sign pl_plan_deletion(const struct pl_plan *p)
{
    unsigned deleted = 0, silent = 0;
    PL_EACH_COPY(copy, p) {
        if (!is_holder(copy) || copy->gone)
            continue;
        if (pl_copy_is_live(copy) || copy->state == PL_COPY_HIDDEN)
            return PL_NOT_DELETED;
        deleted += copy->state == PL_COPY_DELETED;
        silent += copy->state == PL_COPY_UNKNOWN;
    }
    if (!deleted || deleted < silent)
        return PL_NOT_DELETED;
    return silent ? PL_SEEMS_DELETED : PL_IS_DELETED;
}

/* A deletion is recorded because the copies stop showing it as their vaults leave or destroy them.
 * Recording it must change no copy, so no other one may be live. */
static bool may_record_deletion(const struct pl_plan *p, const struct free_copies *f)
{
    PL_EACH_COPY(copy, p)
        if (pl_copy_is_live(copy) || (copy->role && !copy->gone && !pl_copy_is_known(copy)))
            return false;
    return pl_plan_deletion(p) == PL_IS_DELETED && f->deleted > 1 && !p->is_value;
}

/* One vault's word that it is frozen must not stop the others. So a copy is frozen only if its own
 * vault says that it is held, or if most copies are frozen. */
static void recall_state(struct pl_plan *p, const struct free_copies *f, bool most_are_frozen)
{
    const bool deleted = f->deleted == f->n && f->n >= pl_plan_witnesses(p);
    bool recalls = deleted && may_record_deletion(p, f), unfinished = false;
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

/* Vaults that have the key between them could do more harm than to misstate its policy. */
struct pl_action pl_plan_recall(struct pl_plan *p, bool most_are_frozen)
{
    const struct free_copies f = count_free(p);
    if (!f.first)
        return nothing;
    recall_state(p, &f, most_are_frozen && 2 * f.stopped > count_holders(p));
    if (f.n < p->needed || f.deleted)
        return nothing;
    if (f.same_min_version == f.n)
        recall_min_version(p, f.first->min_version);
    if (f.same_policy != f.n || (p->changing && p->reviewed))
        return nothing;
    PL_EACH_COPY(copy, p)
        if (copy->held && pl_copies_differ(copy, f.first, PL_RESPECT_POLICY))
            return act(PL_DO_SET_POLICY, copy, f.first);
    return nothing;
}
