/* What `pleiad restore` checks before it gives up a vault or a change of the team. */
#include "private/restoring.h"
#include "rows.h"
#include "tools/approve/approve.h"
#include "tools/constellation/backup.h"
#include "tools/constellation/constellation.h"
#include "tools/restore/restore.h"

static const struct pl_team_info newest = {.name = "team", .serial = 5};
static const char *leader; /* their entry in the roster; NULL: they have none */
static bool has_replaced, is_confirmation_forced;

#define tool_text(t, name)              NULL
#define tool_app(...)                   PL_OK
#define pl_team_open(...)               PL_OK
#define pl_team_keep_rosters(team)      PL_OK
#define pl_team_about(team)             (&newest)
#define pl_folder_key_name(...)         PL_OK
#define pl_public_key_read(...)         PL_OK
#define tool_team_member(out, ...)      (*(out) = leader, PL_OK)
#define tool_team_find(team, list, who) pl_span_str(who)
#define constellation_replace_lost(...) (has_replaced = true, -1)
#define tool_confirm_by(t, ...)         (is_confirmation_forced = tool_flag(t, "force"), -1)
#include "tools/restore/lead.c" // NOLINT(bugprone-suspicious-include)

static bool may_lead(const char *member, uint64_t vaults_serial, bool force)
{
    leader = member;
    return find_roster(&(struct lead){
               .t = &(struct tool){0}, .source.serial = vaults_serial, .order.force = force}) < 0;
}

TEST(the_leader_is_an_administrator_who_has_the_last_roster_of_the_vaults)
{
    CHECK(may_lead("{\"role\":\"admin\"}", 5, false));
    CHECK(!may_lead("{\"role\":\"admin\"}", 6, false));
    CHECK(may_lead("{\"role\":\"admin\"}", 6, true));
    CHECK(!may_lead("{\"role\":\"user\"}", 5, true));
    CHECK(!may_lead(NULL, 5, true));
}

/* The first vault serves, the second is silent, and the third has this error. The third new host
 * has that vault's address. */
static bool gives_up(pl_err third, unsigned new_hosts, bool force)
{
    static struct constellation c;
    char *args[] = {"backups", "x.invalid:1", "y.invalid:1", "c.invalid:1"};
    c.r.members = 3;
    c.r.member[1] = (struct member){.endpoint = "b.invalid:1", .unseen = PL_FAIL(NET_DEADLINE)};
    c.r.member[2] = (struct member){.endpoint = "c.invalid:1", .unseen = third};
    has_replaced = false;
    (void)replace_lost(&(struct lead){.t = &(struct tool){.args = args, .n_args = 1 + new_hosts},
                                      .order.force = force},
                       &c);
    c.team.courier = (struct tool_courier){0}; /* it points into this stack frame */
    return has_replaced;
}

TEST(a_vault_that_may_still_have_its_keys_is_not_given_up)
{
    CHECK(gives_up(PL_FAIL(NET_DEADLINE), 2, false));
    CHECK(gives_up(PL_FAIL(VAULT_OTHER), 2, false));
    CHECK(!gives_up(PL_FAIL(NET_DEADLINE), 1, false));
    CHECK(!gives_up(PL_FAIL(UNTRUSTED_ROOT), 2, false));
    CHECK(!gives_up(PL_FAIL(VAULT_LOCKED), 2, false));
    CHECK(gives_up(PL_FAIL(VAULT_LOCKED), 2, true));
    CHECK(gives_up(PL_FAIL(UNTRUSTED_ROOT), 3, false));
}

TEST(force_for_a_damaged_backup_does_not_force_the_confirmation)
{
    static const struct tool_opt options[] = {{.name = "force", .arg = TOOL_FLAG}, {0}};
    struct tool t = {.cmd = &(struct tool_cmd){.opts = options},
                     .given = {{.opt = options, .value = ""}},
                     .n_given = 1};
    CHECK(tool_flag(&t, "force"));
    CHECK(confirm(&(struct lead){.t = &t, .order.force = true}) < 0 && !is_confirmation_forced);
}
