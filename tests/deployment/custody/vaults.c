/* The vaults of the model: what they answer, and what they do. */
#include "tests/deployment/custody/world.h"

#include <string.h>

unsigned roll(struct world *w, unsigned sides)
{
    w->random = w->random * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(w->random >> 33) % sides;
}

struct pl_copy *copy_at(struct world *w, uint8_t vault, uint8_t handle)
{
    PL_EACH_COPY(c, &w->plan)
        if (held_by(w, c)->vault == vault && held_by(w, c)->handle == handle)
            return c;
    const size_t i = w->plan.n++;
    w->record.n++;
    w->held[i] = (struct held){.vault = vault, .handle = handle, .state = PL_COPY_ABSENT};
    w->copy[i] = w->recorded[i] = (struct pl_copy){.vault_id = {vault + 1}, .handle = {handle}};
    return &w->copy[i];
}

void add_vault(struct world *w, uint8_t machine)
{
    w->vault[w->vaults] = (struct vault){.machine = machine, .listed = true, .up = true};
    copy_at(w, w->vaults++, !pl_plan_has_own_handles(&w->plan));
}

/* ---- Describing ------------------------------------------------------------------------------ */

static void lose(struct world *w, struct pl_copy *c)
{
    c->state = PL_COPY_UNKNOWN;
    c->gone = !vault_of(w, c)->listed;
    c->version = c->min_version = c->policy[0] = 0;
}

static struct held lie(struct world *w, struct held h)
{
    if (chance(w, 30))
        h.state = PL_COPY_ABSENT + roll(w, PL_COPY_ACTIVE - PL_COPY_ABSENT + 1);
    if (chance(w, 20) || !h.policy)
        h.policy = (uint8_t)(1 + roll(w, w->asked.policy + 1));
    if (!pl_plan_has_own_handles(&w->plan) && (chance(w, 20) || !h.version))
        h.version = (uint8_t)(1 + roll(w, w->asked.version + 1));
    if (!pl_plan_has_own_handles(&w->plan) && chance(w, 10))
        h.min_version = (uint8_t)(1 + roll(w, h.version));
    return h;
}

static bool is_asked(struct world *w, const struct pl_copy *c)
{
    const bool holder = c->role == PL_ROLE_HOLDER;
    const bool wanted = w->plan.insists && (w->plan.goals & PL_GOAL_FORMERS);
    return vault_of(w, c)->up && (vault_of(w, c)->listed || holder || wanted);
}

void describe(struct world *w, struct pl_copy *c)
{
    const struct vault *v = vault_of(w, c);
    const bool probed = (w->plan.goals & PL_GOAL_MOVE) && v->listed && v->up;
    const bool in_use = c->role == PL_ROLE_HOLDER || c->role == PL_ROLE_INCOMING;
    if (probed)
        c->machine[0] = v->machine;
    c->eligible = c->accepted = probed && (!pl_plan_has_own_handles(&w->plan) ||
                                           c->role == PL_ROLE_HOLDER || !c->handle[0]);
    if (!is_asked(w, c)) {
        lose(w, c);
        return;
    }
    struct held h = v->lies && c->handle[0] ? lie(w, *held_by(w, c)) : *held_by(w, c);
    if (h.state == PL_COPY_ABSENT)
        h = (struct held){.state = PL_COPY_ABSENT};
    c->gone = false;
    c->state = h.state;
    c->derives = h.derives;
    c->version = h.version;
    c->min_version = h.min_version;
    c->policy[0] = in_use || w->plan.insists ? h.policy : 0;
    if (w->plan.changing && c->policy[0])
        c->policy_due = c->policy[0] < w->plan.policy[0];
}

/* ---- Acting ---------------------------------------------------------------------------------- */

static bool change(struct held *h, enum pl_action_kind kind)
{
    static const struct {
        enum pl_copy_state first, last, to;
    } rules[] = {[PL_DO_FREEZE] = {PL_COPY_FROZEN, PL_COPY_ACTIVE, PL_COPY_FROZEN},
                 [PL_DO_UNFREEZE] = {PL_COPY_FROZEN, PL_COPY_ACTIVE, PL_COPY_ACTIVE},
                 [PL_DO_DELETE] = {PL_COPY_DELETED, PL_COPY_ACTIVE, PL_COPY_DELETED},
                 [PL_DO_RESTORE] = {PL_COPY_DELETED, PL_COPY_DELETED, PL_COPY_FROZEN},
                 [PL_DO_DESTROY] = {PL_COPY_DELETED, PL_COPY_DELETED, PL_COPY_ABSENT}};
    const bool allowed = h->state >= rules[kind].first && h->state <= rules[kind].last;
    h->state = allowed ? rules[kind].to : h->state;
    return allowed;
}

static bool perform(struct world *w, struct pl_action a)
{
    struct held *h = held_by(w, a.at);
    if (a.kind <= PL_DO_DESTROY)
        return change(h, a.kind);
    if (vault_of(w, a.at)->full || h->state < PL_COPY_FROZEN)
        return false;
    if (a.kind == PL_DO_SET_POLICY) {
        h->policy = w->plan.policy[0];
        return true;
    }
    if (h->state != PL_COPY_ACTIVE)
        return false;
    if (a.kind == PL_DO_ROTATE)
        h->version = (uint8_t)(a.at->version + 1);
    else
        h->min_version = (uint8_t)w->plan.min_version;
    return true;
}

bool request(struct world *w, struct pl_action a)
{
    const struct vault *v = vault_of(w, a.at);
    const bool pretends = v->lies && chance(w, 30);
    const bool arrives = v->up && !chance(w, w->faults);
    const bool done = arrives && (pretends || perform(w, a));
    const bool answered = arrives && !chance(w, w->faults);
    if (!answered)
        lose(w, a.at);
    a.at->failed |= (unsigned)!(done && answered) << a.kind;
    return done && answered;
}

enum blame { NOBODY, SOURCE, TARGET };

static enum blame send_parcel(struct world *w, struct pl_copy *source, struct pl_copy *target)
{
    struct held *from = held_by(w, source), *to = held_by(w, target);
    const bool moves = w->plan.moves;
    if (from->state < (moves ? PL_COPY_FROZEN : PL_COPY_ACTIVE) || chance(w, w->faults))
        return SOURCE;
    if (moves && from->state == PL_COPY_ACTIVE)
        from->state = PL_COPY_HANDED_OVER;
    from->derives |= !moves;
    if (vault_of(w, target)->full || to->state != PL_COPY_ABSENT || chance(w, w->faults))
        return TARGET;
    const uint8_t vault = to->vault;
    *to = *from;
    to->vault = vault;
    to->suspect |= vault_of(w, source)->lies;
    to->state = from->state == PL_COPY_FROZEN ? PL_COPY_FROZEN : PL_COPY_ACTIVE;
    return chance(w, w->faults) ? TARGET : NOBODY;
}

void transfer(struct world *w, struct pl_copy *source, struct pl_copy *target)
{
    const enum blame blame = send_parcel(w, source, target);
    struct pl_copy *blamed = blame == SOURCE ? source : target;
    blamed->failed |= 1U << PL_DO_TRANSFER;
    target->state_due = source->state_due;
    target->versions_due = source->versions_due;
    describe(w, source);
    describe(w, target);
    if (blame != NOBODY && chance(w, 50))
        lose(w, blamed);
    pl_plan_observe(&w->plan);
}

bool split(struct world *w)
{
    uint8_t chosen[SHARES], policy = 1;
    unsigned n = 0, machines = 0;
    for (uint8_t i = 0; i < w->vaults && n < SHARES; i++) {
        const struct vault *v = &w->vault[i];
        if (v->listed && v->up && !v->full && !(machines >> v->machine & 1)) {
            machines |= 1U << v->machine;
            chosen[n++] = i;
        }
    }
    if (n < SHARES)
        return false;
    PL_EACH_COPY(c, &w->plan) {
        if (c->role != PL_ROLE_HOLDER)
            continue;
        if (c->state == PL_COPY_ACTIVE && held_by(w, c)->policy > policy)
            policy = held_by(w, c)->policy;
        c->role = PL_ROLE_FORMER;
        c->leaving = c->state_due = c->policy_due = false;
    }
    w->generation++;
    for (unsigned i = 0; i < SHARES; i++) {
        struct pl_copy *c = copy_at(w, chosen[i], (uint8_t)(w->generation * SHARES + i));
        c->role = PL_ROLE_HOLDER;
        held_by(w, c)->state = PL_COPY_ACTIVE;
        held_by(w, c)->policy = policy;
        held_by(w, c)->generation = w->generation;
    }
    return true;
}
