/* What a newcomer cannot get: withdrawn names and keys, and the keys of other agents. */
#include "client/team/team.h"
#include "client/vault_list/agents.h"
#include "policy/team/annex.h"
#include "policy/team/withdrawn.h"
#include "private/cleanup.h"
#include "private/upgrade.h"
#include "vault/records/register.h"

#include "team_world.h"

#define GROUP(name, members) "{'name':'" name "','members':[" members "]}"
#define GROUPS(all)          "'groups':[" all "]"
#define POLICY(name)         "{'name':'" name "','sha256':'" HEX("01") "'}"
#define OWNER(name)          POLICY("transit." name) "," POLICY("kv." name)
#define NOT_UPGRADED         "'safe_defaults':null"

/* Three rosters in a row. */
static const struct history {
    const char *name;
    bool is_refused;
    struct roster_spec first, second, third;
} histories[] = {
    {"a user's name", true, {.people = "fay=u7"}, {.people = ""}, {.people = "fay=u8"}},
    {"a creator's name", true, {.people = "fay=c7"}, {.people = ""}, {.people = "fay=u8"}},
    {"an administrator's name", true, {.people = "fay=a7"}, {.people = ""}, {.people = "fay=a8"}},
    {"a maintainer's name", true, {.people = ""}, {.people = "bot="}, {.people = "bot=m8"}},
    {"a name with its former key",
     true,
     {.people = "fay=u7"},
     {.people = ""},
     {.people = "fay=u7"}},
    {"a leaver's key", true, {.people = "fay=u7"}, {.people = ""}, {.people = "gus=u7"}},
    {"a replaced key", true, {.people = "fay=u7"}, {.people = "fay=u8"}, {.people = "fay=u7"}},
    {"a key that is being replaced",
     true,
     {.people = ""},
     {.people = "fay=u7"},
     {.people = "fay=u8 gus=u7"}},
    {"a new name for a key", true, {.people = ""}, {.people = ""}, {.people = "dev= fay=m4"}},
    {"a passkey that changes hands",
     true,
     {.people = ""},
     {.people = ""},
     {.people = "dev=u4 ben=a2Q"}},
    {"a withdrawn passkey", true, {.people = "eve=c5R"}, {.people = ""}, {.people = "eve=c5R"}},
    {"a leaver's passkey", true, {.people = "fay=u7R"}, {.people = ""}, {.people = "gus=u8R"}},
    {"a group's name",
     true,
     {.fields = GROUPS(GROUP("ops", ""))},
     {.people = ""},
     {.fields = GROUPS(GROUP("ops", "'eve'"))}},
    {"a group's name for a member",
     true,
     {.fields = GROUPS(GROUP("ops", ""))},
     {.people = ""},
     {.people = "ops=u7"}},
    {"a member's name for a group",
     true,
     {.people = "ops=u7"},
     {.people = ""},
     {.fields = GROUPS(GROUP("ops", ""))}},
    {"an application's list",
     true,
     {.policies = POLICY("shop")},
     {.people = ""},
     {.annex = LISTS_V1}},
    {"the policy of a listed application",
     true,
     {.annex = LISTS_V1, .policies = POLICY("shop")},
     {.annex = LISTS_V1},
     {.annex = LISTS_V1, .policies = POLICY("shop")}},
    {"another name and key", false, {.people = "fay=u7"}, {.people = ""}, {.people = "gus=u8"}},
    {"a second change of key",
     false,
     {.people = "fay=u7"},
     {.people = "fay=u8"},
     {.people = "fay=u9"}},
    {"a former role", false, {.people = "fay=c7"}, {.people = "fay=u7"}, {.people = "fay=c7"}},
    {"a return to a group",
     false,
     {.fields = GROUPS(GROUP("ops", "'eve'"))},
     {.fields = GROUPS(GROUP("ops", ""))},
     {.fields = GROUPS(GROUP("ops", "'eve'"))}},
    {"the auditors",
     false,
     {.fields = GROUPS(GROUP("auditors", ""))},
     {.people = ""},
     {.fields = GROUPS(GROUP("auditors", ""))}},
    {"a second restore", false, {.fields = AWAITING}, {.people = ""}, {.fields = AWAITING}},
    {"a policy without a list",
     false,
     {.policies = POLICY("kv")},
     {.people = ""},
     {.policies = POLICY("kv")}},
    {"a build after the retirement of all others",
     false,
     {.annex = LISTS_V1, .policies = POLICY("shop")},
     {.annex = "'applications':{}", .policies = POLICY("shop")},
     {.annex = LISTS_V1, .policies = POLICY("shop")}},
};

static pl_err follows(const struct pl_roster *now, struct roster_spec next)
{
    return pl_annex_follows(now, roster_after(now, next), NULL);
}

TEST(vaults_and_signers_give_nothing_withdrawn_to_anybody_again)
{
    for (EACH_ROW(row, histories)) {
        world_reset();
        const struct pl_roster *first = roster_after(NULL, row->first);
        CHECK_NAMED_CODE(row->name, follows(first, row->second), PL_E_OK);
        CHECK_NAMED_CODE(row->name, follows(roster_after(first, row->second), row->third),
                         row->is_refused ? PL_E_ROSTER_ANNEX : PL_E_OK);
    }
}

TEST(a_roster_neither_omits_nor_drops_nor_invents_a_withdrawal)
{
    world_reset();
    const struct pl_roster *first = roster_after(NULL, SPEC(.people = "fay=u7"));
    CHECK_ERR(follows(first, SPEC(.annex = "'withdrawn':null")), ROSTER_ANNEX);
    CHECK_ERR(follows(roster_after(first, SPEC(.people = "")), SPEC(.annex = "'withdrawn':null")),
              ROSTER_ANNEX);
    CHECK_ERR(follows(first, SPEC(.people = "fay=u7", .annex = "'withdrawn':'AAAAAAAA'")),
              ROSTER_ANNEX);
    CHECK_ERR(follows(first, SPEC(.people = "fay=u7", .annex = "'withdrawn':'AAAAAAAAAAAA'")),
              ROSTER_ANNEX);
}

TEST(a_full_list_forgets_the_oldest_and_keeps_the_latest_withdrawal)
{
    struct pl_wr ids PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WITHDRAWN_ROOM);
    struct pl_return found;
    world_start(NULL, SPEC(0));
    pl_withdrawn_add(&ids, PL_WITHDRAWN_NAME, PL_LIT("fay"));
    pl_wr_zeros(&ids, PL_WITHDRAWN_BYTES - ids.n);
    pl_withdrawn_add(&ids, PL_WITHDRAWN_NAME, PL_LIT("gus"));
    const struct pl_span kept = pl_withdrawn_kept(pl_wr_span(&ids));
    CHECK(kept.n == PL_WITHDRAWN_BYTES);
    CHECK(!pl_withdrawn_returns(&found, kept, world.now,
                                roster_after(NULL, SPEC(.people = "fay=u7"))));
    CHECK(pl_withdrawn_returns(&found, kept, world.now,
                               roster_after(NULL, SPEC(.people = "gus=u7"))));
}

static pl_err signer_checks(struct roster_spec next)
{
    return pl_team_check(&world.team, request_for(next));
}

TEST(before_the_upgrade_a_signer_goes_by_the_chain_and_by_the_policies_of_former_agents)
{
    world_start(NULL, SPEC(.people = "fay=u7", .annex = NOT_UPGRADED, .policies = OWNER("shop")));
    world_adopt(SPEC(.annex = NOT_UPGRADED, .policies = OWNER("shop")));
    static const char *const heirs[] = {"fay=u8", "gus=u7", "shop=c8"};
    for (EACH_ROW(people, heirs))
        CHECK_NAMED_CODE(*people,
                         signer_checks(SPEC(.people = *people, .annex = NOT_UPGRADED,
                                            .policies = OWNER("shop"))),
                         PL_E_TEAM_CHANGE);
    CHECK_OK(
        signer_checks(SPEC(.people = "gus=u8", .annex = NOT_UPGRADED, .policies = OWNER("shop"))));

    struct pl_approval *upgrade PL_CLEANUP(pl_approval_cleanup) = NULL;
    MUST(pl_team_upgrade(&world.team));
    MUST(pl_team_request(&world.team, NULL, &upgrade));
    const struct pl_roster *upgraded = upgrade->content->roster.next;
    for (EACH_ROW(people, heirs))
        CHECK_NAMED_CODE(*people,
                         follows(upgraded, SPEC(.people = *people, .policies = OWNER("shop"))),
                         PL_E_ROSTER_ANNEX);
    CHECK_OK(follows(upgraded, SPEC(.people = "gus=u8", .policies = OWNER("shop"))));
}

/* ---- Groups of agents ------------------------------------------------------------------------ */

static struct roster_spec agents_with(const char *in_mail)
{
    return SPEC(.people = "web1=c7 web2=c8 shop=c9",
                .fields = TEXT(GROUPS(GROUP("web", "'web1','web2'") "," GROUP(
                                   "mail", "%s") "," GROUP("ops", "'web1','shop'")),
                               in_mail),
                .policies = OWNER("web") "," OWNER("mail") "," OWNER("shop"));
}

static bool changes_records_of(const char *who, const char *maker)
{
    struct pl_register_caller by, made;
    MUST(pl_register_caller(&by, c, world.now, pl_roster_named(world.now, pl_span_str(who))));
    MUST(pl_register_caller(&made, c, world.now, pl_roster_named(world.now, pl_span_str(maker))));
    return pl_register_is_maker(&by, made.maker);
}

TEST(agents_share_records_only_within_their_group_and_join_no_other)
{
    world_reset();
    world_adopt(agents_with("'eve'"));
    CHECK(changes_records_of("web2", "web1"));
    CHECK(!changes_records_of("eve", "web1"));
    CHECK(!changes_records_of("shop", "web1"));
    CHECK(!changes_records_of("web1", "shop"));
    CHECK_ERR(signer_checks(agents_with("'eve','web1'")), TEAM_CHANGE);
    CHECK_ERR(signer_checks(agents_with("'eve','shop'")), TEAM_CHANGE);
    CHECK_OK(signer_checks(agents_with("'eve','dev'")));
}
