/* A participant who knows a roster that the restore does not descend from. */
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/explain.h"
#include "tools/restore/restore.h"
#include "tools/team/leaving.h"

#include <string.h>

enum {
    NAME_SIZE = 48,
    PREFIX_BYTES = 8,
    DIGEST_SIZE = 4 * PREFIX_BYTES + 1,
    DIFFERENCE_BYTES = 4 << 20
};

/* Nobody has agreed to anything yet, so the file lacks the instance id. */
static bool export(char name[static NAME_SIZE], const struct tool *t,
                   const struct pl_team_state *own)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEAM_STATE_BYTES);
    (void)snprintf(name, NAME_SIZE, "team-%llu.json",
                   (unsigned long long)pl_team_state_about(own)->serial);
    pl_err e = pl_team_state_write(&text, own, NULL, (struct pl_span){0}, false);
    if (e == PL_OK)
        e = pl_file_write(name, pl_wr_span(&text), 0644, PL_FILE_REPLACE);
    if (e != PL_OK)
        (void)tool_fail(t, name, e);
    return e == PL_OK;
}

static bool declares_loss(const struct pl_approval *request)
{
    return pl_json_member(tool_next_roster(request), "lost").n > 0;
}

void restore_export_if_newer(const struct tool *t, const struct pl_team *team,
                             const struct pl_approval *request, pl_err why)
{
    struct pl_team_state *own PL_CLEANUP(pl_team_state_free) = NULL;
    char name[NAME_SIZE], detail[PL_DETAIL_SIZE];
    if (pl_err_code(why) != PL_E_ROSTER_STALE || !request || !declares_loss(request) ||
        pl_team_about(team)->confirmed)
        return;
    (void)snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (pl_team_keep_rosters(team) == PL_OK &&
        pl_team_state_read(&own, tool_home_name(t), NULL) == PL_OK && export(name, t, own))
        tool_note(t,
                  "this request would undo a change of the team that your folder knows. Send the "
                  "requester %s, for `pleiad restore --from %s` or `pleiad join %s`",
                  name, name, name);
    (void)pl_hsm_explain(why, "%s", detail);
}

/* It names both rosters, so that it accepts only the history that the member has been shown. */
static void name_fork(char out[static DIGEST_SIZE], const struct pl_team_state_info *own,
                      const struct pl_team_state_info *other)
{
    const bool is_signed = other->request && !pl_team_missing(other->request, NULL);
    uint8_t both[2 * PREFIX_BYTES];
    memcpy(both, own->roster_sha256, PREFIX_BYTES);
    memcpy(both + PREFIX_BYTES,
           is_signed ? pl_approval_about(other->request)->challenge : other->roster_sha256,
           PREFIX_BYTES);
    pl_hex(out, PL_ARR(both));
}

static int abandon(struct tool *t, const struct pl_team_state *other, const char *digest)
{
    const pl_err e = pl_team_state_abandon(tool_home_name(t), other);
    if (e != PL_OK)
        return tool_use_fail(t, tool_home_name(t), e);
    tool_note(t,
              "the folder keeps its former rosters in abandoned.%.16s.json. Have the quorum repeat "
              "the changes that are undone, and restart any service that uses this folder",
              digest);
    return -1;
}

int restore_settle_fork(struct tool *t, const char *path, const struct pl_team_state *other)
{
    struct pl_wr difference PL_CLEANUP(pl_wr_free) = pl_wr_heap(DIFFERENCE_BYTES);
    struct pl_team_state *own PL_CLEANUP(pl_team_state_free) = NULL;
    const char *given = tool_nth_if_taken(t, "abandon", 0);
    char digest[DIGEST_SIZE], name[NAME_SIZE];
    pl_err e = pl_team_state_read(&own, tool_home_name(t), NULL);
    if (e == PL_OK)
        e = pl_team_state_compare(&difference, own, other);
    if (e != PL_OK)
        return tool_use_fail(t, tool_home_name(t), e);
    name_fork(digest, pl_team_state_about(own), pl_team_state_about(other));
    (void)fprintf(stderr, "%.*s\n", (int)difference.n, (const char *)difference.p);
    if (given && strcmp(given, digest) == 0)
        return abandon(t, other, digest);
    tool_fail_as(t, path, PL_FAIL(ROSTER_FORK),
                 "it has another history of the team than your folder, so nothing was changed; ask "
                 "the administrators in person which is right, because former ones can forge a "
                 "history. To give up yours, run `pleiad join %s --abandon %s`",
                 path, digest);
    if (export(name, t, own))
        tool_note(t,
                  "if yours is right, send them %s; pleiad-restore(1) says how they start again "
                  "from it",
                  name);
    return TOOL_REFUSED;
}
