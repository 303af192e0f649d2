/* Which members a rotation of a threshold key needs, and when it must be fresh. */
#include "client/custody/threshold_rotate.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct pl_custody rotated;
static struct pl_copy member[LISTED];
static struct rotation turn;

/* A key for two of four members, who have version 2 and refuse another. */
static void members(void)
{
    rotated = (struct pl_custody){.plan = {.copy = member, .n = LISTED, .needed = 2, .version = 2}};
    turn = (struct rotation){
        .c = &rotated, .view.m = {.type = PL_KEY_AES256_GCM, .k = 2, .n = LISTED, .epochs = 1}};
    for (size_t i = 0; i < LISTED; i++) {
        member[i] = (struct pl_copy){.role = PL_ROLE_HOLDER,
                                     .state = PL_COPY_ACTIVE,
                                     .version = 2,
                                     .epoch = 1,
                                     .failed = ~0U};
        turn.view.copy[i] = &member[i];
    }
}

TEST(no_version_is_derived_from_material_that_others_may_know)
{
    ROW(members(), !why_fresh(&turn, false) && why_fresh(&turn, true));
    ROW(members(), turn.view.m.reshared = true, why_fresh(&turn, false) != NULL);
    ROW(members(), turn.view.m.imported = true, why_fresh(&turn, false) != NULL);
    ROW(turn.view.m.epochs++, !why_fresh(&turn, false));
    ROW(members(), turn.view.m.imported = true, turn.view.m.format = 3, !why_fresh(&turn, false));
    ROW(members(), rotated.plan.version++, why_fresh(&turn, false) != NULL);
}

TEST(a_derived_version_needs_a_quorum_and_is_due_once_k_members_have_it)
{
    struct pl_rotated out = {0};
    ROW(members(), AT(C | D, turn.view.copy[i] = NULL), FAILS(derive(&out, &turn), THRESHOLD_FEW));
    ROW(members(), AT(C | D, member[i].state = PL_COPY_FROZEN),
        FAILS(derive(&out, &turn), THRESHOLD_FEW));
    ROW(members(), AT(A | B, member[i].version = PL_LIMIT_THRESHOLD_VERSIONS),
        FAILS(derive(&out, &turn), THRESHOLD_VERSIONS));
    ROW(members(), member[0].version++,
        FAILS(advance(&turn, 3, 3), REPLICA_LAGS) && !member[3].versions_due);
    ROW(member[1].version++, FAILS(advance(&turn, 3, 3), REPLICA_LAGS) && member[3].versions_due);
    ROW(member[2].version++, advance(&turn, 3, 3) == PL_OK && !member[0].versions_due);
}
