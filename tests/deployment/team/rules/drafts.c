/* What a change does to the draft of a roster, and which changes are refused. */
#include "client/team/draft.c" // NOLINT(bugprone-suspicious-include)

#include "private/cleanup.h"
#include "private/requests.h"

#include "team_world.h"

static pl_err request_change(struct pl_approval **out, struct pl_team_change change)
{
    PL_TRY(pl_team_change(&world.team, &change));
    return pl_team_request(&world.team, NULL, out);
}

static const struct {
    const char *name;
    struct pl_team_change change;
    const char *people; /* afterwards; NULL if the change is refused */
    bool is_basis;
} changes[] = {
    {"a user leaves with all passkeys", {.member = "dev", .remove = true}, .people = "dev="},
    {"a user loses all passkeys", {.member = "dev", .drop_passkeys = true}, .people = "dev=u4"},
    {"a maintainer leaves", {.member = "bot", .remove = true}, .people = "bot="},
    {"a maintainer becomes a user", {.member = "bot", .role = "user"}, .people = "bot=u6"},
    {"an administrator becomes a maintainer",
     {.member = "cy", .role = "maintainer"},
     "cy=m3P",
     true},
    {"an administrator leaves", {.member = "cy", .remove = true}, "cy=", true},
    {"a new basis is asked for", {.new_basis = true}, "", true},
    {"an unknown member leaves", .change = {.member = "de", .remove = true}},
    {"an unknown member leaves a group",
     .change = {.member = "de", .group = PL_GROUP_MAINTAINERS, .remove = true}},
    {"an unknown group is removed", .change = {.group = "ops", .remove = true}},
    {"an unknown role", .change = {.member = "dev", .role = "root"}},
    {"a member without a key", .change = {.member = "fay"}},
    {"the maintainers' group is removed",
     .change = {.group = PL_GROUP_MAINTAINERS, .remove = true}},
    {"a quorum above the administrators", .change = {.quorum = 4}},
    {"too many replicas", .change = {.replicas = 17}},
    {"one custodian alone", .change = {.custodian_quorum = 1}},
    {"more custodians than there are", .change = {.custodian_quorum = 2}},
};

static bool has_same_people(const struct pl_roster *a, const struct pl_roster *b)
{
    bool same =
        a->m.members.n == b->m.members.n && pl_span_eq(pl_json_member(a->statement, "passkeys"),
                                                       pl_json_member(b->statement, "passkeys"));
    for (size_t i = 0; same && i < a->m.members.n; i++)
        same = a->member[i].role == b->member[i].role &&
               a->member[i].maintains == b->member[i].maintains &&
               pl_span_eq(a->m.members.v[i].key, b->m.members.v[i].key);
    return same;
}

TEST(a_change_takes_away_all_that_it_names)
{
    for (EACH_ROW(row, changes)) {
        struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
        world_start(NULL, SPEC(.people = "dev=u4QR"));
        const pl_err e = request_change(&request, row->change);
        CHECK_ROW(row, row->people ? request != NULL : pl_err_code(e) == PL_E_TEAM_CHANGE);
        if (!request || !row->people)
            continue;
        const struct pl_roster *next = request->content->roster.next;
        CHECK_ROW(row,
                  has_same_people(
                      next, roster_after(NULL, SPEC(.people = TEXT("dev=u4QR %s", row->people)))));
        CHECK_ROW(row, next->m.new_basis == row->is_basis);
    }
}

TEST(only_a_confirmation_ends_a_restore)
{
    world_start(NULL, SPEC(.fields = AWAITING));
    CHECK_ERR(pl_team_change(&world.team,
                             &(struct pl_team_change){.group = PL_GROUP_AWAITING, .remove = true}),
              TEAM_CHANGE);
}

TEST(the_loss_of_most_vaults_starts_a_new_basis_and_awaits_a_restore)
{
    for (size_t survivors = 0; survivors < 4; survivors++) {
        world_start(NULL, SPEC(.lost = "4"));
        MUST(pl_draft_begin(&world.team));
        struct pl_roster_draft *d = world.team.draft;
        memcpy(d->vault, world.now->m.vaults.v, survivors * sizeof(*d->vault));
        d->m.vaults.n = survivors;
        world.now->m.custodians.n = 2;
        CHECK_OK(await_restore(&world.team));
        CHECK(d->new_basis == (survivors < 2));
        CHECK((find_group(d, PL_GROUP_AWAITING) < d->m.groups.n) == (survivors < 2));
        change_lost(&world.team, true);
        CHECK(d->m.lost.n == 5 - survivors);
        change_lost(&world.team, false);
        CHECK(d->m.lost.n == 0);
    }
}

static pl_err promote(const char *application, const char *name, const char *profile)
{
    return pl_team_admit(&world.team, application, name, pl_bytes_of(json("%s", profile)), NULL);
}

TEST(a_promotion_replaces_no_build_and_undoes_no_retirement)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    world_start(NULL, SPEC(.annex = "'numbered_holds':null"));
    CHECK_ERR(promote("shop", "v1", BUILD("01")), TEAM_UPGRADE);
    world_start("3:v2", SPEC(.annex = LISTS_V1));
    CHECK_ERR(promote("shop", "v1", BUILD("03")), TEAM_CHANGE);
    CHECK_ERR(promote("shop", "v3", BUILD("00")), POLICY_PLACEHOLDER);
    CHECK_ERR(promote(PL_UNNAMED_APPLICATION, "v3", BUILD("03")), POLICY_NAME);
    CHECK_OK(promote("shop", "renamed", BUILD("02")));
    CHECK_OK(pl_team_readmit(&world.team, "mail", world.hold[0]->m.profile));
    MUST(pl_team_request(&world.team, NULL, &request));
    const struct pl_roster *next = request->content->roster.next;
    CHECK(next->listed.n == 1);
    CHECK_OK(pl_hold_check(world.hold[0], next));
}

/* ---- Approved policies ----------------------------------------------------------------------- */

#define OWNER(team)    "'team':{'kind':'team','team':'" team "'}"
#define VERSION(b)     "{'name':'shop','sha256':'" HEX(b) "'}"
#define APPROVES(list) SPEC(.policies = (list))

static struct pl_team_change approval_of(const char *name, const char *owners)
{
    const struct pl_span policy =
        json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','owner_quorum':1,"
             "'principals':{'owner':{%s}},'operations':[{'id':'use','allow':['sign'],'to':['owner/"
             "*']}]}",
             owners);
    return (struct pl_team_change){.policy_name = name, .policy = pl_bytes_of(policy)};
}

TEST(only_a_policy_that_the_team_alone_owns_is_approved)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    world_start(NULL, SPEC(0));
    CHECK_ERR(request_change(&request, approval_of("shop", OWNER(HEX("99")))), TEAM_CHANGE);
    CHECK_ERR(request_change(&request, approval_of("shop", OWNER(TEAM_ID) ",'x':" KEY("01"))),
              TEAM_CHANGE);
    CHECK_ERR(request_change(&request, approval_of("pleiad.annex", OWNER(TEAM_ID))), TEAM_CHANGE);
    CHECK_OK(request_change(&request, approval_of("shop", OWNER(TEAM_ID))));
}

TEST(nobody_signs_a_policy_or_configuration_that_the_request_does_not_show)
{
    struct pl_approval *request;
    world_start(NULL, APPROVES(VERSION("01")));
    CHECK_ERR(try_request(&request, APPROVES(VERSION("02")), NULL), APPROVAL_FILE);
    CHECK_ERR(try_request(&request, SPEC(.fields = "'config':'" HEX("cc") "'"), NULL),
              APPROVAL_FILE);
}

TEST(a_withdrawal_ends_every_version_and_no_earlier_request_undoes_it)
{
    struct pl_approval *replacement PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_approval *withdrawal PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_approval *again PL_CLEANUP(pl_approval_cleanup) = NULL;
    world_start(NULL, APPROVES(VERSION("01") "," VERSION("02")));
    MUST(request_change(&replacement, approval_of("shop", OWNER(TEAM_ID))));
    PL_ASSERT(replacement);
    CHECK(replacement->content->roster.next->approved.n == 2);
    MUST(request_change(&withdrawal,
                        (struct pl_team_change){.policy_name = "shop", .remove = true}));
    PL_ASSERT(withdrawal);
    CHECK(withdrawal->content->roster.next->approved.n == 1);
    pl_roster_draft_free(&world.team.draft);

    world_adopt(APPROVES(""));
    CHECK_ERR(pl_team_redraft(&again, &world.team, &replacement, 1), TEAM_CHANGE);
    world_adopt(APPROVES(VERSION("01") "," VERSION("02") "," VERSION("03")));
    CHECK_ERR(pl_team_redraft(&again, &world.team, &replacement, 1), TEAM_CHANGE);
    CHECK_ERR(pl_team_redraft(&again, &world.team, &withdrawal, 1), TEAM_CHANGE);
    world_adopt(APPROVES(VERSION("02")));
    MUST(pl_team_redraft(&again, &world.team, &withdrawal, 1));
    CHECK(again && again->content->roster.next->approved.n == 1);
}

/* Version 0 withdraws the policy. */
static void draft_version(const char *name, unsigned version)
{
    struct pl_team_change change =
        approval_of(name, TEXT("'v%u':{'kind':'team','team':'" TEAM_ID "'}", version));
    MUST(pl_team_change(&world.team,
                        version ? &change
                                : &(struct pl_team_change){.policy_name = name, .remove = true}));
}

static struct pl_roster *request_draft(struct pl_approval **out)
{
    MUST(pl_team_request(&world.team, NULL, out));
    pl_roster_draft_free(&world.team.draft);
    return (*out)->content->roster.next;
}

static const char *digests_of(const struct pl_roster *r, const char *name)
{
    const char *all = "";
    for (size_t i = 0; i < r->approved.n; i++)
        if (strcmp(r->approved.v[i].name, name) == 0)
            all = TEXT("%s%s", all, hex_of(r->approved.v[i].sha256));
    return all;
}

/* The rival also approves a policy of its own. */
static void check_policy_merge(unsigned others, unsigned was, unsigned wanted, unsigned rival)
{
    struct pl_approval *first PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_approval *overtaking PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_approval *merged PL_CLEANUP(pl_approval_cleanup) = NULL;
    world_start(NULL, SPEC(0));
    for (unsigned i = 0; i < others; i++)
        draft_version(TEXT("other%u", i), 3);
    if (was)
        draft_version("shop", was);
    world_enact(request_draft(&first));
    draft_version("shop", wanted);
    const char *expected = digests_of(request_draft(&request), "shop");
    draft_version("mail", 4);
    if (rival != was)
        draft_version("shop", rival);
    world_enact(request_draft(&overtaking));

    const char *name =
        TEXT("from %u to %u, with the rival %u and %u others", was, wanted, rival, others);
    const bool conflicts = rival != was && rival != wanted;
    const pl_err e = pl_team_redraft(&merged, &world.team, &request, 1);
    if (!CHECK_NAMED_CODE(name, e, conflicts ? PL_E_TEAM_CHANGE : PL_E_OK) || conflicts)
        return;
    const struct pl_roster *next = merged ? merged->content->roster.next : world.now;
    CHECK_NAMED(name, strcmp(digests_of(next, "shop"), expected) == 0);
    CHECK_NAMED(name, *digests_of(next, "mail") && next->approved.n == others + 2 + (wanted != 0));
}

TEST(a_merge_keeps_the_policies_of_either_side_also_in_a_supplement)
{
    static const unsigned others[] = {1, PL_ROSTER_LIST - 2, PL_ROSTER_LIST - 1};
    for (EACH_ROW(n, others))
        for (unsigned i = 0; i < 27; i++)
            if (i % 3 != i / 3 % 3)
                check_policy_merge(*n, i % 3, i / 3 % 3, i / 9);
}

/* ---- Limits ---------------------------------------------------------------------------------- */

TEST(an_application_has_at_most_32_builds_and_a_request_readmits_at_most_32)
{
    world_start(NULL, SPEC(.annex = "'applications':{'mail':{'v1':" BUILD("01") "}}"));
    for (uint8_t n = 1; n <= 33; n++) {
        const enum pl_code expected = n <= 32 ? PL_E_OK : PL_E_TEAM_CHANGE;
        const uint8_t digest[32] = {[31] = n};
        const char *measured = TEXT("'measurements':{'mrenclave':['%s']}", hex_of(digest));
        MUST(promote("shop", TEXT("v%d", n), object_with(TERMS("01"), measured)));
        CHECK(pl_err_code(pl_team_drop_retired(&world.team, world.team.holds)) == expected);
        CHECK(pl_err_code(pl_team_readmit(&world.team, "shop", digest)) == expected);
    }
}

TEST(a_team_has_at_most_16_administrators)
{
    struct pl_roster *roster;
    const char *people = "";
    world_reset();
    for (int key = 'a'; key < 'a' + 13; key++)
        people = TEXT("%s %c=a%c", people, key, key);
    CHECK_OK(try_roster(&roster, NULL, SPEC(.people = people)));
    CHECK_ERR(try_roster(&roster, NULL, SPEC(.people = TEXT("%s eve=a5", people))), ROSTER_FORM);
}
