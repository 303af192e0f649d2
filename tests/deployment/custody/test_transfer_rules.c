/* When a hand-over starts, when its source is destroyed, and what a transfer declares gone. */
#define pl_custody_settle settle_transfer
#define pl_custody_survey survey_transfer
#include "client/custody/hand_over.c" /* NOLINT(bugprone-suspicious-include) */
#include "client/custody/transfer.c"  /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

#define START()   start(&moved, origin, destination)
#define DESTROY() destroy_source(&ending, &moved, &command)
#define GIVEN_UP(role_, state_, ...) is_given_up(&(struct pl_copy){.role = PL_ROLE_##role_, .state = PL_COPY_##state_, __VA_ARGS__})

static struct pl_custody moved;
static struct mover command;
static struct pl_copy pair[2], *const origin = pair, *const destination = pair + 1;
static enum pl_handed_over ending;

pl_err survey_transfer(struct pl_custody *c)
{
    c->surveyed = true;
    return PL_OK;
}

/* A command ends here, once it has decided what the loop is to do. */
pl_err settle_transfer(struct pl_custody *c)
{
    (void)c;
    return PL_FAIL(NET_CANCELLED);
}

static bool proceeds(pl_err e) { return FAILS(e, NET_CANCELLED); }

static void before_move(void)
{
    static const struct pl_place place[] = {{.vault_id = {1}}, {.vault_id = {2}}};
    static struct pl_location location[2];
    client_reset();
    command = (struct mover){
        .run = {.hsm = &client.hsm, .anchor = &client.anchor, .place = place, .places = 2},
        .o = {.from = "01000000", .to = "02000000"},
        .target = &place[1]};
    moved = (struct pl_custody){
        .run = &command.run,
        .location = location,
        .plan = {.copy = pair, .n = 2, .needed = 1, .owner = true, .goals = PL_GOAL_MOVE}};
    location[0].seen = location[1].seen =
        (struct pl_observed){.error = PL_FAIL(NET_CONNECT), .detail = ""};
    *origin = (struct pl_copy){.vault_id = {1},
                               .role = PL_ROLE_HOLDER,
                               .state = PL_COPY_ACTIVE,
                               .leaving = true,
                               .version = 2};
    *destination = (struct pl_copy){.vault_id = {2}, .state = PL_COPY_ABSENT};
}

static void during_move(void)
{
    before_move();
    CHECK_OK(START());
}

static void after_move(void)
{
    before_move();
    origin->role = PL_ROLE_FORMER;
    origin->state = PL_COPY_HANDED_OVER;
    *destination = (struct pl_copy){
        .vault_id = {2}, .role = PL_ROLE_HOLDER, .state = PL_COPY_ACTIVE, .version = 2};
}

TEST(a_hand_over_neither_forks_a_key_nor_revives_a_copy)
{
    ROW(before_move(), proceeds(move(&ending, &moved, &command)));
    ROW(before_move(), origin->state = PL_COPY_UNKNOWN, FAILS(START(), NET_CONNECT));
    ROW(before_move(), origin->state = PL_COPY_HIDDEN, FAILS(START(), DENIED));
    ROW(before_move(), origin->state = PL_COPY_DELETED, FAILS(START(), STATE));
    ROW(before_move(), origin->state = PL_COPY_HANDED_OVER, FAILS(START(), STATE));
    ROW(before_move(), destination->state = PL_COPY_UNKNOWN, FAILS(START(), NET_CONNECT));
    for (enum pl_copy_state state = PL_COPY_HIDDEN; state <= PL_COPY_ACTIVE; state++)
        if (state == PL_COPY_DELETED || state == PL_COPY_HANDED_OVER)
            ROW(before_move(), destination->state = state, FAILS(START(), STATE));
        else if (state != PL_COPY_ABSENT)
            ROW(before_move(), destination->state = state, FAILS(START(), KEY_EXISTS));
    ROW(before_move(), destination->role = PL_ROLE_HOLDER,
        FAILS(move(&ending, &moved, &command), CALL_ARGUMENT));
    ROW(during_move(), proceeds(move(&ending, &moved, &command)));
    ROW(during_move(), destination->vault_id[0]++,
        FAILS(move(&ending, &moved, &command), DESCRIPTOR_BUSY));
    ROW(during_move(), origin->leaving = false,
        FAILS(move(&ending, &moved, &command), DESCRIPTOR_BUSY));
    ROW(during_move(), moved.plan.moves = false,
        FAILS(move(&ending, &moved, &command), DESCRIPTOR_BUSY));
    ROW(during_move(), proceeds(abort_move(&ending, &moved, &command)) && moved.plan.aborts);
    ROW(after_move(), moved.marked = moved.was_finished = true,
        FAILS(abort_move(&ending, &moved, &command), STATE));
}

TEST(a_source_is_destroyed_only_if_the_target_serves_all_its_versions)
{
    ROW(after_move(),
        proceeds(DESTROY()) && moved.plan.destroys && destination->spared && !origin->spared);
    ROW(after_move(), origin->state = PL_COPY_ACTIVE, proceeds(DESTROY()) && !moved.plan.destroys);
    ROW(after_move(), moved.order.approvals = 1, proceeds(DESTROY()) && !moved.plan.destroys);
    ROW(after_move(), origin->role = PL_ROLE_HOLDER, FAILS(DESTROY(), STATE));
    ROW(after_move(), moved.plan.moves = true, FAILS(DESTROY(), STATE));
    ROW(after_move(), origin->version++, FAILS(DESTROY(), REPLICA_DIFFERS));
    ROW(after_move(), origin->differs = true, FAILS(DESTROY(), REPLICA_DIFFERS));
    ROW(after_move(), origin->state = PL_COPY_UNKNOWN, FAILS(DESTROY(), NET_CONNECT));
    ROW(after_move(), destination->role = PL_ROLE_UNRECORDED,
        DESTROY() == PL_OK && !origin->condemned);
    for (enum pl_copy_state state = PL_COPY_HIDDEN; state < PL_COPY_ACTIVE; state++)
        ROW(after_move(), destination->state = state, FAILS(DESTROY(), STATE));
    ROW(moved.plan.state = PL_HSM_DELETE, FAILS(DESTROY(), STATE));
    ROW(destination->state = PL_COPY_UNKNOWN, FAILS(DESTROY(), NET_CONNECT));
    ROW(destination->state = PL_COPY_DELETED, proceeds(DESTROY()));
}

TEST(no_copy_that_may_serve_is_declared_gone_unless_it_was_given_up)
{
    CHECK(GIVEN_UP(UNRECORDED, ABSENT) && GIVEN_UP(UNRECORDED, FROZEN));
    CHECK(!GIVEN_UP(UNRECORDED, ACTIVE) && !GIVEN_UP(UNRECORDED, UNKNOWN) &&
          !GIVEN_UP(UNRECORDED, HIDDEN));
    CHECK(GIVEN_UP(FORMER, UNKNOWN) && !GIVEN_UP(FORMER, ACTIVE));
    CHECK(GIVEN_UP(HOLDER, UNKNOWN, .gone = true) && GIVEN_UP(HOLDER, ACTIVE, .leaving = true));
    CHECK(!GIVEN_UP(HOLDER, UNKNOWN) && !GIVEN_UP(HOLDER, FROZEN) && !GIVEN_UP(INCOMING, ABSENT));
}
