/* Answers for tests/policy/evaluator.py: policies and situations in, decisions out, a line each.
 *
 *   P <policy>
 *     loads it: "ok GROUP/NAME ... | PROFILE ... | QUORUM EXPIRES RECOVERABLE SEALED TIME FRESH_FOR
 *     | QUOTA/MAX/PER ... | VAULT_PROFILE ...", principals and profiles in the order of the bits of
 *     sets, or "no CODE POINTER"
 *
 *   W <policy>
 *     "ok " and its words, a bar at the end of each line; as P when it does not load
 *
 *   C <policy>
 *     what it changes about the loaded one: "<narrows 0|1> <guards, a mask>", then for each
 *     difference "-<pointer>" where it only takes away, else "+<pointer>"; as P if it does not load
 *
 *   R PROFILE
 *   M <staged document>
 *     the loaded policy without this profile, and with that of the document: "ok " and it, or as P
 *
 *   B <staged document>
 *     "yes" when it is but another build of an app, else "no"
 *
 *   S WORD=VALUE ...
 *     a situation, as a vault sees it before it asks any policy; see words[]:
 *     "<A|D><T|F|U> <the principals that quotas count, joined by +, or -> <rule or ->"
 *
 *   Q MAX PER EARLIEST,LATEST ...
 *     one quota, asked at each time and used when it has room: T, F or U each
 *
 *   .
 *     lets the answers go
 *
 * With --check FILE its lines are such lines, each with a tab and how the answer must begin; the
 * first that does not ends it with 1.
 *
 * A key is 64 hex digits, or two that stand for all 32 bytes. A signer is jws,KEY,IAT or
 * passkey,KEY,RP,CREDENTIAL,ORIGIN,IAT or oidc,ISS,SUB,ROLES,AMR,AUTH_TIME,BARE,IAT; members of
 * lists are joined by "+".
 *
 * It also checks what only C can see: with and without trace the answers are the same, and the
 * trace and the explanation add up to the value; whoever may not see the whole policy is told of no
 * rule that does not name him. Where that is not so the answer begins with "!". */
#include "policy/change.h"
#include "policy/internal.h"
#include "policy/staged.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* More than count. */
enum { MANY = PL_POLICY_APPROVALS + 2 };

static struct pl_crypto *crypto;
static struct pl_policy *policy;
static char answer[64 * 1024];
static size_t answered;
static const char values[] = "UFT";

static __attribute__((format(printf, 1, 2))) void say(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int n = vsnprintf(answer + answered, sizeof(answer) - answered, format, args);
    va_end(args);
    if (n < 0 || (answered += (size_t)n) >= sizeof(answer))
        abort();
}

static _Noreturn void bad(const char *what)
{
    fprintf(stderr, "bad line: %s\n", what);
    exit(2);
}

static void say_principals(uint64_t set)
{
    if (set == 0)
        say("-");
    for (; set; set &= set - 1) {
        const struct pl_principal *pr = pl_policy_principal(policy, (size_t)__builtin_ctzll(set));
        say("%s/%s%s", pl_group_word(pr->group), pr->name, set & (set - 1) ? "+" : "");
    }
}

static void say_numbers(void)
{
    const struct pl_lifecycle *life = pl_policy_lifecycle(policy);
    say(" | %u %lld %d %d %d %u %u %u |", pl_policy_owner_quorum(policy),
        (long long)life->expires_s, life->recoverable, life->sealed, (int)life->time, life->fresh_s,
        life->unwitnessed_max, life->release.after_s);
    for (size_t i = 0; i < pl_policy_quotas(policy); i++) {
        const struct pl_quota *q = pl_policy_quota(policy, i);
        say(" %s/%u/%u", q->id, q->max, q->per_s);
    }
    say(" |");
    for (unsigned i = 0; i < policy->vault_profiles; i++)
        say(" %s", policy->vault_profile[i].name);
}

static void load(char *text)
{
    pl_policy_free(policy);
    struct pl_refusal why;
    pl_err e = pl_policy_load(&policy, crypto, pl_span_str(text), &why);
    if (e != PL_OK) {
        say("no %s %s %s", pl_code_name(pl_err_code(e)), why.pointer, why.text);
        return;
    }
    say("ok");
    for (size_t i = 0; i < pl_policy_principals(policy); i++) {
        say(" ");
        say_principals(1ull << i);
    }
    say(" |");
    for (size_t i = 0; i < pl_policy_profiles(policy); i++)
        say(" %s", pl_policy_profile_name(policy, i));
    say_numbers();
}

static void words_of(char *text)
{
    load(text);
    if (!policy)
        return;
    struct pl_wr w = pl_wr_fixed(answer + 3, sizeof(answer) - 4);
    if (pl_policy_render(&w, policy) != PL_OK)
        bad(text);
    answer[3 + w.n] = '\0';
    for (char *at = strchr(answer, '\n'); at; at = strchr(at, '\n'))
        *at = '|';
}

static void difference(void *arg, const struct pl_difference *d)
{
    struct pl_wr *w = arg;
    pl_wr_str(w, d->narrows ? " -" : " +");
    pl_wr_str(w, d->pointer);
}

static void compare(const char *text)
{
    static char line[1 << 13];
    struct pl_wr w = pl_wr_fixed(line, sizeof(line) - 1);
    struct pl_policy *is = NULL;
    struct pl_policy_change c;
    struct pl_refusal why;
    pl_err e = pl_policy_load(&is, crypto, pl_span_str(text), &why);
    if (e == PL_OK && !policy)
        bad(text);
    if (e == PL_OK)
        c = pl_policy_change(policy, is, difference, &w);
    line[w.n] = 0;
    if (e == PL_OK)
        say("%d %u%s", c.narrows, (unsigned)c.changes, line);
    else
        say("no %s %s %s", pl_code_name(pl_err_code(e)), why.pointer, why.text);
    pl_policy_free(is);
}

static void gate(char what, const char *text)
{
    struct pl_policy *is = NULL;
    struct pl_refusal why;
    pl_err e = what == 'R' ? pl_policy_retire(&is, crypto, policy, text, &why)
                           : pl_policy_promote(&is, crypto, policy, pl_span_str(text), &why);
    if (e == PL_OK)
        say("ok %.*s", (int)pl_policy_text(is).n, (const char *)pl_policy_text(is).p);
    else
        say("no %s %s %s", pl_code_name(pl_err_code(e)), why.pointer, why.text);
    pl_policy_free(is);
}

/* ---- A situation ---------------------------------------------------------------------------- */

/* What the spans of a caller point to. */
static struct situation {
    struct pl_caller who;
    struct pl_signer token, request[MANY], approval[MANY];
    uint8_t key[32], ca[MANY][32], consent[MANY][32];
    struct pl_certified certified;
    struct pl_span san[MANY], label[MANY];
    struct pl_vault_facts vault;
    struct pl_claims claims;
    enum pl_op op;
    uint32_t changes;
    bool narrows;
    enum pl_tri released;
    uint64_t room_is[PL_POLICY_QUOTAS], room_maybe[PL_POLICY_QUOTAS];
} now_at;

static void key(uint8_t out[static 32], const char *hex)
{
    size_t digits = strlen(hex);
    if (digits != 2 && digits != 64)
        bad(hex);
    for (size_t i = 0; i < 32; i++) {
        char two[3] = {hex[2 * i % digits], hex[(2 * i + 1) % digits], '\0'};
        out[i] = (uint8_t)strtoul(two, NULL, 16);
    }
}

/* Cuts text at each separator; "-" is an empty list. How many there are. */
static size_t cut(char *text, char separator, char *part[static MANY])
{
    size_t n = 0;
    for (char *at = text; at && strcmp(text, "-") != 0; n++) {
        if (n == MANY)
            bad(text);
        part[n] = at;
        at = strchr(at, separator);
        if (at)
            *at++ = '\0';
    }
    return n;
}

static size_t list(struct pl_span out[], char *text)
{
    char *part[MANY];
    size_t n = cut(text, '+', part);
    for (size_t i = 0; i < n; i++)
        out[i] = pl_span_str(part[i]);
    return n;
}

static int64_t number(const char *text) { return strtoll(text, NULL, 10); }

static void sha256(uint8_t out[static 32], const char *text)
{
    if (pl_sha256_one(crypto, out, pl_span_str(text)) != PL_OK)
        bad(text);
}

static void oidc(struct pl_signer *s, char *part[static MANY])
{
    char both[256];
    snprintf(both, sizeof(both), "%s %s", part[1], part[2]);
    sha256(s->authenticator, both);
    sha256(s->issuer, part[1]);
    s->iss = pl_span_str(part[1]);
    s->sub = pl_span_str(part[2]);
    s->roles = list(s->role, part[3]);
    char *amr[MANY];
    s->amrs = cut(part[4], '+', amr);
    for (size_t i = 0; i < s->amrs && i < PL_SIGNER_AMR; i++)
        s->amr[i] = pl_span_str(amr[i]);
    s->auth_time_s = number(part[5]);
    s->bare = part[6][0] == '1';
    s->iat_s = number(part[7]);
}

static void signer(struct pl_signer *s, char *text)
{
    char *part[MANY];
    size_t n = cut(text, ',', part);
    *s = (struct pl_signer){.auth_time_s = INT64_MIN};
    if (n == 8 && strcmp(part[0], "oidc") == 0) {
        s->form = PL_PROOF_OIDC;
        oidc(s, part);
        return;
    }
    if (n != 3 && n != 6)
        bad(text);
    s->form = n == 3 ? PL_PROOF_JWS : PL_PROOF_PASSKEY;
    key(s->authenticator, part[1]);
    memcpy(s->issuer, s->authenticator, 32);
    s->iat_s = number(part[n - 1]);
    if (n == 6) {
        sha256(s->rp_id_sha256, part[2]);
        s->credential_id = pl_span_str(part[3]);
        s->origin = pl_span_str(part[4]);
    }
}

/* Evidence of one measurement, good from and until. */
static void claims(struct situation *s, char *text)
{
    char *part[MANY];
    if (cut(text, ',', part) != 3)
        bad(text);
    s->claims = (struct pl_claims){.tee = PL_TEE_SGX,
                                   .trust = PL_TRUST_DEV,
                                   .name = "sim-sgx",
                                   .memory = PL_MEMORY_ENCRYPTED,
                                   .tcb.status = PL_TCB_UP_TO_DATE,
                                   .earliest_s = number(part[1]),
                                   .latest_s = number(part[2])};
    uint8_t mrenclave[32];
    key(mrenclave, part[0]);
    PL_ASSERT(pl_claim_put(&s->claims, PL_CLAIM_MRENCLAVE, PL_ARR(mrenclave)) == PL_OK);
    s->who.claims = &s->claims;
}

static void op(struct situation *s, char *text) { s->op = pl_op_of(pl_span_str(text)); }

static void now(struct situation *s, char *text)
{
    char *part[MANY];
    if (cut(text, ',', part) != 2)
        bad(text);
    s->who.now = (struct pl_interval){number(part[0]), number(part[1])};
}

static void client(struct situation *s, char *text)
{
    key(s->key, text);
    s->who.client_spki_sha256 = s->key;
}

static void ca(struct situation *s, char *text)
{
    char *part[MANY];
    s->certified.cas = cut(text, '+', part);
    for (size_t i = 0; i < s->certified.cas; i++)
        key(s->ca[i], part[i]);
    s->who.certified = &s->certified;
}

static void san(struct situation *s, char *text) { s->certified.sans = list(s->san, text); }

static void token(struct situation *s, char *text)
{
    signer(&s->token, text);
    s->who.token = &s->token;
}

static size_t next(size_t *count)
{
    if (*count == MANY)
        bad("too many");
    return (*count)++;
}

static void request(struct situation *s, char *text)
{
    signer(&s->request[next(&s->who.requests)], text);
}

static void approval(struct situation *s, char *text)
{
    signer(&s->approval[next(&s->who.approvals)], text);
}

static void consent(struct situation *s, char *text)
{
    key(s->consent[next(&s->who.consents)], text);
}

static void vendor(struct situation *s, char *text)
{
    s->vault.vendor = pl_span_str(text);
    s->who.vault = &s->vault;
}

static void labels(struct situation *s, char *text)
{
    s->vault.labels_known = true;
    s->vault.labels = list(s->label, text);
    s->who.vault = &s->vault;
}

static void changes(struct situation *s, char *text) { s->changes = (uint32_t)number(text); }

static void narrows(struct situation *s, char *text) { s->narrows = text[0] == '1'; }

static void released(struct situation *s, char *text)
{
    s->released = (enum pl_tri)(strchr(values, text[0]) - values);
}

/* INDEX,IS,MAYBE of one quota; those not told have room for everybody. */
static void room(struct situation *s, char *text)
{
    char *part[MANY];
    if (cut(text, ',', part) != 3 || number(part[0]) >= PL_POLICY_QUOTAS)
        bad(text);
    s->room_is[number(part[0])] = strtoull(part[1], NULL, 10);
    s->room_maybe[number(part[0])] = strtoull(part[2], NULL, 10);
}

static const struct {
    const char *name;
    void (*read)(struct situation *, char *);
} words[] = {
    {"op", op},           {"now", now},         {"key", client},    {"ca", ca},
    {"san", san},         {"claims", claims},   {"token", token},   {"req", request},
    {"app", approval},    {"grant", consent},   {"vendor", vendor}, {"labels", labels},
    {"changes", changes}, {"narrows", narrows}, {"room", room},     {"released", released}};

static void word(struct situation *s, char *text)
{
    char *value = strchr(text, '=');
    if (!value)
        bad(text);
    *value++ = '\0';
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(words[i].name, text) == 0) {
            words[i].read(s, value);
            return;
        }
    }
    bad(text);
}

/* A copy that ends where the list does: sanitizers see whoever reads on. */
static const void *exactly(unsigned which, const void *list, size_t n, size_t size)
{
    static void *held[6];
    free(held[which]);
    held[which] = malloc(n * size);
    if (!held[which])
        abort();
    memcpy(held[which], list, n * size);
    return held[which];
}

static void end_lists(struct situation *s)
{
    struct pl_caller *who = &s->who;
    who->request = exactly(0, s->request, who->requests, sizeof(*who->request));
    who->approval = exactly(1, s->approval, who->approvals, sizeof(*who->approval));
    who->consent_sha256 = exactly(2, s->consent, who->consents, sizeof(*who->consent_sha256));
    s->certified.ca_sha256 = exactly(3, s->ca, s->certified.cas, sizeof(*s->ca));
    s->certified.san = exactly(4, s->san, s->certified.sans, sizeof(*s->san));
    s->vault.label = exactly(5, s->label, s->vault.labels, sizeof(*s->label));
}

/* ---- Its decision --------------------------------------------------------------------------- */

static enum pl_tri negated(enum pl_tri a)
{
    return a == PL_UNKNOWN ? a : a == PL_TRUE ? PL_FALSE : PL_TRUE;
}

static enum pl_tri and_(enum pl_tri a, enum pl_tri b)
{
    return a == PL_FALSE || b == PL_FALSE ? PL_FALSE : a == b ? a : PL_UNKNOWN;
}

static enum pl_tri or_(enum pl_tri a, enum pl_tri b)
{
    return negated(and_(negated(a), negated(b)));
}

/* What is told of all, any and not is what is told of their parts. */
static bool parts_add_up(const struct pl_trace *t, unsigned i)
{
    const struct node *n = &policy->node[i];
    enum pl_tri value = n->kind == PL_COND_ALL ? PL_TRUE : PL_FALSE;
    if (n->kind < PL_COND_ALL)
        return true;
    for (unsigned part = i + 1; part < n->end; part = policy->node[part].end)
        value = n->kind == PL_COND_ALL   ? and_(value, t->node[part])
                : n->kind == PL_COND_ANY ? or_(value, t->node[part])
                                         : negated(t->node[part]);
    return t->node[i] == value;
}

/* The first quota by key of this operation that is not open; false: one is told wrongly. */
static bool quotas_add_up(const struct pl_facts *f, const struct pl_trace *t, const char **out_full)
{
    bool good = true;
    for (unsigned i = 0; i < pl_policy_quotas(policy); i++) {
        const struct pl_quota *q = pl_policy_quota(policy, i);
        uint64_t who = q->by_principal ? pl_facts_is(f) : UINT64_MAX;
        enum pl_tri room = (f->room_is[i] & who) != 0                    ? PL_TRUE
                           : f->room_is[i] != 0 || f->room_maybe[i] != 0 ? PL_UNKNOWN
                                                                         : PL_FALSE;
        if ((q->ops & PL_OP_BIT(f->op)) == 0)
            continue;
        good = good && t->room[i] == room;
        if (!*out_full && !q->by_principal && room != PL_TRUE)
            *out_full = q->id;
    }
    return good;
}

/* What `mutability` gives follows from the guards that were asked: every one, or that of changes
 * which only take away. */
static bool guards_add_up(const struct pl_facts *f, const struct pl_trace *t)
{
    enum pl_ruled ruled = pl_op_row(f->op)->ruled;
    bool elsewhere =
        ruled == PL_RULED_BIRTH || ruled == PL_RULED_STAGING || f->op == PL_OP_READ_POLICY;
    bool change = ruled == PL_RULED_CHANGED, good = true;
    enum pl_tri every = PL_TRUE, narrow = PL_FALSE;
    if (elsewhere || t->asked == 0)
        return t->asked == 0 && (elsewhere || t->basis == PL_FALSE);
    for (unsigned g = 0; g < PL_GUARD_COUNT; g++) {
        const struct guard one = pl_guard_of(policy, (enum pl_guard)g);
        bool enough = t->by[g] == PL_TRUE;
        if ((t->asked >> g & 1) == 0)
            continue;
        for (unsigned i = 0; i < pl_demands(policy); i++) {
            const struct quorum *q = pl_demand(policy, &one, i);
            enough = enough && (!q || t->have[i] >= q->at_least);
        }
        good = good && t->guard[g] == and_(t->guard[g], t->by[g]) &&
               (t->guard[g] == PL_TRUE) == enough;
        if (change && g == PL_GUARD_NARROW)
            narrow = t->guard[g];
        else
            every = and_(every, t->guard[g]);
    }
    const enum pl_tri release = f->op == PL_OP_PROMOTE ? t->release : PL_FALSE;
    return good && t->basis == or_(or_(every, narrow), release);
}

static bool sums_to(const struct pl_decision *d, enum pl_tri allowed, enum pl_tri denied)
{
    return d->value == and_(allowed, negated(denied)) &&
           (d->verdict == PL_ALLOW) == (d->value == PL_TRUE);
}

/* The story is whole: every value follows from those below it, down to the conditions; and the
 * rule that is named is the first that decided. */
static bool adds_up(const struct pl_facts *f, const struct pl_decision *d, const struct pl_trace *t)
{
    enum pl_tri allowed = t->basis, denied = PL_FALSE;
    const char *allow = NULL, *deny = NULL, *full = NULL;
    bool good = quotas_add_up(f, t, &full) && guards_add_up(f, t);
    for (unsigned i = 0; i < policy->rules; i++) {
        const struct rule *r = &policy->rule[i];
        if ((r->ops & PL_OP_BIT(f->op)) == 0)
            continue;
        for (unsigned n = r->when; n < r->end; n++)
            good = good && parts_add_up(t, n);
        enum pl_tri value = t->rule[i], when = r->when < r->end ? t->node[r->when] : PL_TRUE;
        good = good && value == (r->deny ? when : and_(value, when));
        if (r->deny) {
            denied = or_(denied, value);
            deny = deny || value == PL_FALSE ? deny : r->id;
        } else {
            allowed = or_(allowed, value);
            allow = allow || value != PL_TRUE ? allow : r->id;
        }
    }
    const char *named = deny ? deny : full && allowed != PL_TRUE ? full : allow;
    return good && t->allowed == allowed && t->denied == denied && d->rule == named &&
           sums_to(d, allowed, denied);
}

/* ---- Its explanation ------------------------------------------------------------------------ */

struct told {
    enum pl_tri allowed, refused;
    uint64_t view;
    bool strange; /* a line that he should not see */
};

static enum pl_tri more(enum pl_tri a, enum pl_tri b)
{
    return a == PL_TRUE || b == PL_TRUE ? PL_TRUE : a == PL_FALSE ? b : a;
}

static bool hear(void *arg, const struct pl_reason *r)
{
    struct told *t = arg;
    if (r->effect == PL_EFFECT_ALLOWS)
        t->allowed = more(t->allowed, r->value);
    if (r->effect == PL_EFFECT_REFUSES)
        t->refused = more(t->refused, r->value);
    bool named = t->view == UINT64_MAX || r->effect != PL_EFFECT_ALLOWS;
    for (size_t i = 0; !named && i < pl_policy_principals(policy); i++) {
        const struct pl_principal *pr = pl_policy_principal(policy, i);
        char name[64];
        snprintf(name, sizeof(name), "%s/%s", pl_group_word(pr->group), pr->name);
        named = (t->view >> i & 1) != 0 && strstr(r->text, name) != NULL;
    }
    t->strange |= !named && strncmp(r->text, "`mutability`", 12) != 0;
    return true;
}

/* One line is enough for him. */
static bool hear_one(void *arg, const struct pl_reason *r)
{
    (void)r;
    ++*(unsigned *)arg;
    return false;
}

/* What is told says the same as the decision; to whoever sees less it allows no more. */
static bool is_explained(const struct pl_facts *f, const struct pl_decision *d,
                         const struct pl_trace *t)
{
    struct told all = {PL_FALSE, PL_FALSE, UINT64_MAX, false}, his = all;
    his.view = pl_policy_view(policy, f);
    pl_policy_explain(policy, f, t, all.view, hear, &all);
    pl_policy_explain(policy, f, t, his.view, hear, &his);
    unsigned lines = 0;
    pl_policy_explain(policy, f, t, all.view, hear_one, &lines);
    return sums_to(d, all.allowed, all.refused) && !his.strange && lines <= 1 &&
           (his.allowed != PL_TRUE || all.allowed == PL_TRUE);
}

static void decide(const struct situation *s)
{
    struct pl_facts f;
    pl_policy_facts(&f, policy, &s->who);
    f.op = s->op;
    f.changes = s->changes;
    f.narrows = s->narrows;
    f.released = s->released;
    memcpy(f.room_is, s->room_is, sizeof(f.room_is));
    memcpy(f.room_maybe, s->room_maybe, sizeof(f.room_maybe));
    struct pl_trace t;
    struct pl_decision traced = pl_policy_evaluate(policy, &f, &t);
    struct pl_decision d = pl_policy_evaluate(policy, &f, NULL);
    if (!adds_up(&f, &traced, &t) || !is_explained(&f, &d, &t) || d.verdict != traced.verdict ||
        d.value != traced.value || d.rule != traced.rule || d.charged != traced.charged)
        say("!");
    say("%c%c ", d.verdict == PL_ALLOW ? 'A' : 'D', values[d.value]);
    say_principals(d.charged);
    say(" %s", d.rule ? d.rule : "-");
}

static void situation(char *text)
{
    if (!policy)
        bad("no policy");
    memset(&now_at, 0, sizeof(now_at));
    memset(now_at.room_is, 0xff, sizeof(now_at.room_is));
    now_at.who.now = PL_TIME_UNKNOWN;
    now_at.released = PL_FALSE;
    char *rest;
    for (char *at = strtok_r(text, " ", &rest); at; at = strtok_r(NULL, " ", &rest))
        word(&now_at, at);
    end_lists(&now_at);
    decide(&now_at);
}

static void quota(char *text)
{
    char *rest, *most = strtok_r(text, " ", &rest), *per = strtok_r(NULL, " ", &rest), *part[MANY];
    struct pl_quota q = {.max = (uint32_t)number(most), .per_s = (uint32_t)number(per)};
    struct pl_quota_use use = {0};
    for (char *at = strtok_r(NULL, " ", &rest); at; at = strtok_r(NULL, " ", &rest)) {
        if (cut(at, ',', part) != 2)
            bad(at);
        struct pl_interval when = {number(part[0]), number(part[1])};
        enum pl_tri has = pl_quota_room(&q, &use, when);
        if (has == PL_TRUE)
            pl_quota_charge(&q, &use, when);
        say("%c", values[has]);
    }
}

static void answer_to(char *line)
{
    answered = 0;
    answer[0] = '\0';
    if (line[0] == 'P')
        load(line + 2);
    else if (line[0] == 'W')
        words_of(line + 2);
    else if (line[0] == 'C')
        compare(line + 2);
    else if (line[0] == 'R' || line[0] == 'M')
        gate(line[0], line + 2);
    else if (line[0] == 'B')
        say("%s", pl_policy_next_build(policy, pl_span_str(line + 2)) ? "yes" : "no");
    else if (line[0] == 'Q')
        quota(line + 2);
    else
        situation(line + 2);
}

static int check(FILE *f, char *line, int bytes)
{
    while (fgets(line, bytes, f)) {
        line[strcspn(line, "\n")] = '\0';
        char *want = strchr(line, '\t');
        if (!want)
            bad(line);
        *want++ = '\0';
        answer_to(line);
        if (strncmp(answer, want, strlen(want)) != 0)
            return 1;
    }
    return 0;
}

static void serve(char *line, int bytes)
{
    while (fgets(line, bytes, stdin)) {
        line[strcspn(line, "\n")] = '\0';
        if (line[0] == '.') {
            fflush(stdout);
            continue;
        }
        answer_to(line);
        puts(answer);
    }
}

int main(int argc, char **argv)
{
    static char line[PL_POLICY_BYTES + 4096];
    if (pl_crypto_new(&crypto) != PL_OK)
        return 2;
    int status = 0;
    FILE *f = argc == 3 ? fopen(argv[2], "r") : NULL;
    if (f)
        status = check(f, line, sizeof(line));
    else
        serve(line, sizeof(line));
    pl_policy_free(policy);
    pl_crypto_free(crypto);
    return status;
}
