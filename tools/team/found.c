/* pleiad team found: one roster with the first vaults and with all who have replied. */
#include "platform/platform.h"
#include "private/cleanup.h"
#include "tools/constellation/constellation.h"
#include "tools/team/commands.h"
#include "tools/team/founding.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* New policies name this group only if it exists, and a console that joins it sees their keys. */
#define AUDITORS "auditors"

static bool is_own_request(const struct tool_team *team, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    return tool_read(&text, path, PL_APPROVAL_BYTES_MAX) == PL_OK &&
           pl_approval_open(&request, text.p, text.n) == PL_OK &&
           strcmp(pl_approval_about(request)->op, "roster") == 0 &&
           pl_approval_about(request)->signatures <= 1 &&
           pl_team_check(team->team, request) == PL_OK;
}

/* A repeated command replaces its request, unless a colleague has signed that. Any other file is
 * refused before a host is touched. */
static int clear_request(struct tool *t, const struct tool_team *team)
{
    const char *path = tool_text(t, "out");
    if (!tool_exists(path))
        return -1;
    if (!is_own_request(team, path))
        return tool_fail(t, path, PL_FAIL(FILE_EXISTS));
    tool_note(t, "this replaces the earlier request in %s", path);
    return unlink(path) == 0 ? -1 : tool_fail(t, path, pl_file_err(errno));
}

static int propose(struct constellation *c, const struct tool_replies *replies)
{
    struct tool *t = c->t;
    struct tool_hosts hosts;
    int code = tool_hosts_of_folder(&hosts, t, &c->h);
    if (code < 0 && !hosts.n)
        return tool_fail_with(t, c->h.dir, PL_FAIL(TEAM_FOLDER),
                              "the team has no hosts yet; name them with `pleiad team invite "
                              "--hosts`, and have everybody join with that invitation");
    if (code < 0)
        code = tool_replies_check(t, replies, &c->team);
    if (code >= 0)
        return code;
    const pl_err e = pl_team_change(c->team.team, &(struct pl_team_change){.group = AUDITORS});
    code =
        e == PL_OK ? tool_replies_draft(t, replies, &c->team, true) : tool_use_fail(t, AUDITORS, e);
    if (code < 0)
        code = clear_request(t, &c->team);
    c->appoints_custodians = replies->custodians > 0;
    return code < 0 ? constellation_add(c, hosts.list, hosts.n) : code;
}

/* The roster is in force, so only the steps after it can be left. */
static int finish(struct constellation *c, const struct tool_replies *replies)
{
    for (size_t i = 0; i < replies->n; i++)
        if (!pl_reply_is_granted(replies->reply[i], c->team.team))
            return tool_fail_with(c->t, replies->path[i], PL_FAIL(TEAM_CHANGE),
                                  "the team was founded without this reply; give it to `pleiad "
                                  "team add`");
    tool_note(c->t, "the team is founded already");
    tool_team_fill_vaults(c->t, &c->h);
    return status_print(c);
}

int tool_team_found(struct tool *t)
{
    struct tool_replies replies PL_CLEANUP(tool_replies_free) = {0};
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_fail_with(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
                              "it is no team's folder; begin with `pleiad team init --hosts`");
    int code = tool_replies_read(&replies, t);
    if (code < 0)
        code = tool_default(t, "out", "found.json");
    if (code < 0)
        code = constellation_begin(&c, t);
    if (code >= 0)
        return code;
    return c->r.members ? finish(c, &replies) : propose(c, &replies);
}
