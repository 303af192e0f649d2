/* Who may confirm a restore, and how a false instance id is noticed. */
#include "shelf.h"
#include "client/records/register/register.h"
#include "client/team/state.h"

static struct records {
    bool is_user, is_outsider, no_mark_opens;
    size_t readable, unreadable;
} given;

static const struct pl_roster_member *caller(void)
{
    static const struct pl_roster_member admin = {.admin_bit = 1}, user = {.maintains = true};
    if (given.is_outsider)
        return NULL;
    return given.is_user ? &user : &admin;
}

/* Only the fourth unreadable record is an altered one in a second vault. */
static pl_err list_records(struct pl_listing *out)
{
    static struct pl_stray stray[] = {
        {.altered = true}, {.altered = true}, {.vault = 1}, {.vault = 2, .altered = true}};
    *out = (struct pl_listing){
        .stray = stray, .strays = given.unreadable, .inheritances = given.readable};
    return FAILS_IF(given.no_mark_opens, RECORD_ALTERED);
}

static void leave(void *unowned) { (void)unowned; }

#define pl_anchor_member(...)      caller()
#define pl_register_open(out, ...) ((out)->n = SHELF_VAULTS, PL_OK)
#define pl_register_list_kept(reg, out) list_records(out)
#define pl_register_close          leave
#define pl_listing_free            leave
#include "client/backup/instance.c" // NOLINT(bugprone-suspicious-include)

#define INSTANCE(...) (given = (struct records){__VA_ARGS__}, pl_restore_check_instance(&shelf.hsm))

TEST(a_confirmation_needs_an_administrator_with_the_right_instance_id)
{
    CHECK_OK(INSTANCE(.unreadable = 3));
    CHECK_OK(INSTANCE(.unreadable = 4, .readable = 1));
    CHECK_ERR(INSTANCE(.unreadable = 4), TEAM_FOLDER);
    CHECK_ERR(INSTANCE(.no_mark_opens = true), TEAM_FOLDER);
    CHECK_ERR(INSTANCE(.is_user = true), TEAM_ROLE);
    CHECK_ERR(INSTANCE(.is_outsider = true), TEAM_ROLE);
}
