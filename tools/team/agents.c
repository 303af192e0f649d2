/* pleiad team agents: the members, groups and policies that agents need, in one roster. */
#include "platform/platform.h"
#include "policy/team/roster.h"
#include "private/agent_policies.h"
#include "private/archive.h"
#include "private/templates.h"
#include "private/upgrade.h"
#include "tools/cli/input.h"
#include "tools/policy_new.h"
#include "tools/team/commands.h"
#include "tools/team/founding.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum {
    NAME_SIZE = 128,
    POLICY_MAX = 256 * 1024,
    OWN_NAME_MAX = PL_POLICY_NAME - sizeof(PL_POLICY_TRANSIT), /* its policies are named after it */
};

/* The entry with this name in one of the roster's lists, or an empty span. */
struct pl_span tool_team_find(const struct tool_team *team, const char *list, const char *name)
{
    char quoted[NAME_SIZE + 2];
    struct pl_json in;
    struct pl_span entry;
    snprintf(quoted, sizeof(quoted), "\"%s\"", name);
    pl_json_init(&in, tool_roster_field(team, list));
    pl_json_array(&in);
    while (pl_json_item(&in) && pl_json_raw(&in, &entry))
        if (pl_span_is(pl_json_member(entry, "name"), quoted))
            return entry;
    return (struct pl_span){0};
}

pl_err tool_team_draft_agent(struct pl_team *team, const char *name, struct pl_bytes key)
{
    PL_TRY(pl_team_change(team,
                          &(struct pl_team_change){.member = name, .role = "creator", .key = key}));
    PL_TRY(
        pl_team_change(team, &(struct pl_team_change){.member = name, .group = PL_FIRST_AGENTS}));
    return pl_team_change(team, &(struct pl_team_change){.member = name, .group = PL_GROUP_AGENTS});
}

/* ---- Their policies -------------------------------------------------------------------------- */

struct wanted_policy {
    const char *kind;
    struct tool_client owner; /* an agent, or a group of agents */
    bool auditors;
};

static int write_policy(struct tool *t, const struct tool_team *team, struct wanted_policy p,
                        const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char folder[PATH_MAX];
    const int code = tool_policy_for_client(t, &text, team, p.kind, p.owner, p.auditors);
    if (code >= 0)
        return code;
    tool_path(folder, &team->h, "policies");
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return tool_fail(t, folder, pl_file_err(errno));
    const pl_err e = pl_file_write(path, pl_wr_span(&text), 0644, PL_FILE_NEW);
    return e == PL_OK ? -1 : tool_fail(t, path, e);
}

/* Running agents depend on a policy that is approved already, so it is never replaced. */
static int add_policy(struct tool *t, struct tool_team *team, struct wanted_policy p)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char name[2 * NAME_SIZE], path[PATH_MAX];
    if (strcmp(p.owner.name, PL_FIRST_AGENTS) != 0)
        (void)snprintf(name, sizeof(name), PL_OWN_POLICY, p.kind, p.owner.name);
    else
        (void)snprintf(name, sizeof(name), "%s", p.kind);
    if (pl_team_versions_of(team->team, name)) {
        tool_note(t, "the approved policy %s stays as it is", name);
        return -1;
    }
    tool_path(path, &team->h, "policies/%s.json", name);
    const int code = tool_exists(path) ? -1 : write_policy(t, team, p, path);
    if (code >= 0)
        return code;
    pl_err e = tool_document_read(&text, path, POLICY_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    e = pl_team_change(team->team,
                       &(struct pl_team_change){.policy_name = name, .policy = {text.p, text.n}});
    return e == PL_OK ? -1 : tool_use_fail(t, path, e);
}

static int add_policies(const struct tool_agents *a, const char *kind, const char *name)
{
    struct wanted_policy p = {PL_POLICY_TRANSIT, {kind, name}, a->auditors};
    if (strlen(name) > OWN_NAME_MAX)
        return tool_usage(a->t,
                          "%s: policies are named after this name, so it may have at most %d "
                          "characters",
                          name, OWN_NAME_MAX);
    const int code = add_policy(a->t, a->team, p);
    p.kind = PL_POLICY_KV;
    return code < 0 ? add_policy(a->t, a->team, p) : code;
}

void tool_team_share_policies(const struct tool *t, const struct tool_team *team,
                              const struct pl_approval *request)
{
    const pl_err e = pl_team_share_policies(team->team, request);
    if (e != PL_OK)
        tool_note(t, "warning: agents cannot fetch their policies yet%s: %s",
                  pl_err_code(e) == PL_E_NAME_UNKNOWN ? ""
                                                      : ", until you run `pleiad repair --all`",
                  pl_error_message(e, pl_hsm_detail()));
    const pl_err why = request && e == PL_OK ? pl_team_share_templates(team->team, request) : PL_OK;
    if (why != PL_OK)
        tool_note(t, "warning: the team's records lack the text of the new policy: %s",
                  pl_error_message(why, pl_hsm_detail()));
}

/* ---- Adding agents --------------------------------------------------------------------------- */

static bool would_share(const struct tool_agents *a, const char *group)
{
    if (pl_team_is_agents_group(a->team->team, group))
        return true;
    return !tool_team_kind(a->team, group) && strcmp(group, PL_AUDITORS) != 0 &&
           !pl_span_starts(pl_span_str(group), "pleiad.");
}

int tool_agents_choose_group(struct tool_agents *a)
{
    const char *group;
    for (unsigned i = 0; (group = tool_nth(a->t, "group", i)); i++) {
        if (!would_share(a, group))
            continue;
        if (a->group && strcmp(a->group, group) != 0)
            return tool_usage(a->t,
                              "an agent shares its keys with only one group; give --group %s or "
                              "--group %s",
                              a->group, group);
        a->group = group;
    }
    if (a->group && strcmp(a->group, PL_FIRST_AGENTS) != 0 && !pl_team_is_upgraded(a->team->team))
        return tool_fail_with(a->t, a->group, PL_FAIL(TEAM_UPGRADE),
                              "only the group " PL_FIRST_AGENTS " can share keys so far; run "
                              "`pleiad team upgrade` first");
    return -1;
}

static pl_err draft_agent(const struct tool_agents *a, const char *name, struct pl_bytes key)
{
    struct pl_team *team = a->team->team;
    const char *group;
    if (a->group && strcmp(a->group, PL_FIRST_AGENTS) == 0)
        PL_TRY(tool_team_draft_agent(team, name, key));
    PL_TRY(pl_team_change(team,
                          &(struct pl_team_change){.member = name, .role = "creator", .key = key}));
    for (unsigned i = 0; (group = tool_nth(a->t, "group", i)); i++)
        PL_TRY(pl_team_change(team, &(struct pl_team_change){.member = name, .group = group}));
    return PL_OK;
}

int tool_agents_add(struct tool_agents *a, const char *name, struct pl_bytes key)
{
    const pl_err e = draft_agent(a, name, key);
    if (e != PL_OK)
        return tool_use_fail(a->t, name, e);
    a->has_any = true;
    if (a->group || pl_team_keys_owner(a->team->team, name))
        return -1;
    return add_policies(a, "member", name);
}

int tool_agents_finish(const struct tool_agents *a)
{
    if (!a->has_any)
        return -1;
    tool_team_share_policies(a->t, a->team, NULL);
    return a->group ? add_policies(a, "group", a->group) : -1;
}

static int add_argument(struct tool_agents *a, const char *argument)
{
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    char name[NAME_SIZE];
    struct tool *t = a->t;
    const char *key = strchr(argument, '=');
    size_t n = 0;
    if (!key)
        return tool_usage(t,
                          "%s: write NAME=FILE, with the public key that `pleiad join` made on "
                          "the agent's machine",
                          argument);
    snprintf(name, sizeof(name), "%.*s", (int)(key - argument), argument);
    if (strcmp(name, PL_FIRST_AGENTS) == 0 ||
        (tool_team_kind(a->team, name) && !pl_team_keys_owner(a->team->team, name)))
        return tool_usage(t, "%s is already a member or a group; give the agent a new name", name);
    const pl_err e = tool_colleague_key(t, spki, &n, key + 1);
    if (e != PL_OK)
        return tool_use_fail(t, key + 1, e);
    return tool_agents_add(a, name, (struct pl_bytes){spki, n});
}

int tool_team_agents(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct tool_agents agents = {.t = t, .team = &team};
    if (tool_text(t, "to") && tool_text(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    int code = tool_team_begin(t, &team);
    if (code < 0)
        code = tool_agents_choose_group(&agents);
    for (unsigned i = 0; code < 0 && i < t->n_args; i++)
        code = add_argument(&agents, t->args[i]);
    if (code < 0)
        code = tool_agents_finish(&agents);
    if (code < 0)
        code = tool_team_commit(t, &team);
    return code >= 0 ? code : tool_team_print(t, &team, false);
}
