/* pleiad profile: the upgrade gate. A new build of an app reaches a key once its owner promoted it.
 */
#include "tools/profile.h"
#include "tools/cli/each_change.h"
#include "tools/console/send.h"
#include "tools/profile/lists.h"
#include "tools/team/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- what stands ---- */

void tool_profiles_end(struct tool_profiles **p)
{
    for (size_t i = 0; *p && i < PL_VAULTS_MAX; i++)
        pl_wr_free(&(*p)->at[i].text);
    if (*p)
        tool_seats_end(&(*p)->s);
    free(*p);
}

static int begin(struct tool *t, struct tool_profiles **out)
{
    struct tool_profiles *p = *out = calloc(1, sizeof(*p));
    if (!p)
        return tool_fail(t, "profile", PL_FAIL(NO_MEMORY));
    p->s.name = tool_nth_if_taken(t, "name", 0);
    return tool_seats_begin(t, &p->s);
}

static const struct pl_report_vault *told(const struct tool_profiles *p, size_t i)
{
    return &pl_admin_report(p->s.admin)->vault[i];
}

/* Parses the policies and staged profiles that the last call read, to show them. */
static pl_err load(struct tool_profiles *p)
{
    for (size_t i = 0; i < p->s.vaults; i++) {
        const struct pl_span staged = tool_span(pl_admin_vault_at(p->s.admin, i)->staged);
        struct tool_waiting *w = &p->at[i];
        if (!staged.n)
            continue;
        w->text = pl_wr_heap(staged.n + 16);
        pl_wr_str(&w->text, "{\"profiles\":");
        pl_wr_bytes(&w->text, staged);
        pl_wr_str(&w->text, "}");
        PL_TRY(pl_wr_end(&w->text));
        struct pl_arena scratch = pl_arena(w->mem, sizeof(w->mem));
        struct pl_api_in in = {.body = pl_wr_span(&w->text), .scratch = &scratch};
        PL_TRY(pl_api_read_pending(&w->m, &in));
    }
    return tool_seats_load(&p->s);
}

pl_err tool_profile_review_text(char **out, const struct tool *t, struct pl_admin *admin)
{
    struct tool_profiles *p PL_CLEANUP(tool_profiles_end) = calloc(1, sizeof(*p));
    size_t n;
    PL_REQUIRE(p, NO_MEMORY);
    PL_TRY(pl_crypto_new(&p->s.crypto));
    FILE *f = open_memstream(out, &n);
    PL_REQUIRE(f, NO_MEMORY);
    p->s.admin = admin;
    p->s.vaults = pl_admin_key(admin)->vaults;
    pl_err e = load(p);
    if (e == PL_OK)
        e = tool_profile_review(f, t, p);
    p->s.admin = NULL; /* it is the caller's */
    return fclose(f) == 0 ? e : PL_FAIL(NO_MEMORY);
}

int tool_profiles_load(struct tool *t, struct tool_profiles *p, const char *which, pl_err e)
{
    struct tool_seats *s = &p->s;
    const pl_err loaded = load(p);
    if (e == PL_OK)
        return loaded == PL_OK ? -1 : tool_fail(t, which, loaded);
    if (!tool_seats_answered(s))
        return tool_seats_finish(t, s, e);
    if (pl_err_code(e) == PL_E_STAGED_NONE || pl_err_code(e) == PL_E_CHANGE_ALONE)
        (void)tool_seats_finish(t, s, PL_OK); /* names the vaults that did not answer */
    return tool_app_fail(t, s->j.app, which, e);
}

/* ---- telling ---- */

static const char *state_of(const struct tool_profiles *p, size_t i)
{
    static const char *const states[] = {
        [PL_ADMIN_UNCHANGED] = "as it stands",
        [PL_ADMIN_CHANGED] = "changed",
        [PL_ADMIN_STAGED] = "waits for the owner",
        [PL_ADMIN_PROMOTED] = "promoted",
        [PL_ADMIN_DROPPED] = "revoked",
        [PL_ADMIN_RETIRED] = "retired",
        [PL_ADMIN_ALREADY] = "has it already",
        [PL_ADMIN_ABSENT] = "does not have it",
    };
    return states[pl_admin_vault_at(p->s.admin, i)->outcome];
}

/* For the table. JSON keeps the words of state_of(), which programs match. */
static const char *state_text(const struct tool_profiles *p, size_t i)
{
    const struct pl_admin_vault *v = pl_admin_vault_at(p->s.admin, i);
    if (v->outcome == PL_ADMIN_UNCHANGED)
        return "unchanged";
    if (v->outcome == PL_ADMIN_ALREADY)
        return "already present";
    return v->outcome == PL_ADMIN_ABSENT ? "not present" : state_of(p, i);
}

static void write_seat(struct pl_jw *w, const struct tool_profiles *p, size_t i)
{
    const struct pl_admin_plan *planned = pl_admin_planned(p->s.admin);
    const struct pl_admin_vault *v = pl_admin_vault_at(p->s.admin, i);
    const struct pl_policy *policy = p->s.at[i].was;
    const pl_err why = told(p, i)->why;
    pl_jw_open(w, '{');
    if (v->next.n && planned && planned->becomes[0]) {
        pl_jw_key(w, "becomes");
        pl_jw_text(w, planned->becomes);
    }
    pl_jw_key(w, "endpoint");
    pl_jw_text(w, told(p, i)->endpoint);
    pl_jw_key(w, "error");
    pl_jw_text(w, why ? pl_error_name(why) : "");
    if (!why && v->staged.n) {
        pl_jw_key(w, "pending");
        pl_jw_raw(w, tool_span(v->staged));
    }
    if (policy) {
        pl_jw_key(w, "profiles");
        pl_jw_open(w, '[');
        for (size_t k = 0; k < pl_policy_profiles(policy); k++)
            pl_jw_text(w, pl_policy_profile_name(policy, k));
        pl_jw_close(w, ']');
    }
    pl_jw_key(w, "state");
    pl_jw_text(w, why ? "" : state_of(p, i));
    pl_jw_key(w, "vault_id");
    pl_jw_hex(w, PL_ARR(told(p, i)->vault_id));
    pl_jw_close(w, '}');
}

static pl_err print_json(struct tool *t, const struct tool_profiles *p)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VAULTS_MAX * 128 * 1024);
    struct pl_jw w = pl_jw(&out);
    pl_jw_open(&w, '[');
    for (size_t i = 0; i < p->s.vaults; i++)
        write_seat(&w, p, i);
    pl_jw_close(&w, ']');
    PL_TRY(pl_wr_end(&out));
    return tool_json(t, pl_wr_span(&out));
}

static pl_err print_states(struct tool *t, const struct tool_profiles *p)
{
    static const char *const heads[] = {"VAULT", "ENDPOINT", "STATE"};
    if (t->json)
        return print_json(t, p);
    struct tool_table tab = tool_table(3, heads);
    for (size_t i = 0; i < p->s.vaults; i++) {
        char vault[65];
        pl_hex(vault, PL_ARR(told(p, i)->vault_id));
        tool_cellf(&tab, "%.8s", vault);
        tool_cell(&tab, told(p, i)->endpoint);
        tool_cell(&tab, told(p, i)->why ? pl_error_text(told(p, i)->why) : state_text(p, i));
    }
    return tool_table_print(t, &tab);
}

/* After a change: the state at each vault, also when some stayed behind. */
int tool_profiles_print(struct tool *t, struct tool_profiles *p, pl_err e)
{
    const bool reached = e == PL_OK || pl_err_code(e) == PL_E_KEYS_SOME;
    const pl_err printed = reached ? print_states(t, p) : PL_OK;
    return tool_seats_finish(t, &p->s, printed == PL_OK ? e : printed);
}

static void put_names(struct pl_wr *w, const struct pl_policy *policy, const char *field)
{
    struct pl_json j;
    struct pl_span name;
    pl_json_init(&j, pl_json_member(pl_policy_text(policy), field));
    for (pl_json_object(&j); pl_json_key(&j, &name); pl_json_skip(&j)) {
        pl_wr_str(w, w->n ? ", " : "");
        pl_wr_bytes(w, name);
    }
}

bool tool_profiles_note_unknown(const struct tool *t, const struct tool_profiles *p)
{
    struct pl_wr names PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_policy *policy = NULL;
    for (size_t i = 0; i < p->s.vaults; i++) {
        if (p->s.at[i].was && pl_policy_has_profile(p->s.at[i].was, t->args[0]))
            return false;
        policy = policy ? policy : p->s.at[i].was;
    }
    if (!policy)
        return false;
    put_names(&names, policy, "profiles");
    put_names(&names, policy, "vault_profiles");
    const struct pl_span has = names.n ? pl_wr_span(&names) : PL_LIT("none");
    tool_note(t,
              "the key has no profile `%s` at any vault that answered, so nothing is retired; "
              "it has %.*s",
              t->args[0], (int)has.n, (const char *)has.p);
    return true;
}

/* ---- list ---- */

static pl_err print_pending(struct tool *t, const struct tool_profiles *p)
{
    static const char *const heads[] = {
        "VAULT", "ID", "APP", "NAME", "BY", "UNTIL", "AUTO-PROMOTABLE FROM"};
    if (t->json)
        return print_json(t, p);
    struct tool_table tab = tool_table(7, heads);
    for (size_t i = 0; i < p->s.vaults; i++)
        for (size_t k = 0; k < p->at[i].m.profiles.n; k++) {
            const struct pl_api_pending_profile *one = &p->at[i].m.profiles.v[k];
            struct pl_span app = pl_json_member(one->document, "app");
            struct pl_span name = pl_json_member(one->document, "name");
            char vault[65], id[65], until[PL_TIME_LEN + 1], alone[PL_TIME_LEN + 1] = "";
            pl_hex(vault, PL_ARR(told(p, i)->vault_id));
            pl_hex(id, PL_ARR(one->id));
            pl_time_format(until, one->expires);
            tool_cellf(&tab, "%.8s", vault);
            tool_cellf(&tab, "%.16s", id);
            tool_cellf(&tab, "%.*s", (int)app.n, (const char *)app.p);
            tool_cellf(&tab, "%.*s", (int)name.n, (const char *)name.p);
            tool_cell(&tab, one->by);
            tool_cell(&tab, until);
            if (one->has_released_from)
                pl_time_format(alone, one->released_from);
            tool_cell(&tab, alone);
        }
    return tool_table_print(t, &tab);
}

static int list(struct tool *t)
{
    struct tool_profiles *p PL_CLEANUP(tool_profiles_end) = NULL;
    const int code = begin(t, &p);
    if (code >= 0)
        return code;
    pl_err e = pl_admin_read_staged(p->s.admin);
    if (e == PL_OK)
        e = load(p);
    return tool_seats_finish(t, &p->s, e == PL_OK ? print_pending(t, p) : e);
}

/* ---- for approvals ---- */

int tool_profile_document(struct tool *t, enum pl_op op, const char *which, struct pl_wr *out)
{
    struct tool_profiles *p PL_CLEANUP(tool_profiles_end) = NULL;
    *out = pl_wr_heap(2 * PL_STAGED_BYTES);
    struct pl_jw w = pl_jw(out);
    if (op == PL_OP_RETIRE) {
        pl_jw_open(&w, '{');
        pl_jw_key(&w, "profile");
        pl_jw_text(&w, which);
        pl_jw_close(&w, '}');
        return -1;
    }
    int code = begin(t, &p);
    if (code < 0)
        code = tool_profiles_load(
            t, p, which,
            (op == PL_OP_REVOKE ? pl_admin_plan_drop : pl_admin_plan_promote)(p->s.admin, which));
    if (code < 0)
        pl_wr_bytes(out, tool_span(pl_admin_planned(p->s.admin)->document));
    return code;
}

/* ---- the table ---- */

static int dispatch(struct tool *t, int (*of_list)(struct tool *), int (*of_keys)(struct tool *))
{
    static const char *const for_lists[] = {"to", "sign-with"};
    if (tool_names_build_list(t))
        return of_list(t);
    if (tool_text(t, "app") && of_list != tool_list_stage)
        return tool_usage(t, "give --app for an application's list, or the keys, not both");
    for (size_t i = 0; i < sizeof(for_lists) / sizeof(*for_lists); i++)
        if (tool_nth_if_taken(t, for_lists[i], 0))
            return tool_usage(t, "--%s goes with --app", for_lists[i]);
    return of_keys(t);
}

static int run_stage(struct tool *t) { return dispatch(t, tool_list_stage, tool_profile_stage); }
static int run_list(struct tool *t) { return dispatch(t, tool_list_show, list); }
static int run_review(struct tool *t) { return dispatch(t, tool_list_review, tool_profile_review_run); }
static int run_promote(struct tool *t)
{
    if (tool_text(t, "template") && !tool_names_build_list(t))
        return tool_usage(t, "--template goes with --app, and not with single keys");
    return dispatch(t, tool_list_promote, tool_profile_promote);
}
static int run_retire(struct tool *t) { return dispatch(t, tool_list_retire, tool_profile_retire); }
static int run_revoke(struct tool *t) { return dispatch(t, tool_list_revoke, tool_profile_revoke); }

#define LIST_OPT                                                                                   \
    {.name = "app",                                                                                \
     .arg = TOOL_TEXT,                                                                             \
     .meta = "NAME",                                                                               \
     .help = "instead of --key: the application whose list of builds is meant"}

static const struct tool_opt look_opts[] = {LIST_OPT, TOOL_SEATS_OPTS, TOOL_PINNED_NAME_OPT, {0}};
static const struct tool_opt review_opts[] = {
    LIST_OPT,
    TOOL_MANY_SEATS_OPTS,
    TOOL_ALL_KEYS_OPT,
    TOOL_PINNED_NAME_OPT,
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "record what was shown in this file, for `promote --reviewed`"},
    {0}};
static const struct tool_opt retire_opts[] = {LIST_OPT, TOOL_MANY_SEATS_OPTS, TOOL_ALL_KEYS_OPT,
                                              TOOL_PINNED_NAME_OPT, TOOL_CHANGE_OPTS,
                                              TOOL_YES_OPT,         {0}};
static const struct tool_opt revoke_opts[] = {
    LIST_OPT,
    TOOL_MANY_SEATS_OPTS,
    TOOL_PINNED_NAME_OPT,
    TOOL_CHANGE_OPTS,
    {.name = "yes",
     .arg = TOOL_FLAG,
     .help = "do not ask before retiring it where it was already promoted"},
    {0}};
static const struct tool_opt promote_opts[] = {
    LIST_OPT,
    TOOL_MANY_SEATS_OPTS,
    TOOL_ALL_KEYS_OPT,
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "with --app: PROFILE is a file, and this is the build's name; otherwise, refuse a key "
             "of another name"},
    {.name = "template",
     .arg = TOOL_CHOICE,
     .meta = "KIND",
     .choices = "signing,encryption,mac,secret,disk",
     .repeats = true,
     .help = "with --app: also let the application create this kind of key, and write "
             "APP-KIND.json"},
    TOOL_CHANGE_OPTS,
    TOOL_SIGN_WITH_OPT,
    TOOL_CONSOLE_OPTS,
    {.name = "reviewed",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "do not ask, and promote only what `review --out` recorded in this file"},
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation; requires --seen"},
    {.name = "seen",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "refuse unless the build or the resulting policy has the digest that `review` printed"},
    {0}};
static const struct tool_opt stage_opts[] = {
    TOOL_MANY_SEATS_OPTS,
    TOOL_ALL_KEYS_OPT,
    {.name = "app",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the application whose list it is for; with keys, that member of principals.apps",
     .required = true,
     .unless = "vault"},
    {.name = "vault",
     .arg = TOOL_FLAG,
     .help = "instead of --app: the profile describes vaults that the key may be handed over to"},
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the build's name in the list or the policy",
     .required = true},
    {.name = "claim",
     .arg = TOOL_TEXT,
     .meta = "NAME=VALUE",
     .help = "unverified facts about the build for the owner, such as image and commits",
     .repeats = true},
    {.name = "note", .arg = TOOL_TEXT, .meta = "TEXT", .help = "a note for the reviewer"},
    {0},
};

#define ONE "--app billing billing-v"
const struct tool_cmd tool_profile[] = {
    {.verb = "stage",
     .summary = "propose the profile of a new build, without granting access",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = stage_opts,
     .example = "pleiad profile stage --app billing --name billing-v2 v2.profile",
     .run = run_stage},
    {.verb = "list",
     .summary = "list an application's builds, or a key's staged profiles at each vault",
     .args = "",
     .opts = look_opts,
     .example = "pleiad profile list --app billing",
     .run = run_list},
    {.verb = "review",
     .summary = "show what a promotion would change, and who proposed it",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = review_opts,
     .example = "pleiad profile review " ONE "2",
     .run = run_review},
    {.verb = "promote",
     .summary = "let a staged build use an application's keys, or single keys",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = promote_opts,
     .example = "pleiad profile promote " ONE "2",
     .run = run_promote},
    {.verb = "retire",
     .summary = "stop a build at once",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = retire_opts,
     .example = "pleiad profile retire " ONE "1",
     .run = run_retire},
    {.verb = "revoke",
     .summary = "discard a staged profile",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = revoke_opts,
     .example = "pleiad profile revoke " ONE "2",
     .run = run_revoke},
    {0},
};
