/* pleiad team upgrade: gives a team the annex, the holds and the strict rules that it lacks. */
#include "private/cleanup.h"
#include "private/holds.h"
#include "private/inventory.h"
#include "private/secrets.h"
#include "tools/constellation/constellation.h"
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

/* An agent destroys the shares of an old mount's values itself, which the later rules forbid. */
static size_t name_old_mounts(struct tool *t, const struct pl_health *inventory)
{
    size_t cursor = 0, mounts = 0;
    for (struct pl_bytes name; (name = pl_inventory_old_mount(inventory, &cursor)).n; mounts++)
        tool_note(t,
                  "a KV mount has secrets in the old format; run `pleiad kv migrate %.*s` in an "
                  "agent's folder",
                  (int)name.n, (const char *)name.p);
    return mounts;
}

static void say_consequences(const struct tool *t, const struct tool_team *team)
{
    tool_note(t, "after the upgrade, programs of release 0.5.0 and earlier cannot sign a change of "
                 "the team, or a newer program's request to undo a restriction");
    if (pl_team_is_strict(team->team))
        return;
    tool_note(t,
              "after the upgrade, it takes the quorum to destroy a key before its seven days are "
              "over, or to lower a minimum version");
    if (pl_team_takes_holds(team->team)) /* as a team of release 0.4.0 does */
        return;
    tool_note(t, "programs of release 0.3.0 then go on using keys and secrets, but:");
    tool_note(t, "  they cannot request or sign a change of the team, or serve as its vaults;");
    tool_note(t, "  their freezes still miss a vault that is down, and their status shows no "
                 "suspension;");
    tool_note(t, "  their audit shows no change of a KV secret, and their agents may still give a "
                 "new KV mount the old format;");
    tool_note(t, "  their backups lack the suspensions in force, so update the maintainer first;");
    tool_note(t, "  under a policy that is no template, their applications reshare only to vaults "
                 "that have a share");
}

static int propose(struct tool *t, struct tool_team *team)
{
    const bool has_annex = pl_team_about(team->team)->upgraded;
    struct pl_health *inventory PL_CLEANUP(pl_health_cleanup) = NULL;
    pl_err e = take_inventory(&inventory, team);
    if (e != PL_OK && has_annex)
        return tool_use_fail(t, "upgrade", e);
    if (e != PL_OK)
        tool_note(t, "the team's names could not be listed [%s]; `pleiad status` shows them",
                  pl_error_name(e));
    /* Without an inventory, any mount may have the old format. */
    const bool is_partial = e != PL_OK || name_old_mounts(t, inventory) > 0;
    if (is_partial && has_annex) {
        tool_fail_as(t, "upgrade", PL_FAIL(TEAM_CHANGE),
                     "agents could no longer destroy the values of old KV mounts; migrate those "
                     "first");
        return TOOL_REFUSED;
    }
    e = is_partial ? pl_team_change(team->team, &(struct pl_team_change){.upgrade = true})
                   : pl_team_upgrade_fully(team->team);
    if (e != PL_OK)
        return tool_use_fail(t, "upgrade", e);
    if (is_partial)
        tool_note(t, "this adds only the annex; after that, and any migration, upgrade again");
    else
        say_consequences(t, team);
    if (!has_annex && inventory)
        show_unpinned(t, inventory);
    const int code = tool_team_commit(t, team);
    if (code < 0 && !has_annex)
        parts_await(team);
    return code;
}

int tool_team_upgrade(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    if (tool_text(t, "to") && tool_text(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    if (pl_team_numbers_holds(team.team))
        tool_note(t, "the team is upgraded already");
    else
        code = propose(t, &team);
    if (code >= 0)
        return code;
    tool_custodians_warn(t, team.team);
    return tool_team_print(t, &team, false);
}
