#include "tools/team/templates.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "private/templates.h"
#include "tools/cli/keys.h"
#include "tools/team/team.h"

#include <string.h>

void tool_templates_free(struct tool_templates *all)
{
    for (size_t i = 0; i < all->n; i++)
        pl_hsm_result_free(all->draft[i].policy);
}

void tool_templates_add(struct tool_templates *all, const struct tool *t, struct pl_admin *admin)
{
    struct tool_template draft;
    const pl_err e = pl_admin_next_template(admin, draft.name, &draft.policy);
    bool is_new = draft.policy && all->n < sizeof(all->draft) / sizeof(*all->draft);
    if (e != PL_OK)
        tool_note(t, "warning: its application's template may need the same change: %s",
                  pl_error_message(e, pl_hsm_detail()));
    for (size_t i = 0; i < all->n; i++)
        is_new &= strcmp(all->draft[i].name, draft.name) != 0;
    if (is_new)
        all->draft[all->n++] = draft;
    else
        pl_hsm_result_free(draft.policy);
}

static pl_err save(char path[static PATH_MAX], const char *folder,
                   const struct tool_template *draft)
{
    (void)snprintf(path, PATH_MAX, "%s/%s.template", folder, draft->name);
    return pl_file_write(path, pl_span_str(pl_hsm_result_bytes(draft->policy, NULL)), 0644,
                         PL_FILE_REPLACE);
}

int tool_templates_offer(const struct tool_templates *all, const struct tool *t)
{
    char path[PATH_MAX];
    for (const struct tool_template *d = all->draft; d < all->draft + all->n; d++) {
        const pl_err e = save(path, tool_home_name(t), d);
        if (e != PL_OK)
            (void)tool_fail(t, path, e);
        else
            tool_note(t,
                      "the template of %s still decides which builds get new keys; `pleiad team "
                      "add --policy %s %s` replaces it, and every build then needs that file to "
                      "create keys; then repeat this for the keys that were created meanwhile",
                      d->name, path, d->name);
    }
    return -1;
}

static pl_err change_roster(struct pl_team *team, const struct tool_templates *all)
{
    for (const struct tool_template *d = all->draft; d < all->draft + all->n; d++) {
        struct pl_team_change change = PL_TEAM_CHANGE(.policy_name = d->name);
        change.policy.p = pl_hsm_result_bytes(d->policy, &change.policy.n);
        PL_TRY(all->adds ? pl_team_add_template(team, d->name, change.policy)
                         : pl_team_change(team, &change));
    }
    return PL_OK;
}

static pl_err save_all(const struct tool_templates *all, const struct tool *t, const char *folder)
{
    char path[PATH_MAX];
    for (const struct tool_template *d = all->draft; d < all->draft + all->n; d++) {
        PL_TRY(pl_hsm_explain(save(path, folder, d), "%s", path));
        tool_note(t,
                  all->adds ? "this also adds a template of %s; a new build needs %s to create "
                              "keys, and a running one keeps its file"
                            : "this also replaces the template of %s, which then needs %s to "
                              "create keys",
                  d->name, path);
    }
    return PL_OK;
}

pl_err tool_templates_draft(struct pl_approval **out, const struct tool_templates *all,
                            struct tool *t, const char *folder)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct tool_home home;
    *out = NULL;
    if (!all->n)
        return PL_OK;
    PL_TRY(tool_home(&home, t, false));
    PL_TRY(tool_team_open(&team, &home));
    PL_TRY(change_roster(team.team, all));
    PL_TRY(tool_team_show_and_sign(out, t, &team));
    return save_all(all, t, folder);
}

int tool_templates_commit(const struct tool_templates *all, struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    if (!all->n)
        return -1;
    const int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    pl_err e = change_roster(team.team, all);
    if (e == PL_OK)
        e = save_all(all, t, tool_home_name(t));
    return e == PL_OK ? tool_team_commit(t, &team) : tool_use_fail(t, "roster", e);
}

int tool_templates_request(const struct tool_templates *all, struct tool *t, const char *folder)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/" TOOL_ROSTER_REQUEST, folder);
    pl_err e = tool_templates_draft(&request, all, t, folder);
    if (e == PL_OK && request)
        e = pl_file_write(path, pl_span_str(pl_approval_bytes(request).p), 0600, PL_FILE_NEW);
    return e == PL_OK ? -1 : tool_use_fail(t, path, e);
}

int tool_templates_apply(const struct tool_templates *all, struct tool *t, const char *folder)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/" TOOL_ROSTER_REQUEST, folder);
    if (!tool_exists(path))
        return tool_templates_offer(all, t);
    pl_err e = tool_read(&text, path, PL_APPROVAL_BYTES_MAX);
    if (e == PL_OK)
        e = pl_approval_open(&request, text.p, text.n);
    int code = e == PL_OK ? tool_team_begin(t, &team) : tool_use_fail(t, path, e);
    if (code < 0)
        code = tool_team_apply_approved(t, &team, request);
    if (code < 0)
        tool_note(t, "the new template is in force");
    else
        (void)tool_templates_offer(all, t);
    return code;
}
