/* pleiad team suspend and pleiad team resume. */
#include "private/cleanup.h"
#include "private/holds.h"
#include "tools/team/commands.h"

static int print_suspended(struct tool *t)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(16384);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_bool(&j, "all", tool_flag(t, "all"));
    pl_jw_key(&j, "members");
    pl_jw_open(&j, '[');
    for (unsigned i = 0; i < t->n_args; i++)
        pl_jw_text(&j, t->args[i]);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    pl_err e = pl_wr_end(&w);
    if (e == PL_OK)
        e = tool_json(t, pl_wr_span(&w));
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "output", e);
}

static void say_suspended(const char *member)
{
    printf("%s %s suspended until the quorum runs `pleiad team resume %s`\n",
           member ? member : "all keys and secrets", member ? "is" : "are",
           member ? member : "--all");
}

/* A mistyped name is refused before anything is signed. */
int tool_team_suspend(struct tool *t)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    const unsigned n = t->n_args + tool_flag(t, "all");
    if (n == 0)
        return tool_usage(t, "name the members to suspend, or give --all");
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_fail_with(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
                              "it is not a team's folder; name yours with --dir, or as a sole "
                              "owner, stop keys with `pleiad key freeze --key '*'`");
    pl_err e = tool_member_hsm(&hsm, t);
    for (unsigned i = 0; e == PL_OK && i < n; i++)
        e = pl_hsm_check_suspension(hsm, i < t->n_args ? t->args[i] : NULL);
    if (e != PL_OK)
        return tool_use_fail(t, "nothing was suspended", e);
    for (unsigned i = n; i-- > 0;) {
        const char *member = i < t->n_args ? t->args[i] : NULL;
        e = pl_hsm_suspend(hsm, member);
        if (e != PL_OK)
            return tool_use_fail(t, member ? member : "--all", e);
        if (!t->json)
            say_suspended(member);
    }
    if (*pl_hsm_detail())
        tool_note(t, "%s", pl_hsm_detail());
    (void)fflush(stdout);
    if (!tool_flag(t, "all"))
        tool_team_warn_of_repairers(t, NULL);
    return t->json ? print_suspended(t) : TOOL_DONE;
}

static int check_copies(struct tool *t)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_health *inventory PL_CLEANUP(pl_health_cleanup) = NULL;
    pl_err e = tool_member_hsm(&hsm, t);
    if (e == PL_OK)
        e = pl_inventory_take(&inventory, hsm, NULL);
    if (e != PL_OK)
        return tool_use_fail(t, "the team's keys", e);
    const char *name = pl_inventory_held_back(inventory);
    if (!name)
        return -1;
    tool_fail_as(t, *name ? name : "--keys", PL_FAIL(TEAM_CHANGE),
                 "%s, and would then serve as it is; first follow `pleiad status`, or give --force",
                 *name
                     ? "a copy still lacks a freeze, a deletion or a narrowing"
                     : "a copy that is unaccounted, or in a vault that does not serve, may lack a "
                       "restriction");
    return TOOL_REFUSED;
}

static pl_err draft_resumption(const char **out_subject, const struct tool *t, struct pl_team *team)
{
    *out_subject = "roster";
    PL_TRY(tool_flag(t, "all") ? pl_team_resume(team, PL_RESUME_ALL, NULL) : PL_OK);
    PL_TRY(tool_flag(t, "keys") ? pl_team_resume(team, PL_RESUME_KEYS, NULL) : PL_OK);
    for (unsigned i = 0; i < t->n_args; i++) {
        *out_subject = t->args[i];
        PL_TRY(pl_team_resume(team, PL_RESUME_MEMBER, t->args[i]));
    }
    return PL_OK;
}

int tool_team_resume(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    const char *subject;
    if (!t->n_args && !tool_flag(t, "all") && !tool_flag(t, "keys"))
        return tool_usage(t, "name the members to resume, or give --all or --keys");
    if (tool_flag(t, "force") && !tool_flag(t, "keys"))
        return tool_usage(t, "--force goes with --keys");
    if (tool_text(t, "to") && tool_text(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    const uint64_t serial = pl_team_about(team.team)->serial;
    const pl_err e = draft_resumption(&subject, t, team.team);
    if (e != PL_OK)
        return tool_use_fail(t, subject, e);
    if (tool_flag(t, "keys") && !tool_flag(t, "force"))
        code = check_copies(t);
    if (code < 0)
        code = tool_team_commit(t, &team);
    if (code >= 0)
        return code;
    if (pl_team_about(team.team)->serial == serial)
        tool_note(t, "nothing has changed, because the vaults show no such suspension; `pleiad "
                     "status` lists those in force");
    return tool_team_print(t, &team, false);
}
