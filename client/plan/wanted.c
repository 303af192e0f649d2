/* From a key's wanted state to its plan. */
#include "client/records/kinds/wanted.h"
#include "client/base/common.h"
#include "client/plan/explain.h"
#include "client/plan/shared.h"

struct pl_copy *pl_plan_add(struct pl_plan *p, const uint8_t *vault_id, const uint8_t *handle)
{
    PL_EACH_COPY(c, p)
        if (memcmp(c->vault_id, vault_id, PL_ID_BYTES) == 0 &&
            memcmp(c->handle, handle, sizeof(c->handle)) == 0)
            return c;
    struct pl_copy *added = &p->copy[p->n++];
    *added = (struct pl_copy){0};
    memcpy(added->vault_id, vault_id, PL_ID_BYTES);
    memcpy(added->handle, handle, sizeof(added->handle));
    return added;
}

struct pl_copy *pl_plan_holder_at(const struct pl_plan *p, const uint8_t *vault_id)
{
    PL_EACH_COPY(c, p)
        if (is_holder(c) && memcmp(c->vault_id, vault_id, PL_ID_BYTES) == 0)
            return c;
    return NULL;
}

/* Where each vault has a handle of its own, only a holder at one end shows which is meant. */
static const struct pl_copy *find_handle(const struct pl_plan *p, const struct pl_copy *source,
                                         const struct pl_copy *arrived)
{
    if (source || arrived)
        return source ? source : arrived;
    return pl_plan_has_own_handles(p) ? NULL : p->copy;
}

/* The descriptor may have the transfer already, or have lost its source in another way. */
struct pl_copy pl_plan_take_transfer(struct pl_plan *p, const struct pl_api_wanted *m)
{
    struct pl_copy *source = m->has_leaving ? pl_plan_holder_at(p, m->leaving) : NULL;
    const struct pl_copy *arrived = m->has_incoming ? pl_plan_holder_at(p, m->incoming) : NULL;
    struct pl_copy end = {0};
    const struct pl_copy *known = find_handle(p, source, arrived);
    if (source)
        source->leaving = !m->moves || !arrived;
    if (!m->has_incoming || (arrived && (source || !m->moves)) || !known)
        return end;
    p->moves = m->moves && source;
    end.role = m->moves && !p->moves ? PL_ROLE_FORMER : PL_ROLE_INCOMING;
    memcpy(end.handle, known->handle, sizeof(end.handle));
    memcpy(end.vault_id, arrived ? m->leaving : m->incoming, PL_ID_BYTES);
    return end;
}

void pl_plan_take_state(struct pl_plan *p, const struct pl_api_wanted *m)
{
    p->state = 0;
    for (unsigned kind = PL_DO_FREEZE; m->state && kind <= PL_DO_DESTROY; kind++)
        if (strcmp(m->state, pl_action_word((enum pl_action_kind)kind)) == 0)
            p->state = (enum pl_hsm_change)kind;
    PL_EACH_COPY(c, p)
        c->state_due =
            pl_spans_have(m->state_due, PL_ARR(c->vault_id)) && !pl_plan_is_superseded(p, c);
}

void pl_plan_take_wanted(struct pl_plan *p, const struct pl_api_wanted *m)
{
    pl_plan_take_state(p, m);
    p->version = (uint32_t)m->version;
    p->derived = pl_wanted_derived(m);
    p->fresh = pl_wanted_fresh(m);
    p->min_version = (uint32_t)m->min_version;
    p->reviewed = m->reviewed;
    memcpy(p->policy, m->policy, sizeof(p->policy));
    /* Another program may have added replicas, and an interrupted command may be removing one. */
    const bool replaces = p->doubts_record && m->has_leaving && pl_plan_holder_at(p, m->leaving);
    p->copies = pl_plan_staying(p) + (p->moves || replaces);
    if (m->copies > p->copies && pl_kind_is_restored(p->kind, PL_BY_REPLICATION))
        p->copies = (unsigned)m->copies;
    PL_EACH_COPY(c, p) {
        c->versions_due = pl_spans_have(m->versions_due, PL_ARR(c->vault_id));
        c->policy_due = p->changing;
    }
}

/* Calls go to the successor. If it hides the key, it has none unless all vaults hide theirs. */
bool pl_plan_follow_successor(const struct pl_plan *p, struct pl_copy *holder, struct pl_copy *next)
{
    bool describes = false;
    PL_EACH_COPY(c, p)
        describes |= pl_copy_exists(c);
    if (holder->leaving || next->state == PL_COPY_ABSENT ||
        (next->state == PL_COPY_HIDDEN && describes))
        return false;
    next->role = PL_ROLE_HOLDER;
    next->state_due |= holder->state_due;
    next->never_stopped |= holder->never_stopped;
    next->versions_due |= holder->versions_due;
    holder->role = PL_ROLE_FORMER;
    return true;
}

void pl_plan_doubt_departure(struct pl_plan *p)
{
    const struct pl_copy *target = pl_plan_find(p, PL_ROLE_INCOMING);
    if (!doubts(p, PL_GOAL_MOVE) || (target && target->state != PL_COPY_ABSENT))
        return;
    PL_EACH_COPY(c, p) {
        const bool may_be_sealed = p->moves && !pl_copy_is_known(c);
        c->leaving &= may_be_sealed || c->gone || c->state == PL_COPY_ABSENT ||
                      c->state == PL_COPY_HANDED_OVER;
    }
}
