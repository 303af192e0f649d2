/* A policy in numbered English sentences. The text is stable: people compare it with what they saw
 * before, and snapshots of it are committed. */
#include "policy/internal.h"
#include "policy/rights.h"
#include "policy/say.h"

#include <stdarg.h>
#include <string.h>

struct page {
    struct pl_wr *w;
    const struct pl_policy *p;
    unsigned line;
    bool bare;       /* no lines and no numbers: a space before each sentence */
    uint64_t hidden; /* who is not named where guards say who may */
    uint64_t about;  /* else 0: sentences stay that name one of these */
    bool names;      /* this sentence does */
    size_t from;     /* where it begins */
    bool unmet;      /* approvals are worded as a need; never in text that is signed */
    /* Principals of a team are described instead of named, with the roster if there is one. */
    bool describes_team;
    const struct pl_roster *roster;
};

__attribute__((format(printf, 2, 3))) static void say(struct page *g, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    pl_sayv(g->w, format, args);
    va_end(args);
}

enum phrase {
#define PL_PHRASE(name, plain, signed_text) SAY_##name,
#include "policy/phrase.def"
#undef PL_PHRASE
};

/* Statements sign whatever a bare page says, so none of its text may change. To reword a sentence
 * for readers, give it a row in phrase.def. */
static const char *phrase(const struct page *g, enum phrase which)
{
    static const char *const text[][2] = {
#define PL_PHRASE(name, plain, signed_text) {plain, signed_text},
#include "policy/phrase.def"
#undef PL_PHRASE
    };
    return text[which][g->bare];
}

static void begin(struct page *g)
{
    g->from = g->w->n;
    g->names = false;
    if (g->bare)
        say(g, " ");
    else
        say(g, "%u. ", ++g->line);
}

static void end(struct page *g)
{
    say(g, g->bare ? "." : ".\n");
    if (g->about && !g->names)
        g->w->n = g->from;
}

/* "a", "a or b", "a, b or c" */
static const char *comma(unsigned i, unsigned n, const char *last)
{
    return i == 0 ? "" : i + 1 == n ? last : ", ";
}

static void say_hex(struct page *g, const uint8_t *bytes, size_t n)
{
    char hex[2 * PL_PLATFORM_ID_MAX + 1];
    pl_hex(hex, pl_span(bytes, n));
    say(g, "%s", hex);
}

/* A text of the document, which may hold any character: quoted, and escaped as in a URL where it is
 * not plain ASCII or an escape begins. So no two texts read the same, here or in a statement, whose
 * quotes are single. */
static void say_word(struct page *g, unsigned i)
{
    struct pl_span s = pl_word(g->p, i);
    static const char digits[] = "0123456789abcdef";
    pl_wr_u8(g->w, '"');
    for (size_t k = 0; k < s.n; k++) {
        char hex[4] = {'%', digits[s.p[k] >> 4], digits[s.p[k] & 15], '\0'};
        if (s.p[k] > 0x20 && s.p[k] < 0x7f && s.p[k] != '%' && s.p[k] != '\'')
            pl_wr_u8(g->w, s.p[k]);
        else
            say(g, "%s", hex);
    }
    pl_wr_u8(g->w, '"');
}

static void say_words(struct page *g, struct pl_words words, const char *last)
{
    for (unsigned i = 0; i < words.n; i++) {
        say(g, "%s", comma(i, words.n, last));
        say_word(g, words.at + i);
    }
}

/* The largest unit that divides it. */
static void say_duration(struct page *g, uint32_t s)
{
    static const struct {
        uint32_t seconds;
        const char *word;
    } units[] = {{86400, "day"}, {3600, "hour"}, {60, "minute"}, {1, "second"}};
    unsigned u = 0;
    while (s % units[u].seconds != 0)
        u++;
    unsigned n = s / units[u].seconds;
    say(g, "%u %s%s", n, units[u].word, n == 1 ? "" : "s");
}

static void describe_team(struct page *g, const struct pl_principal *pr)
{
    const bool known = g->roster && memcmp(g->roster->team, pr->spki_sha256, 32) == 0;
    if (pr->kind != PL_KIND_TEAM) {
        say(g, pr->kind == PL_KIND_MEMBER ? "the team's member " : "any member of the group ");
        say_word(g, pr->words.at);
    } else if (known) {
        say(g, "%u of the team's administrators", (unsigned)g->roster->m.quorum);
    } else {
        say(g, "a quorum of the team's administrators");
    }
}

static void say_who(struct page *g, uint64_t mask)
{
    unsigned n = (unsigned)__builtin_popcountll(mask), said = 0;
    g->names |= (mask & g->about) != 0;
    if (n == 0)
        say(g, "nobody");
    for (unsigned i = 0; i < g->p->principals; i++) {
        if ((mask >> i & 1) == 0)
            continue;
        const struct pl_principal *pr = &g->p->principal[i];
        say(g, "%s", comma(said++, n, " or "));
        if (g->describes_team && pl_is_of_team(pr))
            describe_team(g, pr);
        else
            say(g, "%s/%s", pl_group_word(pr->group), pr->name);
    }
}

/* ---- Principals and profiles ---------------------------------------------------------------- */

static void say_spki(struct page *g, const struct pl_principal *pr, const char *what)
{
    say(g, "%s", what);
    say_hex(g, pr->spki_sha256, 32);
}

static void say_tee(struct page *g, const struct pl_principal *pr)
{
    unsigned n = (unsigned)__builtin_popcount(pr->profiles), said = 0;
    say(g, "%s", n == 0 ? "nobody: it names no profile" : phrase(g, SAY_TEE_CALLER));
    for (unsigned i = 0; i < g->p->profiles; i++) {
        if ((pr->profiles >> i & 1) != 0)
            say(g, "%s%s", comma(said++, n, " or "), g->p->profile[i].name);
    }
}

static void say_passkey(struct page *g, const struct pl_principal *pr)
{
    const uint8_t *at = g->p->packed + pr->packed_at;
    unsigned origins = pr->words.n - 1u;
    say(g, "the holder of the passkey with credential id ");
    pl_wr_b64u(g->w, pl_span(at + 34, (size_t)at[32] << 8 | at[33]));
    say_spki(g, pr, " and SPKI hash ");
    say(g, ", used for ");
    say_word(g, pr->words.at + origins);
    say(g, " at ");
    say_words(g, (struct pl_words){pr->words.at, (uint16_t)origins}, " or ");
    say(g, "%s", pr->strict_counter ? phrase(g, SAY_STRICT_COUNTER) : "");
}

static void say_oidc(struct page *g, const struct pl_principal *pr)
{
    struct pl_words rest = {(uint16_t)(pr->words.at + 1), (uint16_t)(pr->words.n - 1)};
    say(g, "%s", pr->kind == PL_KIND_OIDC ? phrase(g, SAY_SUBJECT_OF) : "anybody whom ");
    say_word(g, pr->words.at);
    say(g, "%s", pr->kind == PL_KIND_OIDC ? phrase(g, SAY_SUBJECT_IS) : " gives the role ");
    say_words(g, rest, " and ");
    say(g, "%s", pr->bare_bearer ? phrase(g, SAY_BARE_BEARER) : "");
}

static void say_team(struct page *g, const struct pl_principal *pr)
{
    say(g, "%s",
        pr->kind == PL_KIND_TEAM     ? "a quorum of the administrators"
        : pr->kind == PL_KIND_MEMBER ? "the member "
                                     : "any member of the group ");
    if (pr->kind != PL_KIND_TEAM)
        say_word(g, pr->words.at);
    say_spki(g, pr, " of the team ");
}

static void render_principal(struct page *g, const struct pl_principal *pr)
{
    begin(g);
    say(g, "%s/%s is ", pl_group_word(pr->group), pr->name);
    if (pr->kind == PL_KIND_KEY)
        say_spki(g, pr, "the holder of the key with SPKI hash ");
    if (pr->kind == PL_KIND_CERTIFICATE) {
        say(g, "whoever connects with a certificate for ");
        say_word(g, pr->words.at);
        say_spki(g, pr, " of the CA with SPKI hash ");
    }
    if (pr->kind == PL_KIND_PASSKEY)
        say_passkey(g, pr);
    if (pr->kind == PL_KIND_OIDC || pr->kind == PL_KIND_ROLES)
        say_oidc(g, pr);
    if (pr->kind == PL_KIND_TEE)
        say_tee(g, pr);
    if (pl_is_of_team(pr))
        say_team(g, pr);
    end(g);
}

static unsigned values_of(const struct pl_profile *f, enum pl_claim claim)
{
    unsigned n = claim == PL_CLAIM_MRENCLAVE ? f->signers : 0;
    for (unsigned i = 0; i < f->measurements; i++)
        n += f->measurement[i].claim == claim;
    return n;
}

/* The n accepted values of one measurement. SGX signers are alternatives to the mrenclave. */
static void say_values(struct page *g, const struct pl_profile *f, enum pl_claim claim, unsigned n)
{
    unsigned said = 0;
    for (unsigned i = 0; i < f->measurements; i++) {
        if (f->measurement[i].claim != claim)
            continue;
        say(g, "%s%s %s", comma(said++, n, " or "), pl_claim_text(claim),
            claim == PL_CLAIM_IMAGE ? "sha256:" : "");
        say_hex(g, f->measurement[i].want, f->measurement[i].n);
    }
    for (unsigned i = 0; said < n; i++) {
        say(g, "%smrsigner ", comma(said++, n, " or "));
        say_hex(g, f->signer[i].mrsigner, 32);
        say(g, " with product %u", f->signer[i].isv_prod_id);
    }
}

static void say_program(struct page *g, const struct pl_profile *f)
{
    const char *lead = "; the program has ";
    for (unsigned i = PL_CLAIM_NONE + 1; i < PL_CLAIM_COUNT; i++) {
        const unsigned n = values_of(f, (enum pl_claim)i);
        if (n == 0)
            continue;
        say(g, "%s", lead);
        say_values(g, f, (enum pl_claim)i, n);
        lead = "; and it has ";
    }
    if (pl_profile_lists(f, PL_CLAIM_MRTD) && !pl_profile_lists(f, PL_CLAIM_RTMR1) &&
        !pl_profile_lists(f, PL_CLAIM_TD_DIGEST) &&
        pl_tee_of_name(pl_span_str(f->tee)) == PL_TEE_TDX)
        say(g, "; WITHOUT rtmr1, ANY KERNEL THAT THIS FIRMWARE BOOTS IS ACCEPTED");
    if (f->min_svn > 0)
        say(g, "; its security version is at least %u", f->min_svn);
}

static void say_tcb(struct page *g, const struct pl_profile *f)
{
    unsigned n = (unsigned)__builtin_popcount(f->tcb), said = 0;
    pl_minimums_say(g->w, f);
    if (f->tcb == PL_TCB_BIT(PL_TCB_NOT_RATED)) {
        say(g, "%s", f->minimums > 0 ? "" : "; with any firmware version");
        return;
    }
    say(g, "; the TCB status is %s", n == 0 ? phrase(g, SAY_NO_TCB) : "");
    for (unsigned s = 1; s < PL_TCB_COUNT; s++) {
        if ((f->tcb & PL_TCB_BIT(s)) != 0)
            say(g, "%s%s", comma(said++, n, " or "), pl_tcb_text((enum pl_tcb)s));
    }
}

static void say_platform(struct page *g, const struct pl_profile *f)
{
    say_tcb(g, f);
    say(g, f->any_platform ? "; on any platform" : "; on platform ");
    for (unsigned i = 0; i < f->platforms; i++) {
        say(g, "%s", comma(i, f->platforms, " or "));
        say_hex(g, f->platform[i].id, f->platform[i].n);
    }
    if (!f->any_platform && f->platforms == 0)
        say(g, "none");
    say(g, f->host_readable ? "; its memory MAY BE READABLE BY ITS HOST" : "");
    say(g, f->debug ? "; DEBUG PROGRAMS ARE ACCEPTED" : "");
    if (f->collateral_max_age_s > 0)
        say(g, "; collateral issued at most %u seconds before", f->collateral_max_age_s);
}

static void say_claim(struct page *g, const struct pl_profile_value *v)
{
    char text[2 * PL_PROFILE_VALUE_BYTES + 3];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    struct pl_jw j = pl_jw(&w);
    if (pl_claim_info(v->claim)->type == PL_CLAIM_BYTES) {
        say_hex(g, v->want, v->n);
        return;
    }
    pl_claim_write(&j, v->claim, pl_span(v->want, v->n));
    text[w.n] = 0;
    say(g, "%s", text);
}

static void say_pins(struct page *g, const struct pl_profile *f)
{
    for (unsigned i = 0; i < f->config_roots; i++) {
        say(g, "%s", i == 0 ? "; its configuration root is " : comma(i, f->config_roots, " or "));
        say_hex(g, f->config_root[i], 32);
    }
    for (unsigned i = 0; i < f->claims; i++) {
        say(g, "; its %s is ", pl_claim_text(f->claim[i].claim));
        say_claim(g, &f->claim[i]);
    }
}

static void render_profile(struct page *g, const struct profile *one, const char *what)
{
    struct pl_profile f;
    begin(g);
    if (one->of_team || one->refers) {
        say(g, "%s %s: ", what, one->name);
        pl_render_roster_profile(g->w, g->p, one);
        end(g);
        return;
    }
    pl_profile_unpack(&f, g->p->packed + one->packed_at);
    say(g, "%s %s: evidence of %s", what, one->name, f.tee);
    say(g, "%s", f.roots == 0 ? phrase(g, SAY_BUILT_IN_ROOTS) : " under root ");
    for (unsigned i = 0; i < f.roots; i++) {
        say(g, "%s", comma(i, f.roots, " or "));
        say_hex(g, f.root_spki_sha256[i], 32);
    }
    say_program(g, &f);
    say_platform(g, &f);
    say_pins(g, &f);
    end(g);
}

/* ---- Rules ---------------------------------------------------------------------------------- */

static void say_days(struct page *g, uint8_t days)
{
    static const char *const words[7] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
                                         "Friday", "Saturday", "Sunday"};
    unsigned n = (unsigned)__builtin_popcount(days), said = 0;
    say(g, " on ");
    for (unsigned d = 0; d < 7; d++) {
        if ((days >> d & 1) != 0)
            say(g, "%s%s", comma(said++, n, " or "), words[d]);
    }
}

static void say_time(struct page *g, const struct node *n)
{
    char text[PL_TIME_LEN + 1];
    say(g, "the time is");
    if (n->from_s != INT64_MIN) {
        pl_time_format(text, n->from_s);
        say(g, " %s or later", text);
    }
    if (n->until_s != INT64_MAX) {
        pl_time_format(text, n->until_s);
        say(g, "%s before %s", n->from_s != INT64_MIN ? " and" : "", text);
    }
    if (n->days != 0x7f)
        say_days(g, n->days);
    if (n->open_s != 0 || n->close_s != 86400)
        say(g, " from %02u:%02u to %02u:%02u UTC", (unsigned)n->open_s / 3600,
            (unsigned)n->open_s / 60 % 60, (unsigned)n->close_s / 3600,
            (unsigned)n->close_s / 60 % 60);
    if (n->from_s == INT64_MIN && n->until_s == INT64_MAX && n->days == 0x7f && n->open_s == 0 &&
        n->close_s == 86400)
        say(g, " any");
}

static void say_attested(struct page *g, const struct node *n)
{
    say(g, "%s%s", phrase(g, SAY_ATTESTED), g->p->profile[n->arg].name);
}

static void say_quorum(struct page *g, const struct quorum *q)
{
    say(g, "%u%s", q->at_least, phrase(g, q->at_least == 1 ? SAY_APPROVAL : SAY_APPROVALS));
    say_who(g, q->of);
    say(g, ", not older than ");
    say_duration(g, q->fresh_s);
    if (q->per_issuer > 1 || q->crowded)
        say(g, ", up to %u%s", q->per_issuer, phrase(g, SAY_PER_ISSUER));
    say(g, q->self ? ", THE CALLER'S OWN INCLUDED" : "");
}

static void say_approvals(struct page *g, const struct node *n)
{
    say(g, "%s ", g->unmet ? "this needs" : n->approvals.at_least == 1 ? "there is" : "there are");
    say_quorum(g, &n->approvals);
}

static void say_role(struct page *g, const struct node *n)
{
    if (n->words.n == 0) {
        say(g, "the caller is ");
        say_who(g, n->of);
        return;
    }
    struct pl_words roles = {(uint16_t)(n->words.at + 1), (uint16_t)(n->words.n - 1)};
    say(g, "the caller has the role ");
    say_words(g, roles, " or ");
    say(g, " of ");
    say_word(g, n->words.at);
}

static void say_step_up(struct page *g, const struct node *n)
{
    say_who(g, n->of);
    say(g, "%s", phrase(g, SAY_STEP_UP));
    if (n->words.n > 0) {
        say(g, ", or with a login by ");
        say_words(g, n->words, " or ");
        say(g, ",");
    }
    say(g, " at most ");
    say_duration(g, n->fresh_s);
    say(g, " before");
}

static void say_vault(struct page *g, const struct node *n)
{
    bool vendor = pl_word(g->p, n->words.at).n > 0, label = pl_word(g->p, n->words.at + 1u).n > 0;
    say(g, "the vault's ");
    if (vendor) {
        say(g, "vendor is ");
        say_word(g, n->words.at);
    }
    if (label) {
        say(g, vendor ? " and its label is " : "label is ");
        say_word(g, n->words.at + 1u);
    }
}

static void say_condition(struct page *g, unsigned i);

static void say_parts(struct page *g, const struct node *n)
{
    unsigned i = (unsigned)(n - g->p->node);
    say(g, n->kind == PL_COND_NOT ? "not (" : "(");
    for (unsigned part = i + 1; part < n->end; part = g->p->node[part].end) {
        say(g, "%s", part == i + 1 ? "" : n->kind == PL_COND_ALL ? " and " : " or ");
        say_condition(g, part);
    }
    say(g, ")");
}

static void (*const condition_words[PL_COND_COUNT])(struct page *g, const struct node *n) = {
    [PL_COND_ATTESTED] = say_attested, [PL_COND_APPROVALS] = say_approvals,
    [PL_COND_TIME] = say_time,         [PL_COND_ROLE] = say_role,
    [PL_COND_STEP_UP] = say_step_up,   [PL_COND_VAULT] = say_vault,
    [PL_COND_ALL] = say_parts,         [PL_COND_ANY] = say_parts,
    [PL_COND_NOT] = say_parts,
};

static void say_condition(struct page *g, unsigned i)
{
    condition_words[g->p->node[i].kind](g, &g->p->node[i]);
}

static void say_ops(struct page *g, uint64_t ops)
{
    unsigned n = (unsigned)__builtin_popcountll(ops), said = 0;
    say(g, n == 0 ? "do nothing" : "");
    for (unsigned op = 1; op < PL_OP_COUNT; op++) {
        if ((ops & PL_OP_BIT(op)) != 0)
            say(g, "%s%s", comma(said++, n, " or "), pl_op_row((enum pl_op)op)->word);
    }
}

static void say_denial(struct page *g, const struct rule *r)
{
    say(g, "Nobody may ");
    say_ops(g, r->ops);
    if (r->when < r->end) {
        say(g, " if ");
        say_condition(g, r->when);
        say(g, ", or if that is uncertain");
    }
    say(g, ". This overrides allow rules");
}

static void render_rule(struct page *g, const struct rule *r)
{
    begin(g);
    say(g, "[%s] ", r->id);
    if (r->deny && !g->bare) {
        say_denial(g, r);
        end(g);
        return;
    }
    if (r->deny)
        say(g, "NOBODY");
    else
        say_who(g, r->to);
    say(g, " may ");
    say_ops(g, r->ops);
    if (r->when < r->end) {
        say(g, r->deny ? ", unless it is certain that not: " : ", if ");
        say_condition(g, r->when);
    }
    say(g, r->deny ? "; whatever else allows it" : "");
    end(g);
}

/* ---- Life and changes ----------------------------------------------------------------------- */

static void say_guard(struct page *g, enum pl_guard which)
{
    const struct guard one = pl_guard_of(g->p, which);
    uint64_t by = one.by & ~g->hidden, owners = by & g->p->group[PL_GROUP_OWNER];
    uint64_t others = by & ~owners;
    bool together = owners != 0 && g->p->owner_quorum > 1;
    if (!together || others != 0)
        say_who(g, together ? others : by);
    if (together) {
        say(g, "%s%u%s", others != 0 ? ", or " : "", g->p->owner_quorum, phrase(g, SAY_TOGETHER));
        say_who(g, owners);
    }
    const char *with = ", with ";
    const struct quorum *q, *said = NULL;
    for (unsigned i = 0; i < pl_demands(g->p); i++) {
        if (!(q = pl_demand(g->p, &one, i)) || (said && pl_same_quorum(q, said)))
            continue;
        say(g, "%s", with);
        say_quorum(g, q);
        with = ", and with ";
        said = q;
    }
}

static void say_quota(struct page *g, const struct pl_quota *q)
{
    say(g, "t most %u time%s in ", q->max, q->max == 1 ? "" : "s");
    say_duration(g, q->per_s);
    say(g, q->by_principal ? " each principal may " : " all together may ");
    say_ops(g, q->ops);
}

static void say_limit(struct page *g, const struct pl_quota *q)
{
    say(g, "%u request%s to ", q->max, q->max == 1 ? "" : "s");
    say_ops(g, q->ops);
    say(g, " in ");
    say_duration(g, q->per_s);
    say(g, q->by_principal ? ", for each principal" : ", for all callers together");
}

static void render_quota(struct page *g, const struct pl_quota *q)
{
    begin(g);
    say(g, "[%s] ", q->id);
    if (g->bare) {
        say(g, "A");
        say_quota(g, q);
    } else {
        say(g, "The quota is ");
        say_limit(g, q);
    }
    end(g);
}

static void render_staging(struct page *g)
{
    if (g->p->staging == 0)
        return;
    begin(g);
    say(g, "A new profile may be proposed, without effect until it is promoted, by ");
    say_who(g, g->p->staging);
    end(g);
}

static bool all_sgx(const struct pl_policy *p)
{
    struct pl_profile f;
    for (unsigned i = 0; i < p->profiles; i++) {
        pl_profile_unpack(&f, p->packed + p->profile[i].packed_at);
        if (!pl_profile_names_program(&f, PL_TEE_SGX))
            return false;
    }
    return true;
}

static void say_release(struct page *g)
{
    say(g, "a profile that only replaces %s, ",
        all_sgx(g->p) ? "`mrenclave`" : "measured values and images");
    say_duration(g, g->p->life.release.after_s);
    say(g, "%s", phrase(g, SAY_RELEASE_DELAY));
    say_who(g, g->p->life.release.by);
}

static void render_changes(struct page *g)
{
    for (unsigned i = 1; i < PL_GUARD_COUNT; i++) {
        if (pl_guards[i].kind != FIELD || pl_guard_of(g->p, (enum pl_guard)i).by == 0)
            continue;
        begin(g);
        say(g, "`%s` may be changed by ", pl_guards[i].word);
        say_guard(g, (enum pl_guard)i);
        end(g);
    }
    begin(g);
    say(g, "%s", phrase(g, SAY_IMMUTABLE));
    end(g);
    render_staging(g);
    begin(g);
    say(g, "%s", phrase(g, SAY_FREEZE));
    say_guard(g, PL_GUARD_NARROW);
    end(g);
    begin(g);
    say(g, "%s", phrase(g, SAY_UNFREEZE));
    say_guard(g, PL_GUARD_THAW);
    end(g);
    begin(g);
    say(g, "%s", phrase(g, SAY_DELETE));
    say_guard(g, PL_GUARD_LIFECYCLE_ACTS);
    end(g);
    if (!g->p->guard[PL_GUARD_TRANSFER].as)
        return;
    begin(g);
    say(g, "The key may be replicated and handed over, to vaults that match a vault profile, by ");
    say_guard(g, PL_GUARD_TRANSFER);
    end(g);
}

static void render_life(struct page *g)
{
    const struct pl_lifecycle *life = &g->p->life;
    begin(g);
    say(g, "%s%u of ", phrase(g, SAY_CREATE), g->p->owner_quorum);
    say_who(g, g->p->group[PL_GROUP_OWNER]);
    end(g);
    char text[PL_TIME_LEN + 1] = "";
    if (life->expires_s != INT64_MAX)
        pl_time_format(text, life->expires_s);
    begin(g);
    say(g, "%s%s%s%s%s", phrase(g, SAY_THE_KEY), *text ? "expires at " : "never expires", text,
        life->recoverable ? "; it may be in backups" : phrase(g, SAY_NO_BACKUP),
        pl_unlock_clause(life).text);
    if (life->replicas > 1)
        say(g, "; it may have %u replicas, each of which counts its own quotas", life->replicas);
    say(g, "%s", life->time == PL_POLICY_TIME_WITNESSED ? phrase(g, SAY_WITNESSED_TIME) : "");
    if (life->unwitnessed_max == 0)
        say(g, "%s", phrase(g, SAY_WITNESS_FIRST));
    else if (life->unwitnessed_max < PL_UNWITNESSED_MAX)
        say(g, "%s%u%s", phrase(g, SAY_UNWITNESSED), life->unwitnessed_max,
            phrase(g, SAY_UNWITNESSED_END));
    say(g, "%s", life->sealed ? phrase(g, SAY_SEALED) : "");
    end(g);
    if (life->release.by == 0)
        return;
    begin(g);
    say(g, "%s", phrase(g, SAY_AUTO_PROMOTION));
    say_release(g);
    end(g);
}

pl_err pl_policy_render(struct pl_wr *out, const struct pl_policy *p)
{
    struct page g = {.w = out, .p = p};
    for (unsigned i = 0; i < p->principals; i++)
        render_principal(&g, &p->principal[i]);
    for (unsigned i = 0; i < p->profiles; i++)
        render_profile(&g, &p->profile[i], "Profile");
    for (unsigned i = 0; i < p->vault_profiles; i++)
        render_profile(&g, &p->vault_profile[i], "Vault profile");
    render_life(&g);
    begin(&g);
    say(&g, "Regardless of the rules, this policy may be read by ");
    say_who(&g, pl_policy_readers(p));
    end(&g);
    for (unsigned i = 0; i < p->rules; i++)
        render_rule(&g, &p->rule[i]);
    for (unsigned i = 0; i < p->quotas; i++)
        render_quota(&g, &p->quota[i]);
    begin(&g);
    say(&g, "Anything that this policy does not allow is denied");
    pl_say_outside_owner(out, p);
    end(&g);
    render_changes(&g);
    return pl_wr_end(out);
}

/* ---- Parts, for explanations ---------------------------------------------------------------- */

void pl_render_who(struct pl_wr *w, const struct pl_policy *p, uint64_t who)
{
    say_who(&(struct page){.w = w, .p = p}, who);
}

void pl_render_condition(struct pl_wr *w, const struct pl_policy *p, unsigned i, bool unmet)
{
    say_condition(&(struct page){.w = w, .p = p, .unmet = unmet}, i);
}

void pl_render_guard(struct pl_wr *w, const struct pl_policy *p, enum pl_guard g, uint64_t view)
{
    struct page page = {.w = w, .p = p, .hidden = ~view};
    say(&page, "`%s`: ", pl_guards[g].word);
    say_guard(&page, g);
}

void pl_describe_who(struct pl_wr *w, const struct pl_policy *p, uint64_t who,
                     const struct pl_roster *roster)
{
    say_who(&(struct page){.w = w, .p = p, .describes_team = true, .roster = roster}, who);
}

void pl_describe_guard(struct pl_wr *w, const struct pl_policy *p, enum pl_guard g,
                       const struct pl_roster *roster)
{
    say_guard(&(struct page){.w = w, .p = p, .describes_team = true, .roster = roster}, g);
}

void pl_render_quota(struct pl_wr *w, const struct pl_policy *p, unsigned i)
{
    say_limit(&(struct page){.w = w, .p = p}, &p->quota[i]);
}

void pl_render_release(struct pl_wr *w, const struct pl_policy *p)
{
    say_release(&(struct page){.w = w, .p = p});
}

/* ---- One part ------------------------------------------------------------------------------- */

/* The last name of a pointer. */
static bool named(struct pl_span part, const char *name)
{
    size_t n = strlen(name);
    return part.n > n && part.p[part.n - n - 1] == '/' &&
           pl_span_is(pl_span_sub(part, part.n - n, n), name);
}

/* Profiles, rules and quotas: the one that is named. */
static void say_named(struct page *g, enum pl_guard of, struct pl_span part)
{
    const struct pl_policy *p = g->p;
    for (unsigned i = 0; of == PL_GUARD_PROFILES && i < p->profiles; i++)
        if (named(part, p->profile[i].name))
            render_profile(g, &p->profile[i], "Profile");
    for (unsigned i = 0; of == PL_GUARD_VAULT_PROFILES && i < p->vault_profiles; i++)
        if (named(part, p->vault_profile[i].name))
            render_profile(g, &p->vault_profile[i], "Vault profile");
    for (unsigned i = 0; of == PL_GUARD_OPERATIONS && i < p->rules; i++)
        if (named(part, p->rule[i].id))
            render_rule(g, &p->rule[i]);
    for (unsigned i = 0; of == PL_GUARD_QUOTAS && i < p->quotas; i++)
        if (named(part, p->quota[i].id))
            render_quota(g, &p->quota[i]);
}

void pl_policy_say_of(struct pl_wr *out, const struct pl_policy *p, uint64_t who)
{
    struct page g = {.w = out, .p = p, .bare = true, .about = who};
    for (unsigned i = 0; i < p->rules; i++)
        render_rule(&g, &p->rule[i]);
    render_life(&g);
    render_changes(&g);
}

uint64_t pl_policy_say_part(struct pl_wr *out, const struct pl_policy *p, enum pl_guard of,
                            struct pl_span part)
{
    struct page g = {.w = out, .p = p, .bare = true};
    uint64_t who = 0;
    for (unsigned i = 0; i < p->principals; i++)
        if ((int)p->principal[i].group == (int)of && named(part, p->principal[i].name)) {
            render_principal(&g, &p->principal[i]);
            who |= UINT64_C(1) << i;
        }
    say_named(&g, of, part);
    if (of == PL_GUARD_STAGING)
        render_staging(&g);
    if (of == PL_GUARD_LIFECYCLE || of == PL_GUARD_OWNER_QUORUM)
        render_life(&g);
    if (of == PL_GUARD_MUTABILITY)
        render_changes(&g);
    return who;
}
