/* pleiad key access, and what it shares with allow and disallow. */
#include "platform/input/input.h"
#include "private/cleanup.h"
#include "private/holds.h"
#include "private/signer.h"
#include "private/team.h"
#include "tools/cli/passphrase.h"
#include "tools/key/access.h"

#include <stdlib.h>
#include <string.h>

enum { JSON_MAX = 64 << 20 };

/* A bare name is never a file, so that a stray file cannot stand in for a member. */
int tool_grantee_read(struct tool_grantee *out, const struct tool *t, const char *option)
{
    const char *who = tool_text(t, option);
    out->spec = (struct pl_access_spec){.who = who};
    if (!who || (pl_signing_key_names_file(who) && !(strpbrk(who, "./") && tool_exists(who))))
        return -1;
    const pl_err e = tool_key_digest(out->key_sha256, who);
    if (e != PL_OK)
        return tool_use_fail(t, who, e);
    const char *base = strrchr(who, '/') ? strrchr(who, '/') + 1 : who;
    (void)snprintf(out->name, sizeof(out->name), "%.*s", (int)strcspn(base, "."), base);
    out->spec.who = out->name;
    out->spec.key_sha256 = out->key_sha256;
    return -1;
}

int tool_access_begin(struct tool_each *e, struct tool *t, bool approved)
{
    const char *identity = tool_text(t, "identity");
    const bool as_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER;
    if (!tool_text(t, "key") == !tool_flag(t, "all"))
        return tool_usage(t, "give either --key or --all");
    if (approved && as_owner && !identity && !pl_team_is_folder(tool_home_name(t))) {
        identity = tool_owner_requester(t);
        const pl_err failed =
            tool_exists(identity) ? PL_OK : tool_further_key_new(identity, tool_home_name(t));
        if (failed != PL_OK)
            return tool_fail(t, identity, failed);
    }
    const int code = tool_each_begin(e, t);
    return code >= 0 ? code : tool_each_open(e, as_owner, identity);
}

pl_err tool_access_failed(struct tool_each *e, struct tool_each_key *key, pl_err why)
{
    const enum pl_code code = pl_err_code(why);
    if (why == PL_OK || !*pl_hsm_detail() || code == PL_E_KEYS_SOME || code == PL_E_RECOVER_FEW) {
        if (why != PL_OK && e->keys == 1 && *pl_hsm_detail())
            tool_note(e->t, "%s", pl_hsm_detail());
        return why;
    }
    e->unreachable |= pl_err_may_pass(why);
    const bool skipped = !key->named && (code == PL_E_POLICY_NAME || code == PL_E_KEY_TYPE);
    return tool_each_set(e, key, skipped ? TOOL_KEY_SKIPPED : TOOL_KEY_FAILED, pl_hsm_detail());
}

int tool_access_check_skipped(const struct tool_each *e)
{
    if (e->keys == 0 || tool_each_count(e, TOOL_KEY_SKIPPED) < e->keys)
        return -1;
    tool_note(e->t, "this applies to no key: %s", e->key[0].text);
    return TOOL_REFUSED;
}

/* ---- The view -------------------------------------------------------------------------------- */

/* Appends a JSON string, or the strings of an array with commas between them. */
static void put_strings(struct pl_wr *w, struct pl_span value)
{
    struct pl_json j;
    char *text = malloc(value.n + 1);
    const bool list = value.n && *value.p == '[';
    pl_json_init(&j, value);
    if (list)
        pl_json_array(&j);
    for (size_t i = 0; text && (list ? pl_json_item(&j) : i == 0); i++) {
        pl_wr_str(w, i ? ", " : "");
        pl_wr_str(w, pl_json_str(&j, text, value.n + 1, 0, NULL) ? text : "");
    }
    free(text);
}

static void put_member(struct pl_wr *w, struct pl_span right, const char *member,
                       const char *before)
{
    const struct pl_span value = pl_json_member(right, member);
    if (!value.n)
        return;
    pl_wr_str(w, before);
    put_strings(w, value);
}

static void put_heading(struct pl_wr *w, struct pl_span right)
{
    const struct pl_span members = pl_json_member(right, "members");
    put_member(w, right, "who", w->n ? "\n    " : "    ");
    if (pl_span_is(pl_json_member(right, "builds"), "[]"))
        pl_wr_str(w, " (no build)");
    else
        put_member(w, right, "builds", ", with the builds ");
    if (pl_span_is(members, "[]"))
        pl_wr_str(w, " (nobody in the roster)");
    else if (!pl_text_from(pl_json_member(right, "who"), "'s member ").n)
        put_member(w, right, "members", ": ");
}

/* Each principal has a line, and below it one for each rule. Acts without conditions share one. */
static void put_rights(struct pl_wr *w, struct pl_span rights)
{
    struct pl_json j;
    struct pl_span right, last = {0};
    bool joins = false;
    pl_json_init(&j, rights);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &right);) {
        const struct pl_span who = pl_json_member(right, "who");
        const bool is_act = !pl_json_member(right, "rule").n, same = pl_span_eq(who, last);
        const bool plain = is_act && !pl_json_member(right, "needs").n;
        if (!same)
            put_heading(w, right);
        put_member(w, right, "can", same && joins && plain ? "; " : "\n        can ");
        put_member(w, right, "cannot", "\n        cannot ");
        put_member(w, right, "if", ", if ");
        put_member(w, right, "needs", ", which needs ");
        joins = plain;
        last = who;
    }
    if (!last.n)
        pl_wr_str(w, w->n ? "\n    no rights" : "    no rights");
    pl_wr_u8(w, 0);
}

struct listing {
    struct tool_grantee who;
    struct pl_wr text;
    struct pl_jw json;
};

static void listing_free(struct listing *l) { pl_wr_free(&l->text); }

/* The rights of a frozen or deleted key take effect only once it is active again. */
static void put_state(struct pl_wr *w, struct pl_admin *admin)
{
    (void)!pl_admin_status(admin); /* one vault's answer is enough */
    const struct pl_report *r = pl_admin_report(admin);
    const char *state = NULL;
    for (const struct pl_report_vault *v = r->vault; v < r->vault + r->vaults; v++) {
        if (!v->why && strcmp(v->state, "active") == 0)
            return;
        state = v->why ? state : v->state;
    }
    if (!state)
        return;
    pl_wr_str(w, "    ");
    pl_wr_str(w, state);
    pl_wr_str(w, ", so nobody can use it now");
}

static void tell_suspension(void *t, const char *text)
{
    tool_note(t, "%s, and a suspension overrides these rights", text);
}

static pl_err show(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                   void *arg)
{
    struct listing *l = arg;
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    const pl_err why = pl_admin_access(admin, &l->who.spec, &r);
    if (why != PL_OK)
        return tool_access_failed(e, key, why);
    const struct pl_span rights = pl_span_str(pl_hsm_result_bytes(r, NULL));
    if (!e->t->json) {
        l->text.n = 0;
        put_state(&l->text, admin);
        put_rights(&l->text, rights);
        PL_TRY(pl_wr_end(&l->text));
        return tool_each_set(e, key, TOOL_KEY_PLANNED, (const char *)l->text.p);
    }
    pl_jw_open(&l->json, '{');
    pl_jw_put_text(&l->json, "key", key->health->name);
    pl_jw_put_raw(&l->json, "rights", rights);
    pl_jw_close(&l->json, '}');
    PL_TRY(tool_json_flow(&l->text));
    return tool_each_set(e, key, TOOL_KEY_PLANNED, "");
}

static int report_failures(const struct tool_each *e)
{
    for (const struct tool_each_key *key = e->key; key < e->key + e->keys; key++)
        if (key->outcome == TOOL_KEY_FAILED)
            tool_note(e->t, "%s: %s", key->health->name, key->text);
    if (tool_each_count(e, TOOL_KEY_FAILED))
        return e->unreachable ? TOOL_UNREACHABLE : TOOL_REFUSED;
    const int code = tool_access_check_skipped(e);
    return code >= 0 ? code : TOOL_DONE;
}

int tool_key_access(struct tool *t)
{
    t->key_traits = TOOL_SELECTS_KV_KEYS;
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    struct listing l PL_CLEANUP(listing_free) = {.text = pl_wr_heap(JSON_MAX)};
    int code = tool_grantee_read(&l.who, t, "who");
    if (code < 0)
        code = tool_access_begin(&e, t, false);
    if (code >= 0)
        return code;
    l.json = pl_jw(&l.text);
    pl_jw_open(&l.json, '[');
    tool_each_run(&e, "reading policies", TOOL_KEY_OPEN, show, &l);
    pl_jw_close(&l.json, ']');
    pl_err printed = pl_wr_end(&l.text);
    if (t->json && printed == PL_OK)
        printed = tool_json(t, pl_wr_span(&l.text));
    tool_each_show(&e, TOOL_KEY_PLANNED);
    if (pl_team_is_folder(tool_home_name(t)))
        pl_hsm_each_suspension(e.hsm, tell_suspension, t);
    return printed == PL_OK ? report_failures(&e) : tool_fail(t, "standard output", printed);
}

const struct tool_opt tool_key_access_opts[] = {
    TOOL_ACCESS_KEYS_OPTS,
    {.name = "who",
     .arg = TOOL_TEXT,
     .meta = "WHO",
     .help = "show only the rights of this member, group, principal or public key file"},
    TOOL_CALLER_OPTS,
    {0},
};
