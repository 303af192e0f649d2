/* How a restriction reaches the shares from before and after a reshare. */
#define pl_custody_open    open_generation
#define pl_custody_perform perform_at_generation
#define pl_custody_survey  survey_generation
#include "client/custody/generations.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

#define REACH(kind) (command.change = PL_DO_##kind, reach_entry(&command, &other))
#define ARE(state_) (share[0].state == PL_COPY_##state_ && last->state == PL_COPY_##state_)

enum { EARLIER = 1, OWN, LATER };

static struct reach command;
static struct pl_health_entry other;
static struct pl_copy own, share[2], *const last = &share[1];
static pl_err verified;

pl_err open_generation(struct pl_custody *c, struct pl_run *run,
                       const struct pl_custody_order *order)
{
    static struct pl_location location[2];
    location[0].seen.error = location[1].seen.error = PL_FAIL(DENIED);
    *c = (struct pl_custody){
        .run = run, .order = *order, .location = location, .plan = {.copy = share, .n = 2}};
    return verified;
}

pl_err survey_generation(struct pl_custody *c)
{
    c->surveyed = true;
    return PL_OK;
}

pl_err perform_at_generation(struct pl_custody *c, struct pl_action a)
{
    static const enum pl_copy_state result[] = {[PL_DO_FREEZE] = PL_COPY_FROZEN,
                                                [PL_DO_DELETE] = PL_COPY_DELETED,
                                                [PL_DO_DESTROY] = PL_COPY_ABSENT};
    (void)c;
    if (!(a.at->failed >> a.kind & 1))
        a.at->state = result[a.kind];
    return PL_OK;
}

/* A named secret, and two active shares of this generation that are tracked apart from it. */
static void tracked(uint64_t generation)
{
    static struct pl_run run;
    static struct pl_custody key = {.run = &run, .plan = {.copy = &own, .n = 1}};
    client_reset();
    own = share[0] = share[1] =
        (struct pl_copy){.role = PL_ROLE_HOLDER, .state = PL_COPY_ACTIVE, .policy = {1}};
    command =
        (struct reach){.c = &key, .named = true, .own.lineage = {.split = true, .generation = OWN}};
    other = (struct pl_health_entry){.key = {.name = "db", .outside = true},
                                     .lineage = {.split = true, .generation = generation}};
    verified = PL_OK;
}

static void being_prepared(void)
{
    tracked(LATER);
    other.history.stage = PL_SPLIT_UNFINISHED;
    other.history.recorded_s = NOW_S;
    *last = (struct pl_copy){.role = PL_ROLE_HOLDER, .state = PL_COPY_ABSENT};
}

/* The caller has only a copy of a descriptor, and the other generation has the name. */
static void named(uint64_t generation)
{
    tracked(generation);
    command.named = other.key.outside = false;
}

TEST(a_freeze_fails_unless_it_reaches_every_generation)
{
    ROW(tracked(EARLIER), REACH(FREEZE) == PL_OK && ARE(FROZEN));
    ROW(tracked(LATER), REACH(FREEZE) == PL_OK && ARE(FROZEN) && command.generations == 1);
    ROW(tracked(LATER), last->state = PL_COPY_HIDDEN, REACH(FREEZE) == PL_OK && ARE(FROZEN));
    ROW(tracked(LATER), last->state = PL_COPY_HANDED_OVER, REACH(FREEZE) == PL_OK && ARE(FROZEN));
    ROW(tracked(LATER), last->state = PL_COPY_ABSENT, REACH(FREEZE) == PL_OK);
    ROW(tracked(LATER), last->failed = ~0U, FAILS(REACH(FREEZE), KEYS_SOME));
    ROW(tracked(LATER), last->pending = true, FAILS(REACH(FREEZE), KEYS_SOME));
    ROW(tracked(LATER), last->state = PL_COPY_UNKNOWN, FAILS(REACH(FREEZE), KEYS_SOME));
    ROW(share[0].gone = true, FAILS(REACH(FREEZE), KEYS_SOME));
    ROW(last->gone = true, REACH(FREEZE) == PL_OK);
    ROW(being_prepared(), FAILS(REACH(FREEZE), KEYS_SOME));
    ROW(named(LATER), FAILS(REACH(FREEZE), KEYS_SOME));
    ROW(named(LATER), other.ended = true, REACH(FREEZE) == PL_OK);
    ROW(named(OWN), REACH(FREEZE) == PL_OK);
    ROW(named(OWN), other.has_former = true, FAILS(REACH(FREEZE), KEYS_SOME));
}

TEST(a_deletion_removes_only_earlier_shares_of_the_same_secret)
{
    ROW(tracked(EARLIER), REACH(DELETE) == PL_OK && ARE(DELETED));
    ROW(tracked(EARLIER), REACH(DESTROY) == PL_OK && ARE(ABSENT));
    ROW(tracked(EARLIER), last->failed = 1U << PL_DO_DELETE,
        FAILS(REACH(DELETE), KEYS_SOME) && last->state == PL_COPY_FROZEN);
    ROW(tracked(LATER), FAILS(REACH(DELETE), KEYS_SOME) && ARE(FROZEN));
    ROW(tracked(LATER), share[0].state = last->state = PL_COPY_DELETED,
        REACH(DESTROY) == PL_OK && ARE(DELETED));
    ROW(tracked(OWN), REACH(DELETE) == PL_OK && ARE(ACTIVE));
    ROW(tracked(EARLIER), other.lineage.bound[31]++, REACH(DELETE) == PL_OK && ARE(ACTIVE));
    ROW(tracked(EARLIER), verified = PL_FAIL(ANCHOR_STATEMENT),
        FAILS(REACH(DELETE), KEYS_SOME) && ARE(ACTIVE));
}

TEST(a_new_policy_freezes_earlier_shares_and_is_required_of_later_ones)
{
    ROW(tracked(EARLIER), REACH(SET_POLICY) == PL_OK && ARE(FROZEN));
    ROW(tracked(LATER), REACH(SET_POLICY) == PL_OK && ARE(ACTIVE));
    ROW(tracked(LATER), other.replaced = true, REACH(SET_POLICY) == PL_OK && ARE(FROZEN));
    ROW(tracked(LATER), last->policy[31]++, FAILS(REACH(SET_POLICY), KEYS_SOME) && ARE(ACTIVE));
    ROW(last->state = PL_COPY_FROZEN, FAILS(REACH(SET_POLICY), KEYS_SOME));
    ROW(last->state = PL_COPY_UNKNOWN, FAILS(REACH(SET_POLICY), KEYS_SOME));
    ROW(last->gone = true, REACH(SET_POLICY) == PL_OK);
    ROW(tracked(LATER), own.role = PL_ROLE_FORMER, FAILS(REACH(SET_POLICY), KEYS_SOME));
    ROW(tracked(LATER), *own.policy = *share->policy = *last->policy = 0,
        FAILS(REACH(SET_POLICY), KEYS_SOME));
    ROW(being_prepared(), FAILS(REACH(SET_POLICY), KEYS_SOME));
}
