/* pleiad team init. */
#include "private/cleanup.h"
#include "tools/constellation/vault_list.h"
#include "tools/team/adopt.h"
#include "tools/team/commands.h"
#include "tools/team/founding.h"

#include <string.h>

enum { OTHERS_MAX = 15, NAME_SIZE = 128, DEFAULT_QUORUM = 2 };

/* What the first roster has besides the founder: a change for each --admin, and one for the rest.
 */
struct founders {
    char name[OTHERS_MAX][NAME_SIZE];
    uint8_t key[OTHERS_MAX][PL_PUBLIC_KEY_SPKI_MAX];
    struct pl_team_change change[OTHERS_MAX + 1];
    const struct pl_team_change *list[OTHERS_MAX + 1];
    unsigned n, admins;
    struct tool_hosts hosts;
};

static void add_change(struct founders *f, struct pl_team_change change)
{
    f->change[f->n] = change;
    f->list[f->n] = &f->change[f->n];
    f->n++;
}

static int add_admin(struct founders *f, struct tool *t, const char *argument)
{
    const char *equals = strchr(argument, '=');
    size_t n = 0;
    if (!equals || f->n == OTHERS_MAX)
        return tool_usage(t, "--admin takes NAME=KEY, for at most %d others", OTHERS_MAX);
    char *name = f->name[f->n];
    snprintf(name, NAME_SIZE, "%.*s", (int)(equals - argument), argument);
    bool repeated = strcmp(name, t->args[0]) == 0;
    for (unsigned i = 0; i < f->n; i++)
        repeated |= strcmp(name, f->name[i]) == 0;
    if (repeated)
        return tool_usage(t, "%s is named twice; --admin names each of the others once", name);
    const pl_err e = tool_colleague_key(t, f->key[f->n], &n, equals + 1);
    if (e != PL_OK)
        return tool_use_fail(t, equals + 1, e);
    add_change(f,
               (struct pl_team_change){.member = name, .role = "admin", .key = {f->key[f->n], n}});
    return -1;
}

static int read_founders(struct founders *f, struct tool *t)
{
    for (const char *argument; (argument = tool_nth(t, "admin", f->n));) {
        const int code = add_admin(f, t, argument);
        if (code >= 0)
            return code;
    }
    f->admins = f->n + 1;
    struct pl_team_change rest = {};
    rest.quorum = (unsigned)tool_number(t, "quorum", f->n ? DEFAULT_QUORUM : 1);
    if (rest.quorum > f->n + 1)
        return tool_usage(
            t, "a quorum of %u needs that many administrators; name the others with --admin",
            rest.quorum);
    if (f->n)
        add_change(f, rest);
    return -1;
}

static int present_new(struct tool *t, const struct founders *others)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    const char *invitation = tool_text(t, "invite");
    int code = tool_team_begin(t, &team);
    if (code < 0)
        code = tool_hosts_keep(t, &team.h, &others->hosts);
    if (code < 0 && invitation)
        code = tool_invitation_write(t, &team, invitation);
    if (code < 0 && invitation)
        tool_note(t,
                  "send %s to the others, over a channel that nobody can alter. Each replies with "
                  "`pleiad join %s --out NAME.reply`, to which an administrator adds --identity "
                  "and a custodian --custodian. Give the replies to `pleiad team found`",
                  invitation, invitation);
    return code >= 0 ? code : tool_team_print(t, &team, true);
}

static const char *team_name(const struct tool *t)
{
    return tool_text(t, "name") ? tool_text(t, "name") : "team";
}

static size_t count_members(const struct tool_team *team)
{
    struct pl_json j;
    size_t n = 0;
    pl_json_init(&j, tool_roster_field(team, "members"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_skip(&j);)
        n++;
    return n;
}

/* Whether the folder has a team without vaults that this very command would have begun. */
static bool is_repetition(const struct tool *t, const struct tool_home *h,
                          const struct founders *others)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_team_change own = {.member = t->args[0],
                                       .role = "admin",
                                       .replicas = (unsigned)tool_number(t, "replicas", 0),
                                       .threshold = (unsigned)tool_number(t, "threshold", 0)};
    pl_err e = tool_team_open(&team, h);
    if (e == PL_OK)
        e = pl_team_change(team.team, &own);
    for (unsigned i = 0; e == PL_OK && i < others->n; i++)
        e = pl_team_change(team.team, others->list[i]);
    return e == PL_OK && pl_span_is(tool_roster_field(&team, "vaults"), "[]") &&
           strcmp(pl_team_about(team.team)->name, team_name(t)) == 0 &&
           count_members(&team) == others->admins &&
           pl_team_request(team.team, NULL, &request) == PL_OK && !request;
}

static int create(struct tool *t, const struct tool_home *h, const struct founders *others)
{
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX], owner[PL_PUBLIC_KEY_SPKI_MAX];
    struct pl_team_spec spec = {.name = team_name(t),
                                .member = t->args[0],
                                .key = {spki, 0},
                                .replicas = (unsigned)tool_number(t, "replicas", 0),
                                .threshold = (unsigned)tool_number(t, "threshold", 0),
                                .change = others->list,
                                .changes = others->n};
    const bool adopts = tool_flag(t, "adopt");
    int code = adopts ? adopt_prepare(t, h, &spec, owner) : -1;
    if (code < 0)
        code = tool_member_key(t, h, spki, &spec.key.n);
    if (code >= 0)
        return code;
    const pl_err e = pl_team_create(h->dir, &spec);
    if (e != PL_OK)
        return tool_use_fail(t, h->dir, e);
    return adopts ? adopt(t, h) : present_new(t, others);
}

static int found(struct tool *t, const struct founders *others)
{
    struct tool_home h;
    const pl_err e = tool_home(&h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    const bool adopts = tool_flag(t, "adopt"), exists = pl_team_is_folder(h.dir);
    if (adopts && exists)
        return adopt(t, &h);
    if (exists && others->hosts.n && is_repetition(t, &h, others))
        return present_new(t, others);
    if (exists || (!adopts && tool_has_owner_key(&h)))
        return tool_fail_with(t, h.dir, PL_FAIL(TEAM_FOLDER), "it belongs to %s",
                              exists ? "a team already"
                                     : "a sole owner, whose vaults and keys --adopt takes over");
    return create(t, &h, others);
}

int tool_team_init(struct tool *t)
{
    struct founders others = {0};
    const bool adopts = tool_flag(t, "adopt");
    if (adopts && tool_text(t, "admin"))
        return tool_usage(t, "after --adopt, add the administrators with `pleiad team add`");
    if (adopts && tool_text(t, "hosts"))
        return tool_usage(t, "--adopt takes over vaults that run, so leave out --hosts");
    if (tool_text(t, "invite") && !tool_text(t, "hosts"))
        return tool_usage(t, "--invite needs --hosts, so that those who join find the vaults");
    int code = tool_hosts_given(&others.hosts, t);
    if (code < 0)
        code = read_founders(&others, t);
    return code >= 0 ? code : found(t, &others);
}
