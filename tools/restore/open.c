/* pleiad restore --open: a custodian's step. */
#include "private/restoring.h"
#include "tools/constellation/backup.h"
#include "tools/restore/restore.h"
#include "tools/seats.h"

struct opening {
    struct tool *t;
    const char *path;
    struct pl_team_state *file;
    struct tool_custodian c;
    int declined;     /* the exit code if the custodian did not agree; otherwise -1 */
    unsigned missing; /* custodians */
};

static void opening_free(struct opening *o)
{
    tool_custodian_close(&o->c);
    pl_team_state_free(&o->file);
}

static bool agrees(void *arg)
{
    struct opening *o = arg;
    o->declined = tool_confirm_parts(o->t);
    return o->declined < 0;
}

static void on_vault(void *arg, const struct pl_backup_event *event)
{
    struct opening *o = arg;
    restore_count_missing(&o->missing, o->t, event);
}

static int read_file(struct opening *o)
{
    uint8_t team[32];
    const int code = restore_team_id(team, o->t);
    if (code >= 0)
        return code;
    const pl_err e = pl_team_state_read(&o->file, o->path, team);
    if (e != PL_OK)
        return tool_use_fail(o->t, o->path, e);
    if (!pl_team_state_about(o->file)->backup.n)
        return tool_fail_with(o->t, o->path, PL_FAIL(CALL_ARGUMENT),
                              "it names no backup; give the file that an administrator's `pleiad "
                              "restore` has written");
    return restore_follow(o->t, o->path, o->file);
}

static int check_approved(struct opening *o)
{
    struct pl_approval *request = pl_team_state_about(o->file)->request;
    const struct pl_team *team = o->c.team.team;
    if (!request || !pl_team_missing(request, NULL) || pl_team_about(team)->confirmed)
        return -1;
    const pl_err e = pl_team_check(team, request);
    restore_export_if_newer(o->t, team, request, e);
    if (e != PL_OK)
        return tool_use_fail(o->t, o->path, e);
    return tool_fail_with(o->t, o->path, PL_FAIL(ROSTER_QUORUM),
                          "the quorum has not approved the new vaults yet; get the file from the "
                          "last administrator who runs `pleiad approve` with it");
}

/* A request that is still to come into force stays in the file. */
static int pass_on(const struct opening *o)
{
    const struct pl_team_state_info *file = pl_team_state_about(o->file);
    const bool waits = pl_team_about(o->c.team.team)->serial == file->serial;
    pl_err e = pl_team_keep_rosters(o->c.team.team);
    if (e == PL_OK)
        e = restore_write(o->t, o->path, waits ? file->request : NULL, tool_span(file->backup));
    if (e != PL_OK)
        return tool_use_fail(o->t, o->path, e);
    if (o->missing)
        return restore_ask_custodians(o->t, o->path, o->missing);
    return restore_say_next(o->t, "restore",
                            "The backup is open. Send %s back to the administrator, who repeats "
                            "their command.",
                            o->path);
}

int restore_open(struct tool *t)
{
    struct opening o PL_CLEANUP(opening_free) = {
        .t = t, .path = tool_text(t, "open"), .declined = -1};
    int code = read_file(&o);
    if (code < 0) /* this may start the command again */
        code = tool_custodian_begin(t, &o.c);
    if (code < 0)
        code = check_approved(&o);
    if (code < 0)
        code = restore_enact(t, &o.c.team, o.file);
    if (code < 0)
        code = tool_custodian_show_roster(t, &o.c);
    if (code >= 0)
        return code;
    const pl_err e = pl_restore_open(o.c.custodian, tool_span(pl_team_state_about(o.file)->backup),
                                     &(struct pl_backup_order){.folder = o.path,
                                                               .force = tool_flag(t, "force"),
                                                               .report = on_vault,
                                                               .show = tool_show_successor,
                                                               .agrees = agrees,
                                                               .arg = &o});
    if (e != PL_OK)
        return o.c.pgp->fail(o.c.pgp, o.path, e);
    return o.declined < 0 ? pass_on(&o) : o.declined;
}
