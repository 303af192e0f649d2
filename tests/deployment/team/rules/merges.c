/* Each entry of a roster or annex is added, changed and removed by a request, while a rival does
 * the same, something else or nothing. */
#include "private/cleanup.h"
#include "private/requests.h"

#include "team_world.h"

#define GROUPS(more) "'groups':[{'name':'agents','members':[]}" more "]"
#define OPS(members) GROUPS(",{'name':'ops','members':[" members "]}")
#define DOCUMENT(name, n) "'" name "':{'agents':'agents','x':" #n "}"
#define LOGINS(all) {.fields = GROUPS(""), .annex = "'logins':{" all "}"}
#define FIRST DOCUMENT("a", 0)

static const struct entry {
    const char *name;
    size_t n;
    struct roster_spec value[3];
} entries[] = {
    {"a member's key", 3, {{.people = ""}, {.people = "fay=u7"}, {.people = "fay=u8"}}},
    {"a member's role", 3, {{.people = "eve=u5"}, {.people = "eve=c5"}, {.people = "eve=a5"}}},
    {"a passkey", 2, {{.people = ""}, {.people = "eve=c5R"}}},
    {"an empty group", 2, {{.fields = GROUPS("")}, {.fields = OPS("")}}},
    {"a group", 2, {{.fields = GROUPS("")}, {.fields = OPS("'dev','eve'")}}},
    {"a group's last member", 2, {{.fields = OPS("'dev'")}, {.fields = OPS("'dev','eve'")}}},
    {"a group's only member", 2, {{.fields = OPS("'dev'")}, {.fields = OPS("'eve'")}}},
    {"the quorum",
     3,
     {{.fields = "'quorum':1"}, {.fields = "'quorum':2"}, {.fields = "'quorum':3"}}},
    {"the replicas",
     3,
     {{.fields = "'replicas':2"}, {.fields = "'replicas':3"}, {.fields = "'replicas':4"}}},
    {"the threshold",
     3,
     {{.fields = ""}, {.fields = "'threshold':2"}, {.fields = "'threshold':3"}}},
    {"the only logins",
     3,
     {{.fields = GROUPS("")}, LOGINS(DOCUMENT("b", 1)), LOGINS(DOCUMENT("b", 2))}},
    {"further logins",
     3,
     {LOGINS(FIRST), LOGINS(FIRST "," DOCUMENT("b", 1)), LOGINS(FIRST "," DOCUMENT("b", 2))}},
    {"renamed logins", 2, {LOGINS(FIRST), LOGINS(DOCUMENT("b", 0))}},
};

static bool has_entries(const struct pl_roster *r, struct roster_spec spec)
{
    static const char *const fields[] = {"members", "passkeys", "groups",
                                         "quorum",  "replicas", "threshold"};
    const struct pl_roster *expected = roster_after(NULL, spec);
    bool same = pl_span_eq(pl_roster_logins(r), pl_roster_logins(expected)) &&
                pl_span_eq(pl_json_member(r->annex, "applications"),
                           pl_json_member(expected->annex, "applications"));
    for (EACH_ROW(field, fields))
        same &= pl_span_eq(pl_json_member(r->statement, *field),
                           pl_json_member(expected->statement, *field));
    return same;
}

/* The rival is either in force already, or a request that is merged with this one. */
static void check_merge(const struct entry *row, size_t was, size_t wanted, size_t rival)
{
    const bool conflicts = wanted != was && rival != was && rival != wanted;
    for (size_t in_force = 0; in_force < 2; in_force++) {
        struct pl_approval *merged PL_CLEANUP(pl_approval_cleanup) = NULL;
        world_start(NULL, row->value[was]);
        struct pl_approval *both[2] = {NULL, request_for(row->value[wanted])};
        if (in_force)
            world_adopt(row->value[rival]);
        else
            both[0] = request_for(row->value[rival]);
        const char *name = TEXT("%s from %zu to %zu, with the rival %zu %s", row->name, was, wanted,
                                rival, in_force ? "in force" : "waiting");
        const pl_err e = pl_team_redraft(&merged, &world.team, both + in_force, 2 - in_force);
        if (CHECK_NAMED_CODE(name, e, conflicts ? PL_E_TEAM_CHANGE : PL_E_OK) && !conflicts)
            CHECK_NAMED(name, has_entries(merged ? merged->content->roster.next : world.now,
                                          row->value[wanted == was ? rival : wanted]));
    }
}

TEST(a_merge_keeps_each_change_of_either_side_or_is_refused)
{
    for (EACH_ROW(row, entries))
        for (size_t i = 0; i < row->n * row->n * row->n; i++)
            check_merge(row, i % row->n, i / row->n % row->n, i / row->n / row->n);
}

#define SECOND_BUILD(b) {.annex = "'applications':{'shop':{'v1':" BUILD("01") ",'v2':" BUILD(b) "}}"}

/* Only a retirement removes a build, so a request can only add one. */
TEST(a_merge_keeps_the_build_of_either_side_or_is_refused)
{
    static const struct entry builds = {
        "a build", 3, {{.annex = LISTS_V1}, SECOND_BUILD("02"), SECOND_BUILD("03")}};
    for (size_t i = 0; i < builds.n * builds.n; i++)
        check_merge(&builds, 0, i % builds.n, i / builds.n);
}

TEST(a_merge_keeps_a_new_basis_of_either_side)
{
    for (unsigned new_basis = 0; new_basis < 4; new_basis++) { /* a bit for each side */
        struct pl_approval *merged PL_CLEANUP(pl_approval_cleanup) = NULL;
        struct pl_approval *both[2];
        world_start(NULL, SPEC(0));
        for (unsigned side = 0; side < 2; side++)
            both[side] =
                request_for(SPEC(.people = side ? "eve=u5" : "fay=u7",
                                 .fields = new_basis >> side & 1 ? "" : "'new_basis':false"));
        MUST(pl_team_redraft(&merged, &world.team, both, 2));
        const struct pl_roster *next = merged->content->roster.next;
        CHECK(next->m.new_basis == (new_basis != 0));
        CHECK(has_entries(next, SPEC(.people = "eve=u5 fay=u7")));
    }
}
