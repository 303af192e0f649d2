#include "tools/approval/names.h"
#include "pleiad/access.h"
#include "tools/client.h"

static pl_err open_folder(struct tool_names *names, const struct tool *t)
{
    struct tool_home home;
    if (!pl_team_is_folder(tool_home_name(t))) {
        names->synced = true;
        return pl_app_open(&names->app, &(struct pl_app_config){.no_tee = true});
    }
    PL_TRY(tool_home(&home, t, false));
    PL_TRY(tool_app(&names->app, &home, false));
    PL_TRY(pl_team_open(&names->team, names->app, home.dir));
    names->synced = !pl_team_about(names->team)->confirmed;
    return pl_hsm_folder_anchor(&names->anchor, names->app, home.dir);
}

/* Fetches the record of one name, or with NULL all records. Signing also works without them. */
static void fetch(struct tool_names *names, const struct tool *t, const char *name)
{
    const struct pl_hsm_config config =
        PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true, .connections = 1);
    pl_err e = names->hsm ? PL_OK : pl_hsm_open(&names->hsm, &config);
    if (e == PL_OK)
        e = pl_hsm_sync(names->hsm, name);
    names->synced = !name || !names->hsm;
    if (e != PL_OK && names->synced)
        tool_note(t, "the team's names were not fetched: %s", pl_error_message(e, pl_hsm_detail()));
}

/* A cached descriptor that matches needs no record, since its vaults are asked about it. */
pl_err tool_names_check(struct tool_names *names, const struct tool *t, struct pl_approval *request)
{
    if (!tool_takes(t, "dir") || !tool_exists(tool_home_name(t)))
        return PL_OK;
    PL_TRY(names->app ? PL_OK : open_folder(names, t));
    PL_TRY(names->team ? pl_team_check(names->team, request) : PL_OK);
    const struct pl_approval_info *info = pl_approval_about(request);
    const bool online = names->team && pl_team_about(names->team)->confirmed;
    for (const char *name = info->key;; name = NULL) {
        PL_TRY((online ? pl_approval_confirm_key : pl_approval_find_key)(
            request, names->app, names->anchor, tool_home_name(t)));
        if (*info->known_key || !info->targets || names->synced)
            return PL_OK;
        fetch(names, t, name);
    }
}

void tool_names_close(struct tool_names *names)
{
    pl_hsm_close(names->hsm);
    pl_anchor_free(names->anchor);
    pl_team_close(names->team);
    pl_app_close(names->app);
}
