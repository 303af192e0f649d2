/* Each condition of the custody plan, with one case in which it decides. */
#include "client/custody/recall.h"
#include "tests/client/rows.h"

#include <stdio.h>
#include <string.h>

#define DOES(kind, at) does(PL_DO_##kind, at)
#define LEAVES(obstacle) leaves(PL_LEFT_##obstacle)
#define BECOMES(copy, state) becomes(copy, PL_COPY_##state)
#define HOLDERS(change) (a->change, b->change, c->change)

enum { COPIES = 4 };

static struct pl_custody custody;
static struct pl_plan *const p = &custody.plan;
static struct pl_copy copies[COPIES], *const a = copies, *const b = copies + 1,
                                             *const c = copies + 2, *const d = copies + 3;

static void becomes(struct pl_copy *copy, enum pl_copy_state state)
{
    copy->state = state;
    copy->version = pl_copy_exists(copy) ? p->version : 0;
    copy->min_version = copy->version != 0;
    copy->epoch = pl_copy_exists(copy) && pl_plan_has_members(p);
    copy->policy[0] = pl_copy_exists(copy);
}

/* A team's healthy key in the vaults a, b and c, during a repair. The vault d is free. */
static void begin(enum pl_custody_kind kind, unsigned k, uint32_t version)
{
    static struct pl_run run = {.anchor = &client.anchor};
    static struct pl_location location[COPIES];
    client_reset();
    custody = (struct pl_custody){.run = &run, .location = location};
    *p = (struct pl_plan){.policy = {1},
                          .version = version,
                          .copies = 3,
                          .needed = k,
                          .limit = 3,
                          .kind = kind,
                          .of_team = true,
                          .observes_placement = k == 1,
                          .goals = PL_GOAL_ALL,
                          .owner = true,
                          .copy = copies,
                          .n = COPIES};
    PL_EACH_COPY(copy, p) {
        const uint8_t id = (uint8_t)(copy - copies + 1);
        *copy = (struct pl_copy){.vault_id = {id},
                                 .machine = {id},
                                 .eligible = true,
                                 .accepted = true,
                                 .derives = k == 1};
        copy->handle[0] = kind == PL_KIND_SPLIT ? id : 1;
        copy->role = copy == d ? PL_ROLE_UNRECORDED : PL_ROLE_HOLDER;
        becomes(copy, copy == d ? PL_COPY_ABSENT : PL_COPY_ACTIVE);
    }
}

static void replicas(void) { begin(PL_KIND_REPLICAS, 1, 2); }
static void members(void) { begin(PL_KIND_THRESHOLD_SIGNING, 2, 2); }
static void shares(void) { begin(PL_KIND_SPLIT, 2, 0); }

/* A dry run applies each action to the plan alone, and must come to an end. */
static bool dry_run_ends(void)
{
    struct pl_copy tried[COPIES];
    struct pl_plan plan = *p;
    plan.copy = memcpy(tried, copies, sizeof(tried));
    for (unsigned step = 0; step < 10 * COPIES; step++) {
        const struct pl_action next = pl_plan_next(&plan);
        if (!next.kind)
            return true;
        pl_plan_apply(&plan, next);
    }
    printf("# a dry run repeats action %d\n", (int)pl_plan_next(&plan).kind);
    return false;
}

static bool does(enum pl_action_kind kind, const struct pl_copy *at)
{
    const struct pl_action next = pl_plan_next(p);
    if (next.kind == kind && next.at == at)
        return dry_run_ends();
    printf("# the next action is %d at copy %td\n", (int)next.kind,
           next.at ? next.at - copies : -1);
    return false;
}

static bool rests(void) { return DOES(NOTHING, NULL); }

/* Whether no action is left, and this obstacle is reported. */
static bool leaves(enum pl_obstacle obstacle)
{
    unsigned found = 0;
    for (unsigned part = 0; part < PL_PLAN_PARTS; part++)
        found |= 1U << pl_plan_part(p, part).obstacle;
    return rests() && (obstacle == PL_LEFT_NOTHING ? found == 1 : found >> obstacle & 1);
}

static void lose(struct pl_copy *copy)
{
    BECOMES(copy, UNKNOWN);
    copy->gone = true;
    copy->eligible = false;
}

TEST(a_difference_that_nothing_records_is_only_reported)
{
    ROW(replicas(), LEAVES(NOTHING));
    ROW(members(), LEAVES(NOTHING));
    ROW(shares(), LEAVES(NOTHING));
    ROW(replicas(), BECOMES(c, FROZEN), LEAVES(STATE));
    ROW(replicas(), BECOMES(c, DELETED), LEAVES(STATE));
    ROW(replicas(), BECOMES(c, ABSENT), LEAVES(MISSING));
    ROW(replicas(), BECOMES(c, UNKNOWN), LEAVES(SILENT));
    ROW(replicas(), BECOMES(c, HIDDEN), LEAVES(HIDDEN));
    ROW(replicas(), c->pending = true, LEAVES(PENDING));
    ROW(replicas(), c->policy[31] = 2, LEAVES(POLICY));
    ROW(replicas(), p->policy[31] = 2, LEAVES(POLICY));
    ROW(replicas(), c->min_version = 2, LEAVES(MIN_VERSION));
    ROW(replicas(), c->differs = true, LEAVES(MATERIAL));
    ROW(replicas(), c->version = 3, LEAVES(AHEAD));
    ROW(members(), c->version = 3, LEAVES(NOTHING));
    ROW(members(), BECOMES(b, DELETED), a->version = b->version = 3,
        pl_plan_usable_version(p) == 2);
    ROW(members(), c->version = 4, LEAVES(AHEAD));
    ROW(members(), p->version = 3, LEAVES(VERSION_LOST));
}

/* ---- Changes that c has missed --------------------------------------------------------------- */

static void missed(enum pl_hsm_change change, enum pl_copy_state before, enum pl_copy_state after)
{
    replicas();
    p->state = change;
    becomes(a, after);
    becomes(b, after);
    becomes(c, before);
    c->state_due = true;
}

static void freezing(void) { missed(PL_HSM_FREEZE, PL_COPY_ACTIVE, PL_COPY_FROZEN); }
static void unfreezing(void) { missed(PL_HSM_UNFREEZE, PL_COPY_FROZEN, PL_COPY_ACTIVE); }
static void deleting(void) { missed(PL_HSM_DELETE, PL_COPY_ACTIVE, PL_COPY_DELETED); }

static void only_recorded(enum pl_hsm_change change)
{
    missed(change, PL_COPY_ACTIVE, PL_COPY_ACTIVE);
    HOLDERS(state_due = true);
}

static void add(enum pl_copy_role role)
{
    d->role = role;
    BECOMES(d, ACTIVE);
}

TEST(a_freeze_reaches_every_copy_that_may_serve)
{
    ROW(freezing(), DOES(FREEZE, c));
    ROW(freezing(), BECOMES(c, HIDDEN), DOES(FREEZE, c));
    ROW(freezing(), BECOMES(c, HANDED_OVER), DOES(FREEZE, c));
    ROW(freezing(), c->state_due = false, DOES(FREEZE, c));
    ROW(freezing(), BECOMES(a, ACTIVE), DOES(FREEZE, a));
    ROW(freezing(), HOLDERS(state = PL_COPY_ACTIVE), LEAVES(STATE));
    ROW(freezing(), p->maintains = true, LEAVES(STATE));
    ROW(freezing(), BECOMES(c, FROZEN), add(PL_ROLE_FORMER), DOES(FREEZE, d));
    ROW(freezing(), BECOMES(c, FROZEN), add(PL_ROLE_INCOMING), DOES(FREEZE, d));
    ROW(freezing(), BECOMES(c, FROZEN), p->goals = 0, add(PL_ROLE_UNRECORDED), LEAVES(STRAY));
    ROW(freezing(), BECOMES(c, FROZEN), p->goals = 0, add(PL_ROLE_FORMER), BECOMES(d, UNKNOWN),
        LEAVES(SILENT));
    ROW(only_recorded(PL_HSM_FREEZE), DOES(FREEZE, a));
}

TEST(a_deletion_needs_a_holder_that_shows_it)
{
    ROW(deleting(), DOES(DELETE, c));
    ROW(deleting(), BECOMES(c, FROZEN), DOES(DELETE, c));
    ROW(deleting(), c->state_due = false, LEAVES(STATE));
    ROW(deleting(), c->unproven = true, DOES(FREEZE, c));
    ROW(deleting(), c->failed = 1U << PL_DO_DELETE, DOES(FREEZE, c));
    ROW(deleting(), BECOMES(a, UNKNOWN), BECOMES(b, UNKNOWN), DOES(FREEZE, c));
    ROW(deleting(), BECOMES(a, FROZEN), BECOMES(b, FROZEN), rests());
    ROW(deleting(), BECOMES(c, DELETED), rests());
    ROW(deleting(), BECOMES(c, DELETED), add(PL_ROLE_FORMER), DOES(DELETE, d));
    ROW(deleting(), BECOMES(c, DELETED), add(PL_ROLE_UNRECORDED), LEAVES(STRAY));
    ROW(deleting(), lose(c), rests() && !pl_plan_removal_is_due(p));
    ROW(deleting(), BECOMES(c, UNKNOWN), LEAVES(SILENT) && pl_plan_removal_is_due(p));
    ROW(only_recorded(PL_HSM_DELETE), LEAVES(STATE));
    ROW(missed(PL_HSM_DESTROY, PL_COPY_DELETED, PL_COPY_ABSENT), DOES(DESTROY, c));
    ROW(missed(PL_HSM_DESTROY, PL_COPY_DELETED, PL_COPY_DELETED), rests());
}

TEST(access_returns_only_where_that_is_due_and_was_not_undone)
{
    ROW(unfreezing(), DOES(UNFREEZE, c));
    ROW(unfreezing(), p->lacks_quorum = true, LEAVES(STATE));
    ROW(unfreezing(), c->state_due = false, rests());
    ROW(unfreezing(), BECOMES(b, FROZEN), rests());
    ROW(unfreezing(), BECOMES(a, UNKNOWN), BECOMES(b, UNKNOWN), rests());
    ROW(unfreezing(), a->never_stopped = b->never_stopped = true, rests());
    ROW(unfreezing(), c->policy_due = true, rests());
    ROW(unfreezing(), BECOMES(c, DELETED), rests());
    ROW(unfreezing(), BECOMES(c, HANDED_OVER), rests());
    ROW(missed(PL_HSM_RESTORE, PL_COPY_DELETED, PL_COPY_FROZEN), DOES(RESTORE, c));
    ROW(missed(PL_HSM_RESTORE, PL_COPY_DELETED, PL_COPY_FROZEN), BECOMES(b, DELETED), rests());
    ROW(replicas(), pl_plan_want_state(p, PL_HSM_DELETE), pl_plan_records_first(p));
    ROW(replicas(), pl_plan_want_state(p, PL_HSM_FREEZE), !pl_plan_records_first(p));
    ROW(freezing(), pl_plan_want_state(p, PL_HSM_UNFREEZE), !pl_plan_records_first(p));
    ROW(deleting(), pl_plan_want_state(p, PL_HSM_RESTORE), !pl_plan_records_first(p));
    ROW(replicas(), d->role = PL_ROLE_INCOMING, pl_plan_want_state(p, PL_HSM_FREEZE), d->state_due);
    ROW(replicas(), d->role = PL_ROLE_FORMER, pl_plan_want_state(p, PL_HSM_UNFREEZE),
        !d->state_due);
}

static void changing_policy(void)
{
    replicas();
    p->changing = p->reviewed = c->policy_due = true;
    c->policy[0] = 2;
}

static void retiring(void)
{
    replicas();
    p->min_version = a->min_version = b->min_version = 2;
    c->versions_due = true;
}

static void only_recorded_retirement(void)
{
    retiring();
    HOLDERS(min_version = 1);
    HOLDERS(versions_due = true);
}

TEST(a_policy_or_version_is_never_taken_from_one_copy)
{
    ROW(changing_policy(), DOES(SET_POLICY, c));
    ROW(changing_policy(), c->state = PL_COPY_FROZEN, DOES(SET_POLICY, c));
    ROW(changing_policy(), p->reviewed = false, LEAVES(UNREVIEWED));
    ROW(changing_policy(), b->policy[0] = 3, LEAVES(UNREVIEWED));
    ROW(changing_policy(), BECOMES(a, UNKNOWN), BECOMES(b, UNKNOWN), LEAVES(UNREVIEWED));
    ROW(changing_policy(), HOLDERS(policy_due = true), HOLDERS(policy[0] = 2), LEAVES(UNREVIEWED));
    ROW(changing_policy(), p->goals = PL_GOAL_COPIES, rests());
    ROW(replicas(), a->version = b->version = 3, DOES(ROTATE, c));
    ROW(replicas(), a->version = b->version = 3, b->differs = true, rests());
    ROW(replicas(), c->version = 1, c->derives = false, LEAVES(BEHIND));
    ROW(replicas(), c->version = 1, c->differs = true, LEAVES(BEHIND));
    ROW(replicas(), c->version = 1, HOLDERS(state = PL_COPY_FROZEN), DOES(ROTATE, c));
    ROW(replicas(), p->version = 3, HOLDERS(state = PL_COPY_FROZEN), LEAVES(BEHIND));
    ROW(members(), a->version = b->version = 3, DOES(ROTATE, c));
    ROW(members(), a->version = b->version = 3, p->needed = 3, pl_plan_newest(p) == 2);
    ROW(members(), a->version = b->version = b->epoch = 3, pl_plan_usable_version(p) == 2);
    ROW(retiring(), DOES(SET_MIN_VERSION, c));
    ROW(retiring(), b->min_version = 1, LEAVES(MIN_VERSION));
    ROW(retiring(), c->min_version = 3, LEAVES(MIN_VERSION));
    ROW(retiring(), c->version = 1, c->failed = 1U << PL_DO_ROTATE, rests());
    ROW(only_recorded_retirement(), DOES(SET_MIN_VERSION, a));
}

TEST(only_lasting_and_agreed_answers_are_recorded)
{
    ROW(freezing(), BECOMES(c, FROZEN), pl_plan_observe(p), !c->state_due);
    ROW(freezing(), BECOMES(c, FROZEN), c->pending = true, pl_plan_observe(p), c->state_due);
    ROW(freezing(), BECOMES(c, HANDED_OVER), pl_plan_observe(p), c->state_due);
    ROW(freezing(), BECOMES(c, HIDDEN), pl_plan_observe(p), c->state_due);
    ROW(deleting(), BECOMES(c, FROZEN), pl_plan_observe(p), c->state_due);
    ROW(changing_policy(), lose(c), pl_plan_observe(p), c->policy_due && p->changing);
    ROW(retiring(), BECOMES(c, UNKNOWN), pl_plan_observe(p), p->min_version == 2);
    ROW(retiring(), pl_plan_observe(p), c->versions_due);
    ROW(replicas(), c->min_version = 2, pl_plan_observe(p), p->retired_below == 1);
    ROW(replicas(), b->min_version = c->min_version = 2, pl_plan_observe(p), p->retired_below == 2);
    ROW(replicas(), c->version = 3, pl_plan_observe(p), p->version == 2);
    ROW(replicas(), p->policy[0] = 2, lose(c), pl_plan_observe(p), p->policy[0] == 1);
    ROW(replicas(), p->policy[0] = 2, lose(b), lose(c), pl_plan_observe(p), p->policy[0] == 2);
    ROW(replicas(), p->policy[0] = c->policy[0] = 2, pl_plan_observe(p), p->policy[0] == 2);
    ROW(replicas(), p->policy[0] = 2, HOLDERS(successor = true), HOLDERS(state = PL_COPY_FROZEN),
        pl_plan_observe(p), p->policy[0] == 2);
    ROW(replicas(), add(PL_ROLE_FORMER), BECOMES(d, UNKNOWN), pl_plan_observe(p),
        d->role == PL_ROLE_FORMER && !d->deleted);
}

/* ---- New copies ------------------------------------------------------------------------------ */

static void lacking(void)
{
    replicas();
    lose(c);
}

static void copied(void)
{
    lacking();
    add(PL_ROLE_INCOMING);
}

static void stray(void)
{
    lacking();
    add(PL_ROLE_UNRECORDED);
    d->counted = true;
}

static bool has_source_without_a_and_b(void)
{
    a->failed = b->failed = 1U << PL_DO_TRANSFER;
    return pl_plan_source(p) != NULL;
}

TEST(a_replica_is_made_only_from_a_current_holder_for_an_accepted_vault)
{
    ROW(lacking(), DOES(CHOOSE, d));
    ROW(lacking(), p->owner = false, LEAVES(NOT_OWNER));
    ROW(lacking(), p->limit = 2, LEAVES(LIMIT));
    ROW(lacking(), d->eligible = false, LEAVES(NO_VAULT));
    ROW(lacking(), d->accepted = false, LEAVES(NOT_ACCEPTED));
    ROW(lacking(), b->policy[0] = 2, LEAVES(POLICY));
    ROW(lacking(), b->min_version = 2, LEAVES(MIN_VERSION));
    ROW(lacking(), BECOMES(b, FROZEN), LEAVES(STATE));
    ROW(lacking(), lose(a), lose(b), LEAVES(LOST));
    ROW(replicas(), has_source_without_a_and_b());
    ROW(replicas(), c->version = 1, !has_source_without_a_and_b());
    ROW(replicas(), c->policy[0] = 0, !has_source_without_a_and_b());
    ROW(replicas(), c->leaving = true, !has_source_without_a_and_b());
    ROW(replicas(), c->role = PL_ROLE_FORMER, !has_source_without_a_and_b());
    ROW(replicas(), c->role = PL_ROLE_UNRECORDED, !has_source_without_a_and_b());
    ROW(replicas(), BECOMES(c, FROZEN), !has_source_without_a_and_b());
    ROW(freezing(), !has_source_without_a_and_b());
    ROW(freezing(), c->state_due = false, !has_source_without_a_and_b());
    ROW(unfreezing(), !pl_plan_is_current(p, c));
    ROW(changing_policy(), !has_source_without_a_and_b());
    ROW(retiring(), !has_source_without_a_and_b());
}

TEST(a_copy_is_adopted_only_if_it_agrees_with_the_holders)
{
    ROW(copied(), DOES(ADOPT, d));
    ROW(copied(), d->pending = true, LEAVES(PENDING));
    ROW(copied(), d->differs = true, DOES(ABANDON, d));
    ROW(copied(), d->policy[0] = 2, DOES(ABANDON, d));
    ROW(copied(), a->min_version = b->min_version = 2, DOES(ABANDON, d));
    ROW(copied(), d->version = 1, d->derives = false, DOES(ABANDON, d));
    ROW(copied(), BECOMES(d, DELETED), DOES(ABANDON, d));
    ROW(copied(), BECOMES(d, HANDED_OVER), DOES(ABANDON, d));
    ROW(copied(), BECOMES(a, FROZEN), BECOMES(b, FROZEN), DOES(FREEZE, d));
    ROW(copied(), BECOMES(a, DELETED), BECOMES(b, DELETED), LEAVES(INACTIVE));
    ROW(copied(), BECOMES(d, ABSENT), DOES(TRANSFER, d));
    ROW(copied(), BECOMES(d, ABSENT), d->accepted = false, DOES(ABANDON, d));
    ROW(stray(), DOES(CHOOSE, d));
    ROW(stray(), d->counted = false, DOES(FREEZE, d));
    ROW(stray(), d->accepted = false, DOES(FREEZE, d));
    ROW(stray(), d->policy[0] = 2, DOES(FREEZE, d));
    ROW(stray(), d->policy[0] = 0, DOES(FREEZE, d));
    ROW(stray(), a->min_version = b->min_version = 2, DOES(FREEZE, d));
    ROW(stray(), d->version = 1, d->derives = false, DOES(FREEZE, d));
    ROW(stray(), d->version = 3, LEAVES(STRAY));
    ROW(stray(), d->differs = true, LEAVES(STRAY));
    ROW(stray(), d->unproven = true, LEAVES(STRAY));
    ROW(stray(), p->observes_placement = false, LEAVES(STRAY));
    ROW(stray(), BECOMES(d, FROZEN), rests());
}

static void moving(void)
{
    shares();
    p->moves = c->leaving = true;
    d->role = PL_ROLE_INCOMING;
    d->handle[0] = c->handle[0];
}

static void moved(void)
{
    moving();
    BECOMES(c, HANDED_OVER);
    BECOMES(d, ACTIVE);
}

TEST(a_move_gives_no_machine_a_second_share_and_leaves_one_copy_active)
{
    ROW(moving(), DOES(TRANSFER, d));
    ROW(moving(), d->machine[0] = b->machine[0], LEAVES(MACHINE));
    ROW(moving(), d->vault_id[0] = b->vault_id[0], LEAVES(MACHINE));
    ROW(moving(), d->machine[0] = b->machine[0], BECOMES(b, DELETED), LEAVES(MACHINE));
    ROW(moving(), d->machine[0] = b->machine[0], p->allow_unreachable = true, LEAVES(MACHINE));
    ROW(moving(), b->machine[0] = 0, BECOMES(b, UNKNOWN), LEAVES(MACHINE_HIDDEN));
    ROW(moving(), b->machine[0] = 0, p->allow_unreachable = true, DOES(TRANSFER, d));
    ROW(moving(), BECOMES(c, DELETED), DOES(ABANDON, d));
    ROW(moving(), p->owner = false, LEAVES(NOT_OWNER));
    ROW(moved(), DOES(ADOPT, d));
    ROW(moved(), BECOMES(c, ACTIVE), DOES(ABANDON, d));
    ROW(moved(), BECOMES(c, FROZEN), DOES(FREEZE, d));
    ROW(moved(), BECOMES(c, ABSENT), LEAVES(MISSING));
    ROW(moved(), BECOMES(c, UNKNOWN), LEAVES(SILENT));
    ROW(moved(), lose(d), LEAVES(TARGET_GONE));
    ROW(moved(), p->aborts = true, LEAVES(RECEIVED));
    ROW(moved(), p->aborts = true, BECOMES(d, ABSENT), DOES(UNFREEZE, c));
    ROW(moving(), p->aborts = true, BECOMES(c, FROZEN), DOES(ABANDON, d));
    ROW(replicas(), p->copies = 2, c->leaving = true, DOES(RELEASE, c));
    ROW(replicas(), p->copies = 2, c->leaving = true, BECOMES(a, UNKNOWN), BECOMES(b, UNKNOWN),
        LEAVES(SILENT));
    ROW(replicas(), p->copies = 2, c->leaving = true, BECOMES(a, DELETED), BECOMES(b, DELETED),
        LEAVES(INACTIVE));
}

static void lost_share(void)
{
    shares();
    lose(c);
    p->rebuilds = d->successor = true;
    d->handle[0] = c->handle[0];
}

static void encrypting(void)
{
    begin(PL_KIND_THRESHOLD_ENCRYPTION, 2, 2);
    p->lacks_quorum = p->has_subkeys = true;
}

TEST(lost_shares_return_only_from_enough_current_holders)
{
    ROW(lost_share(), DOES(REBUILD, d));
    ROW(lost_share(), BECOMES(b, FROZEN), DOES(REBUILD, d));
    ROW(lost_share(), p->rebuilds = false, DOES(RESHARE, a));
    ROW(lost_share(), d->successor = false, DOES(RESHARE, a));
    ROW(lost_share(), d->handle[0] = 9, DOES(RESHARE, a));
    ROW(lost_share(), b->policy[0] = 2, LEAVES(POLICY));
    ROW(lost_share(), BECOMES(b, DELETED), LEAVES(STATE));
    ROW(lost_share(), BECOMES(b, UNKNOWN), LEAVES(SILENT));
    ROW(lost_share(), lose(b), LEAVES(LOST));
    ROW(lost_share(), p->maintains = true, pl_plan_want_state(p, PL_HSM_FREEZE), LEAVES(STATE));
    ROW(shares(), lose(c), BECOMES(a, FROZEN), BECOMES(b, FROZEN), LEAVES(INACTIVE));
    ROW(shares(), lose(c), d->accepted = false, LEAVES(NOT_ACCEPTED));
    ROW(shares(), lose(c), d->machine[0] = a->machine[0], LEAVES(NO_VAULT));
    ROW(shares(), lose(c), d->machine[0] = 0, d->vault_id[0] = a->vault_id[0], LEAVES(NO_VAULT));
    ROW(members(), lose(c), DOES(RESHARE, a));
    ROW(members(), lose(c), BECOMES(d, UNKNOWN), d->eligible = false, LEAVES(MEMBER_SILENT));
    ROW(members(), BECOMES(c, ABSENT), DOES(RESHARE, a));
    ROW(members(), HOLDERS(state = PL_COPY_FROZEN), BECOMES(c, ABSENT), DOES(RESHARE, a));
    ROW(members(), c->unusable = p->resharing = p->unsettled = true, DOES(RESHARE, a));
    ROW(members(), c->version = 1, c->failed = 1U << PL_DO_ROTATE, DOES(RESHARE, a));
    ROW(members(), lose(c), d->eligible = false, LEAVES(NO_MEMBER));
    ROW(members(), lose(c), d->machine[0] = a->machine[0], LEAVES(NO_MEMBER));
    ROW(members(), lose(c), d->eligible = false, p->unsettled = true, DOES(RESHARE, a));
    ROW(members(), p->resharing = true, p->vacancies = 1, DOES(RESHARE, a));
    ROW(members(), p->resharing = true, p->vacancies = 2, LEAVES(NO_MEMBER));
    ROW(members(), lose(c), BECOMES(b, UNKNOWN), LEAVES(MEMBER_SILENT));
    ROW(members(), lose(c), p->lacks_quorum = true, DOES(RESHARE, a));
    ROW(encrypting(), lose(c), LEAVES(QUORUM));
    ROW(encrypting(), lose(c), d->successor = true, DOES(RESHARE, a));
    ROW(encrypting(), lose(c), p->lacks_quorum = false, DOES(RESHARE, a));
    ROW(members(), lose(c), BECOMES(b, UNKNOWN), p->unsettled = true, DOES(RESHARE, a));
    ROW(members(), lose(c), lose(b), LEAVES(LOST));
    ROW(members(), lose(c), BECOMES(a, DELETED), BECOMES(b, DELETED), LEAVES(INACTIVE));
}

/* Just enough holders answer for d to be deleted. */
static void former(void)
{
    replicas();
    p->goals = PL_GOAL_FORMERS;
    BECOMES(c, UNKNOWN);
    add(PL_ROLE_FORMER);
}

TEST(a_former_copy_is_deleted_only_if_the_key_survives_another_loss)
{
    ROW(former(), DOES(DELETE, d));
    ROW(former(), BECOMES(b, FROZEN), DOES(DELETE, d));
    ROW(former(), BECOMES(b, UNKNOWN), DOES(FREEZE, d));
    ROW(former(), BECOMES(b, DELETED), DOES(FREEZE, d));
    ROW(former(), BECOMES(b, HANDED_OVER), DOES(FREEZE, d));
    ROW(former(), b->leaving = true, DOES(FREEZE, d));
    ROW(former(), b->pending = true, DOES(FREEZE, d));
    ROW(former(), b->differs = true, DOES(FREEZE, d));
    ROW(former(), b->version = 1, DOES(FREEZE, d));
    ROW(former(), d->spared = true, DOES(FREEZE, d));
    ROW(former(), d->unproven = true, DOES(FREEZE, d));
    ROW(former(), p->goals = 0, DOES(FREEZE, d));
    ROW(former(), BECOMES(d, HANDED_OVER), DOES(DELETE, d));
    ROW(former(), BECOMES(d, HANDED_OVER), d->spared = true, DOES(FREEZE, d));
    ROW(former(), d->version = 3, LEAVES(FORMER));
    ROW(former(), d->differs = true, LEAVES(FORMER));
    ROW(former(), d->serves_blob = true, LEAVES(BLOB));
    ROW(former(), d->retained = true, BECOMES(d, FROZEN), rests());
    ROW(former(), p->lacks_quorum = true, BECOMES(d, FROZEN), rests());
    ROW(former(), p->lacks_quorum = true, DOES(FREEZE, d));
    ROW(former(), BECOMES(d, DELETED), rests());
    ROW(former(), BECOMES(d, DELETED), p->destroys = true, DOES(DESTROY, d));
    ROW(shares(), add(PL_ROLE_FORMER), DOES(DELETE, d));
    ROW(shares(), add(PL_ROLE_FORMER), BECOMES(c, UNKNOWN), DOES(FREEZE, d));
    ROW(shares(), add(PL_ROLE_FORMER), p->insists = true, BECOMES(b, UNKNOWN), BECOMES(c, UNKNOWN),
        LEAVES(FORMER));
    ROW(members(), add(PL_ROLE_FORMER), DOES(DELETE, d));
    ROW(members(), add(PL_ROLE_FORMER), c->unusable = true, DOES(FREEZE, d));
    ROW(members(), add(PL_ROLE_FORMER), p->goals = PL_GOAL_FORMERS, p->resharing = true, rests());
    ROW(members(), add(PL_ROLE_FORMER), p->insists = d->empty = true, BECOMES(c, UNKNOWN), rests());
}

/* ---- Records that a maintainer may have written ---------------------------------------------- */

static void doubt(void)
{
    p->doubts_record = true;
    pl_custody_doubt_rotation(&custody);
    pl_plan_doubt_departure(p);
}

TEST(a_doubted_record_begins_no_change)
{
    ROW(freezing(), doubt(), DOES(FREEZE, c));
    ROW(only_recorded(PL_HSM_FREEZE), doubt(), LEAVES(STATE));
    ROW(only_recorded(PL_HSM_FREEZE), BECOMES(c, ABSENT), doubt(), rests());
    ROW(only_recorded(PL_HSM_FREEZE), c->held = true, doubt(), DOES(FREEZE, a));
    ROW(only_recorded(PL_HSM_FREEZE), p->changes_state = true, doubt(), DOES(FREEZE, a));
    ROW(deleting(), doubt(), DOES(FREEZE, c));
    ROW(deleting(), BECOMES(a, UNKNOWN), BECOMES(b, UNKNOWN), doubt(), rests());
    ROW(retiring(), doubt(), DOES(SET_MIN_VERSION, c));
    ROW(retiring(), a->unproven = b->unproven = true, doubt(), LEAVES(MIN_VERSION));
    ROW(only_recorded_retirement(), doubt(), LEAVES(MIN_VERSION));
    ROW(replicas(), p->version = 3, DOES(ROTATE, a));
    ROW(replicas(), p->version = 3, doubt(), rests() && p->version == 2);
    ROW(replicas(), p->version = a->version = 3, doubt(), DOES(ROTATE, b));
    ROW(replicas(), p->version = 3, BECOMES(c, UNKNOWN), doubt(), rests() && p->version == 3);
    ROW(replicas(), p->version = 3, lose(c), doubt(), DOES(ROTATE, a));
    ROW(replicas(), p->version = 3, c->successor = true, doubt(), DOES(ROTATE, a));
    ROW(replicas(), p->version = 3, client_restore(2), doubt(), DOES(ROTATE, a));
    ROW(replicas(), p->version = 3, client_restore(2), client.restored.date = 0,
        client.restored.log_size = 1, doubt(), rests() && p->version == 2);
    ROW(members(), p->version = 3, pl_derived_note(&p->derived, 1, 3), DOES(ROTATE, a));
    ROW(members(), p->version = 3, pl_derived_note(&p->derived, 1, 3), doubt(), LEAVES(NOTHING));
    ROW(members(), p->version = 3, doubt(), LEAVES(VERSION_LOST));
    ROW(replicas(), c->leaving = true, doubt(), LEAVES(NOTHING));
    ROW(replicas(), c->leaving = true, BECOMES(c, UNKNOWN), doubt(), rests());
    ROW(moving(), doubt(), DOES(ABANDON, d));
    ROW(moving(), BECOMES(c, HANDED_OVER), doubt(), DOES(TRANSFER, d));
    ROW(moving(), BECOMES(c, UNKNOWN), doubt(), LEAVES(SILENT));
    ROW(moved(), doubt(), DOES(ADOPT, d));
}

/* ---- Restrictions that the record lacks ------------------------------------------------------ */

static const struct pl_copy *gets_policy;

MOCK(struct pl_span, pl_policy_text, (const struct pl_policy *policy))
{
    (void)policy;
    return PL_LIT("{}");
}

MOCK(pl_err, pl_custody_want_policy,
     (struct pl_custody * of, const struct pl_copy *first, struct pl_span policy))
{
    (void)of, (void)policy;
    gets_policy = first;
    return PL_OK;
}

/* Recalls with an inventory that agrees with the plan, and shows a hold on `held`. */
static void recall(const struct pl_copy *held)
{
    static struct pl_health_vault vault[3];
    struct pl_copy_health shown[3] = {0};
    struct pl_copy listed[3] = {0};
    struct pl_health_entry item = {.copy = shown, .plan.copy = listed};
    for (size_t i = 0; i < 3; i++) {
        struct pl_copy_health *copy = pl_entry_add_copy(&item, &vault[i]);
        vault[i].place.vault_id[0] = copies[i].vault_id[0];
        copy->holder.handle[0] = copies[i].handle[0];
        copy->is->state = copies[i].state;
        if (copies[i].state == PL_COPY_FROZEN)
            copy->is->frozen_by = PL_FROZEN_ON_REQUEST;
        copy->is->held = &copies[i] == held;
    }
    gets_policy = NULL;
    CHECK_OK(pl_custody_recall(&custody, &item));
}

static void others_are(enum pl_copy_state state)
{
    replicas();
    a->state = b->state = state;
}

TEST(a_restriction_is_recalled_from_a_hold_or_from_most_copies)
{
    ROW(others_are(PL_COPY_FROZEN), recall(NULL), DOES(FREEZE, c));
    ROW(others_are(PL_COPY_FROZEN), BECOMES(b, UNKNOWN), recall(NULL), rests());
    ROW(others_are(PL_COPY_FROZEN), BECOMES(b, UNKNOWN), recall(c), DOES(FREEZE, c));
    ROW(others_are(PL_COPY_FROZEN), BECOMES(b, ACTIVE), recall(c), rests());
    ROW(others_are(PL_COPY_FROZEN), add(PL_ROLE_HOLDER), recall(NULL), rests());
    ROW(unfreezing(), BECOMES(b, FROZEN), b->state_due = true, recall(NULL), DOES(UNFREEZE, b));
    ROW(others_are(PL_COPY_DELETED), recall(c), DOES(DELETE, c));
    ROW(others_are(PL_COPY_DELETED), recall(NULL), rests());
    ROW(others_are(PL_COPY_DELETED), BECOMES(b, UNKNOWN), recall(c), p->state == PL_HSM_FREEZE);
    ROW(others_are(PL_COPY_DELETED), BECOMES(b, FROZEN), recall(c), p->state == PL_HSM_FREEZE);
    ROW(others_are(PL_COPY_DELETED), lose(c), recall(NULL), p->state == PL_HSM_DELETE);
    ROW(others_are(PL_COPY_DELETED), lose(c), lose(b), recall(NULL), !p->state);
    ROW(others_are(PL_COPY_DELETED), lose(c), add(PL_ROLE_UNRECORDED), recall(NULL), !p->state);
    ROW(others_are(PL_COPY_DELETED), BECOMES(c, UNKNOWN), recall(NULL), !p->state);
    ROW(replicas(), a->min_version = b->min_version = 2, recall(c), DOES(SET_MIN_VERSION, c));
    ROW(replicas(), a->min_version = b->min_version = 2, recall(NULL), !p->min_version);
    ROW(replicas(), a->min_version = 2, recall(c), !p->min_version);
    ROW(replicas(), c->min_version = 2, recall(c), !p->min_version);
    ROW(members(), c->policy[0] = 2, recall(c), gets_policy == c);
    ROW(members(), c->policy[0] = 2, recall(NULL), !gets_policy);
    ROW(members(), a->policy[0] = 2, recall(c), !gets_policy);
    ROW(members(), c->policy[0] = 2, BECOMES(b, UNKNOWN), recall(c), !gets_policy);
}
