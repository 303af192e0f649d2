/* pleiad policy simulate: what a policy answers in the cases of a file, offline. Whoever a case
 * names is made into what a vault would see of him; the vault's own code matches and decides. */
#include "tools/policy_simulate.h"
#include "api/api.h"
#include "policy/change.h"
#include "policy/rights.h"
#include "policy/team/roster.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "tools/home.h"
#include "tools/policy_set.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SIGNERS = 16, SCRATCH = 4 << 20, EXPLAINED = 4 << 20, FILE_MAX = 1 << 20 };

struct play {
    struct tool *t;
    const char *file;
    struct pl_crypto *crypto;
    struct pl_policy *policy;
    struct pl_arena mem;
    const struct pl_api_scenario_case *at; /* the case */
    unsigned unnamed;                      /* how many members have signed for a group */
    unsigned differ;
    struct pl_jw *json; /* NULL: for people */
};

/* A scenario that cannot be played; the exit code. */
static __attribute__((format(printf, 2, 3))) int wrong(const struct play *y, const char *format,
                                                       ...)
{
    char text[256];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    return tool_fail_with(y->t, y->file, PL_FAIL(POLICY_NAME), "case \"%s\": %s", y->at->name,
                          text);
}

/* ---- who ---- */

/* The bit of GROUP/NAME, 64 when there is none. */
static size_t principal(const struct pl_policy *p, const char *name)
{
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        const char *group = pl_group_word(who->group);
        size_t n = strlen(group);
        if (strncmp(name, group, n) == 0 && name[n] == '/' && strcmp(name + n + 1, who->name) == 0)
            return i;
    }
    return 64;
}

/* What the document says of a principal; texts without their quotes. */
static struct pl_span says(const struct pl_policy *p, const struct pl_principal *who,
                           const char *what)
{
    struct pl_span all = pl_json_member(pl_policy_text(p), "principals");
    struct pl_span s = pl_json_member(
        pl_json_member(pl_json_member(all, pl_group_word(who->group)), who->name), what);
    return s.n >= 2 && s.p[0] == '"' ? pl_span_sub(s, 1, s.n - 2) : s;
}

static size_t texts(struct pl_span array, struct pl_span *out, size_t max)
{
    struct pl_json j;
    size_t n = 0;
    pl_json_init(&j, array);
    for (pl_json_array(&j); n < max && pl_json_item(&j); n++)
        if (!pl_json_raw(&j, &out[n]))
            break;
        else
            out[n] = pl_span_sub(out[n], 1, out[n].n - 2);
    return n;
}

static pl_err as_passkey(struct play *y, const struct pl_principal *who, struct pl_signer *s)
{
    struct pl_span id = says(y->policy, who, "credential_id");
    uint8_t *bytes = pl_arena_take(&y->mem, id.n);
    PL_REQUIRE(bytes, NO_MEMORY);
    s->form = PL_PROOF_PASSKEY;
    PL_TRY(pl_unb64u(bytes, id.n, &s->credential_id.n, id));
    s->credential_id.p = bytes;
    (void)texts(says(y->policy, who, "origins"), &s->origin, 1);
    return pl_sha256_one(y->crypto, s->rp_id_sha256, says(y->policy, who, "rp_id"));
}

static pl_err as_login(struct play *y, struct pl_signer *s)
{
    const struct pl_span parts[] = {s->iss, PL_LIT("\0"), s->sub};
    const struct pl_api_scenario_case *c = y->at;
    s->form = PL_PROOF_OIDC;
    for (size_t i = 0; i < c->roles.n && s->roles < PL_SIGNER_ROLES; i++)
        s->role[s->roles++] = c->roles.v[i];
    for (; s->amrs < c->amr.n; s->amrs++)
        s->amr[s->amrs] = c->amr.v[s->amrs];
    PL_TRY(pl_sha256(y->crypto, s->authenticator, parts, 3));
    return pl_sha256_one(y->crypto, s->issuer, s->iss);
}

/* Signs as the member with this name. A name stands in for the member's keys, which a case lacks.
 */
static pl_err as_member(struct play *y, struct pl_span name, int64_t at_s, struct pl_signer *out)
{
    *out = (struct pl_signer){.form = PL_PROOF_JWS, .iat_s = at_s, .auth_time_s = at_s};
    PL_TRY(pl_sha256_one(y->crypto, out->authenticator, name));
    memcpy(out->issuer, out->authenticator, sizeof(out->issuer));
    return PL_OK;
}

/* Each signature by a group of the team comes from another of its members. */
static pl_err as_one_of_group(struct play *y, int64_t at_s, struct pl_signer *out)
{
    char name[16];
    (void)snprintf(name, sizeof(name), "#%u", y->unnamed++);
    return as_member(y, pl_span_str(name), at_s, out);
}

/* Somebody who can sign, as he signs. */
static pl_err sign(struct play *y, size_t i, int64_t at_s, struct pl_signer *out)
{
    const struct pl_principal *who = pl_policy_principal(y->policy, i);
    *out = (struct pl_signer){.form = PL_PROOF_JWS, .iat_s = at_s, .auth_time_s = at_s};
    memcpy(out->authenticator, who->spki_sha256, 32);
    memcpy(out->issuer, who->spki_sha256, 32);
    if (who->kind == PL_KIND_MEMBER)
        return as_member(y, pl_principal_team_name(y->policy, who), at_s, out);
    if (who->kind == PL_KIND_TEAM_GROUP)
        return as_one_of_group(y, at_s, out);
    if (who->kind == PL_KIND_PASSKEY)
        return as_passkey(y, who, out);
    if (who->kind != PL_KIND_OIDC && who->kind != PL_KIND_ROLES)
        return PL_OK;
    out->iss = says(y->policy, who, "issuer");
    out->sub = who->kind == PL_KIND_OIDC ? says(y->policy, who, "sub") : pl_span_str(who->name);
    out->roles = texts(says(y->policy, who, "roles"), out->role, PL_SIGNER_ROLES);
    return as_login(y, out);
}

/* ---- a situation ---- */

struct scene {
    struct pl_caller who;
    struct pl_signer request[SIGNERS], approval[SIGNERS];
    uint8_t consent[SIGNERS][32], key[32];
    struct pl_certified certified;
    struct pl_span san;
    struct pl_vault_facts vault;
    uint32_t runs;    /* profiles of the apps that the caller is */
    uint64_t of_team; /* the team's principals that the caller is, since a case has no roster */
    uint64_t approver_of_team[SIGNERS]; /* the same for each approver */
    struct pl_facts facts;
};

static bool signs(const struct pl_principal *who)
{
    return who->kind != PL_KIND_TEE && who->kind != PL_KIND_CERTIFICATE;
}

static int play_caller(struct play *y, struct scene *s, int64_t at_s)
{
    const struct pl_api_scenario_case *c = y->at;
    for (size_t i = 0; i < c->as.n; i++) {
        size_t who = principal(y->policy, (const char *)c->as.v[i].p);
        if (who == 64)
            return wrong(y, "the policy has no principal `%s`", (const char *)c->as.v[i].p);
        const struct pl_principal *pr = pl_policy_principal(y->policy, who);
        s->runs |= pr->kind == PL_KIND_TEE ? pr->profiles & -pr->profiles : 0;
        s->of_team |= (uint64_t)pl_is_of_team(pr) << who;
        if (pr->kind == PL_KIND_CERTIFICATE) {
            s->san = says(y->policy, pr, "san");
            s->certified = (struct pl_certified){&pr->spki_sha256, 1, &s->san, 1};
            s->who.certified = &s->certified;
            s->who.client_spki_sha256 = s->key;
        }
        if (signs(pr) &&
            sign(y, who, at_s - (int64_t)c->ago, &s->request[s->who.requests++]) != PL_OK)
            return wrong(y, "`%s` cannot sign", (const char *)c->as.v[i].p);
    }
    if (c->has_issuer) {
        struct pl_signer *login = &s->request[s->who.requests++];
        *login = (struct pl_signer){.iss = pl_span_str(c->issuer),
                                    .sub = PL_LIT("somebody"),
                                    .auth_time_s = at_s - (int64_t)c->ago};
        if (as_login(y, login) != PL_OK)
            return wrong(y, "unknown login method");
    }
    return -1;
}

static int play_approver(struct play *y, struct scene *s, const char *name, int64_t at_s)
{
    const size_t i = s->who.approvals++;
    const size_t who = principal(y->policy, name);
    if (who == 64 || !signs(pl_policy_principal(y->policy, who)) ||
        sign(y, who, at_s, &s->approval[i]) != PL_OK)
        return wrong(y, "the policy has no principal `%s` who could sign", name);
    const enum pl_kind kind = pl_policy_principal(y->policy, who)->kind;
    if (kind == PL_KIND_MEMBER || kind == PL_KIND_TEAM_GROUP)
        s->approver_of_team[i] = UINT64_C(1) << who;
    return -1;
}

/* Adds the team's principals, which a vault finds in the roster. */
static void play_team(const struct play *y, struct scene *s)
{
    struct pl_facts *f = &s->facts;
    f->is |= s->of_team;
    for (unsigned i = 0; i < f->approvals; i++)
        f->approval[i].who |= s->approver_of_team[i];
    const bool confirmed = s->of_team && y->at->has_ago;
    if (confirmed && f->steps < PL_POLICY_APPROVALS)
        f->step[f->steps++] = (struct pl_step_fact){
            .who = s->of_team, .fits = UINT32_MAX, .at_s = s->request[0].iat_s};
}

static int play_others(struct play *y, struct scene *s, int64_t at_s)
{
    const struct pl_api_scenario_case *c = y->at;
    for (size_t i = 0; i < c->approved.n; i++) {
        const struct pl_api_scenario_signer *a = &c->approved.v[i];
        const int code = play_approver(y, s, a->by, at_s - (int64_t)a->ago);
        if (code >= 0)
            return code;
    }
    for (size_t i = 0; i < c->granted.n; i++) {
        size_t who = principal(y->policy, (const char *)c->granted.v[i].p);
        if (who == 64)
            return wrong(y, "the policy has no principal `%s`", (const char *)c->granted.v[i].p);
        memcpy(s->consent[s->who.consents++], pl_policy_principal(y->policy, who)->spki_sha256, 32);
    }
    return -1;
}

/* Whoever runs as a profile is each app that has it. */
static void run_as(const struct pl_policy *p, struct pl_facts *f, uint32_t profiles)
{
    f->profile_is |= profiles;
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        if ((pl_policy_principal(p, i)->profiles & profiles) != 0)
            f->is |= UINT64_C(1) << i;
}

static int play_quotas(struct play *y, struct pl_facts *f)
{
    for (size_t i = 0; i < PL_POLICY_QUOTAS; i++) {
        f->room_is[i] = UINT64_MAX;
        f->room_maybe[i] = 0;
    }
    for (size_t u = 0; u < y->at->used.n; u++) {
        const struct pl_api_scenario_use *use = &y->at->used.v[u];
        size_t i = 0, n = pl_policy_quotas(y->policy);
        while (i < n && strcmp(pl_policy_quota(y->policy, i)->id, use->quota) != 0)
            i++;
        if (i == n)
            return wrong(y, "the policy has no quota `%s`", use->quota);
        f->room_is[i] = use->times < pl_policy_quota(y->policy, i)->max ? UINT64_MAX : 0;
    }
    return -1;
}

/* The document with other members, compared with what it was. */
static int play_change(struct play *y, struct pl_facts *f)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(3 * PL_POLICY_BYTES);
    struct pl_jw w = pl_jw(&text);
    struct pl_policy *next = NULL;
    struct pl_policy_change change = {0};
    struct pl_refusal why = {.pointer = ""};
    const struct pl_span both[] = {pl_policy_text(y->policy), y->at->with};
    pl_jw_open(&w, '{');
    for (int i = 0; i < 2; i++) {
        struct pl_json j;
        struct pl_span key, value;
        char name[PL_JSON_KEY_BYTES + 1];
        pl_json_init(&j, both[i]);
        for (pl_json_object(&j); pl_json_key(&j, &key);) {
            snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
            if (pl_json_raw(&j, &value) && (i == 1 || !pl_json_member(y->at->with, name).n)) {
                pl_jw_key(&w, name);
                pl_jw_raw(&w, value);
            }
        }
    }
    pl_jw_close(&w, '}');
    pl_err e = pl_policy_load(&next, y->crypto, pl_wr_span(&text), &why);
    if (e == PL_OK)
        change = pl_policy_change(y->policy, next, NULL, NULL);
    pl_policy_free(next);
    f->changes = change.changes;
    f->narrows = change.narrows;
    return e == PL_OK ? -1
                      : tool_fail_with(y->t, y->file, e, "case \"%s\": `with`: at %s: %s",
                                       y->at->name, why.pointer, why.text);
}

/* Everything that an evaluation sees. -1, or an exit code. */
static int set(struct play *y, struct scene *s, const struct pl_api_scenario *m)
{
    const struct pl_api_scenario_case *c = y->at;
    int64_t at_s = c->has_at ? c->at : m->at;
    bool timed = c->has_at || m->has_at;
    s->who = (struct pl_caller){.request = s->request,
                                .approval = s->approval,
                                .consent_sha256 = s->consent,
                                .vault = &s->vault,
                                .now = timed ? (struct pl_interval){at_s, at_s} : PL_TIME_UNKNOWN};
    s->vault = (struct pl_vault_facts){.vendor = pl_span_str(c->vendor),
                                       .label = c->labels.v,
                                       .labels = c->labels.n,
                                       .labels_known = c->has_labels};
    enum pl_op op = pl_op_of(pl_span_str(c->op));
    if (!op)
        return wrong(y, "there is no operation `%s`", c->op);
    int code = play_caller(y, s, at_s);
    if (code < 0)
        code = play_others(y, s, at_s);
    if (code >= 0)
        return code;
    pl_policy_facts(&s->facts, y->policy, &s->who);
    run_as(y->policy, &s->facts, s->runs);
    play_team(y, s);
    s->facts.op = op;
    bool waited = c->waited >= pl_policy_lifecycle(y->policy)->release.after_s;
    s->facts.released = c->has_waited && waited ? PL_TRUE : PL_FALSE;
    code = play_quotas(y, &s->facts);
    return code < 0 && c->has_with ? play_change(y, &s->facts) : code;
}

/* ---- answers ---- */

/* A vault's words between ours. */
static void put(const char *before, const char *text, const char *after)
{
    fputs(before, stdout);
    tool_put(stdout, text);
    fputs(after, stdout);
}

static const char *mark_of(const struct pl_api_reason *r)
{
    static const char *const marks[] = {"  ? ", "  ? ", " no ", "yes "};
    /* A quota's value says whether it is used up, but its text names its state. */
    static const char room[] = "the quota has room";
    return marks[strncmp(r->text, room, strlen(room)) == 0 ? PL_API_SO_YES : r->so];
}

pl_err tool_explained(const struct tool *t, struct pl_span message)
{
    struct pl_api_explained m;
    uint8_t *mem = malloc(SCRATCH);
    PL_REQUIRE(mem, NO_MEMORY);
    struct pl_arena scratch = pl_arena(mem, SCRATCH);
    struct pl_api_in in = {.body = message, .scratch = &scratch};
    pl_err e = pl_api_read_explained(&m, &in);
    for (size_t i = 0; e == PL_OK && !t->json && i < m.reasons.n; i++) {
        const struct pl_api_reason *r = &m.reasons.v[i];
        bool bad =
            r->effect == PL_API_EFFECT_REFUSES ? r->so != PL_API_SO_NO : r->so != PL_API_SO_YES;
        printf("%*s%s%s%s", (int)(4 + 4 * r->depth), "", tool_tint(t, bad ? TOOL_WARN : TOOL_GOOD),
               mark_of(r), tool_tint(t, TOOL_PLAIN));
        put(r->has_rule ? "[" : "", r->has_rule ? r->rule : "", r->has_rule ? "] " : "");
        put("", r->text, "\n");
        if (r->has_next) {
            printf("%*s", (int)(8 + 4 * r->depth), "");
            put("-> ", r->next, "\n");
        }
    }
    free(mem);
    return e;
}

static void write_case(struct play *y, bool allowed, struct pl_span explained)
{
    const struct pl_api_scenario_case *c = y->at;
    pl_jw_open(y->json, '{');
    pl_jw_key(y->json, "expect");
    if (c->has_expect)
        pl_jw_text(y->json, pl_api_verdict_word(c->expect));
    else
        pl_jw_null(y->json);
    pl_jw_key(y->json, "explained");
    pl_jw_raw(y->json, explained);
    pl_jw_key(y->json, "name");
    pl_jw_text(y->json, c->name);
    pl_jw_key(y->json, "verdict");
    pl_jw_text(y->json, allowed ? "allow" : "deny");
    pl_jw_close(y->json, '}');
}

static pl_err answer(struct play *y, const struct scene *s)
{
    const struct pl_api_scenario_case *c = y->at;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(EXPLAINED);
    struct pl_trace trace;
    bool allowed = pl_policy_evaluate(y->policy, &s->facts, &trace).verdict == PL_ALLOW;
    bool differs = c->has_expect && (c->expect == PL_API_VERDICT_ALLOW) != allowed;
    y->differ += differs;
    PL_TRY(pl_policy_explained(&text, y->policy, &s->facts, &trace, UINT64_MAX,
                               allowed ? PL_E_OK : PL_E_DENIED));
    if (y->json) {
        write_case(y, allowed, pl_wr_span(&text));
        return PL_OK;
    }
    printf("%s%-5s%s  %s%s%s\n", tool_tint(y->t, differs ? TOOL_BAD : TOOL_GOOD),
           allowed ? "allow" : "deny", tool_tint(y->t, TOOL_PLAIN), c->name,
           differs ? "  EXPECTED: " : "", differs ? pl_api_verdict_word(c->expect) : "");
    return differs || !c->has_expect || y->t->verbose ? tool_explained(y->t, pl_wr_span(&text))
                                                      : PL_OK;
}

const struct pl_principal *tool_policy_principal(const struct pl_policy *p, const char *name)
{
    const size_t i = principal(p, name);
    return i < 64 ? pl_policy_principal(p, i) : NULL;
}

/* Adds what the roster says about the members whom a log's entry names. */
static void add_members(struct pl_facts *f, const struct pl_policy *p,
                        const struct tool_question *q)
{
    const char *rest = q->approved_by;
    /* A request that a vault has allowed was within its caller's role at that time. */
    if (q->member && q->was_refused && pl_policy_names_team(p))
        f->maintainer = pl_member_maintains(pl_roster_named(q->roster, pl_span_str(q->member)));
    for (struct pl_span name;
         f->approvals < PL_POLICY_APPROVALS && pl_text_item(&name, &rest, ","); f->approvals++)
        f->approval[f->approvals] = (struct pl_approval_fact){
            .who = pl_member_principals(p, q->roster, pl_roster_named(q->roster, name)),
            .own = q->member && pl_span_is(name, q->member),
            .authenticator = (uint8_t)f->approvals,
            .issuer = (uint8_t)f->approvals,
            .iat_s = q->request.at};
}

/* The principals who can have a passkey or a login. */
static uint64_t able_to_confirm(const struct pl_policy *p)
{
    uint64_t set = 0;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        set |= (uint64_t)(signs(who) && who->kind != PL_KIND_KEY) << i;
    }
    return set;
}

/* A log does not show whether the caller confirmed the request, or whether a maintainer only
 * restored a copy. Both facts can only allow more, so it is enough to decide without and with them.
 */
static enum pl_tri decide_logged(const struct pl_policy *p, struct pl_facts *f, int64_t at_s)
{
    const enum pl_tri without = pl_policy_evaluate(p, f, NULL).value;
    f->restores = true;
    f->step[0] =
        (struct pl_step_fact){.who = f->is & able_to_confirm(p), .fits = UINT32_MAX, .at_s = at_s};
    f->steps = 1;
    return pl_policy_evaluate(p, f, NULL).value == without ? without : PL_UNKNOWN;
}

int tool_policy_ask(struct tool *t, struct pl_policy *p, struct pl_crypto *c, struct pl_arena mem,
                    const struct tool_question *question, enum pl_tri *out_allowed)
{
    struct play y = {
        .t = t, .file = "the log", .crypto = c, .policy = p, .mem = mem, .at = &question->request};
    struct scene *s = calloc(1, sizeof(*s));
    if (!s)
        return tool_fail(t, "memory", PL_FAIL(NO_MEMORY));
    int code = set(&y, s, &(struct pl_api_scenario){.has_at = false});
    if (code < 0) {
        add_members(&s->facts, p, question);
        *out_allowed = decide_logged(p, &s->facts, question->request.at);
    }
    free(s);
    return code;
}

static int play(struct play *y, const struct pl_api_scenario *m)
{
    struct scene *s = malloc(sizeof(*s));
    int code = s ? -1 : tool_fail(y->t, y->file, PL_FAIL(NO_MEMORY));
    for (size_t i = 0; code < 0 && i < m->cases.n; i++) {
        size_t mark = pl_arena_mark(&y->mem);
        *s = (struct scene){.runs = 0};
        y->at = &m->cases.v[i];
        code = set(y, s, m);
        pl_err e = code < 0 ? answer(y, s) : PL_OK;
        code = e == PL_OK ? code : tool_fail(y->t, y->file, e);
        pl_arena_release(&y->mem, mark);
    }
    free(s);
    return code;
}

/* ---- the command ---- */

static int finish(struct play *y, size_t cases, struct pl_wr *out)
{
    if (y->json) {
        pl_jw_close(y->json, ']');
        pl_jw_key(y->json, "differ");
        pl_jw_u64(y->json, y->differ);
        pl_jw_close(y->json, '}');
        pl_err e = pl_wr_end(out);
        if (e == PL_OK)
            e = tool_json(y->t, pl_wr_span(out));
        if (e != PL_OK)
            return tool_fail(y->t, "output", e);
    } else if (y->differ) {
        printf("%u of %zu cases differ from the expected result\n", y->differ, cases);
    }
    return y->differ ? TOOL_REFUSED : TOOL_DONE;
}

static int simulate(struct play *y)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(64 << 20);
    struct pl_jw json = pl_jw(&out);
    struct pl_api_scenario m;
    pl_err e = tool_read(&text, y->file, FILE_MAX);
    struct pl_api_in in = {.body = pl_wr_span(&text), .scratch = &y->mem};
    if (e == PL_OK)
        e = pl_api_read_scenario(&m, &in);
    if (e != PL_OK)
        return tool_fail_with(y->t, y->file, e, "at %s",
                              in.pointer[0] ? in.pointer : "the document");
    if (y->t->json) {
        y->json = &json;
        pl_jw_open(&json, '{');
        pl_jw_key(&json, "cases");
        pl_jw_open(&json, '[');
    }
    int code = play(y, &m);
    return code < 0 ? finish(y, m.cases.n, &out) : code;
}

int tool_policy_simulate_run(struct tool *t)
{
    struct play y = {.t = t, .file = t->args[1]};
    uint8_t *mem = malloc(SCRATCH);
    int code = mem ? tool_policy_file(t, t->args[0], &y.policy)
                   : tool_fail(t, "memory", PL_FAIL(NO_MEMORY));
    pl_err e = code < 0 ? pl_crypto_new(&y.crypto) : PL_OK;
    if (e != PL_OK)
        code = tool_fail(t, t->args[1], e);
    if (code < 0) {
        y.mem = pl_arena(mem, SCRATCH);
        code = simulate(&y);
    }
    pl_policy_free(y.policy);
    pl_crypto_free(y.crypto);
    free(mem);
    return code;
}
