/* pleiad profile: the upgrade gate. A new build of an app reaches a key once its owner promoted it.
 *
 * Each command brings every vault of the key to one state, by what stands there: a command that was
 * interrupted, wherever that was, is given again, and does what is left. */
#include "policy/transfer.h"
#include "tools/profile.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- what stands ---- */

static void profiles_end(struct tool_profiles **p)
{
    for (size_t i = 0; *p && i < PL_VAULTS_MAX; i++)
        pl_answer_free(&(*p)->at[i].answer);
    if (*p)
        tool_seats_end(&(*p)->s);
    free(*p);
}

static int begin(struct tool *t, struct tool_profiles **out)
{
    struct tool_profiles *p = *out = calloc(1, sizeof(*p));
    if (!p)
        return tool_fail(t, "profile", PL_FAIL(NO_MEMORY));
    if (tool_takes(t, "name") && !tool_takes(t, "app")) /* stage names the profile */
        p->s.name = tool_text(t, "name");
    return tool_seats_begin(t, &p->s);
}

/* The first that went wrong at a vault is what is told of it. */
static void heard(struct tool_profiles *p, const struct pl_report *r)
{
    p->told.vaults = r->vaults;
    for (size_t i = 0; i < r->vaults; i++)
        if (!p->told.vault[i].why)
            p->told.vault[i] = r->vault[i];
}

/* A document is canonical, and what its id says, or the vault lies. */
static pl_err check_document(struct pl_crypto *c, const struct pl_api_pending_profile *p)
{
    uint8_t id[32], strings[PL_STAGED_BYTES + 1024];
    struct pl_wr same PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_STAGED_BYTES);
    struct pl_arena scratch = pl_arena(strings, sizeof(strings));
    struct pl_api_in in = {.body = p->document, .scratch = &scratch};
    struct pl_api_staged m;
    PL_TRY(pl_sha256_one(c, id, p->document));
    PL_REQUIRE(memcmp(id, p->id, sizeof(id)) == 0, VAULT_ANSWER);
    PL_TRY(pl_jcs_check(&same, p->document));
    return pl_api_read_staged(&m, &in);
}

static pl_err read_pending(struct tool_profiles *p, struct tool_waiting *w)
{
    struct pl_arena scratch = pl_arena(w->mem, sizeof(w->mem));
    struct pl_api_in in = {.body = pl_span(w->answer.body, w->answer.n), .scratch = &scratch};
    pl_err e = pl_api_read_pending(&w->m, &in);
    for (size_t i = 0; e == PL_OK && i < w->m.profiles.n; i++)
        e = check_document(p->s.crypto, &w->m.profiles.v[i]);
    if (e != PL_OK)
        w->m.profiles.n = 0;
    return e;
}

/* Policies, and what waits, for whoever may read them. */
static int look(struct tool *t, struct tool_profiles **out)
{
    static const struct pl_ask ask = {.method = "GET", .rest = "/profiles", .alone = true};
    int code = begin(t, out);
    struct tool_profiles *p = *out;
    if (code < 0)
        code = tool_seats_read(t, &p->s);
    if (code >= 0)
        return code;
    heard(p, &p->s.j.report);
    pl_err e = tool_seats_ask(t, &p->s, &p->s.j, &ask);
    if (e != PL_OK)
        return tool_seats_done(t, &p->s.j, e);
    heard(p, &p->s.j.report);
    for (size_t i = 0; i < p->told.vaults; i++) {
        p->at[i].answer = p->s.answer[i];
        p->s.answer[i] = (struct pl_answer){0};
        p->at[i].state = "as it stands";
        if (p->told.vault[i].why)
            continue;
        e = read_pending(p, &p->at[i]);
        p->told.vault[i].why = e == PL_OK ? NULL : e;
    }
    return -1;
}

/* ---- telling ---- */

static void write_seat(struct pl_jw *w, const struct tool_profiles *p, size_t i)
{
    const struct pl_report_vault *told = &p->told.vault[i];
    const struct pl_policy *policy = p->s.u.at[i].was;
    struct pl_span pending = pl_span(p->at[i].answer.body, p->at[i].answer.n);
    pl_jw_open(w, '{');
    if (policy && p->s.u.at[i].next) {
        pl_jw_key(w, "becomes");
        pl_jw_text(w, p->becomes);
    }
    pl_jw_key(w, "endpoint");
    pl_jw_text(w, told->endpoint);
    pl_jw_key(w, "error");
    pl_jw_text(w, told->why ? pl_error_name(told->why) : "");
    if (!told->why && pending.n) {
        pl_jw_key(w, "pending");
        pl_jw_raw(w, pl_json_member(pending, "profiles"));
    }
    if (policy) {
        pl_jw_key(w, "profiles");
        pl_jw_open(w, '[');
        for (size_t k = 0; k < pl_policy_profiles(policy); k++)
            pl_jw_text(w, pl_policy_profile_name(policy, k));
        pl_jw_close(w, ']');
    }
    pl_jw_key(w, "state");
    pl_jw_text(w, told->why ? "" : p->at[i].state);
    pl_jw_key(w, "vault_id");
    pl_jw_hex(w, PL_ARR(told->vault_id));
    pl_jw_close(w, '}');
}

static pl_err print_json(struct tool *t, const struct tool_profiles *p)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VAULTS_MAX * 128 * 1024);
    struct pl_jw w = pl_jw(&out);
    pl_jw_open(&w, '[');
    for (size_t i = 0; i < p->told.vaults; i++)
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
    for (size_t i = 0; i < p->told.vaults; i++) {
        const struct pl_report_vault *told = &p->told.vault[i];
        char vault[65];
        pl_hex(vault, PL_ARR(told->vault_id));
        tool_cellf(&tab, "%.8s", vault);
        tool_cell(&tab, told->endpoint);
        tool_cell(&tab, told->why ? pl_error_text(told->why) : p->at[i].state);
    }
    return tool_table_print(t, &tab);
}

static int ended(struct tool *t, struct tool_profiles *p, pl_err e)
{
    p->s.j.report = p->told;
    return tool_seats_done(t, &p->s.j, e);
}

/* ---- doing ---- */

/* Nothing is left to do there; but what was done may be such that it can be undone. */
static void rest(struct tool_profiles *p, size_t i, const char *state)
{
    pl_err e = pl_update_rests(&p->s.u.at[i]);
    p->at[i].state = state;
    if (e != PL_OK && !p->told.vault[i].why)
        p->told.vault[i].why = e;
}

/* At each vault that has not failed and is not passed over; what a vault did stays done. */
static pl_err act(struct tool *t, struct tool_profiles *p, struct tool_job *as, struct pl_ask *ask,
                  const char *state)
{
    bool over[PL_VAULTS_MAX];
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        over[i] = p->told.vault[i].why || (ask->passed_over && ask->passed_over[i]);
    ask->passed_over = over;
    ask->receipt = true;
    PL_TRY(tool_seats_ask(t, &p->s, as, ask));
    tool_seats_overtaken(t, &p->s, as);
    for (size_t i = 0; i < as->report.vaults; i++) {
        pl_err *why = &as->report.vault[i].why;
        bool before = *why && pl_err_code(*why) == PL_E_POLICY_SAME;
        *why = before ? NULL : *why;
        if (!over[i])
            p->at[i].state = before ? "has it already" : state;
    }
    heard(p, &as->report);
    return PL_OK;
}

/* ---- stage ---- */

static void write_claims(struct tool *t, struct pl_jw *w)
{
    const char *claim;
    if (!tool_nth(t, "claim", 0))
        return;
    pl_jw_key(w, "claims");
    pl_jw_open(w, '[');
    for (unsigned i = 0; (claim = tool_nth(t, "claim", i)); i++)
        pl_jw_text(w, claim);
    pl_jw_close(w, ']');
}

/* The staged document, canonical: the same words are the same proposal at every vault. */
static pl_err compose(struct tool *t, struct pl_wr *out)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * PL_STAGED_BYTES);
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = {0};
    struct pl_json j;
    struct pl_span value;
    PL_TRY(tool_read(&profile, t->args[0], PL_STAGED_BYTES));
    pl_json_init(&j, pl_wr_span(&profile));
    pl_json_raw(&j, &value);
    PL_TRY(pl_json_end(&j));
    struct pl_jw w = pl_jw(&text);
    pl_jw_open(&w, '{');
    pl_jw_key(&w, "app");
    pl_jw_text(&w, tool_flag(t, "vault") ? PL_STAGED_VAULT : tool_text(t, "app"));
    write_claims(t, &w);
    pl_jw_key(&w, "name");
    pl_jw_text(&w, tool_text(t, "name"));
    if (tool_text(t, "note")) {
        pl_jw_key(&w, "note");
        pl_jw_text(&w, tool_text(t, "note"));
    }
    pl_jw_key(&w, "profile");
    pl_jw_raw(&w, value);
    pl_jw_key(&w, "typ");
    pl_jw_text(&w, "pleiad-staged-1");
    pl_jw_close(&w, '}');
    PL_TRY(pl_wr_end(&text));
    return pl_jcs(out, pl_wr_span(&text));
}

static int stage(struct tool *t)
{
    struct tool_profiles *p PL_CLEANUP(profiles_end) = NULL;
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * PL_STAGED_BYTES);
    uint8_t id[32];
    if (tool_flag(t, "vault") && tool_text(t, "app"))
        return tool_usage(t, "give --app or --vault, not both");
    pl_err e = compose(t, &document);
    if (e != PL_OK)
        return tool_fail(t, t->args[0], e);
    int code = begin(t, &p);
    if (code >= 0)
        return code;
    struct pl_ask ask = {.method = "POST",
                         .rest = "/profiles",
                         .member = {{"document", pl_wr_span(&document)}},
                         .id = id};
    e = pl_sha256_one(p->s.crypto, id, pl_wr_span(&document));
    if (e == PL_OK)
        e = act(t, p, &p->s.j, &ask, "waits for the owner");
    return ended(t, p, e == PL_OK ? print_states(t, p) : e);
}

/* ---- which one ---- */

static bool waits(const struct tool_profiles *p, size_t i, const uint8_t *id)
{
    const struct pl_api_pending *m = &p->at[i].m;
    for (size_t k = 0; k < m->profiles.n; k++)
        if (memcmp(m->profiles.v[k].id, id, 32) == 0)
            return true;
    return false;
}

/* How many vaults say that it was proposed: it waits there, or its profile is in force. */
static size_t vouched(const struct tool_profiles *p, const struct pl_api_pending_profile *one)
{
    size_t n = 0;
    for (size_t i = 0; i < p->told.vaults; i++) {
        struct pl_policy *next = NULL;
        if (p->told.vault[i].why)
            continue;
        pl_err e = waits(p, i, one->id) ? PL_FAIL(POLICY_SAME)
                                        : pl_policy_promote(&next, p->s.crypto, p->s.u.at[i].was,
                                                            one->document, NULL);
        pl_policy_free(next);
        n += pl_err_code(e) == PL_E_POLICY_SAME;
    }
    return n;
}

static bool is_meant(const struct pl_api_pending_profile *p, const char *which)
{
    char id[65];
    size_t n = strlen(which);
    struct pl_span name = pl_json_member(p->document, "name");
    pl_hex(id, PL_ARR(p->id));
    return (name.n == n + 2 && memcmp(name.p + 1, which, n) == 0) ||
           (n >= 8 && strncmp(id, which, n) == 0);
}

/* A pending profile by its name, or by the beginning of its id, that so many vaults vouch for: what
 * fewer say may be made up by one of them. NULL, with *out_code, for none or more than one. */
static const struct pl_api_pending_profile *choose(struct tool *t, struct tool_profiles *p,
                                                   const char *which, size_t need, int *out_code)
{
    const struct pl_api_pending_profile *found = NULL;
    pl_err none = PL_FAIL(STAGED_NONE);
    for (size_t i = 0; i < p->told.vaults; i++)
        for (size_t k = 0; k < p->at[i].m.profiles.n; k++) {
            const struct pl_api_pending_profile *one = &p->at[i].m.profiles.v[k];
            if (!is_meant(one, which) || (found && !memcmp(found->id, one->id, sizeof(one->id))))
                continue;
            if (vouched(p, one) < need) {
                none = PL_FAIL(CHANGE_ALONE);
                continue;
            }
            if (found) {
                *out_code = tool_fail_with(t, which, PL_FAIL(POLICY_TWICE),
                                           "several proposals wait: name one by the beginning of "
                                           "its id (pleiad profile list)");
                return NULL;
            }
            found = one;
        }
    if (!found) {
        for (size_t i = 0; i < p->told.vaults; i++)
            rest(p, i, "");
        (void)ended(t, p, PL_OK); /* names who did not answer, or may forget what was done */
        *out_code = tool_fail(t, which, none);
    }
    return found;
}

/* What it makes of the policy at each vault, where that is the same for most. */
static pl_err plan(struct tool_profiles *p, const struct pl_api_pending_profile *one,
                   struct pl_refusal *why)
{
    struct pl_update *u = &p->s.u;
    PL_TRY(pl_update_plan(u, p->s.crypto, PL_OP_PROMOTE, one->document, why));
    PL_TRY(pl_update_alike(u, p->s.crypto));
    for (size_t i = 0; i < u->vaults; i++) {
        if (!p->told.vault[i].why && !u->at[i].next)
            p->told.vault[i].why = u->at[i].why;
        if (u->at[i].next && !p->becomes[0])
            PL_TRY(tool_seats_seen(p->becomes, &p->s, u->at[i].next));
    }
    return PL_OK;
}

/* The one that is meant, with its plan, as somebody is shown it. An exit code, or -1. */
static int show(struct tool *t, struct tool_profiles **p, const struct pl_api_pending_profile **one)
{
    struct pl_refusal why = {.pointer = ""};
    int code = look(t, p);
    if (code >= 0)
        return code;
    *one = choose(t, *p, t->args[0], (*p)->s.u.k, &code);
    if (!*one)
        return code;
    pl_err e = plan(*p, *one, &why);
    if (e == PL_OK && !t->json)
        e = tool_profile_review(t, *p, *one);
    if (e == PL_OK)
        return -1;
    return why.text[0] ? tool_fail_with(t, t->args[0], e, "at %s: %s", why.pointer, why.text)
                       : tool_fail(t, t->args[0], e);
}

/* ---- promote, revoke, retire ---- */

/* "/profiles/ID" and what follows. */
static void path_of(char out[static 80], const struct pl_api_pending_profile *one, const char *tail)
{
    char id[PL_B64U_LEN(32) + 1];
    pl_b64u(id, PL_ARR(one->id));
    snprintf(out, 80, "/profiles/%s%s", id, tail);
}

/* Where it does not wait, because the vault was away when it was staged, the owner stages it. */
static pl_err stage_missing(struct tool *t, struct tool_profiles *p,
                            const struct pl_api_pending_profile *one)
{
    bool over[PL_VAULTS_MAX], any = false;
    struct pl_ask ask = {.method = "POST",
                         .rest = "/profiles",
                         .member = {{"document", one->document}},
                         .id = one->id,
                         .alone = true,
                         .passed_over = over};
    for (size_t i = 0; i < p->told.vaults; i++) {
        over[i] = !pl_update_due(&p->s.u.at[i]) || waits(p, i, one->id);
        any |= !over[i] && !p->told.vault[i].why;
    }
    return any ? act(t, p, &p->s.j, &ask, "waits for the owner") : PL_OK;
}

static pl_err promote_all(struct tool *t, struct tool_profiles *p, struct tool_job *as,
                          const struct pl_api_pending_profile *one)
{
    char path[80];
    bool over[PL_VAULTS_MAX] = {false};
    struct pl_ask ask = {
        .method = "POST", .rest = path, .meant = &p->s.u, .id = one->id, .passed_over = over};
    path_of(path, one, "/promote");
    PL_TRY(stage_missing(t, p, one));
    for (size_t i = 0; i < p->told.vaults; i++) {
        over[i] = !pl_update_due(&p->s.u.at[i]);
        if (over[i])
            rest(p, i, "has it already");
    }
    return act(t, p, as, &ask, "promoted");
}

/* Is it what was reviewed? By now another proposal may have its name, and the key another policy.
 * An exit code, or -1. */
static int check_seen(struct tool *t, const struct tool_profiles *p)
{
    const char *seen = tool_text(t, "seen");
    return !seen || strcmp(seen, p->becomes) == 0
               ? -1
               : tool_fail_with(t, t->args[0], PL_FAIL(POLICY_VERSION),
                                "it would be another one than %.16s; review it again", seen);
}

static int promote(struct tool *t)
{
    struct tool_profiles *p PL_CLEANUP(profiles_end) = NULL;
    const struct pl_api_pending_profile *one;
    struct tool_job *as;
    if (tool_flag(t, "yes") && (strlen(t->args[0]) != 64 || !tool_text(t, "seen")))
        return tool_fail_with(t, t->args[0], PL_FAIL(STAGED_NONE),
                              "--yes takes the whole id, and --seen, as `pleiad profile review` "
                              "shows them");
    int code = show(t, &p, &one);
    if (code < 0)
        code = check_seen(t, p);
    if (code >= 0)
        return code;
    if (!tool_agreed(t, "Let the app use the key with it?")) {
        tool_note(t, "nothing was changed");
        return TOOL_REFUSED;
    }
    code = tool_seats_actor(t, &p->s, &as);
    if (code >= 0)
        return code;
    pl_err e = promote_all(t, p, as, one);
    return ended(t, p, e == PL_OK ? print_states(t, p) : e);
}

static bool has_profile(const struct pl_policy *p, const char *name)
{
    size_t i = 0;
    while (i < pl_policy_profiles(p) && strcmp(pl_policy_profile_name(p, i), name) != 0)
        i++;
    return i < pl_policy_profiles(p);
}

/* Takes this profile back at each vault that has it and did not have it wait. */
static pl_err retire_at(struct tool *t, struct tool_profiles *p, struct tool_job *as,
                        struct pl_span name, bool over[static PL_VAULTS_MAX])
{
    uint8_t text[128];
    struct pl_wr quoted = pl_wr_fixed(text, sizeof(text));
    struct pl_jw w = pl_jw(&quoted);
    bool any = false;
    pl_jw_str(&w, name);
    PL_TRY(pl_wr_end(&quoted));
    for (size_t i = 0; i < p->told.vaults; i++)
        any |= !over[i] && !p->told.vault[i].why;
    struct pl_ask ask = {.method = "POST",
                         .rest = "/retire",
                         .member = {{"profile", pl_wr_span(&quoted)}},
                         .meant = &p->s.u,
                         .passed_over = over};
    return any ? act(t, p, as, &ask, "retired") : PL_OK;
}

static bool in_force(const struct tool_profiles *p, size_t i,
                     const struct pl_api_pending_profile *one)
{
    struct pl_policy *next = NULL;
    if (p->told.vault[i].why || waits(p, i, one->id))
        return false;
    pl_err e = pl_policy_promote(&next, p->s.crypto, p->s.u.at[i].was, one->document, NULL);
    pl_policy_free(next);
    return pl_err_code(e) == PL_E_POLICY_SAME;
}

/* Whoever objects to a build wants it nowhere: where it was promoted meanwhile it is retired, too.
 * But that it still waits may be one vault's word, of a build that the app runs by now. */
static void ask_to_retire(struct tool *t, struct tool_profiles *p, bool over[static PL_VAULTS_MAX])
{
    size_t n = 0;
    for (size_t i = 0; i < p->told.vaults; i++)
        n += !over[i];
    if (n)
        tool_note(t, "%zu of %zu vaults let the app use the key with it already", n,
                  p->told.vaults);
    if (!n || tool_agreed(t, "Take it from the app there?"))
        return;
    for (size_t i = 0; i < p->told.vaults; i++)
        if (!over[i]) {
            p->told.vault[i].why = PL_FAIL(PROFILE_IN_FORCE);
            over[i] = true;
        }
}

static pl_err take_back(struct tool *t, struct tool_profiles *p, struct tool_job *as,
                        const struct pl_api_pending_profile *one)
{
    bool waiting[PL_VAULTS_MAX], has[PL_VAULTS_MAX]; /* passed over by the other act */
    char path[80];
    struct pl_span name = pl_json_member(one->document, "name");
    struct pl_ask ask = {
        .method = "DELETE", .rest = path, .meant = &p->s.u, .id = one->id, .passed_over = waiting};
    path_of(path, one, "");
    for (size_t i = 0; i < p->told.vaults; i++) {
        waiting[i] = !waits(p, i, one->id);
        has[i] = !in_force(p, i, one);
        if (waiting[i] && has[i])
            rest(p, i, "does not have it");
    }
    ask_to_retire(t, p, has);
    PL_TRY(retire_at(t, p, as, pl_span_sub(name, 1, name.n - 2), has));
    return act(t, p, as, &ask, "revoked");
}

/* One vault's word is enough for what waits there: it takes nothing from anybody. */
static int revoke(struct tool *t)
{
    struct tool_profiles *p PL_CLEANUP(profiles_end) = NULL;
    struct tool_job *as;
    int code = look(t, &p);
    const struct pl_api_pending_profile *one = code < 0 ? choose(t, p, t->args[0], 1, &code) : NULL;
    for (size_t i = 0; p && !one && i < p->told.vaults; i++)
        if (p->s.u.at[i].was && has_profile(p->s.u.at[i].was, t->args[0])) {
            tool_note(t, "it was promoted: `pleiad profile retire %s` takes it back", t->args[0]);
            break;
        }
    if (one)
        code = tool_seats_actor(t, &p->s, &as);
    if (code >= 0)
        return code;
    pl_err e = take_back(t, p, as, one);
    return ended(t, p, e == PL_OK ? print_states(t, p) : e);
}

static int retire(struct tool *t)
{
    struct tool_profiles *p PL_CLEANUP(profiles_end) = NULL;
    bool over[PL_VAULTS_MAX] = {false};
    struct tool_job *as;
    int code = begin(t, &p);
    if (code < 0)
        code = tool_seats_read(t, &p->s);
    if (code < 0)
        code = tool_seats_actor(t, &p->s, &as);
    if (code >= 0)
        return code;
    heard(p, &p->s.j.report);
    for (size_t i = 0; i < p->told.vaults; i++) {
        over[i] = p->s.u.at[i].was && !has_profile(p->s.u.at[i].was, t->args[0]);
        if (over[i])
            rest(p, i, "does not have it");
    }
    pl_err e = retire_at(t, p, as, pl_span_str(t->args[0]), over);
    return ended(t, p, e == PL_OK ? print_states(t, p) : e);
}

/* ---- list, review ---- */

static pl_err print_pending(struct tool *t, const struct tool_profiles *p)
{
    static const char *const heads[] = {"VAULT", "ID",    "APP",         "NAME",
                                        "BY",    "UNTIL", "BY ITSELF ON"};
    if (t->json)
        return print_json(t, p);
    struct tool_table tab = tool_table(7, heads);
    for (size_t i = 0; i < p->told.vaults; i++)
        for (size_t k = 0; k < p->at[i].m.profiles.n; k++) {
            const struct pl_api_pending_profile *one = &p->at[i].m.profiles.v[k];
            struct pl_span app = pl_json_member(one->document, "app");
            struct pl_span name = pl_json_member(one->document, "name");
            char vault[65], id[65], until[PL_TIME_LEN + 1], alone[PL_TIME_LEN + 1] = "";
            pl_hex(vault, PL_ARR(p->told.vault[i].vault_id));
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
    struct tool_profiles *p PL_CLEANUP(profiles_end) = NULL;
    int code = look(t, &p);
    return code >= 0 ? code : ended(t, p, print_pending(t, p));
}

static int review(struct tool *t)
{
    struct tool_profiles *p PL_CLEANUP(profiles_end) = NULL;
    const struct pl_api_pending_profile *one;
    char id[65];
    int code = show(t, &p, &one);
    if (code >= 0)
        return code;
    pl_hex(id, PL_ARR(one->id));
    if (!t->json)
        printf("To promote this and nothing else, later: --yes --seen %s %s\n", p->becomes, id);
    return ended(t, p, t->json ? print_json(t, p) : PL_OK);
}

/* ---- for approvals ---- */

int tool_profile_document(struct tool *t, enum pl_op op, const char *which, struct pl_wr *out)
{
    struct tool_profiles *p PL_CLEANUP(profiles_end) = NULL;
    *out = pl_wr_heap(2 * PL_STAGED_BYTES);
    struct pl_jw w = pl_jw(out);
    if (op == PL_OP_RETIRE) {
        pl_jw_open(&w, '{');
        pl_jw_key(&w, "profile");
        pl_jw_text(&w, which);
        pl_jw_close(&w, '}');
        return -1;
    }
    int code = look(t, &p);
    if (code >= 0)
        return code;
    const struct pl_api_pending_profile *one =
        choose(t, p, which, op == PL_OP_REVOKE ? 1 : p->s.u.k, &code);
    if (one)
        pl_wr_bytes(out, one->document);
    return code;
}

/* ---- the table ---- */

static const struct tool_opt look_opts[] = {TOOL_SEATS_OPTS, TOOL_PINNED_NAME_OPT, {0}};
static const struct tool_opt narrow_opts[] = {
    TOOL_SEATS_OPTS, TOOL_PINNED_NAME_OPT, TOOL_APPROVAL_OPT, {0}};
static const struct tool_opt revoke_opts[] = {
    TOOL_SEATS_OPTS,
    TOOL_PINNED_NAME_OPT,
    TOOL_APPROVAL_OPT,
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask: take it from the app where it has it"},
    {0}};
static const struct tool_opt promote_opts[] = {
    TOOL_SEATS_OPTS,
    TOOL_PINNED_NAME_OPT,
    TOOL_APPROVAL_OPT,
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask: it was reviewed, as --seen says"},
    {.name = "seen",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "refuse unless this makes of the policy what `review` showed"},
    {0}};
static const struct tool_opt stage_opts[] = {
    TOOL_SEATS_OPTS,
    {.name = "app",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the member of principals.apps that it is for",
     .required = true,
     .unless = "vault"},
    {.name = "vault",
     .arg = TOOL_FLAG,
     .help = "instead of --app: the profile is of vaults that the key may be handed over to"},
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "what it will be called in profiles",
     .required = true},
    {.name = "claim",
     .arg = TOOL_TEXT,
     .meta = "NAME=VALUE",
     .help = "what the owner should know of the build: image, commits",
     .repeats = true},
    {.name = "note", .arg = TOOL_TEXT, .meta = "TEXT", .help = "for whoever reviews it"},
    {0},
};

#define ONE "--anchor anchor.json --descriptor backup.key billing-v"
const struct tool_cmd tool_profile[] = {
    {.verb = "stage",
     .summary = "propose the profile of a new build; it gives no access",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .opts = stage_opts,
     .example = "pleiad profile stage --app billing --name billing-v2 --identity ci.pem --anchor "
                "anchor.json --descriptor backup.key v2.profile",
     .run = stage},
    {.verb = "list",
     .summary = "what waits to be promoted, at each vault",
     .args = "",
     .opts = look_opts,
     .example = "pleiad profile list --anchor anchor.json --descriptor backup.key",
     .run = list},
    {.verb = "review",
     .summary = "say what a promotion would change, and who proposed it",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = look_opts,
     .example = "pleiad profile review " ONE "2",
     .run = review},
    {.verb = "promote",
     .summary = "let the app use the key with this profile too",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = promote_opts,
     .example = "pleiad profile promote " ONE "2",
     .run = promote},
    {.verb = "retire",
     .summary = "take a profile away from whoever has it, at once",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = narrow_opts,
     .example = "pleiad profile retire " ONE "1",
     .run = retire},
    {.verb = "revoke",
     .summary = "drop what was proposed",
     .args = "PROFILE",
     .min_args = 1,
     .max_args = 1,
     .opts = revoke_opts,
     .example = "pleiad profile revoke " ONE "2",
     .run = revoke},
    {0},
};
