/* No request for a roster ends a hold unseen, even if it is drafted again on a later roster. */
#include "private/cleanup.h"
#include "private/requests.h"
#include "private/roster_warnings.h"
#include "private/signer_checks.h"

#include "team_world.h"

#define OVERTAKEN PL_E_CHANGE_OVERTAKEN

/* Cy signs each of these holds while each request waits. A letter says whether the request is then
 * Refused, the hold is Named to its signers, or the hold Stays in force without either. */
static const char *const later[] = {"3:dev",     "3:all",     "3:v1",  "P:v1",
                                    "3:freeze1", "3:policy1", "3:min2"};
static const struct {
    const char *name, *people, *outcomes;
} requests[] = {
    {"a new member", "fay=u7", "SSSSSSS"},
    {"another member's new key", "eve=c7", "SSSSSSS"},
    {"another administrator's removal", "ben=", "SSSSSSS"},
    {"the member's removal", "dev=", "SSSSSSS"},
    {"the role of creator", "dev=c4Q", "SSSSSSS"},
    {"the role of maintainer", "dev=m4Q", "RSSSSSS"},
    {"the role of administrator", "dev=a4Q", "RSSSSSS"},
    {"a new key", "dev=u7Q", "RSSSSSS"},
    {"a further passkey", "dev=u4QR", "RSSSSSS"},
    {"the signer's removal", "cy=", "NNNNNNN"},
    {"the signer's demotion", "cy=c3P", "NNNNNNN"},
    {"the signer's new key", "cy=a7P", "NNNSNNN"},
    {"the signer's withdrawn passkey", "cy=a3", "SSSNSSS"},
    {"the signer's removal and a new key", "cy= dev=u7", "NNNNNNN"},
};

static char outcome_of(struct pl_approval *request)
{
    struct pl_wr warnings PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_WARNINGS_BYTES);
    const pl_err e = pl_team_check(&world.team, request);
    if (e != PL_OK)
        return pl_err_code(e) == OVERTAKEN ? 'R' : '?';
    pl_roster_warnings(&warnings, request, NULL);
    return pl_span_contains(pl_wr_span(&warnings), "ENDS THAT") ? 'N' : 'S';
}

TEST(each_kind_of_request_meets_each_kind_of_later_hold)
{
    for (EACH_ROW(row, requests)) {
        world_start(NULL, SPEC(0));
        struct pl_approval *request = request_for(SPEC(.people = row->people));
        for (size_t i = 0; i < sizeof(later) / sizeof(*later); i++) {
            sign_holds(later[i], NULL);
            if (!CHECK_ROW(row, outcome_of(request) == row->outcomes[i]))
                printf("# with the hold %s\n", later[i]);
            pl_hold_free(world.hold[--world.holds]);
        }
    }
}

static const struct {
    const char *name;
    char outcome;
    struct roster_spec next;
    const char *earlier, *later;
    struct behaviour vaults;
} combinations[] = {
    {"the request shows that the hold ends", 'S', {.people = "cy="}, .earlier = "3:all"},
    {"it keeps a hold but bypasses it", 'N', {"dev=u7Q", .annex = KEEPS}, .earlier = "3:dev"},
    {"it lists only an earlier suspension",
     'R',
     {"dev=u7", .annex = LIFTS},
     .earlier = "2:dev",
     .later = "3:dev"},
    {"harmless holds come first", 'R', {.people = "dev=u7"}, .later = "2:all 2:eve 2:dev"},
    {"a named hold comes first", 'R', {.people = "cy= dev=u7"}, .later = "3:all 2:dev"},
    {"the last member changes", 'R', {.people = "eve=c7"}, .later = "2:eve"},
    {"only the last vault has it",
     'R',
     {.people = "dev=u7"},
     .later = "2:dev",
     .vaults.unaware = 0x7},
    {"Ben has suspended the same member", 'S', {.people = "cy="}, .later = "3:dev 2:dev"},
    {"Ben has suspended another member", 'N', {.people = "cy="}, .later = "3:dev 2:eve"},
    {"Ben has retired the same build", 'S', {.people = "cy="}, .later = "3:v1 2:v1"},
    {"Ben has retired another build", 'N', {.people = "cy="}, .later = "3:v1 2:v2"},
    {"Ben has frozen the same key", 'S', {.people = "cy="}, .later = "3:freeze1 2:freeze1"},
    {"Ben has frozen another key", 'N', {.people = "cy="}, .later = "3:freeze1 2:freeze2"},
    {"Ben has set another policy", 'N', {.people = "cy="}, .later = "3:policy1 2:policy2"},
    {"Ben has set another minimum", 'N', {.people = "cy="}, .later = "3:min3 2:min2"},
    {"Ben's hold has another subject", 'N', {.people = "cy="}, .later = "3:all 2:v1"},
    {"one vault claims a flood", 'N', {.people = "cy="}, .later = "3:all", .vaults.flooded = 0x1},
    {"two vaults show a flood", 'S', {.people = "cy="}, .later = "3:all", .vaults.flooded = 0x3},
    {"the flood is a colleague's",
     'N',
     {.people = "ben="},
     .later = "2:all",
     .vaults.flooded = 0x3},
};

TEST(a_hold_is_passed_over_only_if_it_is_shown_or_an_equal_one_stays)
{
    for (EACH_ROW(row, combinations)) {
        world_start(row->earlier, SPEC(.people = "bot="));
        world.vaults = row->vaults;
        struct pl_approval *request = request_for(row->next);
        sign_holds(row->later, NULL);
        CHECK_ROW(row, outcome_of(request) == row->outcome);
    }
}

TEST(a_signer_who_lets_one_hold_end_is_still_told_of_the_others)
{
    world_start(NULL, SPEC(0));
    struct pl_approval *request = request_for(SPEC(.people = "cy="));
    sign_holds("3:dev 3:all", NULL);
    for (size_t left = 2; left > 0; left--) {
        struct pl_later_hold first = {0};
        NEED(CHECK(outcome_of(request) == 'N' && pl_later_holds(request) == left &&
                   pl_later_hold_next(&first, request)));
        CHECK_OK(pl_later_hold_accept(request, &first));
    }
    CHECK(outcome_of(request) == 'S');
}

TEST(a_roster_is_published_only_after_half_of_the_vaults_have_shown_their_holds)
{
    world_start(NULL, SPEC(.lost = "4"));
    const struct pl_approval *request = request_for(SPEC("dev=u7", .lost = "4", .signers = "12"));
    const struct pl_approval *loss = request_for(SPEC("dev=u7", .vaults = "3", .lost = "0124"));
    world.vaults.silent = 0x7;
    CHECK_ERR(pl_team_find_later_holds(NULL, &world.team, request), ROSTER_UNCONFIRMED);
    CHECK_ERR(pl_team_read_holds(&world.team), ROSTER_UNCONFIRMED);
    CHECK_OK(pl_team_find_later_holds(NULL, &world.team, loss));
    world.vaults.silent = 0x3;
    CHECK_OK(pl_team_find_later_holds(NULL, &world.team, request));
    sign_holds("3:dev", NULL);
    CHECK_ERR(pl_team_apply(&world.team, request, NULL), CHANGE_OVERTAKEN);
}

/* ---- Drafting again -------------------------------------------------------------------------- */

#define CONFLICT PL_E_TEAM_CHANGE

/* The roster `rival` comes into force while the request for `next` waits. */
static const struct redraft {
    const char *name;
    enum pl_code code;
    struct roster_spec now, next, rival;
    const char *earlier, *later;
    struct behaviour vaults;
    const char *people; /* of the result, if they are to be checked */
    unsigned ended;     /* a bit for each hold that the result ends */
} redrafts[] = {
    {"two removals", .next.people = "dev=", .rival.people = "eve=", .people = "dev= eve="},
    {"a new member and a new key", .next.people = "fay=u7", .rival.people = "dev=u8",
     .people = "dev=u8 fay=u7"},
    {"a withdrawn passkey", .next.people = "cy=a3", .people = "cy=a3"},
    {"a demoted maintainer", .next.people = "bot=u6", .people = "bot=u6"},
    {"a maintainer whom the rival demotes", .next.people = "eve=", .rival.people = "bot=u6",
     .people = "eve= bot=u6"},
    {"two keys for one member", CONFLICT, .next.people = "eve=c7", .rival.people = "eve=c8"},
    {"a new key for a demoted member", CONFLICT, .next.people = "eve=c7", .rival.people = "eve=u5"},
    {"a role for a removed member", CONFLICT, .next.people = "eve=u5", .rival.people = "eve="},
    {"a passkey", .next.people = "eve=c5R", .people = "eve=c5R"},
    {"a passkey after a new key", CONFLICT, .next.people = "eve=c5R", .rival.people = "eve=c7"},
    {"a passkey after a new role", CONFLICT, .next.people = "eve=c5R", .rival.people = "eve=a5"},
    {"two quorums", CONFLICT, .next.fields = "'quorum':1", .rival.fields = "'quorum':3"},
    {"two numbers of replicas", CONFLICT, .next.fields = "'replicas':2",
     .rival.fields = "'replicas':4"},
    {"two thresholds", CONFLICT, .next.fields = "'threshold':2", .rival.fields = "'threshold':3"},
    {"a change of vaults", CONFLICT, .next.vaults = "0124"},
    {"an added field", CONFLICT, .next.lost = "4"},
    {"a removed field", CONFLICT, .now.lost = "4"},
    {"an added field of the annex", CONFLICT, .next.annex = "'threshold_p256':true"},
    {"a removed field of the annex", CONFLICT, .now.annex = "'threshold_p256':true"},
    {"a restore that has begun", CONFLICT, .next.people = "eve=", .rival.fields = AWAITING},
    {"a flood", CONFLICT, .next.people = "eve=", .vaults.flooded = 0x3},
    {"one vault's claim of a flood", .next.people = "eve=", .vaults.flooded = 0x1},
    {"holds that the request keeps", .next.people = "eve=", .earlier = "2:all 2:dev 2:v1"},
    {"a resumption", .next.annex = LIFTS, .earlier = "2:dev", .later = "3:dev", .ended = 1},
    {"the removal of a later hold's signer", .next.people = "cy=", .later = "3:all"},
    {"a hold that no vault lists", CONFLICT, .now.annex = KEEPS, .rival.annex = KEEPS,
     .earlier = "2:all", .vaults.unaware = 0xf},
    {"a readmission", .next.annex = LIFTS "," LISTS_V1, .earlier = "2:v1", .later = "3:v2",
     .ended = 1},
    {"a readmission after a second retirement", OVERTAKEN, .next.annex = LIFTS "," LISTS_V1,
     .earlier = "2:v1", .later = "3:v1"},
    {"a new key after a listed suspension", .next = {"dev=u7", .annex = LIFTS}, .earlier = "2:dev",
     .ended = 1},
    {"a new key before a suspension", OVERTAKEN, .next.people = "dev=u7", .later = "3:all 3:dev"},
    {"a new passkey before a suspension", OVERTAKEN, .next.people = "dev=u4QR", .later = "3:dev"},
    {"a new role before a suspension", OVERTAKEN, .next.people = "dev=m4Q", .later = "3:dev"},
};

static void check_redraft(const struct redraft *row, const struct pl_roster *result)
{
    static const char *const fields[] = {"members", "passkeys", "groups"};
    for (size_t i = 0; i < world.holds; i++)
        CHECK_ROW(row, (pl_hold_check(world.hold[i], result) != PL_OK) == (row->ended >> i & 1));
    if (!row->people)
        return;
    const struct pl_roster *expected = roster_after(NULL, SPEC(.people = row->people));
    for (EACH_ROW(field, fields)) {
        CHECK_ROW(row, pl_span_eq(pl_json_member(result->statement, *field),
                                  pl_json_member(expected->statement, *field)));
    }
}

TEST(a_request_that_is_drafted_again_undoes_no_later_change)
{
    for (EACH_ROW(row, redrafts)) {
        struct pl_approval *again PL_CLEANUP(pl_approval_cleanup) = NULL;
        world_start(row->earlier, row->now);
        struct pl_approval *joined[2] = {request_for(row->now)};
        world.vaults = row->vaults;
        joined[1] = request_for(row->next);
        sign_holds(row->later, NULL);
        world_adopt(row->rival);
        if (CHECK_CODE(row, pl_team_redraft(&again, &world.team, joined, 2)) && !row->code)
            check_redraft(row, again->content->roster.next);
    }
}

TEST(a_signer_does_without_checks_only_if_the_losses_stop_the_vaults)
{
    world_start(NULL, SPEC(0));
    struct pl_approval *one = request_for(SPEC(.vaults = "01", .lost = "3"));
    struct pl_approval *two = request_for(SPEC(.vaults = "0", .lost = "23"));
    CHECK_ERR(pl_signer_check(&one, 1, NULL, PL_CHECK_REMOVAL), TEAM_MEMBER);
    CHECK_OK(pl_signer_check(&two, 1, NULL, PL_CHECK_REMOVAL));
}
