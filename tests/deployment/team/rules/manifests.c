/* Which vaults have a hold, which holds the next roster ends, and what its signers are told. */
#include "private/cleanup.h"
#include "private/roster_warnings.h"

#include "team_world.h"

#define FLOOR "'holds':{'floor':5}"

TEST(a_vault_that_lacks_a_hold_does_not_count_as_having_it)
{
    world_start("1:all 1:eve 1:dev", SPEC(0));
    world.vaults = (struct behaviour){.silent = 0x1, .unaware = 0x8};
    CHECK_OK(pl_team_read_holds(&world.team));
    const struct pl_hold_set *set = world.team.holds;
    CHECK_ERR(pl_hold_set_is_delivered(set, id_of_vault(0)), NET_CONNECT);
    CHECK_OK(pl_hold_set_is_delivered(set, id_of_vault(1)));
    CHECK_ERR(pl_hold_set_is_delivered(set, id_of_vault(3)), HOLD_FEW);
    CHECK(pl_hold_set_suspension(set, "dev") && pl_hold_set_suspension(set, "eve"));
    CHECK(!pl_hold_set_suspension(set, "de") && !pl_hold_set_suspension(set, "ann"));
}

/* ---- Drafting -------------------------------------------------------------------------------- */

#define EACH_KIND "3:all 3:dev 3:eve 3:v1 3:v2 3:freeze1"
enum { ALL = 1, DEV = 2, EVE = 4, V1 = 8, V2 = 16, KEYS = 32, EVERY = 63 };

static const struct draft {
    const char *name;
    unsigned ended, resumed;
    const char *removed;
    struct roster_spec now;
    struct behaviour vaults;
    bool keeps_floor;
} drafts[] = {
    {"every copy is frozen", .ended = KEYS},
    {"the first vault lags", .vaults.lagging = 0x1},
    {"the last vault lags", .vaults.lagging = 0x8},
    {"a vault is silent", .vaults.silent = 0x8},
    {"a vault lacks the holds", .vaults.unaware = 0x8},
    {"two vaults are silent", .vaults.silent = 0xc, .keeps_floor = true},
    {"a vault asks for all lists", .vaults = {0x8, .enough = 4}, .keeps_floor = true},
    {"listed holds cannot be fetched", .vaults.withholding = 0xf, .keeps_floor = true},
    {"a restore is under way", .now.fields = AWAITING, .keeps_floor = true},
    {"a vault was lost", .now.lost = "4", .keeps_floor = true},
    {"the signer leaves", .removed = "cy", .vaults.lagging = 0x1},
    {"the signer leaves during an outage", .removed = "cy", .vaults.silent = 0xe,
     .keeps_floor = true},
    {"a suspended member leaves", DEV, .removed = "dev", .vaults.lagging = 0x1},
    {"everything is resumed", ALL, ALL, .vaults.lagging = 0x1},
    {"a member is resumed", DEV, DEV, .vaults.lagging = 0x1},
    {"the keys are resumed", KEYS, KEYS, .vaults.lagging = 0x1},
    {"a build is readmitted", V1, V1, .vaults.lagging = 0x1},
    {"one vault claims a flood", KEYS, .removed = "cy", .vaults.flooded = 0x1},
    {"the signer of a flood stays", KEYS, .vaults.flooded = 0x3},
    {"the signer of a flood leaves", EVERY, .removed = "cy", .vaults.flooded = 0x3},
    {"a kept hold outlasts a flood", EVERY - ALL, .removed = "cy", .now.annex = KEEPS,
     .vaults.flooded = 0x3},
    {"no vault has a kept hold", EVERY - ALL, .removed = "cy", .now.annex = KEEPS,
     .vaults.unaware = 0xf},
    {"a lifted hold stays lifted", ALL, .now.annex = LIFTS, .vaults.silent = 0xc,
     .keeps_floor = true},
};

static struct pl_approval *draft_with(const char *removed, unsigned resumed)
{
    struct pl_team *team = &world.team;
    struct pl_approval *request;
    MUST(pl_team_change(
        team, &(struct pl_team_change){.replicas = 4, .remove = true, .member = removed}));
    if (resumed == V1)
        MUST(pl_team_readmit(team, "shop", world.hold[3]->m.profile));
    else if (resumed == DEV)
        MUST(pl_team_resume(team, PL_RESUME_MEMBER, "dev"));
    else if (resumed)
        MUST(pl_team_resume(team, resumed == ALL ? PL_RESUME_ALL : PL_RESUME_KEYS, NULL));
    MUST(pl_team_request(team, NULL, &request));
    return request;
}

TEST(a_roster_ends_only_the_holds_that_are_resumed_or_needless)
{
    for (EACH_ROW(row, drafts)) {
        world_start(EACH_KIND, row->now);
        world.vaults = row->vaults;
        struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) =
            draft_with(row->removed, row->resumed);
        const struct pl_roster *next = request->content->roster.next;
        unsigned ended = 0;
        for (size_t i = 0; i < world.holds; i++)
            ended |= (unsigned)(pl_hold_check(world.hold[i], next) != PL_OK) << i;
        CHECK_ROW(row, ended == row->ended);
        CHECK_ROW(row, next->manifest.floor == (row->keeps_floor ? 0 : SERIAL));
    }
}

TEST(a_retired_build_leaves_only_its_own_list)
{
    world_start("3:all 3:v1",
                SPEC(.annex = "'applications':{'mail':{'v1':" BUILD(
                         "01") "},"
                               "'shop':{'old':" BUILD("01") ",'v2':" BUILD("02") "}}"));
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = draft_with(NULL, 0);
    const struct pl_roster *next = request->content->roster.next;
    CHECK(next->listed.n == 2 && !pl_roster_lists(next, "shop", world.hold[1]->m.profile));
}

static const struct {
    const char *name;
    size_t retirements;
    int age_s;
    size_t ended;
    struct roster_spec now;
    struct behaviour vaults;
} lapses[] = {
    {"one too many", 65, 30 * DAY + 1, .ended = 1},
    {"just enough room", 64, 30 * DAY + 1, .ended = 0},
    {"not yet older than 30 days", 65, 30 * DAY, .ended = 0},
    {"a copy has the profile", 65, 30 * DAY + 1, .vaults.lagging = 0x8},
    {"a vault is silent", 65, 30 * DAY + 1, .vaults.silent = 0x8},
    {"a restore is under way", 65, 30 * DAY + 1, .now.fields = AWAITING},
};

TEST(only_an_old_and_unused_retirement_ends_to_make_room)
{
    for (EACH_ROW(row, lapses)) {
        world_start("3:v1 3:all", row->now);
        for (size_t i = 1; i < row->retirements; i++)
            sign_holds("3:v2", NULL);
        world.vaults = row->vaults;
        world.now_s += row->age_s;
        struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = draft_with(NULL, 0);
        CHECK_ROW(row, request->content->roster.next->manifest.lifted.n == row->ended * PL_HOLD_ID);
        if (row->now.fields)
            continue;
        struct pl_approval *forced;
        const char *hold = world_copy(world.hold[0]->text);
        MUST(try_request(&forced, SPEC(.annex = LIFTS), hold));
        CHECK_ROW(row, strstr(pl_approval_about(forced)->display,
                              row->ended ? "to make room" : "UNDO THE RETIREMENT"));
        MUST(try_request(&forced, SPEC(.annex = LIFTS "," LISTS_V1), hold));
        CHECK_ROW(row, strstr(pl_approval_about(forced)->display, "UNDO THE RETIREMENT"));
    }
}

/* ---- What the signers see -------------------------------------------------------------------- */

static const struct {
    const char *name, *holds; /* the name is a part of the display */
    struct roster_spec now, next;
    struct behaviour vaults;
} displays[] = {
    {"RESUME the use of all", "3:all", .next.annex = LIFTS},
    {"RESUME the use of all", "3:all", .next.annex = FLOOR},
    {"RESUME the use of all", "3:all", .next.people = "cy="},
    {"RESUME the use of all", "3:all", .next.people = "cy=c3P"},
    {"RESUME the use of all", "3:all", .next.people = "cy=a7P"},
    {"RESUME the use of all", "7:all", .now.annex = KEEPS},
    {"RESUME the use of all", "3:all", .next.annex = FLOOR, .vaults.unaware = 0x7},
    {"RESUME dev", "3:dev 3:eve", .next.annex = FLOOR},
    {"RESUME eve", "3:dev 3:eve", .next.annex = FLOOR},
    {"End the suspension of dev", "3:dev", .now.annex = "'safe_defaults':null",
     .next = {"dev= fay=u4", .annex = LIFTS ",'safe_defaults':null"}},
    {"Forget 1 hold", "3:freeze1", .next.annex = LIFTS},
    {"SERVES AS IT IS", "3:policy1", .next.annex = LIFTS, .vaults.unaware = 0x8},
    {"has missed 1 such change", "3:min2", .next.annex = LIFTS, .vaults.lagging = 0x8},
    {"has missed 1 such change", "3:freeze1", .next = {.vaults = "0124", .annex = LIFTS},
     .vaults.lagging = 0x8},
    {"has not answered", "3:freeze1", .next.annex = LIFTS, .vaults.silent = 0x8},
    {"ERASE its disk", "3:freeze1", .next = {.vaults = "0124", .annex = LIFTS},
     .vaults.silent = 0x8},
    {"SERVES AS IT IS", "3:freeze1", .next = {.vaults = "01", .annex = LIFTS},
     .vaults.silent = 0xc},
    {"UNDO 1 RETIREMENT", "3:v1", .next.annex = LIFTS},
    {"UNDO 1 RETIREMENT", "P:v1", .next.people = "cy=a3"},
    {"withdrawn passkey", .next.people = "cy=a3"},
    {"END 1 hold that too few", "3:freeze1", .next.annex = LIFTS, .vaults.unaware = 0xe},
    {"END 1 hold that too few", "3:freeze1", .next.annex = LIFTS, .vaults.silent = 0xc},
    {"END 1 hold that too few", "3:all", .now.annex = KEEPS, .vaults.unaware = 0xf},
    {"Keep 1 hold that too few", "3:all", .next.annex = KEEPS, .vaults.unaware = 0xf},
    {"End any hold that cy has signed since", .next.people = "cy="},
    {"END the holds of cy UNREAD, because", .next.people = "cy=", .vaults.silent = 0xc},
    {"END the holds of cy UNREAD, which", .next.people = "cy=", .vaults.flooded = 0x3},
    {"END the holds of cy UNREAD, which", .next.annex = FLOOR, .vaults.flooded = 0x3},
    {"One vault claims that cy", .next.annex = FLOOR, .vaults.flooded = 0x8},
};

TEST(the_signers_see_each_hold_that_ends)
{
    for (EACH_ROW(row, displays)) {
        world_reset();
        sign_holds(row->holds, "'serial':4");
        world_adopt(row->now);
        world.vaults = row->vaults;
        struct pl_wr summary PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
        const struct pl_approval *request = request_for(row->next);
        CHECK_OK(pl_roster_summary(&summary, c, &request->content->roster, true));
        CHECK_ROW(row, strstr(pl_approval_about(request)->display, row->name));
        CHECK_ROW(row, pl_span_contains(pl_wr_span(&summary), row->name));
        CHECK_ROW(row, !strstr(pl_approval_about(request_for(row->now))->display, row->name));
    }
}

TEST(a_higher_floor_needs_the_genuine_lists_of_enough_vaults)
{
    struct pl_approval *request;
    world_start(NULL, SPEC(0));
    world.vaults.silent = 0xc;
    const struct {
        const char *name, *list;
        enum pl_code code;
    } rows[] = {
        {"a third list", list_of_holds(2, 2, NULL), PL_E_OK},
        {"no third list", NULL, PL_E_APPROVAL_FILE},
        {"a repeated list", list_of_holds(0, 0, NULL), PL_E_APPROVAL_FILE},
        {"another vault's signature", list_of_holds(2, 0, NULL), PL_E_APPROVAL_FILE},
        {"a vault outside the roster", list_of_holds(4, 4, NULL), PL_E_APPROVAL_FILE},
        {"another roster", list_of_holds(2, 2, "'roster':'" TEAM_ID "'"), PL_E_APPROVAL_FILE},
        {"a list that asks for four", list_of_holds(2, 2, "'enough':4"), PL_E_APPROVAL_FILE},
    };
    for (EACH_ROW(row, rows)) {
        CHECK_CODE(row, try_request(&request, SPEC(.annex = FLOOR), row->list));
    }
}

TEST(a_request_cannot_hide_what_ends_by_omitting_the_present_annex)
{
    struct pl_approval *request;
    world_start("3:all", SPEC(.annex = KEEPS));
    world.now->annex.n = 0;
    CHECK_ERR(try_request(&request, SPEC(0), NULL), ROSTER_ANNEX);
    world_start(NULL, SPEC(.annex = "'logins_bytes':2,'logins_sha256':'" TEAM_ID "'"));
    CHECK_ERR(try_request(&request, SPEC(0), NULL), ROSTER_ANNEX);
}

TEST(a_suspension_is_not_kept_for_a_role_that_it_would_not_stop)
{
    struct pl_later_hold later = {0};
    world_start(NULL, SPEC(0));
    struct pl_approval *request = request_for(SPEC(.people = "cy=u3 dev=m4"));
    sign_holds("3:dev", NULL);
    MUST(pl_team_check(&world.team, request));
    NEED(CHECK(pl_later_hold_next(&later, request)));
    CHECK_ERR(pl_later_hold_keep(hsm_of('3'), request, &later), TEAM_ROLE);
    CHECK_ERR(pl_later_hold_keep(hsm_of('2'), request, &later), TEAM_CHANGE);
}
