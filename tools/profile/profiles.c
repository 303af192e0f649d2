/* pleiad profile for several keys, and the file in which a review pins a promotion. */
#include "platform/platform.h"
#include "pleiad/team.h"
#include "tools/cli/keys.h"
#include "tools/cli/each_change.h"
#include "tools/profile.h"
#include "tools/team/templates.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

enum { REVIEW_MAX = 16 << 20 };
static const char review_typ[] = "pleiad-review-1";

/* ---- The review file ------------------------------------------------------------------------- */

/* Pins the planned ones among these keys; `name` is NULL for the keys of a folder. */
static int write_pins(const struct tool *t, const struct tool_each_key *key, size_t n,
                      const char *name)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(REVIEW_MAX);
    struct pl_jw j = pl_jw(&w);
    if (!tool_text(t, "out"))
        return -1;
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "keys", '[');
    for (size_t i = 0; i < n; i++) {
        if (key[i].outcome != TOOL_KEY_PLANNED)
            continue;
        PL_ASSERT(name || key[i].health);
        pl_jw_open(&j, '{');
        pl_jw_put_text(&j, "id", key[i].id);
        pl_jw_put_text(&j, "key", name ? name : key[i].health->name);
        pl_jw_put_text(&j, "seen", key[i].seen);
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    pl_jw_put_text(&j, "typ", review_typ);
    pl_jw_close(&j, '}');
    pl_wr_str(&w, "\n");
    pl_err e = pl_wr_end(&w);
    if (e == PL_OK)
        e = pl_file_write(tool_text(t, "out"), pl_wr_span(&w), 0644, PL_FILE_REPLACE);
    return e == PL_OK ? -1 : tool_fail(t, tool_text(t, "out"), e);
}

static void pin(struct tool_each_key *key, const struct pl_admin *admin)
{
    memcpy(key->id, pl_admin_planned(admin)->id, sizeof(key->id));
    memcpy(key->seen, pl_admin_planned(admin)->becomes, sizeof(key->seen));
}

static bool is_pinned(const struct tool_each_key *key, const struct pl_admin *admin)
{
    return strcmp(key->id, pl_admin_planned(admin)->id) == 0 &&
           strcmp(key->seen, pl_admin_planned(admin)->becomes) == 0;
}

static bool read_member(char *out, size_t cap, size_t min, struct pl_span object, const char *name)
{
    struct pl_json j;
    size_t n;
    pl_json_init(&j, pl_json_member(object, name));
    return pl_json_str(&j, out, cap, min, &n);
}

/* Calls `take` for each key of --reviewed. */
static int read_pins(const struct tool *t,
                     void (*take)(void *arg, const char *name, const struct tool_each_key *pinned),
                     void *arg)
{
    const char *path = tool_text(t, "reviewed");
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct tool_each_key key = {0};
    char name[PATH_MAX];
    struct pl_span item;
    struct pl_json j;
    const pl_err e = tool_read(&text, path, REVIEW_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    bool valid =
        read_member(name, sizeof(name), 1, pl_wr_span(&text), "typ") && !strcmp(name, review_typ);
    pl_json_init(&j, pl_json_member(pl_wr_span(&text), "keys"));
    for (pl_json_array(&j); valid && pl_json_item(&j) && pl_json_raw(&j, &item);) {
        valid = read_member(key.id, sizeof(key.id), 64, item, "id") &&
                read_member(key.seen, sizeof(key.seen), 64, item, "seen") &&
                read_member(name, sizeof(name), 1, item, "key");
        if (valid)
            take(arg, name, &key);
    }
    if (valid && pl_json_end(&j) == PL_OK)
        return -1;
    tool_fail_as(t, path, PL_FAIL(JSON_MISSING),
                 "this is not a review; write one with `pleiad profile review --out`");
    return TOOL_REFUSED;
}

int tool_profile_write_pin(const struct tool *t, const struct pl_admin *admin)
{
    struct tool_each_key key = {.outcome = TOOL_KEY_PLANNED};
    pin(&key, admin);
    return write_pins(t, &key, 1, pl_admin_key(admin)->name);
}

struct lookup {
    const struct pl_admin *admin;
    bool pinned;
};

static void compare_pin(void *arg, const char *name, const struct tool_each_key *pinned)
{
    struct lookup *l = arg;
    l->pinned |= strcmp(name, pl_admin_key(l->admin)->name) == 0 && is_pinned(pinned, l->admin);
}

int tool_profile_check_pin(const struct tool *t, const struct pl_admin *admin)
{
    struct lookup l = {.admin = admin};
    const int code = read_pins(t, compare_pin, &l);
    if (code >= 0 || l.pinned)
        return code;
    tool_fail_as(t, tool_text(t, "reviewed"), PL_FAIL(POLICY_VERSION),
                 "this change of this key is not the one that was reviewed; review it again");
    return TOOL_REFUSED;
}

/* ---- What the vaults have -------------------------------------------------------------------- */

static struct pl_span member_at(struct pl_span json, const char *first, const char *second)
{
    const struct pl_span outer = pl_json_member(json, first);
    return outer.n ? pl_json_member(outer, second) : outer;
}

struct census {
    size_t answered, having;
    size_t as_pinned; /* vaults whose policy is the one that the key is pinned to */
};

static struct census count_vaults(const struct pl_admin *admin, const struct tool_each_key *key,
                                  const char *profile)
{
    struct census n = {0};
    const struct pl_admin_vault *v;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++) {
        const struct pl_span policy = tool_span(v->policy);
        if (!policy.n)
            continue;
        n.answered++;
        n.having += member_at(policy, "profiles", profile).n ||
                    member_at(policy, "vault_profiles", profile).n;
        n.as_pinned += strcmp(v->seen, key->seen) == 0;
    }
    return n;
}

static pl_err all_answered(const struct pl_admin *admin)
{
    return tool_all_answered(pl_admin_report(admin));
}

static pl_err settle(struct tool_each *e, struct tool_each_key *key, const struct pl_admin *admin)
{
    const struct pl_admin_vault *v;
    bool changed = false;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++)
        changed |= v->outcome != PL_ADMIN_ALREADY && v->outcome != PL_ADMIN_ABSENT;
    return tool_each_set(e, key, changed ? TOOL_KEY_CHANGED : TOOL_KEY_ALREADY, "");
}

static pl_err apply(const struct tool_changing *k)
{
    const struct pl_admin_options options = tool_change_options(k);
    PL_TRY(tool_note_unsearched(k->each->t, pl_admin_apply(k->admin, &options)));
    if (k->arg)
        tool_templates_add(k->arg, k->each->t, k->admin);
    return settle(k->each, k->key, k->admin);
}

static pl_err draft_template(struct pl_hsm_result **out, const struct tool_changing *k)
{
    (void)out;
    tool_templates_add(k->arg, k->each->t, k->admin);
    return PL_OK;
}

/* Whoever names single keys may be trying a build out, so their requests leave the template alone.
 * The keys that a promotion has `left_out` count as failed, but do not hold the template back. */
static int change_builds(struct tool_each *e, size_t left_out, struct tool_change change)
{
    struct tool_templates templates PL_CLEANUP(tool_templates_free) = {0};
    struct tool *t = e->t;
    change.request = !e->items.n || e->items.has_pattern ? draft_template : NULL;
    change.arg = &templates;
    const int code = tool_change_planned(e, &change);
    const bool is_done =
        code == TOOL_DONE || (left_out && !e->incomplete && !tool_each_count(e, TOOL_KEY_PLANNED) &&
                              tool_each_count(e, TOOL_KEY_FAILED) == left_out);
    int failure = -1;
    if (tool_each_count(e, TOOL_KEY_REQUESTED))
        failure = tool_templates_request(&templates, t, tool_text(t, "out"));
    else if (is_done && tool_text(t, "approval"))
        failure = tool_templates_apply(&templates, t, tool_text(t, "approval"));
    else
        (void)tool_templates_offer(&templates, t);
    return failure < 0 ? code : failure;
}

/* ---- stage ----------------------------------------------------------------------------------- */

/* Whether every vault that shows its policy has no place for the profile. */
static bool has_no_place(const struct pl_admin *admin, const char *app)
{
    const struct pl_admin_vault *v;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++) {
        const struct pl_span policy = tool_span(v->policy);
        if (policy.n && (app ? member_at(pl_json_member(policy, "principals"), "apps", app).n
                             : member_at(policy, "mutability", "vault_profiles").n))
            return false;
    }
    return true;
}

/* A platform may stage without the right to read the policy, so a failure to read is no error. */
static pl_err stage(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                    void *arg)
{
    const struct pl_stage_spec *spec = arg;
    if (pl_admin_read_policy(admin) == PL_OK && has_no_place(admin, spec->app))
        return tool_each_set(e, key, TOOL_KEY_SKIPPED,
                             spec->app ? "" : "the policy lets nobody add a vault profile");
    PL_TRY(pl_admin_stage(admin, spec, key->id));
    return settle(e, key, admin);
}

int tool_profile_stage_all(struct tool *t, struct pl_stage_spec *spec)
{
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    const int code = tool_each_begin(&e, t);
    if (code >= 0)
        return code;
    tool_each_run(&e, "staging", TOOL_KEY_OPEN, stage, spec);
    if (tool_each_count(&e, TOOL_KEY_SKIPPED) == e.keys)
        tool_note(t, "the profile applies to no key of the folder");
    return tool_each_finish(&e, "staged");
}

/* ---- review and promote ---------------------------------------------------------------------- */

/* No vault that answered has the proposal, which is also so after its promotion. */
static pl_err not_staged(struct tool_each *e, struct tool_each_key *key,
                         const struct pl_admin *admin)
{
    const struct census n = count_vaults(admin, key, e->t->args[0]);
    const size_t done = key->seen[0] ? n.as_pinned : n.having;
    if (!key->seen[0] && done == 0)
        return tool_each_set(e, key, TOOL_KEY_SKIPPED,
                             e->items.n ? "no such profile is staged" : "");
    PL_TRY(all_answered(admin));
    if (done == n.answered)
        return tool_each_set(e, key, TOOL_KEY_ALREADY, "");
    return tool_each_set(e, key, TOOL_KEY_FAILED,
                         "a vault has neither the proposal nor its result; stage it again");
}

static pl_err review(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                     void *arg)
{
    char *text = NULL;
    (void)arg;
    pl_err why = pl_admin_plan_promote(admin, e->t->args[0]);
    if (pl_err_code(why) == PL_E_STAGED_NONE)
        return not_staged(e, key, admin);
    PL_TRY(why);
    pin(key, admin);
    why = tool_profile_review_text(&text, e->t, admin);
    if (why == PL_OK)
        tool_each_set(e, key, TOOL_KEY_PLANNED, text);
    free(text);
    return why;
}

static pl_err plan_pinned(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                          void *arg)
{
    (void)arg;
    const pl_err why = pl_admin_plan_promote(admin, e->t->args[0]);
    if (pl_err_code(why) == PL_E_STAGED_NONE)
        return not_staged(e, key, admin);
    PL_TRY(why);
    if (!is_pinned(key, admin))
        return tool_each_set(e, key, TOOL_KEY_FAILED,
                             "the proposal or the policy has changed; review it again");
    return PL_OK;
}

int tool_profile_review_all(struct tool *t)
{
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    int code = tool_each_begin(&e, t);
    if (code >= 0)
        return code;
    tool_each_run(&e, "reviewing", TOOL_KEY_OPEN, review, NULL);
    tool_each_show(&e, TOOL_KEY_PLANNED);
    code = write_pins(t, e.key, e.keys, NULL);
    return code >= 0 ? code : tool_each_finish(&e, "to promote");
}

static void take_pin(void *arg, const char *name, const struct tool_each_key *pinned)
{
    struct tool_each *e = arg;
    struct tool_each_key *key = tool_each_find(e, name);
    /* The review of a single key has the name in its descriptor, and not the team's name for it. */
    if (!key && e->keys == 1 && e->key->named &&
        (e->key->descriptor || strchr(e->key->health->name, '/')))
        key = e->key;
    if (!key) {
        tool_note(e->t, "%s was reviewed, but is not in the folder or not selected", name);
    } else if (key->outcome == TOOL_KEY_OPEN) {
        key->outcome = TOOL_KEY_PLANNED;
        memcpy(key->id, pinned->id, sizeof(key->id));
        memcpy(key->seen, pinned->seen, sizeof(key->seen));
    }
}

/* An application may have created a key since the review. Other keys still get the build. */
static pl_err fail_if_left_out(struct tool_each *e, struct tool_each_key *key,
                               struct pl_admin *admin, void *left_out)
{
    PL_TRY(pl_admin_read_policy(admin));
    if (count_vaults(admin, key, e->t->args[0]).having)
        return tool_each_set(e, key, TOOL_KEY_SKIPPED, "");
    ++*(size_t *)left_out;
    return tool_each_set(e, key, TOOL_KEY_FAILED,
                         "it is not in the review, so it does not get this build; stage, review "
                         "and promote again before you retire its present one");
}

/* Whether it is the key of an application that the review includes, or that a pattern names. */
static bool is_related(const struct tool_each *e, const char *name)
{
    const char *slash = strchr(name, '/');
    for (size_t i = 0; slash && i < e->items.n; i++)
        if (*e->items.item[i] != '*' && fnmatch(e->items.item[i], name, 0) == 0)
            return true;
    for (size_t i = 0; slash && i < e->keys; i++)
        if (e->key[i].outcome == TOOL_KEY_PLANNED &&
            strncmp(e->key[i].health->name, name, (size_t)(slash - name) + 1) == 0)
            return true;
    return false;
}

/* Returns how many related keys have failed because the review lacks them. */
static size_t settle_unreviewed(struct tool_each *e)
{
    size_t left_out = 0;
    for (struct tool_each_key *key = e->key; key < e->key + e->keys; key++)
        if (!key->deleted && (key->outcome == TOOL_KEY_OPEN || key->outcome == TOOL_KEY_SKIPPED))
            key->outcome = is_related(e, key->health->name) ? TOOL_KEY_OPEN : TOOL_KEY_SKIPPED;
    tool_each_run(e, "reading policies", TOOL_KEY_OPEN, fail_if_left_out, &left_out);
    return left_out;
}

int tool_profile_promote_all(struct tool *t)
{
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    /* An approver could have staged another build under the same name, but not the same id. */
    const bool pinned =
        tool_text(t, "reviewed") || (tool_text(t, "approval") && strlen(t->args[0]) == 64);
    if (tool_text(t, "seen") || (tool_flag(t, "yes") && !pinned))
        return tool_usage(t, "to promote without a question, write a review with `pleiad profile "
                             "review --all --out FILE`, and give --reviewed FILE");
    int code = tool_each_begin(&e, t);
    if (code >= 0)
        return code;
    if (tool_text(t, "reviewed"))
        code = read_pins(t, take_pin, &e);
    else
        tool_each_run(&e, "reviewing", TOOL_KEY_OPEN, review, NULL);
    if (code >= 0)
        return code;
    const size_t concerned = tool_each_count(&e, TOOL_KEY_PLANNED) +
                             tool_each_count(&e, TOOL_KEY_ALREADY) +
                             tool_each_count(&e, TOOL_KEY_FAILED);
    if (!concerned && !tool_text(t, "reviewed"))
        return tool_fail(t, t->args[0], PL_FAIL(STAGED_NONE));
    const size_t left_out = settle_unreviewed(&e);
    return change_builds(&e, left_out,
                         (struct tool_change){.question = "Promote it for these keys?",
                                              .done = "promoted",
                                              .always_asks = true,
                                              .never_asks = pinned,
                                              .prepare = plan_pinned,
                                              .apply = apply});
}

/* ---- retire ---------------------------------------------------------------------------------- */

/* A vault shows a policy in canonical form. */
static const char *effect_of_retiring(struct pl_span policy, const char *build)
{
    const size_t alone = strlen("{\"\":}") + strlen(build) + member_at(policy, "profiles", build).n;
    return pl_json_member(policy, "profiles").n == alone
               ? "That build can no longer use them. WARNING: it is their last build, so no "
                 "application can until another is promoted."
               : "That build can no longer use them.";
}

static pl_err find_profile(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                           void *arg)
{
    (void)arg;
    PL_TRY(pl_admin_read_policy(admin));
    const struct pl_admin_vault *v;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++)
        if (v->policy.n && member_at(tool_span(v->policy), "profiles", e->t->args[0]).n)
            return tool_each_set(e, key, TOOL_KEY_PLANNED,
                                 effect_of_retiring(tool_span(v->policy), e->t->args[0]));
    if (count_vaults(admin, key, e->t->args[0]).having)
        return tool_each_set(e, key, TOOL_KEY_PLANNED,
                             "They can no longer be moved or replicated to such vaults.");
    PL_TRY(all_answered(admin)); /* a silent vault may have it */
    if (key->descriptor) { /* and so may another generation, which an empty plan reaches too */
        PL_TRY(pl_admin_plan_retire(admin, e->t->args[0]));
        PL_TRY(pl_admin_apply(admin, NULL));
    }
    return tool_each_set(e, key, TOOL_KEY_SKIPPED, "");
}

static pl_err plan_retirement(struct tool_each *e, struct tool_each_key *key,
                              struct pl_admin *admin, void *arg)
{
    (void)key, (void)arg;
    return pl_admin_plan_retire(admin, e->t->args[0]);
}

int tool_profile_check_retired(const struct tool *t, struct pl_admin *admin)
{
    const pl_err why = pl_admin_check_retired(admin, t->args[0]);
    if (pl_err_code(why) != PL_E_POLICY_NAME)
        return why == PL_OK ? -1 : tool_use_fail(t, t->args[0], why);
    tool_fail_as(
        t, t->args[0], why,
        "the team has no record of retiring it either; check the name with `pleiad key access`");
    return TOOL_REFUSED;
}

static int retire_nothing(const struct tool_each *e)
{
    struct pl_admin *admin = NULL;
    tool_note(e->t, "no key has a profile `%s`, so nothing is retired", e->t->args[0]);
    if (!e->keys || !pl_team_is_folder(tool_home_name(e->t)))
        return -1;
    const pl_err why = pl_admin_open(&admin, e->use.hsm, tool_each_path(e->key));
    const int code = why == PL_OK ? tool_profile_check_retired(e->t, admin)
                                  : tool_use_fail(e->t, e->key->health->name, why);
    pl_admin_close(admin);
    return code;
}

int tool_profile_retire_all(struct tool *t)
{
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    int code = tool_each_begin(&e, t);
    if (code >= 0)
        return code;
    tool_each_run(&e, "reading policies", TOOL_KEY_OPEN, find_profile, NULL);
    if (tool_each_count(&e, TOOL_KEY_SKIPPED) == e.keys)
        code = retire_nothing(&e);
    if (code >= 0)
        return code;
    return change_builds(&e, 0,
                         (struct tool_change){.question = "Retire the profile of these keys?",
                                              .done = "retired",
                                              .prepare = plan_retirement,
                                              .apply = apply});
}

/* ---- revoke ---------------------------------------------------------------------------------- */

static pl_err plan_drop(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                        void *arg)
{
    (void)arg;
    const pl_err why = pl_admin_plan_drop(admin, e->t->args[0]);
    const struct pl_admin_vault *v;
    bool promoted = why != PL_OK && count_vaults(admin, key, e->t->args[0]).having;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++)
        promoted |= v->in_force;
    if (promoted)
        return tool_each_set(e, key, TOOL_KEY_FAILED,
                             "it was promoted; withdraw it with `pleiad profile retire`");
    if (why == PL_OK)
        return tool_each_set(e, key, TOOL_KEY_PLANNED, "Discard the staged profile.");
    PL_TRY(pl_err_code(why) == PL_E_STAGED_NONE ? all_answered(admin) : why);
    return tool_each_set(e, key, TOOL_KEY_SKIPPED, "no such profile is staged");
}

int tool_profile_revoke_all(struct tool *t)
{
    return tool_change_keys(t, plan_drop,
                            &(struct tool_change){.question = "Revoke it for these keys?",
                                                  .done = "revoked",
                                                  .prepare = plan_drop,
                                                  .apply = apply});
}
