/* One request lists the builds that the keys admit, adds templates with a reference to that list,
 * and puts the reference into each key. The roster comes first, so that the running build is
 * admitted at every moment. */
#include "tools/policy/compat/literal_builds.h"
#include "policy/team/builds.h"
#include "private/builds.h"
#include "private/cleanup.h"
#include "private/templates.h"
#include "tools/cli/asking.h"
#include "tools/cli/each_change.h"
#include "tools/team/team.h"
#include "tools/team/templates.h"

#include <stdlib.h>
#include <string.h>

enum { PLAN_BYTES = 8192 };

struct move {
    struct tool_each each;
    const char *application;
    struct pl_builds *builds; /* of all applications, from before the change */
    bool has_list;
    struct pl_templates templates;
    /* Without a list: the first key's policy, and the set of its profiles that become the list. */
    struct pl_policy *model;
    uint32_t model_builds;
    bool widens; /* the list would give some key a build that only others admit */
    struct tool_templates roster;
    struct pl_approval *request; /* for that roster, if it waits together with the keys */
};

static void move_end(struct move *m)
{
    tool_each_end(&m->each);
    pl_builds_free(m->builds);
    pl_templates_free(&m->templates);
    pl_policy_free(m->model);
    tool_templates_free(&m->roster);
    pl_approval_close(m->request);
}

/* ---- Sets of builds -------------------------------------------------------------------------- */

static bool is_listed(const struct move *m, const struct pl_build *b)
{
    return b->state == PL_BUILD_LISTED && strcmp(b->application, m->application) == 0;
}

static bool set_has(const struct pl_policy *p, uint32_t set, const uint8_t *sha256)
{
    return pl_policy_profiles_with(p, sha256) & set;
}

/* Whether the list has the build, or will have it. */
static bool will_list(const struct move *m, const uint8_t *sha256)
{
    return (m->model && set_has(m->model, m->model_builds, sha256)) ||
           pl_builds_find_digest(m->builds, m->application, sha256, PL_BUILD_LISTED);
}

/* The members of the set that the list has, or will have. */
static uint32_t in_list(const struct move *m, const struct pl_policy *p, uint32_t set)
{
    uint32_t found = 0;
    for (size_t i = 0; i < pl_policy_profiles(p); i++)
        found |= (uint32_t)will_list(m, pl_policy_profile_sha256(p, i)) << i;
    return found & set;
}

/* The literal builds with which the key admits the application, apart from the retired ones. */
static pl_err find_builds(uint32_t *out, const struct move *m, struct pl_admin *admin,
                          const struct pl_policy *p)
{
    *out = pl_policy_builds_of(p, m->application);
    for (size_t i = 0; i < pl_policy_profiles(p); i++) {
        const struct pl_build *retirement = NULL;
        size_t next = 0;
        if (*out >> i & 1)
            PL_TRY(tool_next_retirement(&retirement, &next, m->builds, admin, p, i));
        if (retirement || pl_profile_is_reference(p, i))
            *out &= ~(UINT32_C(1) << i);
    }
    return PL_OK;
}

/* The next retired build, from position *at on, that the policy with the reference may admit:
 * through the list, or because another of its principals keeps that profile. */
static const struct pl_build *next_at_risk(const struct move *m, const struct pl_policy *next,
                                           size_t *at)
{
    const struct pl_build *b;
    while ((b = pl_builds_at(m->builds, (*at)++)))
        if (b->state == PL_BUILD_RETIRED &&
            (will_list(m, b->sha256) || pl_policy_profiles_with(next, b->sha256)))
            break;
    return b;
}

/* The retirement that stops a build under the policy `p` and not under `next`, or NULL. */
static const struct pl_build *find_undone(const struct move *m, const struct pl_policy *p,
                                          const struct pl_policy *next, const char *born_under)
{
    const struct pl_span template = pl_span_str(born_under);
    const struct pl_build *b;
    size_t at = 0;
    while ((b = next_at_risk(m, next, &at)))
        if (pl_retirement_concerns(b->application, p, template) &&
            (will_list(m, b->sha256) || !pl_retirement_concerns(b->application, next, template)))
            break;
    return b;
}

/* ---- The keys -------------------------------------------------------------------------------- */

static void say_build(struct pl_wr *w, const char *name, const uint8_t *sha256, bool is_first)
{
    char digest[9];
    pl_hex(digest, pl_span(sha256, 4));
    pl_wr_str(w, is_first ? "" : ", ");
    pl_wr_str(w, name);
    pl_wr_str(w, " (");
    pl_wr_str(w, digest);
    pl_wr_str(w, ")");
}

/* The first line says what the key admits, and serves for a refusal too. */
static pl_err say_plan(struct pl_wr *w, const struct move *m, const struct pl_policy *p,
                       uint32_t builds)
{
    const struct pl_build *b;
    size_t gained = 0;
    pl_wr_str(w, builds ? "They admit " : "They admit no build of their own that is not retired");
    for (uint32_t left = builds; left; left &= left - 1) {
        const size_t i = (size_t)__builtin_ctz(left);
        say_build(w, pl_policy_profile_name(p, i), pl_policy_profile_sha256(p, i), left == builds);
    }
    pl_wr_str(w, ".\nFrom now on they admit the builds that the team lists for ");
    pl_wr_str(w, m->application);
    for (size_t i = 0; (b = pl_builds_at(m->builds, i)); i++) {
        if (!is_listed(m, b) || set_has(p, builds, b->sha256))
            continue;
        pl_wr_str(w, gained ? "" : ", and so ALSO ");
        say_build(w, b->name, b->sha256, gained++ == 0);
    }
    pl_wr_str(w, ".");
    pl_wr_u8(w, 0);
    return pl_wr_end(w);
}

/* With a list, a key must have no further build. Without one, all keys must have the same. */
static pl_err compare(struct move *m, const struct pl_policy *p, uint32_t builds)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    if (!m->has_list && !m->model) {
        PL_TRY(pl_crypto_new(&c));
        PL_TRY(pl_policy_load(&m->model, c, pl_policy_text(p), NULL));
        m->model_builds = builds;
    }
    m->widens |= in_list(m, p, builds) != builds;
    for (size_t i = 0; m->model && i < pl_policy_profiles(m->model); i++)
        m->widens |=
            m->model_builds >> i & 1 && !set_has(p, builds, pl_policy_profile_sha256(m->model, i));
    return PL_OK;
}

static pl_err plan(const struct tool_changing *k)
{
    return pl_admin_plan_reference(k->admin, ((const struct move *)k->arg)->application);
}

static pl_err skip(const struct tool_changing *k)
{
    char text[512];
    bool has_apps = false;
    (void)snprintf(text, sizeof(text), "such a key keeps its own builds, because %s",
                   pl_hsm_detail());
    for (size_t v = 0; v < pl_admin_key(k->admin)->vaults; v++) {
        const struct pl_policy *p = pl_admin_policy_at(k->admin, v);
        has_apps |= p && pl_policy_group(p, PL_GROUP_APPS);
    }
    return tool_change_set(k, TOOL_KEY_SKIPPED, has_apps || k->key->named ? text : "");
}

/* Fails the key if the change at this vault would give it a retired build back. */
static pl_err check_retirements(bool *out_failed, const struct tool_changing *k, size_t vault)
{
    const struct move *m = k->arg;
    const struct pl_policy *next = pl_admin_next_policy_at(k->admin, vault);
    char born_under[PL_TEMPLATE_NAME_SIZE], text[512];
    size_t at = 0;
    *out_failed = false;
    if (!next_at_risk(m, next, &at))
        return PL_OK;
    PL_TRY(pl_admin_application(k->admin, born_under));
    const struct pl_build *retired =
        find_undone(m, pl_admin_policy_at(k->admin, vault), next, born_under);
    if (!retired)
        return PL_OK;
    const struct pl_build *listed =
        pl_builds_find_digest(m->builds, m->application, retired->sha256, PL_BUILD_LISTED);
    *out_failed = true;
    if (listed)
        (void)snprintf(text, sizeof(text),
                       "the list would undo the retirement of %s from %s; first run `pleiad "
                       "profile retire --app %s %s`",
                       retired->name, retired->application, m->application, listed->name);
    else
        (void)snprintf(text, sizeof(text),
                       "the move would undo the retirement of %s from %s; first remove that build "
                       "from the keys that have it, with `pleiad profile retire --key`",
                       retired->name, retired->application);
    return tool_change_set(k, TOOL_KEY_FAILED, text);
}

/* The builds are compared at every vault, so that no single one can add a build to the list. */
static pl_err sort(const struct tool_changing *k)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PLAN_BYTES);
    struct move *m = k->arg;
    const struct pl_admin_vault *vault;
    if (pl_err_code(k->error) == PL_E_POLICY_UNUSABLE)
        return skip(k);
    PL_TRY(k->error);
    if (!tool_plan_is_due(k->admin)) {
        PL_TRY(pl_admin_apply(k->admin, NULL));
        return tool_change_set(k, TOOL_KEY_ALREADY, "");
    }
    const struct pl_policy *first = NULL;
    size_t due = 0;
    for (size_t v = 0; (vault = pl_admin_vault_at(k->admin, v)); v++) {
        const struct pl_policy *p = pl_admin_policy_at(k->admin, v);
        if (!vault->due)
            continue;
        if (first && !pl_span_eq(pl_json_member(pl_policy_text(first), "profiles"),
                                 pl_json_member(pl_policy_text(p), "profiles")))
            return tool_change_set(k, TOOL_KEY_FAILED,
                                   "its vaults admit different builds; run `pleiad repair`");
        first = p;
        due = v;
    }
    uint32_t builds;
    bool failed;
    PL_TRY(check_retirements(&failed, k, due));
    if (failed)
        return PL_OK;
    PL_TRY(find_builds(&builds, m, k->admin, first));
    PL_TRY(compare(m, first, builds));
    PL_TRY(pl_templates_offer(&m->templates, first));
    PL_TRY(say_plan(&text, m, first, builds));
    return tool_change_set(k, TOOL_KEY_PLANNED, (const char *)text.p);
}

static int refuse_widening(struct move *m)
{
    struct tool_each *e = &m->each;
    char text[PLAN_BYTES];
    for (struct tool_each_key *key = e->key; key < e->key + e->keys; key++) {
        if (key->outcome != TOOL_KEY_PLANNED)
            continue;
        (void)snprintf(text, sizeof(text), "%.*s", (int)strcspn(key->text, "\n"), key->text);
        tool_each_set(e, key, TOOL_KEY_FAILED, text);
    }
    (void)tool_each_finish(e, "changed");
    (void)fflush(stdout);
    tool_fail_as(e->t, m->application, PL_FAIL(POLICY_VALUE),
                 m->has_list ? "nothing was changed, because a key admits a build that the list "
                               "lacks; first retire that build, or list it with `pleiad profile "
                               "promote --app %s`"
                             : "nothing was changed, because the keys admit different builds, and "
                               "the list of %s would give all of them to each; first promote or "
                               "retire the builds that differ, or select fewer keys",
                 m->application);
    return TOOL_REFUSED;
}

/* ---- The roster ------------------------------------------------------------------------------ */

/* A key may still admit a build that is retired from another template's name. */
static int check_model(const struct move *m)
{
    const struct tool *t = m->each.t;
    const struct pl_build *b;
    const char *cause = m->model && !m->model_builds ? "its keys admit only retired builds" : NULL;
    for (size_t i = 0; m->model && (b = pl_builds_at(m->builds, i)); i++)
        if (b->state == PL_BUILD_RETIRED && strcmp(b->application, m->application) == 0 &&
            set_has(m->model, m->model_builds, b->sha256))
            cause = "these keys admit a build that is retired from it";
    if (!m->has_list && !m->model)
        cause = "no selected key has builds that could become its list";
    if (!cause)
        return -1;
    tool_each_show(&m->each, TOOL_KEY_SKIPPED);
    tool_each_show(&m->each, TOOL_KEY_FAILED);
    (void)fflush(stdout);
    tool_fail_as(t, m->application, PL_FAIL(POLICY_VALUE),
                 "%s; first list a build with `pleiad profile promote --app %s --name NAME FILE`",
                 cause, m->application);
    return m->each.unreachable ? TOOL_UNREACHABLE : TOOL_REFUSED;
}

static bool has_reference(const struct move *m, const char *name)
{
    for (const struct pl_template *at = m->templates.at; at < m->templates.at + m->templates.n;
         at++)
        if (strcmp(at->name, name) == 0 && at->policy &&
            pl_policy_refers_to(at->policy, m->application))
            return true;
    return false;
}

/* A pattern may also fit another application's template, which shares no build with this one. */
static pl_err draft_template(struct move *m, const struct pl_template *old)
{
    struct pl_policy *next PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_policy *p = old->policy;
    const char *cause = NULL;
    pl_err e = PL_OK;
    if (!p)
        cause = "its text is not known";
    else if (pl_err_code(e = pl_policy_with_reference(&next, p, m->application)) ==
             PL_E_POLICY_UNUSABLE)
        cause = pl_hsm_detail();
    else if (!in_list(m, p, pl_policy_builds_of(p, m->application)))
        cause = "it admits none of the listed builds";
    else if (e == PL_OK && find_undone(m, p, next, old->name))
        cause = "it would then admit a build that is retired from it";
    if (cause)
        tool_note(m->each.t, "the template %s gets no reference, because %s", old->name, cause);
    PL_TRY(cause ? PL_OK : e);
    return cause ? PL_OK : tool_templates_put(&m->roster, old->name, pl_policy_text(next));
}

static bool is_newest(const struct pl_templates *all, size_t at)
{
    for (size_t i = at + 1; i < all->n; i++)
        if (strcmp(all->at[i].name, all->at[at].name) == 0)
            return false;
    return true;
}

/* The templates of one name differ only in their builds, so one new template serves for all. */
static pl_err draft_roster(struct move *m)
{
    struct pl_templates *all = &m->templates;
    m->roster.adds = true;
    m->roster.list = (struct tool_new_list){m->application, m->model, m->model_builds};
    for (size_t i = 0; i < all->n; i++) {
        if (!tool_selects_application(&m->each, all->at[i].name))
            continue;
        PL_TRY(pl_template_load(&all->at[i], m->each.hsm));
        if (is_newest(all, i) && !has_reference(m, all->at[i].name))
            PL_TRY(draft_template(m, &all->at[i]));
    }
    return PL_OK;
}

static int survey(struct tool_each *e, const struct tool_change *change)
{
    struct move *m = change->arg;
    const struct pl_build *b;
    pl_err why = pl_builds_read(&m->builds, e->hsm, NULL, PL_BUILDS_IN_FORCE);
    if (why != PL_OK)
        return tool_use_fail(e->t, m->application, why);
    for (size_t i = 0; (b = pl_builds_at(m->builds, i)); i++)
        m->has_list |= is_listed(m, b);
    pl_templates_list(&m->templates, e->hsm);
    tool_change_plan(e, change);
    const int code = m->widens ? refuse_widening(m) : check_model(m);
    if (code >= 0)
        return code;
    why = draft_roster(m);
    return why == PL_OK ? -1 : tool_use_fail(e->t, "the templates", why);
}

/* Whoever signed a folder of requests could have removed or replaced the one for the roster. */
static int apply_signed_roster(struct move *m, const char *folder)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_builds *now PL_CLEANUP(pl_builds_cleanup) = NULL;
    struct tool *t = m->each.t;
    const struct pl_build *b;
    size_t listed = 0;
    const int code = tool_templates_apply(&m->roster, t, folder);
    if (code >= 0 || !m->model)
        return code;
    pl_err e = tool_member_hsm(&hsm, t);
    if (e == PL_OK)
        e = pl_builds_read(&now, hsm, m->application, PL_BUILDS_IN_FORCE);
    if (e != PL_OK)
        return tool_use_fail(t, m->application, e);
    for (size_t i = 0; (b = pl_builds_at(now, i)); i++)
        listed += is_listed(m, b) && set_has(m->model, m->model_builds, b->sha256);
    if (listed >= (size_t)__builtin_popcount(m->model_builds))
        return -1;
    tool_fail_as(t, folder, PL_FAIL(APPROVAL_FILE),
                 "no key was changed, because the folder lacks the request that lists the builds "
                 "of %s; write new requests with --out",
                 m->application);
    return TOOL_REFUSED;
}

/* Brings the roster into force if it can. Otherwise every key must wait for it, even one whose
 * policy the caller could change alone. */
static int change_roster(struct tool_each *e, void *move)
{
    struct move *m = move;
    struct tool *t = e->t;
    if (tool_text(t, "approval"))
        return apply_signed_roster(m, tool_text(t, "approval"));
    if (!tool_each_count(e, TOOL_KEY_PLANNED))
        return tool_templates_commit(&m->roster, t);
    if (tool_text(t, "out"))
        return -1;
    const pl_err why = tool_templates_draft(&m->request, &m->roster, t, tool_home_name(t));
    if (why != PL_OK)
        return tool_use_fail(t, "roster", why);
    const unsigned missing = m->request ? pl_team_missing(m->request, NULL) : 0;
    for (size_t i = 0; i < e->keys; i++)
        e->key[i].approvals = missing;
    return m->request && !missing ? tool_templates_enact(t, m->request) : -1;
}

static pl_err request_roster(struct pl_approval **out, struct tool *t,
                             const struct pl_waiting *keys, void *move)
{
    struct move *m = move;
    (void)t, (void)keys;
    *out = m->request && pl_team_missing(m->request, NULL) ? m->request : NULL;
    m->request = *out ? NULL : m->request;
    return PL_OK;
}

/* ---- The command ----------------------------------------------------------------------------- */

static int check_usage(struct tool *t)
{
    static const char *const unfit[] = {"set",      "seen",  "owner",       "resume",
                                        "identity", "token", "auto-migrate"};
    if (t->n_args)
        return tool_usage(t, "give either a new policy or --application");
    for (size_t i = 0; i < sizeof(unfit) / sizeof(*unfit); i++)
        if (tool_nth(t, unfit[i], 0))
            return tool_usage(t, "--%s does not go with --application", unfit[i]);
    if (!pl_is_policy_name(pl_span_str(tool_text(t, "application"))))
        return tool_usage(t, "an application's name has 1 to 31 of a-z A-Z 0-9 - _ .");
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_fail_with(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
                              "only a team has lists of builds, and this is not a team's folder");
    if (!tool_may_ask(t) && !tool_text(t, "out") && !tool_text(t, "approval"))
        return tool_usage(t, "--application acts as the folder's member, and so takes no --as");
    return -1;
}

int tool_policy_move(struct tool *t)
{
    struct move m PL_CLEANUP(move_end) = {.application = tool_text(t, "application")};
    int code = check_usage(t);
    if (code >= 0)
        return code;
    code = tool_change_run(
        &m.each, t,
        &(struct tool_change){.plan = plan,
                              .arg = &m,
                              .list = {sort, "Let these keys follow the list?", "changed"},
                              .survey = survey,
                              .begin = change_roster,
                              .request_roster = request_roster,
                              .selects_more = tool_pattern_names_template,
                              .always_asks = true});
    const int failure = tool_each_count(&m.each, TOOL_KEY_REQUESTED) && tool_text(t, "out")
                            ? tool_templates_request(&m.roster, t, tool_text(t, "out"))
                            : -1;
    return failure < 0 ? code : failure;
}
