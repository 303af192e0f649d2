/* How a decision came about, in the words of the policy. Nothing is decided here: each value is one
 * that the evaluator left in its trace. */
#include "api/api.h"
#include "policy/internal.h"
#include "policy/rights.h"
#include "policy/say.h"

#include <string.h>

struct story {
    const struct pl_policy *p;
    const struct pl_facts *f;
    const struct pl_trace *t;
    uint64_t is, view;
    pl_reason_fn *tell;
    void *arg;
    bool enough;
    char text[PL_REASON_TEXT + 1];
};

static struct pl_wr page(struct story *s) { return pl_wr_fixed(s->text, PL_REASON_TEXT); }

static void add_line(struct story *s, const struct pl_wr *words, struct pl_reason r)
{
    s->text[words->n] = '\0';
    r.text = s->text;
    s->enough = !s->tell(s->arg, &r);
}

/* May the reader know of what names these? */
static bool sees(const struct story *s, uint64_t named)
{
    return s->view == UINT64_MAX || (s->view & named) != 0;
}

static enum pl_tri unless(enum pl_tri a)
{
    return a == PL_UNKNOWN ? a : a == PL_TRUE ? PL_FALSE : PL_TRUE;
}

/* ---- Conditions ----------------------------------------------------------------------------- */

static const char *const next_steps[PL_COND_COUNT] = {
#define PL_COND(name, word, withheld, load, next) [PL_COND_##name] = next,
#include "policy/cond.def"
#undef PL_COND
};
/* Of conditions made of others. */
static const char *const heads[PL_COND_COUNT] = {[PL_COND_ALL] = "all of these",
                                                 [PL_COND_ANY] = "any of these",
                                                 [PL_COND_NOT] = "not the following"};

/* A condition and its parts. wanted: the operation waits for it to hold. */
static void tell_condition(struct story *s, unsigned i, unsigned depth, bool wanted)
{
    const struct node *n = &s->p->node[i];
    if (s->enough)
        return;
    struct pl_reason r = {.depth = depth, .value = s->t->node[i]};
    struct pl_wr w = page(s);
    wanted = wanted && r.value != PL_TRUE;
    r.next = wanted && *next_steps[n->kind] ? next_steps[n->kind] : NULL;
    if (heads[n->kind])
        pl_wr_str(&w, heads[n->kind]);
    else
        pl_render_condition(&w, s->p, i, r.value != PL_TRUE);
    if (n->kind == PL_COND_APPROVALS && r.value != PL_TRUE)
        pl_say(&w, ", and has %u", (unsigned)s->t->have[PL_GUARD_COUNT + i]);
    add_line(s, &w, r);
    for (unsigned part = i + 1; part < n->end; part = s->p->node[part].end)
        tell_condition(s, part, depth + 1, wanted && n->kind != PL_COND_NOT);
}

/* ---- What refuses --------------------------------------------------------------------------- */

static void tell_deny(struct story *s, const struct rule *r, enum pl_tri value)
{
    struct pl_wr w = page(s);
    pl_say(&w, "nobody may %s", pl_op_row(s->f->op)->word);
    add_line(s, &w,
             (struct pl_reason){
                 .effect = PL_EFFECT_REFUSES,
                 .value = value,
                 .rule = r->id,
                 .next = value == PL_FALSE ? NULL
                         : r->when < r->end
                             ? "retry when this rule does not apply, or ask an owner to change it"
                             : "ask an owner to change this rule",
             });
    if (r->when < r->end)
        tell_condition(s, r->when, 1, false);
}

/* One by principal takes its caller out of the rules; it refuses nothing by itself. */
static void tell_quota(struct story *s, unsigned i)
{
    const struct pl_quota *q = &s->p->quota[i];
    enum pl_tri full = unless(s->t->room[i]);
    struct pl_wr w = page(s);
    pl_wr_str(&w, full == PL_TRUE    ? "the quota is used up: "
                  : full == PL_FALSE ? "the quota has room: "
                                     : "the quota cannot be checked: ");
    pl_render_quota(&w, s->p, i);
    add_line(
        s, &w,
        (struct pl_reason){.effect = q->by_principal || s->t->basis != PL_FALSE ? PL_EFFECT_PART
                                                                                : PL_EFFECT_REFUSES,
                           .value = full,
                           .rule = q->id,
                           .next = full == PL_FALSE ? NULL : "retry when its window has ended"});
}

/* What a copied passkey signed is as good as not there, which needs a word. */
static void tell_copied(struct story *s)
{
    struct pl_wr w = page(s);
    uint64_t seen = s->f->copied & s->view;
    pl_wr_str(&w, "a passkey's signature is ignored because its counter decreased");
    if (seen)
        pl_wr_str(&w, ": ");
    if (seen)
        pl_render_who(&w, s->p, seen);
    add_line(
        s, &w,
        (struct pl_reason){.value = PL_TRUE,
                           .next = s->t->allowed == PL_TRUE
                                       ? NULL
                                       : "sign again; if that is ignored too, "
                                         "it may have been cloned: ask an owner to replace it"});
}

/* ---- What allows ---------------------------------------------------------------------------- */

/* Whether an administrator asks for what the team's quorum may do, and too few others agree. */
static bool lacks_quorum(const struct story *s, uint64_t by)
{
    for (unsigned i = 0; s->f->admins && i < s->p->principals; i++)
        if ((by & ~s->is) >> i & 1 && s->p->principal[i].kind == PL_KIND_TEAM)
            return true;
    return false;
}

static void say_quorum(struct pl_wr *w, const struct story *s)
{
    pl_say(w, "; that takes %u administrators, and %u %s", (unsigned)s->f->admins_needed,
           (unsigned)s->f->admins, s->f->admins == 1 ? "agrees" : "agree");
}

static void tell_allow(struct story *s, const struct rule *r, unsigned i)
{
    struct pl_wr w = page(s);
    bool named = (s->is & r->to) != 0;
    pl_render_who(&w, s->p, r->to & s->view);
    pl_say(&w, " may %s", pl_op_row(s->f->op)->word);
    const bool few = !named && lacks_quorum(s, r->to);
    if (few)
        say_quorum(&w, s);
    add_line(s, &w,
             (struct pl_reason){.effect = PL_EFFECT_ALLOWS,
                                .value = s->t->rule[i],
                                .rule = r->id,
                                .next = named ? NULL
                                        : few ? next_steps[PL_COND_APPROVALS]
                                              : "connect as one of these principals"});
    if (r->when < r->end)
        tell_condition(s, r->when, 1, named);
}

static const char *guard_step(const struct story *s, enum pl_guard g)
{
    if (pl_guard_of(s->p, g).by == 0)
        return "create another key, because this field can never be changed";
    return s->t->by[g] == PL_TRUE || lacks_quorum(s, pl_guard_of(s->p, g).by)
               ? next_steps[PL_COND_APPROVALS]
               : "connect as one of these principals";
}

static void tell_guard(struct story *s, enum pl_guard g, bool wanted)
{
    enum pl_tri value = s->t->guard[g];
    if (s->enough)
        return;
    struct pl_wr w = page(s);
    pl_render_guard(&w, s->p, g, s->view);
    const struct guard one = pl_guard_of(s->p, g);
    unsigned fewest = UINT8_MAX; /* of those that came, of one set */
    for (unsigned i = 0; i < pl_demands(s->p); i++)
        if (pl_demand(s->p, &one, i) && s->t->have[i] < fewest)
            fewest = s->t->have[i];
    if (fewest < UINT8_MAX)
        pl_say(&w, " (received: %u)", fewest);
    if (s->t->by[g] != PL_TRUE && lacks_quorum(s, one.by))
        say_quorum(&w, s);
    wanted = wanted && value != PL_TRUE;
    add_line(
        s, &w,
        (struct pl_reason){.depth = 1, .value = value, .next = wanted ? guard_step(s, g) : NULL});
}

/* Whom it is up to where neither rules nor guards say it, and in which words. */
static uint64_t basis_of(const struct story *s, struct pl_wr *w)
{
    if (s->f->op == PL_OP_READ_POLICY) {
        pl_wr_str(w, "those who authorise changes may read_policy: ");
        return pl_policy_readers(s->p);
    }
    const enum pl_ruled ruled = pl_op_row(s->f->op)->ruled;
    if (ruled == PL_RULED_BIRTH) {
        pl_say(w, "%u of these owners must consent: ", s->p->owner_quorum);
        return s->p->group[PL_GROUP_OWNER];
    }
    if (ruled == PL_RULED_STAGING && s->p->staging != 0)
        pl_wr_str(w, "a profile may be proposed by ");
    return ruled == PL_RULED_STAGING ? s->p->staging : 0;
}

static void tell_release(struct story *s, bool wanted)
{
    const uint64_t by = s->p->life.release.by;
    struct pl_wr w = page(s);
    if (s->enough || s->f->op != PL_OP_PROMOTE || by == 0 || !sees(s, by))
        return;
    pl_render_release(&w, s->p);
    wanted = wanted && (s->is & by) != 0;
    add_line(s, &w,
             (struct pl_reason){
                 .depth = 1,
                 .value = s->t->release,
                 .next = wanted ? "wait until then, or ask the owners to promote it" : NULL,
             });
}

/* What allows beside the rules: consent to a birth, `staging`, guards of `mutability`. */
static void tell_basis(struct story *s)
{
    const bool wanted = s->t->basis != PL_TRUE;
    struct pl_reason r = {.effect = PL_EFFECT_ALLOWS, .value = s->t->basis};
    struct pl_wr w = page(s);
    uint64_t by = basis_of(s, &w);
    if (by != 0) {
        pl_render_who(&w, s->p, by & s->view);
        r.next = wanted ? "ask them to send or sign the request" : NULL;
    }
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++)
        by |= (s->t->asked >> g & 1) != 0 ? pl_guard_of(s->p, (enum pl_guard)g).by : 0;
    if ((pl_op_row(s->f->op)->ruled == PL_RULED_OPERATIONS && w.n == 0) || !sees(s, by))
        return;
    if (w.n == 0)
        pl_wr_str(&w, s->t->asked ? "`mutability` allows it" : "nobody may do this");
    add_line(s, &w, r);
    tell_release(s, wanted);
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++)
        if ((s->t->asked >> g & 1) != 0 && sees(s, pl_guard_of(s->p, (enum pl_guard)g).by))
            tell_guard(s, (enum pl_guard)g, wanted);
}

static void tell_implied_keep(struct story *s)
{
    const char *evaded = pl_keep_evades(s->p, s->f);
    struct pl_reason r = {.effect = PL_EFFECT_ALLOWS, .value = s->t->basis};
    struct pl_wr w = page(s);
    if (evaded)
        pl_say(&w, "no rule allows keep, and a kept child of this key would evade %s", evaded);
    else
        pl_wr_str(&w, "no rule allows keep, so whoever may derive may keep");
    if (r.value != PL_TRUE)
        r.next = evaded ? "use the child by its path, or have `keep` added to a rule"
                        : "meet the rules for derive";
    add_line(s, &w, r);
}

/* ---- All of it ------------------------------------------------------------------------------ */

uint64_t pl_policy_view(const struct pl_policy *p, const struct pl_facts *f)
{
    struct pl_facts look = *f;
    look.op = PL_OP_READ_POLICY;
    look.approvals = look.steps = 0; /* they are for what was asked */
    uint64_t is = pl_facts_is(&look);
    bool all = (is & (p->group[PL_GROUP_OWNER] | p->group[PL_GROUP_AUDITORS])) != 0 ||
               pl_policy_evaluate(p, &look, NULL).verdict == PL_ALLOW;
    return all ? UINT64_MAX : is;
}

void pl_policy_say_thaw(struct pl_wr *out, const struct pl_policy *p, const struct pl_facts *f)
{
    if (pl_policy_view(p, f) != UINT64_MAX)
        return;
    if (pl_guard_of(p, PL_GUARD_THAW).by == 0) {
        pl_wr_str(out, "; nobody may unfreeze it");
        return;
    }
    pl_wr_str(out, "; run `pleiad key unfreeze` as ");
    pl_describe_guard(out, p, PL_GUARD_THAW, NULL);
}

/* Allow rules that name the caller, or the others as far as he may know of them. */
static void tell_allows(struct story *s, bool named)
{
    for (unsigned i = 0; i < s->p->rules && !s->enough; i++) {
        const struct rule *r = &s->p->rule[i];
        if (!r->deny && (r->ops & PL_OP_BIT(s->f->op)) != 0 && sees(s, r->to) &&
            ((r->to & s->is) != 0) == named)
            tell_allow(s, r, i);
    }
}

void pl_policy_explain(const struct pl_policy *p, const struct pl_facts *f,
                       const struct pl_trace *t, uint64_t view, pl_reason_fn *tell, void *arg)
{
    struct story s = {
        .p = p, .f = f, .t = t, .is = pl_facts_is(f), .view = view, .tell = tell, .arg = arg};
    if (f->copied)
        tell_copied(&s);
    for (unsigned i = 0; i < p->rules && !s.enough; i++)
        if (p->rule[i].deny && (p->rule[i].ops & PL_OP_BIT(f->op)) != 0)
            tell_deny(&s, &p->rule[i], t->rule[i]);
    for (unsigned i = 0; i < p->quotas && !s.enough; i++)
        if ((p->quota[i].ops & PL_OP_BIT(f->op)) != 0)
            tell_quota(&s, i);
    tell_allows(&s, true);
    if (!s.enough && f->op == PL_OP_KEEP && !pl_policy_grants_keep(p))
        tell_implied_keep(&s);
    else if (!s.enough)
        tell_basis(&s);
    tell_allows(&s, false);
}

/* ---- As bytes ------------------------------------------------------------------------------- */

static bool write_reason(void *arg, const struct pl_reason *r)
{
    struct pl_wr *w = arg;
    const struct pl_api_reason m = {
        .depth = r->depth,
        .effect = PL_API_EFFECT_PART + (unsigned)r->effect,
        .has_next = r->next != NULL,
        .next = r->next,
        .has_rule = r->rule != NULL,
        .rule = r->rule,
        .so = PL_API_SO_UNKNOWN + (unsigned)r->value,
        .text = r->text,
    };
    if (w->n > 0 && w->p[w->n - 1] == '}')
        pl_wr_u8(w, ',');
    w->bad |= pl_api_write_reason(w, &m) != PL_OK;
    return !w->bad;
}

pl_err pl_policy_explained(struct pl_wr *out, const struct pl_policy *p, const struct pl_facts *f,
                           const struct pl_trace *t, uint64_t view, enum pl_code code)
{
    char word[PL_CODE_TEXT];
    pl_api_code(word, code);
    pl_say(out, "{\"code\":\"%s\",\"op\":\"%s\",\"reasons\":[", word, pl_op_row(f->op)->word);
    pl_policy_explain(p, f, t, view, write_reason, out);
    pl_wr_str(out, "]}");
    return pl_wr_end(out);
}

/* The first thing to do, whole; what stands in the way, as far as there is room. */
static bool keep_first(void *arg, const struct pl_reason *r)
{
    struct pl_wr *w = arg;
    if (!r->next)
        return true;
    size_t cap = w->cap;
    w->cap -= strlen(r->next) + 2;
    pl_say(w, "%s", r->text);
    w->cap = cap;
    pl_say(w, "; %s", r->next);
    return false;
}

/* Passes over unmet conditions other than approvals, but not over a warning such as tell_copied's.
 */
static bool keep_first_approval(void *arg, const struct pl_reason *r)
{
    return (r->value != PL_TRUE && r->next != next_steps[PL_COND_APPROVALS]) || keep_first(arg, r);
}

void pl_policy_advice(char out[static PL_ADVICE_TEXT], const struct pl_policy *p,
                      const struct pl_facts *f, const struct pl_trace *t)
{
    struct pl_wr w = pl_wr_fixed(out, PL_ADVICE_TEXT - 1);
    const uint64_t view = pl_policy_view(p, f);
    if (pl_policy_is_approvable(p, f, view))
        pl_policy_explain(p, f, t, view, keep_first_approval, &w);
    if (w.n == 0)
        pl_policy_explain(p, f, t, view, keep_first, &w);
    if (w.n == 0)
        pl_say(&w, "no rule of the policy lets you %s; ask an owner of the key",
               pl_op_row(f->op)->word);
    out[w.n] = '\0';
}
