/* pleiad policy set and render --key: the policy of a key at each of its vaults. */
#include "tools/policy_vaults.h"
#include "policy/change.h"
#include "policy/statement.h"
#include "tools/cli/each_change.h"
#include "tools/policy_diff.h"
#include "tools/policy_set.h"
#include "tools/seats.h"

#include <stdio.h>
#include <string.h>

/* ---- telling ---- */

static void write_seat(struct pl_jw *w, const struct tool_seats *s, size_t i)
{
    const struct pl_admin_vault *v = pl_admin_vault_at(s->admin, i);
    const struct pl_report_vault *seen = &pl_admin_report(s->admin)->vault[i];
    pl_jw_open(w, '{');
    pl_jw_key(w, "endpoint");
    pl_jw_text(w, seen->endpoint);
    pl_jw_key(w, "error");
    pl_jw_text(w, seen->why ? pl_error_name(seen->why) : "");
    if (v->policy.n && !pl_admin_planned(s->admin)) {
        pl_jw_key(w, "policy");
        pl_jw_raw(w, tool_span(v->policy));
        pl_jw_key(w, "seen");
        pl_jw_text(w, v->seen);
    }
    pl_jw_key(w, "vault_id");
    pl_jw_hex(w, PL_ARR(pl_admin_key(s->admin)->vault[i].place.vault_id));
    pl_jw_key(w, "version");
    pl_jw_u64(w, v->version);
    pl_jw_close(w, '}');
}

static pl_err print_json(struct tool *t, const struct tool_seats *s)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VAULTS_MAX * (PL_POLICY_BYTES + 1024));
    struct pl_jw w = pl_jw(&out);
    pl_jw_open(&w, '[');
    for (size_t i = 0; i < s->vaults; i++)
        write_seat(&w, s, i);
    pl_jw_close(&w, ']');
    PL_TRY(pl_wr_end(&out));
    return tool_json(t, pl_wr_span(&out));
}

static const char *state_of(const struct pl_admin_vault *v, const struct pl_report_vault *seen)
{
    if (strcmp(seen->state, PL_ADMIN_HELD) == 0)
        return "held until it has the change";
    return seen->why                        ? pl_error_text(seen->why)
           : v->outcome == PL_ADMIN_CHANGED ? "changed"
           : v->outcome == PL_ADMIN_ABSENT  ? "no copy yet"
           : v->next.n                      ? "up to date"
                                            : "current";
}

static pl_err print_seats(struct tool *t, const struct tool_seats *s)
{
    static const char *const heads[] = {"VAULT", "ENDPOINT", "VERSION", "POLICY"};
    if (t->json)
        return print_json(t, s);
    struct tool_table tab = tool_table(4, heads);
    for (size_t i = 0; i < s->vaults; i++) {
        const struct pl_admin_vault *v = pl_admin_vault_at(s->admin, i);
        const struct pl_report_vault *seen = &pl_admin_report(s->admin)->vault[i];
        char vault[65];
        pl_hex(vault, PL_ARR(pl_admin_key(s->admin)->vault[i].place.vault_id));
        tool_cellf(&tab, "%.8s", vault);
        tool_cell(&tab, seen->endpoint);
        tool_cellf(&tab, "%llu", (unsigned long long)v->version);
        tool_cell(&tab, state_of(v, seen));
    }
    return tool_table_print(t, &tab);
}

static int ended(struct tool *t, struct tool_seats *s, pl_err e)
{
    pl_err out = print_seats(t, s);
    return tool_seats_finish(t, s, e == PL_OK ? out : e);
}

/* Prints each distinct policy once, since a faulty or lagging vault may have another. */
static pl_err print_sentences(const struct tool_seats *s)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_policy *at[PL_VAULTS_MAX] = {};
    pl_err e = pl_crypto_new(&c);
    for (size_t i = 0; e == PL_OK && i < s->vaults; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
        const struct pl_span policy = tool_span(pl_admin_vault_at(s->admin, i)->policy);
        char vault[65];
        if (policy.n == 0 || pl_policy_load(&at[i], c, policy, NULL) != PL_OK)
            continue;
        bool is_new = true;
        for (size_t k = 0; k < i; k++)
            is_new = is_new && !(at[k] && tool_policy_alike(at[k], at[i]));
        if (!is_new)
            continue;
        pl_hex(vault, PL_ARR(pl_admin_key(s->admin)->vault[i].place.vault_id));
        e = pl_policy_render(&text, at[i]);
        if (e == PL_OK)
            printf("The policy at %.8s:\n%.*s\n", vault, (int)text.n, (const char *)text.p);
    }
    for (size_t i = 0; i < s->vaults; i++)
        pl_policy_free(at[i]);
    return e;
}

int tool_policy_render_key(struct tool *t)
{
    const char *last = "";
    struct tool_seats s PL_CLEANUP(tool_seats_end) = {.name = tool_text(t, "name")};
    int code = tool_seats_begin(t, &s);
    if (code >= 0)
        return code;
    pl_err e = pl_admin_read_policy(s.admin);
    if (e == PL_OK && !t->json)
        e = print_sentences(&s);
    code = e == PL_OK ? ended(t, &s, e) : tool_seats_finish(t, &s, e);
    for (size_t i = 0; code == TOOL_DONE && !t->json && i < s.vaults; i++) {
        const char *seen = pl_admin_vault_at(s.admin, i)->seen;
        if (strcmp(seen, last) != 0)
            printf("To replace this exact version later: --seen %s\n", seen);
        last = seen;
    }
    return code;
}

/* ---- what changes, at each vault ---- */

static bool is_due(const struct tool_seats *s, size_t i)
{
    return pl_admin_vault_at(s->admin, i)->due;
}

static bool same_change(const struct tool_seat *a, const struct tool_seat *b)
{
    struct pl_wr x PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * PL_POLICY_BYTES);
    struct pl_wr y PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * PL_POLICY_BYTES);
    return pl_policy_say_change(&x, a->was, a->next) == PL_OK &&
           pl_policy_say_change(&y, b->was, b->next) == PL_OK &&
           pl_span_eq(pl_wr_span(&x), pl_wr_span(&y));
}

/* Each difference once, with the vaults where it is one. */
static pl_err show_changes(struct tool *t, const struct tool_seats *s)
{
    bool shown[PL_VAULTS_MAX] = {false};
    char vault[65];
    for (size_t i = 0; i < s->vaults; i++) {
        if (shown[i] || !is_due(s, i))
            continue;
        printf("at");
        for (size_t k = i; k < s->vaults; k++) {
            bool same = is_due(s, k) && same_change(&s->at[i], &s->at[k]);
            shown[k] |= same;
            pl_hex(vault, PL_ARR(pl_admin_key(s->admin)->vault[k].place.vault_id));
            if (same)
                printf(" %.8s", vault);
        }
        printf(":\n");
        PL_TRY(tool_policy_diff(t, s->at[i].was, s->at[i].next));
    }
    return PL_OK;
}

static size_t due(const struct tool_seats *s)
{
    size_t n = 0;
    for (size_t i = 0; i < s->vaults; i++)
        n += is_due(s, i);
    return n;
}

static size_t count_up_to_date(const struct tool_seats *s)
{
    size_t n = 0;
    for (size_t i = 0; i < s->vaults; i++)
        n += s->at[i].next && !is_due(s, i);
    return n;
}

/* Whoever had a right goes on with k vaults that have the old policy. */
static void tell_effect(struct tool *t, const struct tool_seats *s)
{
    const struct pl_descriptor_info *key = pl_admin_key(s->admin);
    bool narrows = false;
    for (size_t i = 0; i < s->vaults; i++) {
        const struct tool_seat *at = &s->at[i];
        narrows |= at->next && pl_policy_change(at->was, at->next, NULL, NULL).narrows;
    }
    if (narrows)
        tool_note(t,
                  "a restriction takes effect once %u of the %u vaults honestly enforce it; %zu "
                  "report that they do",
                  key->n - key->k + 1, key->n, count_up_to_date(s));
}

/* ---- the change ---- */

static int read_policy(struct tool *t, struct pl_wr *out)
{
    char name[TOOL_PROFILE_NAME];
    const int code = tool_policy_set(t, t->args[0], out, name);
    if (code < 0 && !out->n) /* an empty policy would resume the journal */
        return tool_fail_with(t, t->args[0], PL_FAIL(JSON_SYNTAX), "the file is empty");
    return code;
}

/* An empty policy stands for what an interrupted change has left. */
static pl_err plan(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    const struct pl_wr *policy = k->arg;
    return pl_admin_plan_policy(
        k->admin, &(struct pl_policy_spec){.policy = {policy->p, policy->n},
                                           .owner_name = tool_text(t, "owner"),
                                           .seen = tool_text(t, "seen"),
                                           .auto_migrate = tool_flag(t, "auto-migrate")});
}

static int show(const struct tool_changing *k)
{
    struct tool *t = k->each->t;
    struct tool_seats *s = k->seats;
    char question[64];
    pl_err e = k->error == PL_OK ? tool_seats_load(s) : k->error;
    if (e != PL_OK && !tool_seats_answered(s))
        return tool_seats_finish(t, s, e);
    if (e != PL_OK)
        return tool_app_fail(t, s->j.app, t->n_args ? t->args[0] : tool_text(t, "descriptor"), e);
    e = t->json ? PL_OK : show_changes(t, s);
    if (e != PL_OK)
        return tool_fail(t, "output", e);
    snprintf(question, sizeof(question), "Change the policy at %zu vaults?", due(s));
    return due(s) ? tool_confirm(t, question) : -1;
}

/* Repeating a refused change does not help, so only one that has begun is to be finished. */
static void tell_remedy(struct tool *t, const struct tool_seats *s, pl_err e)
{
    const bool refused = tool_was_refused(pl_admin_report(s->admin));
    if (pl_admin_planned(s->admin)->resumable && (!refused || count_up_to_date(s) > 0))
        tool_note(t, "finish the change with `pleiad policy set --resume`");
    else if (pl_err_code(e) == PL_E_KEYS_SOME && !refused)
        tool_note(t, "too few vaults responded to resume later; run the same command again");
}

static int print(const struct tool_changing *k)
{
    struct tool *t = k->each->t;
    struct tool_seats *s = k->seats;
    const pl_err e = k->error;
    bool changes = due(s) > 0;
    for (size_t i = 0; i < s->vaults; i++)
        changes |= pl_admin_vault_at(s->admin, i)->outcome == PL_ADMIN_CHANGED;
    if (!changes)
        return ended(t, s, e);
    tool_seats_overtaken(t, s);
    if (!t->json)
        tell_effect(t, s);
    if (e != PL_OK && count_up_to_date(s) < s->vaults)
        tell_remedy(t, s, e);
    return ended(t, s, e);
}

static int check_usage(const struct tool *t)
{
    if ((t->n_args == 0) != tool_flag(t, "resume"))
        return tool_usage(t, "give either a new policy or --resume");
    if (tool_flag(t, "resume") && tool_flag(t, "yes")) /* anybody may have written that journal */
        return tool_usage(
            t,
            "--resume asks for confirmation; without a terminal, give the file again with --yes");
    if (tool_flag(t, "resume") && tool_text(t, "seen"))
        return tool_usage(t, "--seen goes with a new policy, not with --resume");
    return -1;
}

/* ---- several keys ---- */

/* Appends each distinct change once. */
static pl_err say_changes(struct pl_wr *out, struct tool_seats *s)
{
    PL_TRY(pl_crypto_new(&s->crypto));
    PL_TRY(tool_seats_load(s));
    for (size_t i = 0; i < s->vaults; i++) {
        bool said = !is_due(s, i);
        for (size_t k = 0; !said && k < i; k++)
            said = is_due(s, k) && same_change(&s->at[i], &s->at[k]);
        if (said)
            continue;
        pl_wr_str(out, out->n ? "\nAt other vaults:" : "Replace the policy.");
        PL_TRY(pl_policy_say_change(out, s->at[i].was, s->at[i].next));
    }
    pl_wr_u8(out, 0);
    return pl_wr_end(out);
}

static pl_err sort(const struct tool_changing *k)
{
    struct pl_admin *admin = k->admin;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_WORDS);
    PL_TRY(k->error);
    if (!tool_plan_is_due(admin)) {
        PL_TRY(tool_change_confirm(k));
        return tool_change_set(k, TOOL_KEY_ALREADY, "");
    }
    struct tool_seats s = {.admin = admin, .vaults = pl_admin_key(admin)->vaults};
    const pl_err why = say_changes(&text, &s);
    s.admin = NULL; /* it is the caller's */
    tool_seats_end(&s);
    PL_TRY(why);
    return tool_change_set(k, TOOL_KEY_PLANNED, (const char *)text.p);
}

int tool_policy_set_run(struct tool *t)
{
    struct tool_seats s PL_CLEANUP(tool_seats_end) = {0};
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = {0};
    int code = check_usage(t);
    if (code < 0 && t->n_args)
        code = read_policy(t, &policy);
    if (code >= 0)
        return code;
    return tool_change_keys(
        t, &(struct tool_change){.plan = plan,
                                 .arg = &policy,
                                 .one = {show, print, &s},
                                 .list = {sort, "Change the policy of these keys?", "changed"},
                                 .always_asks = true});
}

/* ---- options ---- */

const struct tool_opt tool_policy_render_opts[] = {
    TOOL_SET_OPT, TOOL_KEY_OPT(false), TOOL_SEATS_CALLER_OPTS, TOOL_PINNED_NAME_OPT, {0}};
const struct tool_opt tool_policy_set_opts[] = {
    TOOL_MANY_SEATS_OPTS,
    TOOL_PINNED_NAME_OPT,
    TOOL_SET_OPT,
    TOOL_OWNER_NAME_OPT,
    TOOL_MIGRATE_OPT,
    TOOL_CHANGE_OPTS,
    {.name = "resume",
     .arg = TOOL_FLAG,
     .help = "instead of FILE: finish a change that was interrupted or did not reach all vaults"},
    {.name = "seen",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "refuse unless the current policy has this digest, which `policy render` prints"},
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation or wait for approvals"},
    {0},
};
