/* pleiad team upgrade: gives a team every protection that it lacks, in one roster. */
#include "private/cleanup.h"
#include "private/inventory.h"
#include "private/secrets.h"
#include "private/upgrade.h"
#include "tools/constellation/closing.h"
#include "tools/custodian/custodian.h"
#include "tools/team/commands.h"

static pl_err take_inventory(struct pl_health **out, const struct tool_team *team)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = team->h.dir, .as_owner = true)));
    return pl_inventory_take(out, hsm, NULL);
}

/* A repair will pin each name to the key that its record has then, whoever wrote that. */
static void show_unpinned(struct tool *t, const struct pl_health *inventory)
{
    size_t names = 0;
    for (size_t i = 0; i < pl_health_keys(inventory); i++) {
        const struct pl_key_health *key = pl_health_key(inventory, i);
        if (!key->unpinned)
            continue;
        if (names++ == 0)
            tool_note(t, "after the upgrade, `pleiad repair --all` pins these names to their "
                         "present keys; first have their users check them:");
        tool_note(t, "  %s (%s)", key->name, key->type);
    }
}

static void name_old_mounts(struct tool *t, const struct pl_health *inventory)
{
    size_t cursor = 0;
    for (struct pl_bytes name; (name = pl_inventory_old_mount(inventory, &cursor)).n;)
        tool_note(t,
                  "a KV mount has secrets in the old format; after the upgrade, run `pleiad kv "
                  "migrate %.*s` in an agent's folder",
                  (int)name.n, (const char *)name.p);
}

static void say_what_follows(struct tool *t, const struct tool_team *team)
{
    struct pl_health *inventory PL_CLEANUP(pl_health_cleanup) = NULL;
    const pl_err e = take_inventory(&inventory, team);
    if (e != PL_OK) {
        tool_note(t, "the team's names could not be listed [%s]; `pleiad status` shows them",
                  pl_error_name(e));
        return;
    }
    if (!pl_team_about(team->team)->has_annex)
        show_unpinned(t, inventory);
    name_old_mounts(t, inventory);
}

static int propose(struct constellation *c)
{
    struct tool *t = c->t;
    struct tool_team *team = &c->team;
    const bool had_annex = pl_team_about(team->team)->has_annex;
    pl_err e = pl_team_upgrade(team->team);
    if (e == PL_OK)
        e = closing_draft_upgrade(c);
    if (e != PL_OK)
        return tool_use_fail(t, "upgrade", e);
    say_what_follows(t, team);
    const int code = tool_team_commit(t, team);
    if (code < 0 && !had_annex)
        parts_await(team);
    return code;
}

static int report(struct tool *t, const struct tool_team *team)
{
    tool_custodians_warn(t, team->team);
    return tool_team_print(t, team, false);
}

int tool_team_upgrade(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    if (tool_text(t, "to") && tool_text(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    if (pl_team_is_upgraded(team.team)) {
        tool_note(t, "the team is upgraded already");
        return report(t, &team);
    }
    code = constellation_open_to_report(&c, t);
    if (code < 0)
        code = propose(c);
    return code < 0 ? report(t, &c->team) : code;
}
