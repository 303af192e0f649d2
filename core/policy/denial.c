/* The causes of a denial. Nothing is decided here: they are read from the evaluator's trace. */
#include "policy/denial.h"
#include "policy/internal.h"
#include "policy/say.h"

enum { RECEIVED_AT = 32, NEEDED_AT = 40 };

struct search {
    const struct pl_policy *p;
    const struct pl_facts *f;
    const struct pl_trace *t;
    uint64_t causes;
    unsigned received, needed; /* of the set of approvals that lacks the fewest */
};

static void add_approvals(struct search *s, const struct quorum *q, unsigned demand)
{
    const unsigned received = s->t->have[demand];
    if (!q || received >= q->at_least)
        return;
    s->causes |= PL_DENIAL_BIT(APPROVALS);
    if (s->needed == 0 || q->at_least - received < s->needed - s->received) {
        s->received = received;
        s->needed = q->at_least;
    }
}

/* Why a profile is neither known to match nor known not to. */
static uint64_t doubt_of(const struct pl_facts *f)
{
    return f->retired ? PL_DENIAL_BIT(RETIRED) : PL_DENIAL_BIT(EVIDENCE);
}

/* Adds the conditions that keep node i from having the value `wanted`. The loader bounds the depth.
 */
static void add_condition(struct search *s, unsigned i, /* NOLINT(misc-no-recursion) */
                          enum pl_tri wanted)
{
    static const uint64_t causes[PL_COND_COUNT] = {
        [PL_COND_ATTESTED] = PL_DENIAL_BIT(ATTESTED), [PL_COND_TIME] = PL_DENIAL_BIT(TIME),
        [PL_COND_ROLE] = PL_DENIAL_BIT(ROLE),         [PL_COND_STEP_UP] = PL_DENIAL_BIT(STEP_UP),
        [PL_COND_VAULT] = PL_DENIAL_BIT(VAULT),
    };
    const struct node *n = pl_node(s->p, i);
    const bool unsure = s->t->node[i] == PL_UNKNOWN;
    if (s->t->node[i] == wanted)
        return;
    if (n->kind == PL_COND_APPROVALS)
        add_approvals(s, &n->approvals, PL_GUARD_COUNT + i);
    else if (n->kind == PL_COND_TIME && unsure)
        s->causes |= PL_DENIAL_BIT(TIME_UNSURE);
    else if (n->kind == PL_COND_ATTESTED && unsure)
        s->causes |= doubt_of(s->f);
    else
        s->causes |= causes[n->kind];
    if (n->kind == PL_COND_NOT)
        wanted = wanted == PL_TRUE ? PL_FALSE : PL_TRUE;
    for (unsigned part = i + 1; part < n->end; part = pl_node(s->p, part)->end)
        add_condition(s, part, wanted);
}

/* Adds the quotas that leave no room to any of `who`, the principals through whom a rule applies.
 */
static void add_quotas(struct search *s, uint64_t who)
{
    uint64_t room = who, could = who;
    for (unsigned i = 0; i < s->p->quotas; i++) {
        const struct pl_quota *q = pl_policy_quota(s->p, i);
        const uint64_t is = s->f->room_is[i], maybe = is | s->f->room_maybe[i];
        if ((q->ops & PL_OP_BIT(s->f->op)) == 0)
            continue;
        room &= q->by_principal || is == 0 ? is : UINT64_MAX;
        could &= q->by_principal || maybe == 0 ? maybe : UINT64_MAX;
    }
    if (room == 0)
        s->causes |= could ? PL_DENIAL_BIT(QUOTA_UNSURE) : PL_DENIAL_BIT(QUOTA);
}

static void add_rules(struct search *s)
{
    for (unsigned i = 0; i < s->p->rules; i++) {
        const struct rule *r = &s->p->rule[i];
        const uint64_t who = r->to & pl_facts_is(s->f);
        if (r->deny || (r->ops & PL_OP_BIT(s->f->op)) == 0)
            continue;
        if (who == 0) {
            s->causes |= r->to & s->f->maybe ? doubt_of(s->f) : 0;
            continue;
        }
        add_quotas(s, who);
        if (r->when < r->end)
            add_condition(s, r->when, PL_TRUE);
    }
}

static void add_guards(struct search *s)
{
    if (s->f->op == PL_OP_PROMOTE && (pl_facts_is(s->f) & s->p->life.release.by) != 0)
        s->causes |= PL_DENIAL_BIT(RELEASE);
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++) {
        const struct guard guard = pl_guard_of(s->p, (enum pl_guard)g);
        if ((s->t->asked >> g & 1) == 0 || (guard.by & pl_facts_is(s->f)) == 0)
            continue;
        if (s->t->by[g] != PL_TRUE)
            s->causes |= PL_DENIAL_BIT(QUORUM);
        for (unsigned i = 0; i < pl_demands(s->p); i++)
            add_approvals(s, pl_demand(s->p, &guard, i), i);
    }
}

uint64_t pl_policy_denial(const struct pl_policy *p, const struct pl_facts *f)
{
    struct pl_trace t;
    struct search s = {.p = p, .f = f, .t = &t};
    if (pl_policy_evaluate(p, f, &t).verdict == PL_ALLOW)
        return 0;
    if (pl_facts_exceed_role(f))
        return PL_DENIAL_BIT(MAINTAINER);
    if (t.allowed != PL_TRUE) {
        add_rules(&s);
        add_guards(&s);
        s.causes = s.causes ? s.causes : PL_DENIAL_BIT(NO_RULE);
        s.causes |= f->copied ? PL_DENIAL_BIT(COUNTER) : 0;
    }
    if (t.denied != PL_FALSE)
        s.causes |= t.denied == PL_TRUE ? PL_DENIAL_BIT(DENY_RULE) : PL_DENIAL_BIT(DENY_UNSURE);
    return s.causes | (uint64_t)s.received << RECEIVED_AT | (uint64_t)s.needed << NEEDED_AT;
}

uint64_t pl_policy_denial_of_caller(const struct pl_policy *p, const struct pl_facts *f,
                                    bool attested)
{
    if (f->maybe)
        return doubt_of(f);
    return attested && p->profiles && !f->profile_is ? PL_DENIAL_BIT(BUILD) : PL_DENIAL_BIT(CALLER);
}

unsigned pl_denial_approvals_needed(uint64_t denial) { return denial >> NEEDED_AT & 0xff; }

void pl_denial_text(char out[static PL_DENIAL_TEXT], uint64_t denial)
{
    static const char *const texts[32] = {
#define PL_DENIAL(name, bit, text) [bit] = (text),
#include "policy/denial.def"
#undef PL_DENIAL
    };
    const unsigned received = denial >> RECEIVED_AT & 0xff, needed = denial >> NEEDED_AT & 0xff;
    struct pl_wr w = pl_wr_fixed(out, PL_DENIAL_TEXT - 1);
    bool unknown = false;
    for (unsigned bit = 0; bit < 32; bit++) {
        if ((denial >> bit & 1) == 0)
            continue;
        unknown |= !texts[bit];
        if (texts[bit])
            pl_say(&w, "%s%s", w.n ? "; " : "", texts[bit]);
        if (bit == PL_DENIAL_APPROVALS && needed)
            pl_say(&w, " (%u of %u)", received, needed);
    }
    if (unknown)
        pl_say(&w, "%sa cause that this version does not know", w.n ? "; " : "");
    if (w.n == 0)
        pl_wr_str(&w, "the vault did not record the cause");
    out[w.n] = '\0';
}
