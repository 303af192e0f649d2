#include "tools/team/templates.h"
#include "platform/platform.h"
#include "policy/team/builds.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "tools/cli/keys.h"
#include "tools/team/team.h"

#include <stdlib.h>
#include <string.h>

static void forget_drafts(struct tool_templates *all)
{
    while (all->n)
        free(all->draft[--all->n].policy);
}

void tool_templates_free(struct tool_templates *all)
{
    forget_drafts(all);
    pl_builds_free(all->builds);
}

/* ---- Collecting the change ------------------------------------------------------------------- */

pl_err tool_templates_put(struct tool_templates *all, const char *name, struct pl_span policy)
{
    for (size_t i = 0; i < all->n; i++)
        if (strcmp(all->draft[i].name, name) == 0)
            return PL_OK;
    PL_REQUIRE(all->n < PL_TEMPLATES_MAX, LIST_LONG);
    struct tool_template *draft = &all->draft[all->n];
    (void)snprintf(draft->name, sizeof(draft->name), "%s", name);
    draft->policy = strndup((const char *)policy.p, policy.n);
    PL_REQUIRE(draft->policy, NO_MEMORY);
    all->n++;
    return PL_OK;
}

void tool_templates_add(struct tool_templates *all, const struct tool *t, struct pl_admin *admin)
{
    struct pl_hsm_result *policy PL_CLEANUP(pl_result_cleanup) = NULL;
    char name[PL_TEMPLATE_NAME_SIZE];
    pl_err e = pl_admin_next_template(admin, name, &policy);
    if (e == PL_OK && policy)
        e = tool_templates_put(all, name, pl_span_str(pl_hsm_result_bytes(policy, NULL)));
    if (e != PL_OK)
        tool_note(t, "warning: its application's template may need the same change: %s",
                  pl_error_message(e, pl_hsm_detail()));
}

/* all->builds stays NULL for a team that takes no holds. */
static pl_err read_builds(struct tool_templates *all, const struct tool *t)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    all->has_read_builds = true;
    if (!pl_team_is_folder(tool_home_name(t)) || tool_text(t, "identity"))
        return PL_OK;
    PL_TRY(tool_member_hsm(&hsm, t));
    const pl_err e = pl_builds_read(&all->builds, hsm, NULL, PL_BUILDS_IN_FORCE);
    if (e == PL_OK)
        return PL_OK;
    pl_builds_free(all->builds);
    all->builds = NULL;
    return pl_err_code(e) == PL_E_TEAM_UPGRADE ? PL_OK : e;
}

static pl_err readmit_profile(struct tool_templates *all, struct pl_admin *admin,
                              const struct pl_policy *p, size_t profile)
{
    const struct pl_build *retired;
    for (size_t at = 0;;) {
        size_t i = 0;
        PL_TRY(tool_next_retirement(&retired, &at, all->builds, admin, p, profile));
        if (!retired)
            return PL_OK;
        while (i < all->readmissions && all->readmitted[i] != retired)
            i++;
        PL_REQUIRE(i < PL_TEMPLATES_MAX, LIST_LONG);
        all->readmitted[i] = retired;
        all->readmissions += i == all->readmissions;
    }
}

static pl_err readmit(struct tool_templates *all, const struct tool *t, struct pl_admin *admin)
{
    const struct pl_policy *was = NULL, *next = NULL;
    PL_TRY(all->has_read_builds ? PL_OK : read_builds(all, t));
    for (size_t v = 0; all->builds && v < pl_admin_key(admin)->vaults; v++) {
        const struct pl_policy *from = pl_admin_policy_at(admin, v);
        const struct pl_policy *to = pl_admin_next_policy_at(admin, v);
        if (from && to && pl_policy_profiles(to) > pl_policy_profiles(from)) {
            was = from;
            next = to;
        }
    }
    for (size_t i = 0; next && pl_policy_follows_team(next) && i < pl_policy_profiles(next); i++) {
        const struct pl_span old = pl_json_member(pl_policy_text(was), "profiles");
        if (!old.n || !pl_json_member(old, pl_policy_profile_name(next, i)).n)
            PL_TRY(readmit_profile(all, admin, next, i));
    }
    return PL_OK;
}

void tool_templates_readmit(struct tool_templates *all, const struct tool *t,
                            struct pl_admin *admin)
{
    const pl_err e = readmit(all, t, admin);
    if (e != PL_OK)
        tool_note(t, "warning: if this build was retired, it stays retired: %s",
                  pl_error_message(e, pl_hsm_detail()));
}

/* ---- Making it ------------------------------------------------------------------------------- */

static pl_err save(char path[static PATH_MAX], const char *folder,
                   const struct tool_template *draft)
{
    (void)snprintf(path, PATH_MAX, "%s/%.31s.template", folder, draft->name);
    return pl_file_write(path, pl_span_str(draft->policy), 0644, PL_FILE_REPLACE);
}

static pl_err is_approved(bool *out, const struct tool *t, const char *path)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_templates approved PL_CLEANUP(pl_templates_free) = {0};
    struct pl_policy *policy;
    PL_TRY(tool_read(&text, path, TOOL_FILE_MAX));
    PL_TRY(tool_member_hsm(&hsm, t));
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_policy_load(&policy, c, pl_wr_span(&text), NULL));
    pl_templates_list(&approved, hsm);
    const pl_err e = pl_templates_offer(&approved, policy);
    pl_policy_free(policy);
    *out = false;
    for (size_t i = 0; i < approved.n; i++)
        *out |= approved.at[i].policy != NULL;
    return e;
}

/* Builds need an approved template's file to create keys. A file that cannot be judged is kept. */
static bool must_stay(const struct tool *t, const char *path)
{
    bool approved;
    return tool_exists(path) && (is_approved(&approved, t, path) != PL_OK || approved);
}

static pl_err save_beside_approved(char path[static PATH_MAX], const struct tool *t,
                                   const struct tool_template *draft)
{
    const char *folder = tool_home_name(t);
    (void)snprintf(path, PATH_MAX, "%s/%.31s.template", folder, draft->name);
    for (unsigned n = 1; must_stay(t, path); n++)
        (void)snprintf(path, PATH_MAX, "%s/%.31s.draft-%u.template", folder, draft->name, n);
    return pl_file_write(path, pl_span_str(draft->policy), 0644, PL_FILE_REPLACE);
}

void tool_templates_offer(struct tool_templates *all, const struct tool_each *each)
{
    const struct tool *t = each->t;
    char path[PATH_MAX];
    for (const struct tool_template *d = all->draft; d < all->draft + all->n; d++) {
        const bool replaces = !all->adds && tool_selects_application(each, d->name);
        const pl_err e =
            replaces ? save(path, tool_home_name(t), d) : save_beside_approved(path, t, d);
        if (e != PL_OK)
            (void)tool_fail(t, path, e);
        else
            tool_note(t,
                      "the template of %s still decides which builds get new keys; `pleiad team "
                      "add --policy %s %s` replaces it, and every build then needs that file to "
                      "create keys; then repeat this for the keys that were created meanwhile",
                      d->name, path, d->name);
    }
    forget_drafts(all);
}

static bool is_empty(const struct tool_templates *all) { return !all->n && !all->readmissions; }

static pl_err change_roster(struct pl_team *team, const struct tool_templates *all)
{
    for (size_t i = 0; i < all->readmissions; i++)
        PL_TRY(pl_team_readmit(team, all->readmitted[i]->application, all->readmitted[i]->sha256));
    for (const struct tool_template *d = all->draft; d < all->draft + all->n; d++) {
        const struct pl_bytes policy = {d->policy, strlen(d->policy)};
        PL_TRY(all->adds ? pl_team_add_template(team, d->name, policy)
                         : pl_team_change(team, &(struct pl_team_change){.policy_name = d->name,
                                                                         .policy = policy}));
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
    if (is_empty(all))
        return PL_OK;
    PL_TRY(tool_home(&home, t, false));
    PL_TRY(tool_team_open(&team, &home));
    PL_TRY(change_roster(team.team, all));
    PL_TRY(tool_team_show_and_sign(out, t, &team));
    return save_all(all, t, folder);
}

int tool_templates_enact(struct tool *t, const struct pl_approval *request)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    const int code = tool_team_begin(t, &team);
    return code < 0 ? tool_team_apply_approved(t, &team, request) : code;
}

int tool_templates_commit(const struct tool_templates *all, struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    if (is_empty(all))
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

int tool_templates_apply(struct tool_templates *all, struct tool *t, const char *folder)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/" TOOL_ROSTER_REQUEST, folder);
    if (!tool_exists(path))
        return -1;
    pl_err e = tool_read(&text, path, PL_APPROVAL_BYTES_MAX);
    if (e == PL_OK)
        e = pl_approval_open(&request, text.p, text.n);
    const int code = e == PL_OK ? tool_templates_enact(t, request) : tool_use_fail(t, path, e);
    if (code >= 0)
        return code;
    tool_note(t, "the team's new roster is in force");
    forget_drafts(all);
    all->readmissions = 0;
    return -1;
}
