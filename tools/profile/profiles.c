/* pleiad profile stage, review, promote, retire and revoke, and the file in which a review pins a
 * promotion. */
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/customers.h"
#include "private/team.h"
#include "tools/cli/asking.h"
#include "tools/cli/each_change.h"
#include "tools/profile.h"
#include "tools/profile/literal_holds.h"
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

/* The review of a single key has the name in its descriptor, and not the team's name for it. */
static void take_pin(struct tool_each *e, const char *only, const char *name,
                     const struct tool_each_key *pinned)
{
    struct tool_each_key *key = strcmp(name, only) == 0 ? e->key : tool_each_find(e, name);
    if (!key && !e->alone) {
        tool_note(e->t, "%s was reviewed, but is not in the folder or not selected", name);
    } else if (key && key->outcome == TOOL_KEY_OPEN) {
        key->outcome = TOOL_KEY_PLANNED;
        memcpy(key->id, pinned->id, sizeof(key->id));
        memcpy(key->seen, pinned->seen, sizeof(key->seen));
    }
}

/* Pins the keys of --reviewed. `only` is the handle of the list's only key, or NULL. */
static int read_pins(struct tool_each *e, const struct pl_admin *only)
{
    const struct tool *t = e->t;
    const char *path = tool_text(t, "reviewed");
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct tool_each_key key = {0};
    char name[PATH_MAX];
    struct pl_span item;
    struct pl_json j;
    const pl_err why = tool_read(&text, path, REVIEW_MAX);
    if (why != PL_OK)
        return tool_fail(t, path, why);
    bool valid =
        read_member(name, sizeof(name), 1, pl_wr_span(&text), "typ") && !strcmp(name, review_typ);
    pl_json_init(&j, pl_json_member(pl_wr_span(&text), "keys"));
    for (pl_json_array(&j); valid && pl_json_item(&j) && pl_json_raw(&j, &item);) {
        valid = read_member(key.id, sizeof(key.id), 64, item, "id") &&
                read_member(key.seen, sizeof(key.seen), 64, item, "seen") &&
                read_member(name, sizeof(name), 1, item, "key");
        if (valid)
            take_pin(e, only ? pl_admin_key(only)->name : "", name, &key);
    }
    if (valid && pl_json_end(&j) == PL_OK)
        return -1;
    tool_fail_as(t, path, PL_FAIL(JSON_MISSING),
                 "this is not a review; write one with `pleiad profile review --out`");
    return TOOL_REFUSED;
}

/* ---- What the vaults have -------------------------------------------------------------------- */

static struct pl_span member_at(struct pl_span json, const char *first, const char *second)
{
    const struct pl_span outer = pl_json_member(json, first);
    return outer.n ? pl_json_member(outer, second) : outer;
}

struct census {
    size_t answered, having, in_force;
    size_t as_pinned; /* vaults whose policy is the one that the key is pinned to */
};

static struct census count_vaults(const struct pl_admin *admin, const struct tool_each_key *key,
                                  const char *profile)
{
    struct census n = {0};
    const struct pl_admin_vault *v;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++) {
        const struct pl_span policy = tool_span(v->policy);
        n.in_force += v->in_force;
        if (!policy.n)
            continue;
        n.answered++;
        n.having += member_at(policy, "profiles", profile).n ||
                    member_at(policy, "vault_profiles", profile).n;
        n.as_pinned += strcmp(v->seen, key->seen) == 0;
    }
    return n;
}

/* ---- What the verbs share -------------------------------------------------------------------- */

struct job {
    struct tool_each each;
    struct tool_profiles *one;
    struct tool_templates templates;
    struct tool_holds holds;
    int holds_failure; /* the exit code if one of them has failed; otherwise 0 */
    const struct pl_stage_spec *spec;
    size_t left_out;          /* keys that have failed because the review lacks them */
    bool templates_requested; /* together with the keys, in a waiting request */
    bool retire_promoted;     /* the person has agreed to that for a revocation */
};

static void job_end(struct job *j)
{
    tool_each_end(&j->each);
    tool_profiles_end(&j->one);
    tool_templates_free(&j->templates);
    tool_holds_free(&j->holds);
}

static pl_err settle(const struct tool_changing *k)
{
    const struct pl_admin_vault *v;
    for (size_t i = 0; (v = pl_admin_vault_at(k->admin, i)); i++)
        if (v->outcome != PL_ADMIN_ALREADY && v->outcome != PL_ADMIN_ABSENT)
            return tool_change_set(k, TOOL_KEY_CHANGED, "");
    return tool_change_set(k, TOOL_KEY_ALREADY, "");
}

/* A hold stops the build in the templates too, so those then need no change. */
static void draft_roster(const struct tool_changing *k, bool with_template)
{
    struct job *j = k->arg;
    char label[PL_TEMPLATE_NAME_SIZE];
    tool_application_label(label, k->key);
    const bool is_held =
        j->holds.n && !j->holds_failure && tool_selects_application(k->each, label);
    if (with_template && !is_held)
        tool_templates_add(&j->templates, k->each->t, k->admin);
    if (j->templates.adds)
        tool_templates_readmit(&j->templates, k->each->t, k->admin);
}

static pl_err apply(const struct tool_changing *k)
{
    struct job *j = k->arg;
    struct pl_admin_options options = tool_change_options(k);
    options.retire_promoted = j->retire_promoted;
    PL_TRY(tool_note_unsearched(k->each->t, pl_admin_apply(k->admin, &options)));
    draft_roster(k, true);
    return settle(k);
}

static int load(const struct tool_changing *k)
{
    return tool_profiles_load(k->each->t, ((struct job *)k->arg)->one, k->each->t->args[0],
                              k->error);
}

static int print(const struct tool_changing *k)
{
    tool_seats_overtaken(k->each->t, k->seats);
    return tool_profiles_print(k->each->t, ((struct job *)k->arg)->one, k->error);
}

/* Whoever names single keys may be trying a build out, so the template stays as it is. */
static pl_err draft_template(const struct tool_changing *k)
{
    draft_roster(k, !tool_names_single_keys(k->each));
    return PL_OK;
}

/* The keys that a promotion has left out count as failed, but do not hold the template back. */
static bool are_keys_done(const struct job *j, int code)
{
    const struct tool_each *e = &j->each;
    return code == TOOL_DONE ||
           (j->left_out && !e->incomplete && !tool_each_count(e, TOOL_KEY_PLANNED) &&
            tool_each_count(e, TOOL_KEY_FAILED) == j->left_out);
}

static int change_templates(struct job *j, int code)
{
    const struct tool_each *e = &j->each;
    struct tool *t = e->t;
    const bool is_done = are_keys_done(j, code);
    if (j->templates_requested)
        return -1;
    if (tool_each_count(e, TOOL_KEY_REQUESTED) && tool_text(t, "out"))
        return tool_templates_request(&j->templates, t, tool_text(t, "out"));
    const int failure = is_done && tool_text(t, "approval")
                            ? tool_templates_apply(&j->templates, t, tool_text(t, "approval"))
                            : -1;
    const bool commits = is_done && failure < 0 && j->templates.adds && !tool_text(t, "identity");
    if (!commits || tool_names_single_keys(e))
        tool_templates_offer(&j->templates, e);
    if (commits) /* the keys have the build, so a roster that waits for others is no failure */
        (void)tool_templates_commit(&j->templates, t);
    return failure;
}

static pl_err request_templates(struct pl_approval **out, struct tool *t,
                                const struct pl_waiting *keys, void *job)
{
    (void)keys;
    struct job *j = job;
    PL_TRY(tool_templates_draft(out, &j->templates, t, tool_home_name(t)));
    j->templates_requested = *out != NULL;
    return PL_OK;
}

static pl_err plan_promotion(const struct tool_changing *k)
{
    return pl_admin_plan_promote(k->admin, k->each->t->args[0]);
}

static int run(struct tool *t, const struct pl_stage_spec *spec, struct tool_change change)
{
    struct job j PL_CLEANUP(job_end) = {.one = calloc(1, sizeof(*j.one)), .spec = spec};
    if (!j.one)
        return tool_fail(t, "profile", PL_FAIL(NO_MEMORY));
    j.templates.adds = change.plan == plan_promotion;
    change.arg = &j;
    change.request_roster = request_templates;
    change.one.seats = &j.one->s;
    const int code = tool_change_run(&j.each, t, &change);
    const int failure = change.request ? change_templates(&j, code) : -1;
    if (!change.request)
        tool_templates_offer(&j.templates, &j.each);
    return failure >= 0 ? failure : j.holds_failure ? j.holds_failure : code;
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
static pl_err sort_for_staging(const struct tool_changing *k)
{
    const char *app = ((struct job *)k->arg)->spec->app;
    if (pl_admin_read_policy(k->admin) == PL_OK && has_no_place(k->admin, app))
        return tool_change_set(k, TOOL_KEY_SKIPPED,
                               app ? "" : "the policy lets nobody add a vault profile");
    return tool_change_set(k, TOOL_KEY_PLANNED, "");
}

static int survey_for_staging(struct tool_each *e, const struct tool_change *change)
{
    tool_change_plan(e, change);
    if (tool_each_count(e, TOOL_KEY_SKIPPED) == e->keys)
        tool_note(e->t, "the profile applies to no key of the folder");
    return -1;
}

static pl_err stage(const struct tool_changing *k)
{
    PL_TRY(pl_admin_stage(k->admin, ((struct job *)k->arg)->spec, k->key->id));
    return settle(k);
}

static int print_staged(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    return *k->key->id ? print(k) : tool_app_fail(t, k->seats->j.app, t->args[0], k->error);
}

int tool_profile_stage(struct tool *t)
{
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = {0};
    const char *claim[TOOL_VALUES_MAX];
    if (tool_flag(t, "vault") && tool_text(t, "app"))
        return tool_usage(t, "give --app or --vault, not both");
    const pl_err e = tool_read(&profile, t->args[0], PL_STAGED_BYTES);
    if (e != PL_OK)
        return tool_fail(t, t->args[0], e);
    unsigned claims = 0;
    while (claims < TOOL_VALUES_MAX && (claim[claims] = tool_nth(t, "claim", claims)))
        claims++;
    const struct pl_stage_spec spec = {.app = tool_text(t, "app"),
                                       .name = tool_text(t, "name"),
                                       .profile = {profile.p, profile.n},
                                       .claim = claim,
                                       .claims = claims,
                                       .note = tool_text(t, "note")};
    return run(t, &spec,
               (struct tool_change){.apply = stage,
                                    .one = {NULL, print_staged, NULL},
                                    .list = {sort_for_staging, NULL, "staged"},
                                    .survey = survey_for_staging,
                                    .never_asks = true});
}

/* ---- review and promote ---------------------------------------------------------------------- */

/* No vault that answered has the proposal, which is also so after its promotion. */
static pl_err not_staged(const struct tool_changing *k)
{
    const struct census n = count_vaults(k->admin, k->key, k->each->t->args[0]);
    const size_t done = k->key->seen[0] ? n.as_pinned : n.having;
    if (!k->key->seen[0] && done == 0)
        return tool_change_set(k, TOOL_KEY_SKIPPED,
                               k->each->items.n ? "no such profile is staged" : "");
    PL_TRY(tool_all_answered(pl_admin_report(k->admin)));
    if (done == n.answered)
        return tool_change_set(k, TOOL_KEY_ALREADY, "");
    return tool_change_set(k, TOOL_KEY_FAILED,
                           "a vault has neither the proposal nor its result; stage it again");
}

/* The review file or the first plan pins the key, and a later plan must be the same. */
static pl_err sort_promotion(const struct tool_changing *k)
{
    char *text PL_CLEANUP(pl_heap_cleanup) = NULL;
    if (pl_err_code(k->error) == PL_E_STAGED_NONE)
        return not_staged(k);
    PL_TRY(k->error);
    if (*k->key->id && is_pinned(k->key, k->admin)) {
        k->key->outcome = TOOL_KEY_PLANNED; /* a single key is planned again for its request */
        return PL_OK;
    }
    if (*k->key->id)
        return tool_change_set(k, TOOL_KEY_FAILED,
                               "the proposal or the policy has changed; review it again");
    pin(k->key, k->admin);
    PL_TRY(tool_profile_review_text(&text, k->each->t, k->admin));
    return tool_change_set(k, TOOL_KEY_PLANNED, text);
}

static int explain_promotion(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    const int code = load(k);
    if (code >= 0 || t->json)
        return code;
    const pl_err e = tool_profile_review(stdout, t, ((struct job *)k->arg)->one);
    return e == PL_OK ? -1 : tool_fail(t, t->args[0], e);
}

static int review_one(const struct tool_changing *k)
{
    struct tool *t = k->each->t;
    struct tool_profiles *p = ((struct job *)k->arg)->one;
    int code = explain_promotion(k);
    if (code >= 0)
        return code;
    pin(k->key, k->admin);
    k->key->outcome = TOOL_KEY_PLANNED;
    code = write_pins(t, k->key, 1, pl_admin_key(k->admin)->name);
    if (code >= 0)
        return code;
    if (t->json)
        return tool_profiles_print(t, p, PL_OK);
    printf("To promote this exact change later: --yes --seen %s %s\n", k->key->seen, k->key->id);
    return tool_seats_finish(t, &p->s, PL_OK);
}

static int review_list(struct tool_each *e, const struct tool_change *change)
{
    tool_change_plan(e, change);
    tool_each_show(e, TOOL_KEY_PLANNED);
    const int code = write_pins(e->t, e->key, e->keys, NULL);
    return code >= 0 ? code : tool_each_finish(e, "to promote");
}

/* Both printers end the command after the plan. */
int tool_profile_review_run(struct tool *t)
{
    if (pl_customer_is_folder(tool_home_name(t)))
        tool_note(t, "the operator may have written this profile, and each value in a list is "
                     "accepted; compare all of them with a profile of your own, including "
                     "host_data or mr_config_id, which stands for your anchor");
    return run(t, NULL,
               (struct tool_change){.plan = plan_promotion,
                                    .one = {review_one, NULL, NULL},
                                    .list = {sort_promotion, NULL, NULL},
                                    .survey = review_list});
}

/* Since its review, another proposal may have got its name, and the key another policy. */
static int ask_to_promote(const struct tool_changing *k)
{
    struct tool *t = k->each->t;
    const char *seen = tool_text(t, "seen"), *reviewed = tool_text(t, "reviewed");
    if (!reviewed && tool_flag(t, "yes") && (strlen(t->args[0]) != 64 || !seen))
        return tool_fail_with(
            t, t->args[0], PL_FAIL(STAGED_NONE),
            "--yes needs the full id and --seen, as `pleiad profile review` prints them");
    int code = explain_promotion(k);
    if (code >= 0)
        return code;
    if (seen && strcmp(seen, pl_admin_planned(k->admin)->becomes) != 0)
        return tool_fail_with(t, t->args[0], PL_FAIL(POLICY_VERSION),
                              "the resulting policy would differ from %.16s; review it again",
                              seen);
    if (!reviewed)
        return tool_confirm(t, "Let this build use the key?");
    code = read_pins(k->each, k->admin);
    if (code >= 0 || is_pinned(k->key, k->admin))
        return code;
    tool_fail_as(t, reviewed, PL_FAIL(POLICY_VERSION),
                 "this change of this key is not the one that was reviewed; review it again");
    return TOOL_REFUSED;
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

static int survey_for_promotion(struct tool_each *e, const struct tool_change *change)
{
    const struct tool *t = e->t;
    if (tool_text(t, "reviewed")) {
        struct pl_admin *only PL_CLEANUP(pl_admin_cleanup) = NULL;
        const bool opens = tool_each_names_one(e) && tool_each_admin(&only, e, e->key) == PL_OK;
        const int code = read_pins(e, opens ? only : NULL);
        if (code >= 0)
            return code;
    } else {
        tool_change_plan(e, change);
        if (tool_each_count(e, TOOL_KEY_SKIPPED) == e->keys)
            return tool_fail(t, t->args[0], PL_FAIL(STAGED_NONE));
    }
    ((struct job *)change->arg)->left_out = settle_unreviewed(e);
    return -1;
}

int tool_profile_promote(struct tool *t)
{
    static const char usage[] = "to promote without a question, write a review with `pleiad "
                                "profile review --all --out FILE`, and give --reviewed FILE";
    /* An approver could have staged another build under the same name, but not the same id. */
    const bool pinned =
        tool_text(t, "reviewed") || (tool_text(t, "approval") && strlen(t->args[0]) == 64);
    const bool is_blind = tool_text(t, "seen") || (tool_flag(t, "yes") && !pinned);
    return run(
        t, NULL,
        (struct tool_change){.plan = plan_promotion,
                             .request = draft_template,
                             .apply = apply,
                             .one = {ask_to_promote, print, NULL},
                             .list = {sort_promotion, "Promote it for these keys?", "promoted"},
                             .survey = survey_for_promotion,
                             .usage = is_blind ? usage : NULL,
                             .always_asks = true,
                             .never_asks = pinned});
}

/* ---- retire ---------------------------------------------------------------------------------- */

/* A vault shows a policy in canonical form. */
static bool is_last_build(struct pl_span policy, const char *build)
{
    const size_t n = member_at(policy, "profiles", build).n;
    return n && pl_json_member(policy, "profiles").n == strlen("{\"\":}") + strlen(build) + n;
}

static bool retires_last_build(const struct tool_changing *k)
{
    const struct pl_admin_vault *v;
    for (size_t i = 0; (v = pl_admin_vault_at(k->admin, i)); i++)
        if (v->policy.n && is_last_build(tool_span(v->policy), k->each->t->args[0]))
            return true;
    return false;
}

static pl_err plan_retirement(const struct tool_changing *k)
{
    PL_TRY(pl_admin_plan_retire(k->admin, k->each->t->args[0]));
    if (retires_last_build(k))
        k->key->warning = "WARNING: this is the key's last build, so no application can use it "
                          "until another is promoted";
    return PL_OK;
}

static int ask_about_last_build(const struct tool_changing *k)
{
    struct tool *t = k->each->t;
    const int code = load(k);
    const bool asks = code < 0 && tool_is_typed(t) && !tool_nth_if_taken(t, "request", 0) &&
                      retires_last_build(k);
    return asks ? tool_confirm(t, "Retire it anyway?") : code;
}

static pl_err sort_retirement(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    const struct pl_admin_vault *v;
    PL_TRY(k->error);
    /* The key loses the profile in any case. */
    (void)!tool_holds_search(&((struct job *)k->arg)->holds, k->each, k->key, k->admin);
    if (k->key->warning) {
        k->key->warning = t->json ? k->key->warning : NULL; /* JSON shows no plan */
        return tool_change_set(
            k, TOOL_KEY_PLANNED,
            "That build can no longer use them. WARNING: it is their last build, so no "
            "application can until another is promoted.");
    }
    for (size_t i = 0; (v = pl_admin_vault_at(k->admin, i)); i++)
        if (v->policy.n && member_at(tool_span(v->policy), "profiles", t->args[0]).n)
            return tool_change_set(k, TOOL_KEY_PLANNED, "That build can no longer use them.");
    if (count_vaults(k->admin, k->key, t->args[0]).having)
        return tool_change_set(k, TOOL_KEY_PLANNED,
                               "They can no longer be moved or replicated to such vaults.");
    PL_TRY(tool_all_answered(pl_admin_report(k->admin))); /* a silent vault may have it */
    /* So may another generation, which an empty plan reaches too. */
    if (k->key->descriptor || k->key->named)
        PL_TRY(tool_change_confirm(k));
    return tool_change_set(k, TOOL_KEY_SKIPPED, "");
}

/* For a retirement that finds no such profile: fails unless it is a repetition. */
static int check_retired(const struct tool *t, struct pl_admin *admin)
{
    const pl_err why = pl_admin_check_retired(admin, t->args[0]);
    if (pl_err_code(why) != PL_E_POLICY_NAME)
        return why == PL_OK ? -1 : tool_use_fail(t, t->args[0], why);
    tool_fail_as(
        t, t->args[0], why,
        "the team has no record of retiring it either; check the name with `pleiad key access`");
    return TOOL_REFUSED;
}

static int survey_for_retirement(struct tool_each *e, const struct tool_change *change)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    struct tool_holds *holds = &((struct job *)change->arg)->holds;
    const int code = tool_holds_begin(holds, e);
    if (code >= 0)
        return code;
    tool_change_plan(e, change);
    tool_holds_show(holds, e);
    if (holds->n || tool_each_count(e, TOOL_KEY_SKIPPED) < e->keys)
        return -1;
    if (!e->keys && e->items.n) {
        tool_fail_as(e->t, e->t->args[0], PL_FAIL(POLICY_NAME),
                     "no key is selected, and no selected template has a profile of this name");
        return TOOL_REFUSED;
    }
    tool_note(e->t, "no key has a profile `%s`, so nothing is retired", e->t->args[0]);
    if (!e->keys || !pl_team_is_folder(tool_home_name(e->t)))
        return -1;
    const pl_err why = tool_each_admin(&admin, e, e->key);
    return why == PL_OK ? check_retired(e->t, admin)
                        : tool_use_fail(e->t, e->key->health->name, why);
}

/* The holds come first, since they stop the build everywhere at once. If one fails, the keys still
 * lose the profile. */
static int sign_holds(struct tool_each *e, void *job)
{
    struct job *j = job;
    struct tool *t = e->t;
    const bool is_due = tool_holds_are_due(&j->holds);
    if (tool_text(t, "out") && !tool_text(t, "approval")) {
        if (is_due)
            tool_note(t, "with --out nothing is retired yet; the command without it does that");
        return -1;
    }
    const bool asks = is_due && !tool_each_count(e, TOOL_KEY_PLANNED) && !tool_text(t, "approval");
    const int code = asks ? tool_confirm(t, "Retire this build?") : -1;
    if (code >= 0)
        return code;
    const int failure = tool_holds_sign(&j->holds, e);
    j->holds_failure = failure < 0 ? TOOL_DONE : failure;
    return -1;
}

/* The call is made even for an unknown profile, since it reaches the key's other generations. */
static int print_retired(const struct tool_changing *k)
{
    const bool unknown = tool_profiles_note_unknown(k->each->t, ((struct job *)k->arg)->one);
    const int code = print(k);
    const int mistyped = unknown && code == TOOL_DONE ? check_retired(k->each->t, k->admin) : -1;
    return mistyped < 0 ? code : mistyped;
}

int tool_profile_retire(struct tool *t)
{
    return run(t, NULL,
               (struct tool_change){
                   .plan = plan_retirement,
                   .request = draft_template,
                   .apply = apply,
                   .one = {ask_about_last_build, print_retired, NULL},
                   .list = {sort_retirement, "Retire the profile of these keys?", "retired"},
                   .survey = survey_for_retirement,
                   .begin = sign_holds,
                   .selects_more = tool_pattern_names_template});
}

/* ---- revoke ---------------------------------------------------------------------------------- */

static pl_err plan_drop(const struct tool_changing *k)
{
    return pl_admin_plan_drop(k->admin, k->each->t->args[0]);
}

static pl_err sort_drop(const struct tool_changing *k)
{
    const struct census n = count_vaults(k->admin, k->key, k->each->t->args[0]);
    if ((k->error != PL_OK && n.having) || n.in_force)
        return tool_change_set(k, TOOL_KEY_FAILED,
                               "it was promoted; withdraw it with `pleiad profile retire`");
    if (k->error == PL_OK)
        return tool_change_set(k, TOOL_KEY_PLANNED, "Discard the staged profile.");
    PL_TRY(pl_err_code(k->error) == PL_E_STAGED_NONE ? tool_all_answered(pl_admin_report(k->admin))
                                                     : k->error);
    return tool_change_set(k, TOOL_KEY_SKIPPED, "no such profile is staged");
}

/* Whoever objects to a build also wants it retired where it was promoted meanwhile. They are asked,
 * because a faulty vault could report as staged a build that the application already runs. */
static int ask_to_retire(const struct tool_changing *k)
{
    struct tool *t = k->each->t;
    struct job *j = k->arg;
    const int code = load(k);
    const struct census n = count_vaults(k->admin, k->key, t->args[0]);
    if (code >= 0 && n.having)
        tool_note(t, "it was already promoted; withdraw it with `pleiad profile retire %s`",
                  t->args[0]);
    if (code >= 0 || !n.in_force)
        return code;
    tool_note(t, "%zu of %zu vaults already let this build use the key", n.in_force,
              k->seats->vaults);
    j->retire_promoted = tool_agreed(t, "Retire it at those vaults?");
    return code;
}

int tool_profile_revoke(struct tool *t)
{
    return run(t, NULL,
               (struct tool_change){.plan = plan_drop,
                                    .apply = apply,
                                    .one = {ask_to_retire, print, NULL},
                                    .list = {sort_drop, "Revoke it for these keys?", "revoked"}});
}
