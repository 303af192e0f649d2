/* The gate of a team that lacks protections, and its upgrade. */
#include "client/approvals/approval.h"
#include "client/team/team.h"
#include "policy/team/annex.h"
#include "private/cleanup.h"
#include "private/requests.h"
#include "private/upgrade.h"

#include "team_world.h"

#include <stdio.h>

static const char *const earlier_annexes[] = {
    NO_ANNEX,
    "'holds':null,'strict':null,'numbered_holds':null,'safe_defaults':null",
    "'strict':null,'numbered_holds':null,'safe_defaults':null",
    "'numbered_holds':null,'safe_defaults':null",
};

static const struct pl_roster *request_upgrade(struct pl_approval **out)
{
    MUST(pl_team_upgrade(&world.team));
    MUST(pl_team_request(&world.team, NULL, out));
    pl_roster_draft_free(&world.team.draft);
    return (*out)->content->roster.next;
}

TEST(one_roster_gives_any_earlier_team_the_annex_of_a_new_one)
{
    for (EACH_ROW(annex, earlier_annexes)) {
        struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
        world_start(NULL, SPEC(.annex = *annex));
        CHECK_ERR(pl_team_change(&world.team, &(struct pl_team_change){.replicas = 2}),
                  TEAM_UPGRADE);
        const struct pl_roster *next = request_upgrade(&request);
        CHECK_NAMED(*annex, pl_span_is(next->annex, PL_ANNEX_FIRST));
        CHECK_OK(pl_annex_follows(world.now, next, NULL));
    }
}

TEST(a_team_that_lacks_only_the_defaults_passes_the_gate_and_can_be_upgraded)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    world_start(NULL, SPEC(.annex = "'safe_defaults':null"));
    CHECK_OK(pl_team_require_protected(&world.team));
    CHECK(!pl_team_is_upgraded(&world.team));
    CHECK(pl_span_is(request_upgrade(&request)->annex, PL_ANNEX_FIRST));
}

TEST(a_vault_that_is_too_old_stops_an_upgrade_but_a_silent_one_does_not)
{
    const struct {
        pl_err answer;
        enum pl_code result;
    } rows[] = {{PL_FAIL(NET_CONNECT), PL_E_OK},
                {PL_FAIL(VAULT_RELEASE), PL_E_CONSTELLATION_MEMBER},
                {PL_FAIL(ROSTER_NONE), PL_E_CONSTELLATION_MEMBER}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
        world_start(NULL, SPEC(.annex = NO_ANNEX));
        world.vaults.silent = 1;
        world.vaults.refusal = rows[i].answer;
        MUST(pl_team_upgrade(&world.team));
        CHECK(pl_err_code(pl_team_request(&world.team, NULL, &request)) == rows[i].result);
    }
}

TEST(a_change_of_the_vaults_lets_no_other_change_pass)
{
    world_start(NULL, SPEC(.annex = NO_ANNEX));
    CHECK_OK(pl_team_change(&world.team, &(struct pl_team_change){.new_basis = true}));
    CHECK_ERR(pl_team_change(&world.team, &(struct pl_team_change){.replicas = 2}), TEAM_UPGRADE);
}

TEST(a_team_with_a_full_list_of_policies_keeps_them_all)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    char policies[PL_ROSTER_LIST * 128];
    size_t n = 0;
    for (unsigned i = 0; i < PL_ROSTER_LIST; i++)
        n += (size_t)snprintf(policies + n, sizeof(policies) - n,
                              "%s{'name':'p%u','sha256':'%064x'}", i ? "," : "", i, i);
    world_start(NULL, SPEC(.annex = NO_ANNEX, .policies = policies));
    const struct pl_roster *next = request_upgrade(&request);
    CHECK_OK(pl_annex_follows(world.now, next, NULL));
    CHECK(next->numbered_holds && next->approved.n == PL_ROSTER_LIST + 1);
    CHECK(strcmp(next->approved.v[PL_ROSTER_LIST].name, "p63") == 0);
}

TEST(an_overtaken_upgrade_is_drafted_again_but_no_other_request_is)
{
    for (EACH_ROW(annex, earlier_annexes)) {
        struct pl_approval *upgrade PL_CLEANUP(pl_approval_cleanup) = NULL;
        struct pl_approval *again PL_CLEANUP(pl_approval_cleanup) = NULL;
        world_start(NULL, SPEC(.annex = *annex));
        (void)request_upgrade(&upgrade);
        struct pl_approval *other = request_for(SPEC(.people = "fay=u7", .annex = *annex));
        world_adopt(SPEC(.people = "eve=u5", .annex = *annex));
        CHECK_ERR(pl_team_redraft(&again, &world.team, &other, 1), TEAM_UPGRADE);
        MUST(pl_team_redraft(&again, &world.team, &upgrade, 1));
        CHECK_NAMED(*annex, again && again->content->roster.next->numbered_holds);
    }
}
