/* Which documents of logins a draft takes. Their own validity is tested with the agent. */
#include "client/logins/logins.h"
#include "client/team/documents.h"

#include "team_world.h"

#define pl_logins_validate(...) PL_OK
/* The largest documents are only measured, and stay out of the draft. */
#define pl_team_draft_set_logins(team, all) ((all).n > 1024 ? PL_OK : pl_team_draft_set_logins(team, all))
#include "client/logins/roster.c" // NOLINT(bugprone-suspicious-include)

#define AGENTS "'groups':[{'name':'agents','members':[]}]"

/* With the group `agents`, and without other logins, the team's logins would have this size. */
static pl_err approve_logins(const char *group, int bytes)
{
    char *text = world_alloc((size_t)bytes + 64);
    const int padding = bytes - (int)strlen("{'new':{'agents':'agents','x':''}}");
    (void)snprintf(text, (size_t)bytes + 64, "{\"agents\":\"%s\",\"x\":\"%0*d\"}", group, padding,
                   0);
    return pl_team_set_logins(&world.team, "new", pl_bytes_of(pl_span_str(text)));
}

TEST(logins_need_an_upgrade_and_a_group_of_agents_and_have_500_kib_together)
{
    world_start(NULL, SPEC(.fields = AGENTS, .annex = NO_ANNEX));
    CHECK_ERR(approve_logins("agents", 100), TEAM_UPGRADE);
    world_start(NULL, SPEC(.fields = AGENTS));
    CHECK_ERR(approve_logins(PL_GROUP_ADMINS, 100), JSON_VALUE);
    CHECK_ERR(approve_logins(PL_GROUP_CREATORS, 100), JSON_VALUE);
    CHECK_ERR(approve_logins("others", 100), JSON_VALUE);
    CHECK_OK(approve_logins("agents", 500 * 1024));
    CHECK_ERR(approve_logins("agents", 500 * 1024 + 1), TEAM_CHANGE);
    world_start(NULL, SPEC(.fields = AGENTS, .annex = "'logins':{'old':{}}"));
    CHECK_ERR(approve_logins("agents", 500 * 1024), TEAM_CHANGE);
}
