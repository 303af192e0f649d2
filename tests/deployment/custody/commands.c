/* The commands of the model. They record their plan at the moments at which the real ones do, and
 * an interruption loses whatever is not recorded. */
#include "tests/deployment/custody/world.h"

#include <stdio.h>
#include <string.h>

static bool goes_on(struct world *w)
{
    w->interrupted |= chance(w, w->faults);
    return !w->interrupted;
}

static void store(struct world *w)
{
    w->record = w->plan;
    w->record.min_version = pl_plan_recorded_min_version(&w->plan);
    memcpy(w->recorded, w->copy, sizeof(w->copy));
}

static bool record(struct world *w)
{
    if (goes_on(w))
        store(w);
    return goes_on(w);
}

static void load(struct world *w, unsigned goals, bool insists)
{
    const struct pl_plan *r = &w->record;
    w->interrupted = false;
    w->plan = (struct pl_plan){.state = r->state,
                               .policy = {r->policy[0]},
                               .version = r->version,
                               .min_version = r->min_version,
                               .moves = r->moves,
                               .needed = pl_plan_has_own_handles(r) ? THRESHOLD : 1,
                               .limit = VAULTS,
                               .kind = r->kind,
                               .changing = r->changing,
                               .reviewed = r->changing,
                               .goals = goals,
                               .owner = true,
                               .insists = insists,
                               .copy = w->copy,
                               .n = r->n};
    for (size_t i = 0; i < r->n; i++) {
        const struct pl_copy *c = &w->recorded[i];
        w->copy[i] = (struct pl_copy){.vault_id = {c->vault_id[0]},
                                      .handle = {c->handle[0]},
                                      .machine = {c->role == PL_ROLE_FORMER ? c->machine[0] : 0},
                                      .role = c->role,
                                      .leaving = c->leaving,
                                      .deleted = c->deleted,
                                      .state_due = c->state_due,
                                      .policy_due = r->changing,
                                      .versions_due = c->versions_due};
    }
    w->plan.copies = pl_plan_staying(&w->plan) + r->moves;
    if (!pl_plan_has_own_handles(r) && r->copies > w->plan.copies)
        w->plan.copies = r->copies;
}

static void survey(struct world *w)
{
    PL_EACH_COPY(c, &w->plan)
        describe(w, c);
    pl_plan_observe(&w->plan);
    /* One vault's word counts if a person says so, or if the key has no other. */
    unsigned holders = 0;
    PL_EACH_COPY(c, &w->plan)
        holders += c->role == PL_ROLE_HOLDER;
    if ((w->plan.insists || holders == 1) && pl_plan_newest(&w->plan) > w->asked.version)
        w->asked.version = (uint8_t)pl_plan_newest(&w->plan);
}

static void reshare(struct world *w)
{
    const unsigned goals = w->plan.goals;
    if (split(w)) {
        w->plan = (struct pl_plan){.kind = PL_KIND_SPLIT, .copy = w->copy, .n = w->plan.n};
        store(w); /* a split has a journal of its own */
        load(w, goals, false);
        survey(w);
    }
    w->copy->failed |= 1U << PL_DO_RESHARE;
}

static void perform(struct world *w, struct pl_action a)
{
    const bool rewrites = a.kind == PL_DO_ADOPT || a.kind == PL_DO_RELEASE;
    if ((rewrites || a.kind == PL_DO_TRANSFER) && !record(w))
        return;
    w->before(w, a);
    if (a.kind == PL_DO_TRANSFER)
        transfer(w, a.other, a.at);
    else if (a.kind == PL_DO_RESHARE)
        reshare(w);
    else if (a.kind >= PL_DO_CHOOSE || request(w, a))
        pl_plan_apply(&w->plan, a);
    if (rewrites)
        record(w);
}

static bool settle(struct world *w)
{
    for (struct pl_action a; goes_on(w) && (a = pl_plan_next(&w->plan)).kind;)
        perform(w, a);
    return record(w);
}

bool is_left(struct world *w, unsigned part)
{
    PL_EACH_COPY(c, &w->plan)
        c->failed = 0;
    const struct pl_action a = pl_plan_part(&w->plan, part);
    return a.kind || a.obstacle;
}

/* A random copy with this role; NULL if there is none. */
static struct pl_copy *any(struct world *w, enum pl_copy_role role)
{
    struct pl_copy *found = NULL;
    unsigned n = 0;
    PL_EACH_COPY(c, &w->plan)
        if (c->role == role && roll(w, ++n) == 0)
            found = c;
    return found;
}

static bool is_honest_holder(struct world *w, const struct pl_copy *c)
{
    return c->role == PL_ROLE_HOLDER && !vault_of(w, c)->lies;
}

/* ---- The commands ---------------------------------------------------------------------------- */

void create(struct world *w, bool is_split)
{
    w->plan =
        (struct pl_plan){.kind = is_split ? PL_KIND_SPLIT : PL_KIND_REPLICAS, .copy = w->copy};
    w->asked = w->acknowledged = (struct intent){.policy = 1, .version = !is_split};
    for (uint8_t machine = 1; machine <= 5; machine++)
        add_vault(w, machine < 5 ? machine : (uint8_t)(1 + roll(w, 5)));
    if (!is_split || !split(w)) {
        w->copy->role = PL_ROLE_HOLDER;
        *w->held = (struct held){
            .handle = 1, .state = PL_COPY_ACTIVE, .policy = 1, .version = 1, .min_version = 1};
    }
    record(w);
    if (!is_split)
        replicate(w, 1 + roll(w, 4), false);
}

void repair(struct world *w)
{
    load(w, PL_GOAL_ALL, false);
    survey(w);
    settle(w);
}

void preview_repair(struct world *w)
{
    const uint64_t random = w->random;
    const struct intent asked = w->asked;
    load(w, PL_GOAL_ALL, false);
    survey(w);
    w->random = random;
    w->asked = asked;
}

void replicate(struct world *w, unsigned copies, bool replaces)
{
    load(w, PL_GOAL_ALL & ~(unsigned)PL_GOAL_FORMERS, true);
    if (pl_plan_has_own_handles(&w->plan) || w->plan.moves)
        return;
    PL_EACH_COPY(c, &w->plan)
        c->leaving &= !replaces;
    survey(w);
    if (replaces && pl_plan_staying(&w->plan) > 1)
        any(w, PL_ROLE_HOLDER)->leaving = true;
    w->plan.copies = copies > pl_plan_staying(&w->plan) ? copies : pl_plan_staying(&w->plan);
    settle(w);
}

static bool replaces_recorded_state(struct world *w, enum pl_hsm_change change)
{
    const bool deleted = w->plan.state == PL_HSM_DELETE || w->plan.state == PL_HSM_DESTROY;
    bool live = false;
    if (change == PL_HSM_UNFREEZE && deleted) {
        survey(w);
        w->interrupted = !settle(w) || pl_plan_removal_is_due(&w->plan);
    }
    if (pl_plan_undoes_unfinished(&w->plan, change))
        survey(w);
    if (change != PL_HSM_DESTROY || deleted)
        return change != PL_HSM_FREEZE || !deleted;
    survey(w);
    PL_EACH_COPY(c, &w->plan)
        live |= c->role == PL_ROLE_HOLDER && pl_copy_is_live(c);
    return !live;
}

/* Returns whether an honest vault has made the change. */
static bool send_state(struct world *w, enum pl_hsm_change change, bool wanted, bool *out_refused)
{
    bool made = false;
    PL_EACH_COPY(c, &w->plan) {
        if (c->role != PL_ROLE_HOLDER || !goes_on(w))
            continue;
        c->state = PL_COPY_HIDDEN;
        const bool done = request(w, (struct pl_action){(enum pl_action_kind)change, .at = c});
        *out_refused |= !done && c->state != PL_COPY_UNKNOWN;
        c->failed |= 1U << change;
        c->state_due &= !wanted || !done;
        made |= done && is_honest_holder(w, c);
    }
    return made;
}

void change_state(struct world *w, enum pl_hsm_change change)
{
    const bool opens = change == PL_HSM_UNFREEZE;
    const bool removes = change == PL_HSM_DELETE || change == PL_HSM_DESTROY;
    bool refused = false;
    load(w, opens ? PL_GOAL_POLICY | PL_GOAL_VERSIONS : 0, false);
    w->asked.removed |= removes;
    w->acknowledged.closed &= !opens;
    w->acknowledged.removed &= change != PL_HSM_RESTORE;
    const bool wanted = replaces_recorded_state(w, change);
    const enum pl_hsm_change before = w->plan.state;
    bool due[SLOTS];
    for (size_t i = 0; i < SLOTS; i++)
        due[i] = w->copy[i].state_due;
    w->acknowledged.removed &= !opens || w->interrupted;
    if (wanted)
        pl_plan_want_state(&w->plan, change);
    if (wanted && pl_plan_records_first(&w->plan) && !record(w))
        return;
    const bool made = send_state(w, change, wanted, &refused);
    survey(w);
    if (wanted && !pl_plan_state_begun(&w->plan) && (change != PL_HSM_FREEZE || refused)) {
        w->plan.state = before;
        for (size_t i = 0; i < SLOTS; i++)
            w->copy[i].state_due = due[i];
        record(w);
    } else if (settle(w) && made && wanted) {
        w->acknowledged.closed |= !opens;
        w->acknowledged.removed |= removes;
    }
}

void change_policy(struct world *w)
{
    load(w, PL_GOAL_POLICY, true);
    survey(w);
    struct pl_action a = {PL_DO_SET_POLICY, .at = any(w, PL_ROLE_HOLDER)};
    PL_EACH_COPY(c, &w->plan)
        if (a.at && !pl_copy_is_live(a.at) && c->role == PL_ROLE_HOLDER)
            a.at = c;
    if (!a.at || !pl_copy_is_live(a.at) || w->plan.moves)
        return;
    const struct pl_plan before = w->plan;
    w->plan.policy[0] = ++w->asked.policy;
    w->plan.changing = w->plan.reviewed = true;
    PL_EACH_COPY(c, &w->plan)
        c->policy_due = c->role == PL_ROLE_HOLDER;
    if (!record(w))
        return;
    const bool done = request(w, a);
    if (done)
        pl_plan_apply(&w->plan, a);
    else if (a.at->state != PL_COPY_UNKNOWN && !before.changing)
        w->plan = before;
    if (settle(w) && done && is_honest_holder(w, a.at))
        w->acknowledged.policy = w->asked.policy;
}

void rotate(struct world *w, bool retires)
{
    bool unfinished = false, seen = false;
    load(w, PL_GOAL_VERSIONS, true);
    survey(w);
    const uint32_t newest = pl_plan_newest(&w->plan);
    PL_EACH_COPY(c, &w->plan) {
        unfinished |= pl_copy_stays(c) && (c->versions_due || (c->version && c->version < newest));
        seen |= c->role == PL_ROLE_HOLDER && c->version;
    }
    if (!seen)
        return;
    const uint8_t version = (uint8_t)(newest + (!unfinished && !retires));
    w->asked.version = version > w->asked.version ? version : w->asked.version;
    w->asked.min_version = retires ? w->asked.version : w->asked.min_version;
    pl_plan_want_versions(&w->plan, version, retires ? version : 0);
    pl_plan_observe(&w->plan);
    if (!record(w) || !settle(w))
        return;
    PL_EACH_COPY(c, &w->plan) {
        if (is_honest_holder(w, c) && c->version == version)
            w->acknowledged.version = version;
        if (is_honest_holder(w, c) && retires && c->min_version == version)
            w->acknowledged.min_version = version;
    }
}

static bool begin_hand_over(struct world *w)
{
    struct pl_copy *source = any(w, PL_ROLE_HOLDER);
    const uint8_t to = (uint8_t)roll(w, w->vaults);
    PL_EACH_COPY(c, &w->plan) {
        if (c->role == PL_ROLE_INCOMING ||
            (c->role == PL_ROLE_HOLDER && held_by(w, c)->vault == to))
            return false;
        c->leaving = c == source;
    }
    struct pl_copy *target = copy_at(w, to, source->handle[0]);
    survey(w);
    if (!w->vault[to].listed || target->state != PL_COPY_ABSENT ||
        (source->state != PL_COPY_ACTIVE && source->state != PL_COPY_FROZEN))
        return false;
    target->role = PL_ROLE_INCOMING;
    w->plan.moves = true;
    return !pl_plan_part(&w->plan, PL_PART_TRANSFER).obstacle;
}

void hand_over(struct world *w)
{
    load(w, PL_GOAL_MOVE, true);
    if (w->plan.moves)
        survey(w);
    else if (!begin_hand_over(w))
        return;
    settle(w);
}

void abort_hand_over(struct world *w)
{
    load(w, PL_GOAL_MOVE, true);
    if (!w->plan.moves)
        return;
    w->plan.aborts = true;
    survey(w);
    settle(w);
}

void destroy_source(struct world *w)
{
    load(w, PL_GOAL_FORMERS, true);
    survey(w);
    struct pl_copy *source = any(w, PL_ROLE_FORMER);
    if (!source || w->plan.moves)
        return;
    PL_EACH_COPY(c, &w->plan)
        c->spared = c != source;
    w->plan.destroys = source->state != PL_COPY_ACTIVE;
    settle(w);
}
