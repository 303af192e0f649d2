/* pleiad key allow and disallow. */
#include "tools/key/access.h"
#include "private/cleanup.h"
#include "private/rights.h"
#include "tools/console/send.h"
#include "tools/cli/each_change.h"
#include "tools/team/team.h"

struct change {
    struct tool_grantee who;
    pl_err (*plan)(struct pl_admin *admin, const struct pl_access_spec *spec);
    _Atomic uint64_t unfit; /* the operations that none of the planned keys can do */
};

static pl_err plan(const struct tool_changing *k)
{
    struct change *c = k->arg;
    PL_TRY(c->plan(k->admin, &c->who.spec));
    c->unfit &= pl_admin_unfit_operations(k->admin, c->who.spec.operations);
    return PL_OK;
}

static void note_unfit(const struct tool *t, uint64_t unfit)
{
    for (unsigned op = 1; unfit != UINT64_MAX && op < PL_OP_COUNT; op++)
        if (unfit & PL_OP_BIT(op))
            tool_note(t, "warning: --op %s has no effect, because no selected key can do that",
                      pl_op_row((enum pl_op)op)->word);
}

static pl_err sort(const struct tool_changing *k)
{
    const pl_err why =
        k->error == PL_OK && !tool_plan_is_due(k->admin) ? tool_change_confirm(k) : k->error;
    if (why != PL_OK)
        return tool_access_failed(k->each, k->key, why);
    k->key->approvals = pl_admin_planned(k->admin)->approvals;
    return tool_change_set(k, tool_plan_is_due(k->admin) ? TOOL_KEY_PLANNED : TOOL_KEY_ALREADY,
                           pl_admin_planned(k->admin)->summary);
}

static pl_err apply_by_console(const struct tool_changing *k)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    PL_TRY(tool_change_request(&request, k, NULL));
    PL_TRY(tool_team_check(k->each->t, request));
    struct pl_inbox *inbox = NULL;
    const pl_err e = tool_console_ask(&inbox, k->each->t, request);
    pl_inbox_close(inbox, e == PL_OK ? PL_INBOX_COLLECTED : PL_INBOX_WITHDRAWN);
    PL_TRY(e);
    const struct pl_bytes file = pl_approval_bytes(request);
    return pl_admin_apply(k->admin, &(struct pl_admin_options){.approval = &file, .approvals = 1});
}

static pl_err apply(const struct tool_changing *k)
{
    const struct pl_admin_options options = {.approval = k->approvals->file,
                                             .approvals = k->approvals->n};
    const bool by_console = k->key->approvals && tool_text(k->each->t, "console");
    const pl_err e = by_console ? apply_by_console(k) : pl_admin_apply(k->admin, &options);
    return tool_access_failed(k->each, k->key, tool_note_unsearched(k->each->t, e));
}

static int run(struct tool *t, struct change *c, const char *done)
{
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    const bool approved = tool_text(t, "approval") || tool_text(t, "console");
    if (tool_text(t, "approval") && tool_text(t, "console"))
        return tool_usage(t, "give either --approval or --console");
    int code = tool_grantee_read(&c->who, t, "to");
    if (code < 0)
        code = tool_access_begin(&e, t, approved);
    if (code >= 0)
        return code;
    c->who.spec.operations = tool_text(t, "op");
    const struct tool_change change = {.plan = plan,
                                       .apply = apply,
                                       .arg = c,
                                       .list = {sort, "Change these keys?", done},
                                       .counts_approvals = true};
    c->unfit = UINT64_MAX;
    tool_change_plan(&e, &change);
    note_unfit(t, c->unfit);
    if (tool_each_to_request(&e) > 1 && tool_text(t, "console"))
        return tool_usage(t, "a console takes one key at a time; without --console, the requests "
                             "go into one folder that each approver signs at once");
    code = tool_access_check_skipped(&e);
    return code >= 0 ? code : tool_change_planned(&e, &change);
}

int tool_key_allow(struct tool *t)
{
    return run(t, &(struct change){.plan = pl_admin_plan_allow}, "allowed");
}

int tool_key_disallow(struct tool *t)
{
    t->key_traits = TOOL_SELECTS_TRACKED | TOOL_SELECTS_KV_KEYS;
    return run(t, &(struct change){.plan = pl_admin_plan_disallow}, "disallowed");
}

const struct tool_opt tool_key_allow_opts[] = {
    TOOL_ACCESS_KEYS_OPTS,
    {.name = "to",
     .arg = TOOL_TEXT,
     .meta = "WHO",
     .required = true,
     .help = "a member or group of the team, a principal of the policy, or a public key file"},
    {.name = "op",
     .arg = TOOL_TEXT,
     .meta = "OP[,OP...]",
     .required = true,
     .help = "the operations, such as sign or wrap,unwrap"},
    TOOL_YES_OPT,
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "PATH",
     .help = "where to write the request if others must approve; a folder for several keys"},
    TOOL_MINUTES_OPT("how long that request is valid (default 55)"),
    TOOL_CLAIM_OPTS,
    {.name = "approval",
     .arg = TOOL_FILE,
     .meta = "PATH",
     .repeats = true,
     .help = "that request or folder, signed with `pleiad approval sign`"},
    TOOL_CONSOLE_OPTS_AS("console"),
    TOOL_CALLER_OPTS,
    {0},
};
