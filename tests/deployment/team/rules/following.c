/* Under which requested roster a custodian opens a vault. */
#include "client/custodians/recover.c" // NOLINT(bugprone-suspicious-include)

#include "team_world.h"

static pl_err follow(struct pl_approval *request)
{
    struct pl_recovery *r = world_alloc(sizeof(*r));
    r->team = &world.team;
    r->request = request;
    PL_TRY(choose_roster(r));
    CHECK(r->roster->m.serial == SERIAL + 1);
    pl_roster_put(r->roster);
    return PL_OK;
}

TEST(a_custodian_follows_only_the_newest_roster_that_the_quorum_has_signed)
{
    world_start(NULL, SPEC(0));
    struct pl_approval *request = request_for(SPEC(.signers = "12"));
    struct pl_approval *rival = request_for(SPEC("eve=", .signers = "12"));
    CHECK_ERR(follow(request_for(SPEC(.signers = "1"))), ROSTER_QUORUM);
    CHECK_OK(follow(request));
    world_adopt(SPEC(.signers = "12"));
    CHECK_OK(follow(request));
    CHECK_ERR(follow(rival), ROSTER_FORK);
    world_adopt(SPEC(.signers = "12"));
    CHECK_ERR(follow(request), ROSTER_STALE);
}
