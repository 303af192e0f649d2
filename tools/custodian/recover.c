/* pleiad constellation recover. */
#include "private/cleanup.h"
#include "private/summary.h"
#include "tools/constellation/backup.h"
#include "tools/constellation/constellation.h"
#include "tools/custodian/custodian.h"

enum { WAIT_S = 120, MEASUREMENT_SIZE = 129 };

const struct tool_opt tool_recover_opts[] = {
    TOOL_HOME_OPT,
    {.name = "roster",
     .arg = TOOL_FILE,
     .meta = "REQUEST",
     .help = "a signed request that accepts the vaults' build; it is applied once they are open"},
    {.name = "backup",
     .arg = TOOL_DIR,
     .meta = "FOLDER",
     .help = "restore the lost vaults of this backup in their successors"},
    {.name = "force", .arg = TOOL_FLAG, .help = "with --backup: restore whatever is intact"},
    TOOL_CUSTODIAN_OPT,
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation"},
    {.name = "wait",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .max = 3600,
     .help = "how long to wait for vaults that have enough parts to open (default 120)"},
    {0},
};

struct recovery {
    struct tool_custodian c;
    struct pl_approval *request;
    struct pl_recovery *r;
};

static void recovery_free(struct recovery *r)
{
    pl_recovery_close(r->r);
    pl_approval_close(r->request);
    tool_custodian_close(&r->c);
}

static int read_request(struct pl_approval **out, struct tool *t, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *who;
    pl_err e = tool_read(&text, path, PL_APPROVAL_BYTES_MAX);
    if (e == PL_OK)
        e = pl_approval_open(out, text.p, text.n);
    if (e != PL_OK)
        return tool_use_fail(t, path, e);
    const unsigned missing = pl_team_missing(*out, &who);
    return missing ? tool_fail_with(t, path, PL_FAIL(ROSTER_QUORUM), "%u more of %s", missing, who)
                   : -1;
}

/* ---- Before ---------------------------------------------------------------------------------- */

static bool is_due(const struct pl_custodian_vault *v)
{
    return v->state == PL_CUSTODIAN_LOCKED && v->error == PL_OK && !v->has_own;
}

static void show_roster(const struct recovery *r)
{
    const struct pl_recovery_info *info = pl_recovery_about(r->r);
    const struct pl_team_info *team = pl_team_about(r->c.team.team);
    char id[17], digest[17], date[PL_TIME_LEN + 1];
    pl_hex(id, pl_span(team->id, 8));
    pl_hex(digest, pl_span(info->roster_sha256, 8));
    pl_time_format(date, info->date_s);
    fputs("team       ", stderr);
    tool_put(stderr, team->name);
    fprintf(stderr, " (%s)\ncustodian  ", id);
    tool_put(stderr, r->c.pgp->who[0].name);
    fprintf(stderr, " (%s)\nroster     %llu (%s) of %s, %s\nsigned by  %s\n",
            r->c.pgp->who[0].fingerprint, (unsigned long long)info->serial, digest, date,
            info->in_force ? "the newest that this folder knows" : "not yet in force",
            info->signers);
    if (info->in_force)
        return;
    struct pl_hsm_result *summary PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_summary_spec spec = {.request = &r->request, .requests = 1};
    if (pl_approvals_summary(&summary, &spec) == PL_OK)
        fputs(pl_hsm_result_bytes(summary, NULL), stderr);
    else
        fprintf(stderr, "%s\n", pl_approval_about(r->request)->display);
}

int tool_custodian_show_roster(struct tool *t, const struct tool_custodian *c)
{
    struct recovery r = {.c = *c};
    const pl_err e = pl_recovery_open(&r.r, c->custodian, NULL);
    if (e != PL_OK)
        return tool_use_fail(t, c->team.h.dir, e);
    show_roster(&r);
    pl_recovery_close(r.r);
    return -1;
}

static void show_vault(const struct pl_custodian_vault *v)
{
    char id[17], tee[64], measurement[MEASUREMENT_SIZE];
    pl_hex(id, pl_span(v->vault_id, 8));
    tool_json_text(tee, sizeof(tee), pl_span_str(v->evidence), "tee");
    tool_json_text(measurement, sizeof(measurement), pl_span_str(v->evidence), "main_measurement");
    fprintf(stderr, "vault      %s at ", id);
    tool_put(stderr, v->endpoint);
    fprintf(stderr, ", on its own %s machine, with the accepted build %s\n", tee, measurement);
}

static int show_and_confirm(struct tool *t, const struct recovery *r)
{
    const struct pl_recovery_info *info = pl_recovery_about(r->r);
    size_t due = 0;
    show_roster(r);
    for (const struct pl_custodian_vault *v = info->vault; v < info->vault + info->vaults; v++)
        if (is_due(v)) {
            show_vault(v);
            due++;
        }
    return due ? constellation_confirm(
                     t, "That build will be able to read the team's keys. Send it your parts?")
               : -1;
}

/* ---- After ----------------------------------------------------------------------------------- */

static void say_next(const struct tool *t, const struct pl_recovery_info *info)
{
    size_t locked = 0, unaccepted = 0;
    unsigned missing = 0;
    for (const struct pl_custodian_vault *v = info->vault; v < info->vault + info->vaults; v++) {
        locked += v->state == PL_CUSTODIAN_LOCKED;
        unaccepted += pl_err_code(v->error) == PL_E_UNLOCK_BUILD;
        if (v->state == PL_CUSTODIAN_LOCKED && v->error == PL_OK &&
            v->quorum > v->received + missing)
            missing = v->quorum - v->received;
    }
    if (unaccepted)
        tool_note(t, "if the administrators have signed a request that accepts this build, name it "
                     "with --roster");
    if (missing)
        tool_note(t,
                  "%u more %s must run this command%s; a vault that restarts before then needs "
                  "your part again",
                  missing, missing == 1 ? "custodian" : "custodians",
                  info->in_force ? "" : " with the same --roster");
    else if (tool_text(t, "roster"))
        tool_note(t,
                  info->in_force ? "roster %llu is in force"
                                 : "roster %llu is not in force, because too few vaults are open",
                  (unsigned long long)info->serial);
    else if (!locked)
        tool_note(t, "no vault that answers is locked");
}

int tool_recover(struct tool *t)
{
    struct recovery r PL_CLEANUP(recovery_free) = {0};
    const char *path = tool_text(t, "roster");
    const bool restores = tool_text(t, "backup") != NULL;
    if (restores ? path != NULL : tool_flag(t, "force"))
        return tool_usage(t, "--backup goes without --roster, and --force only with --backup");
    int code = tool_custodian_begin(t, &r.c);
    if (code < 0 && path)
        code = read_request(&r.request, t, path);
    if (code >= 0)
        return code;
    pl_err e = pl_recovery_open(&r.r, r.c.custodian, r.request);
    if (e != PL_OK)
        return tool_use_fail(t, path ? path : r.c.team.h.dir, e);
    if (restores) {
        show_roster(&r);
        return tool_backup_restore(t, &r.c);
    }
    code = show_and_confirm(t, &r);
    if (code >= 0)
        return code;
    e = pl_recovery_send(r.r, 1000 * (unsigned)tool_number(t, "wait", WAIT_S));
    if (e != PL_OK)
        return r.c.pgp->fail(r.c.pgp, "recovery", e);
    const struct pl_recovery_info *info = pl_recovery_about(r.r);
    code = tool_custodian_report(t, info->vault, info->vaults, false);
    say_next(t, info);
    return code;
}
