/* The restore file in a participant's hands. */
#include "platform/platform.h"
#include "tools/restore/restore.h"

#include <string.h>

int restore_team_id(uint8_t out[static 32], struct tool *t)
{
    struct pl_team_state *own PL_CLEANUP(pl_team_state_free) = NULL;
    const char *given = tool_nth_if_taken(t, "team", 0), *folder = tool_home_name(t);
    if (given && pl_unhex(out, 32, pl_span_str(given)) != PL_OK)
        return tool_usage(t, "--team takes the team's id, 64 hex digits");
    if (!pl_team_is_folder(folder))
        return given ? -1
                     : tool_usage(t,
                                  "%s is no team's folder, and anybody can make up a team and its "
                                  "backups; give --team with the id that a colleague's `pleiad "
                                  "team show` prints",
                                  folder);
    const pl_err e = pl_team_state_read(&own, folder, given ? out : NULL);
    if (e != PL_OK)
        return tool_use_fail(t, folder, e);
    memcpy(out, pl_team_state_about(own)->team, 32);
    return -1;
}

int restore_follow(struct tool *t, const char *path, const struct pl_team_state *state)
{
    struct tool_home h;
    pl_err e = tool_home(&h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = pl_team_state_learn(h.dir, state);
    if (pl_err_code(e) == PL_E_ROSTER_FORK) {
        const int code = restore_settle_fork(t, path, state);
        if (code >= 0)
            return code;
        e = pl_team_state_learn(h.dir, state);
    }
    return e == PL_OK ? -1 : tool_use_fail(t, path, e);
}

/* The last signer may have been interrupted before all vaults had the roster. */
int restore_enact(struct tool *t, struct tool_team *team, const struct pl_team_state *state)
{
    const struct pl_team_state_info *file = pl_team_state_about(state);
    const struct pl_team_info *now = pl_team_about(team->team);
    if (!file->request)
        return -1;
    if (memcmp(now->roster_sha256, file->roster_sha256, 32) == 0)
        return pl_team_missing(file->request, NULL) ? -1 : tool_team_enact(t, team, file->request);
    const pl_err e = tool_keep_configs(&team->h, file->request);
    return e == PL_OK ? -1 : tool_fail(t, team->h.dir, e);
}

pl_err restore_write(const struct tool *t, const char *path, const struct pl_approval *request,
                     struct pl_span backup)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEAM_STATE_BYTES);
    struct pl_team_state *own PL_CLEANUP(pl_team_state_free) = NULL;
    PL_TRY(pl_team_state_read(&own, tool_home_name(t), NULL));
    PL_TRY(pl_team_state_write(&text, own, request, backup, true));
    return pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE);
}
