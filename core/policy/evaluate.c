/* The evaluator. Three-valued: a condition is true, false or unknown, and unknown never allows and
 * never disarms a deny. Read it with 30-policy, "Evaluation", beside. */
#include "policy/internal.h"
#include "policy/rights.h"

/* One evaluation. */
struct eval {
    const struct pl_policy *p;
    const struct pl_facts *f;
    struct pl_trace *trace;
    struct pl_interval now;
    uint64_t is;               /* principals, with those by a bare token where these count */
    uint64_t room, room_could; /* principals to whom every quota leaves room; may leave it */
    bool all_approve;          /* a supposition, for pl_policy_is_approvable() */
};

/* ---- Kleene's logic ------------------------------------------------------------------------- */

enum pl_tri pl_both(enum pl_tri a, enum pl_tri b)
{
    if (a == PL_FALSE || b == PL_FALSE)
        return PL_FALSE;
    return a == PL_TRUE && b == PL_TRUE ? PL_TRUE : PL_UNKNOWN;
}

static enum pl_tri negate(enum pl_tri a)
{
    return a == PL_TRUE ? PL_FALSE : a == PL_FALSE ? PL_TRUE : PL_UNKNOWN;
}

static enum pl_tri either(enum pl_tri a, enum pl_tri b)
{
    return negate(pl_both(negate(a), negate(b)));
}

static enum pl_tri value_of(bool certain, bool possible)
{
    return certain ? PL_TRUE : possible ? PL_UNKNOWN : PL_FALSE;
}

/* ---- Conditions on time --------------------------------------------------------------------- */

enum { DAY_S = 86400 };

/* TRUE when `good` holds all that may be, FALSE when it holds none of it. */
static enum pl_tri within(uint64_t may_be, uint64_t good)
{
    return (may_be & ~good) == 0 ? PL_TRUE : (may_be & good) == 0 ? PL_FALSE : PL_UNKNOWN;
}

/* Monday is 0; the first day of 1970 was a Thursday. A week has every day. */
static enum pl_tri days_value(const struct node *n, struct pl_interval now)
{
    int64_t first = now.earliest_s / DAY_S, last = now.latest_s / DAY_S;
    uint64_t may_be = 0;
    for (int64_t day = first; day <= last && day < first + 7; day++)
        may_be |= UINT64_C(1) << (day + 3) % 7;
    return within(may_be, n->days);
}

/* Is all of [from, to], seconds of a day, in [open, close)? None of it? */
static enum pl_tri part_of_day(const struct node *n, int64_t from, int64_t to)
{
    if (from >= n->open_s && to < n->close_s)
        return PL_TRUE;
    return to < n->open_s || from >= n->close_s ? PL_FALSE : PL_UNKNOWN;
}

static enum pl_tri hours_value(const struct node *n, struct pl_interval now)
{
    int64_t days = now.latest_s / DAY_S - now.earliest_s / DAY_S;
    int64_t from = days > 1 ? 0 : now.earliest_s % DAY_S, to = now.latest_s % DAY_S;
    if (days == 0)
        return part_of_day(n, from, to);
    enum pl_tri evening = part_of_day(n, from, DAY_S - 1), morning = part_of_day(n, 0, to);
    return evening == morning ? evening : PL_UNKNOWN;
}

static enum pl_tri time_value(const struct node *n, struct pl_interval now)
{
    bool from = n->from_s != INT64_MIN, until = n->until_s != INT64_MAX;
    enum pl_tri value = from ? pl_time_reached(now, n->from_s) : PL_TRUE;
    value = pl_both(value, until ? negate(pl_time_reached(now, n->until_s)) : PL_TRUE);
    value = pl_both(value, days_value(n, now));
    return pl_both(value, hours_value(n, now));
}

/* ---- Approvals and steps -------------------------------------------------------------------- */

/* What was done at at_s is at most for_s old. */
static enum pl_tri fresh(const struct eval *e, int64_t at_s, uint32_t for_s)
{
    return value_of(e->now.latest_s - for_s <= at_s, e->now.earliest_s - for_s <= at_s);
}

static bool counts(const struct eval *e, const struct quorum *q, const struct pl_approval_fact *a,
                   bool certain)
{
    enum pl_tri young = fresh(e, a->iat_s, q->fresh_s);
    return (a->who & q->of) != 0 && (q->self || !a->own) &&
           (young == PL_TRUE || (young == PL_UNKNOWN && !certain));
}

/* Distinct authenticators, per_issuer of one issuer at most, whose approval counts. */
static unsigned approvals(const struct eval *e, const struct quorum *q, bool certain)
{
    bool counted[PL_POLICY_APPROVALS];
    unsigned n = 0;
    for (unsigned i = 0; i < e->f->approvals; i++) {
        const struct pl_approval_fact *a = &e->f->approval[i];
        unsigned same_issuer = 0;
        bool again = false;
        for (unsigned k = 0; k < i; k++) {
            again |= counted[k] && e->f->approval[k].authenticator == a->authenticator;
            same_issuer += counted[k] && e->f->approval[k].issuer == a->issuer;
        }
        counted[i] = !again && same_issuer < q->per_issuer && counts(e, q, a, certain);
        n += counted[i];
    }
    return n;
}

/* demand: its place in the trace. */
static enum pl_tri quorum_value(const struct eval *e, const struct quorum *q, unsigned demand)
{
    unsigned certain = approvals(e, q, true), possible = approvals(e, q, false);
    if (e->trace)
        e->trace->have[demand] = (uint8_t)certain;
    return value_of(e->all_approve || certain >= q->at_least, possible >= q->at_least);
}

static enum pl_tri step_value(const struct eval *e, const struct node *n)
{
    enum pl_tri value = PL_FALSE;
    for (unsigned i = 0; i < e->f->steps; i++) {
        const struct pl_step_fact s = e->f->step[i];
        if ((s.fits >> n->arg & 1) != 0 && (s.who & n->of) != 0)
            value = either(value, fresh(e, s.at_s, n->fresh_s));
    }
    return value;
}

/* ---- Conditions ----------------------------------------------------------------------------- */

/* Bit i of two sets: what is so, and what may be. */
static enum pl_tri bit_value(uint64_t is, uint64_t maybe, unsigned i)
{
    return value_of((is >> i & 1) != 0, (maybe >> i & 1) != 0);
}

static enum pl_tri role_value(const struct eval *e, const struct node *n)
{
    if (n->words.n != 0)
        return bit_value(e->f->role_is, 0, n->arg);
    return value_of((e->is & n->of) != 0, (e->f->maybe & n->of) != 0);
}

static enum pl_tri node_value(const struct eval *e, unsigned i);

/* The parts of all, any and not lie between a node and its end. */
static enum pl_tri parts_value(const struct eval *e, unsigned i)
{
    const struct node *n = pl_node(e->p, i);
    enum pl_tri value = n->kind == PL_COND_ALL ? PL_TRUE : PL_FALSE;
    for (unsigned part = i + 1; part < n->end; part = pl_node(e->p, part)->end) {
        enum pl_tri one = node_value(e, part);
        value = n->kind == PL_COND_ALL   ? pl_both(value, one)
                : n->kind == PL_COND_ANY ? either(value, one)
                                         : negate(one);
    }
    return value;
}

static enum pl_tri leaf_value(const struct eval *e, unsigned i)
{
    const struct node *n = pl_node(e->p, i);
    switch ((enum pl_cond)n->kind) {
    case PL_COND_TIME:
        return time_value(n, e->now);
    case PL_COND_ATTESTED:
        return bit_value(e->f->profile_is, e->f->profile_maybe, n->arg);
    case PL_COND_APPROVALS:
        return quorum_value(e, &n->approvals, PL_GUARD_COUNT + i);
    case PL_COND_ROLE:
        return role_value(e, n);
    case PL_COND_STEP_UP:
        return step_value(e, n);
    case PL_COND_VAULT:
        return bit_value(e->f->vault_is, e->f->vault_maybe, n->arg);
    case PL_COND_ALL:
    case PL_COND_ANY:
    case PL_COND_NOT:
        return parts_value(e, i);
    case PL_COND_NONE:
    case PL_COND_COUNT:
        break;
    }
    return PL_UNKNOWN;
}

/* Depth is bounded by the loader. */
static enum pl_tri node_value(const struct eval *e, unsigned i)
{
    enum pl_tri value = leaf_value(e, i);
    if (e->trace)
        e->trace->node[i] = value;
    return value;
}

/* ---- Rules and quotas ----------------------------------------------------------------------- */

/* To whom all quotas of the operation leave room: one by key to everybody or to nobody, which is as
 * good as a deny, because it counts nothing but what rules allow. The first of those that has, or
 * may have, none. */
static const struct pl_quota *ask_quotas(struct eval *e)
{
    const struct pl_quota *full = NULL;
    e->room = e->room_could = UINT64_MAX;
    for (unsigned i = 0; i < e->p->quotas; i++) {
        const struct pl_quota *q = pl_policy_quota(e->p, i);
        uint64_t is = e->f->room_is[i], could = is | e->f->room_maybe[i], all = UINT64_MAX;
        if ((q->ops & PL_OP_BIT(e->f->op)) == 0)
            continue;
        e->room &= q->by_principal || is == 0 ? is : all;
        e->room_could &= q->by_principal || could == 0 ? could : all;
        full = full || q->by_principal || is != 0 ? full : q;
        if (e->trace)
            e->trace->room[i] = value_of((is & (q->by_principal ? e->is : all)) != 0, could != 0);
    }
    return full;
}

static enum pl_tri to_value(const struct eval *e, const struct rule *r)
{
    if (r->deny)
        return PL_TRUE;
    return value_of((e->is & r->to & e->room) != 0,
                    ((e->is | e->f->maybe) & r->to & e->room_could) != 0);
}

static enum pl_tri rule_value(const struct eval *e, unsigned i)
{
    const struct rule *r = &e->p->rule[i];
    enum pl_tri to = to_value(e, r);
    enum pl_tri value = pl_both(to, r->when < r->end ? node_value(e, r->when) : PL_TRUE);
    if (e->trace)
        e->trace->rule[i] = value;
    return value;
}

/* ---- Who may, where no rule says it --------------------------------------------------------- */

static bool share_issuer(const struct pl_policy *p, int i, int k)
{
    const struct pl_principal *a = &p->principal[i], *b = &p->principal[k];
    return a->kind == PL_KIND_OIDC && b->kind == PL_KIND_OIDC &&
           pl_span_eq(pl_word(p, a->words.at), pl_word(p, b->words.at));
}

/* How many of these owners can act independently: all subjects of one token issuer count as one. */
static unsigned independent_owners(const struct pl_policy *p, uint64_t owners)
{
    unsigned n = 0;
    for (; owners; owners &= owners - 1) {
        bool again = false;
        for (uint64_t later = owners & (owners - 1); later; later &= later - 1)
            again |= share_issuer(p, __builtin_ctzll(owners), __builtin_ctzll(later));
        n += !again;
    }
    return n;
}

/* A policy may list fewer independent owners than its quorum. It then needs all of them. */
static bool is_owner_quorum(const struct pl_policy *p, uint64_t agreeing, uint64_t listed)
{
    const unsigned independent = independent_owners(p, agreeing);
    return independent >= p->owner_quorum ||
           (__builtin_popcountll(agreeing) >= (int)p->owner_quorum &&
            independent == independent_owners(p, listed));
}

/* Enough of `by` agree: one that is no owner, or owners in the number of the quorum, of whom one at
 * least asks himself (or, at a birth, by a grant) and the others may have signed approvals. */
static enum pl_tri by_value(const struct eval *e, uint64_t by, uint64_t consent)
{
    uint64_t owners = by & e->p->group[PL_GROUP_OWNER], others = by & ~owners;
    uint64_t signers = e->all_approve ? owners : 0;
    uint64_t is = e->is | consent;
    for (unsigned i = 0; i < e->f->approvals; i++)
        signers |= e->f->approval[i].who & owners;
    bool certain = (is & owners) != 0 && is_owner_quorum(e->p, (is & owners) | signers, owners);
    /* Who is perhaps an owner is code, and then one is enough: see owners_are_distinct. */
    return value_of(certain || (is & others) != 0, (e->f->maybe & by) != 0);
}

static enum pl_tri guard_value(const struct eval *e, enum pl_guard g)
{
    const struct guard one = pl_guard_of(e->p, g);
    enum pl_tri by = by_value(e, one.by, 0), value = by;
    for (unsigned i = 0; i < pl_demands(e->p); i++) {
        const struct quorum *q = pl_demand(e->p, &one, i);
        value = pl_both(value, q ? quorum_value(e, q, i) : PL_TRUE);
    }
    if (e->trace) {
        e->trace->asked |= UINT32_C(1) << g;
        e->trace->by[g] = by;
        e->trace->guard[g] = value;
    }
    return value;
}

/* Every changed field's guard, or that of changes which only take away. Nobody may narrow what
 * nobody may change: it could not be undone. */
static enum pl_tri changes_value(const struct eval *e)
{
    uint32_t changes = e->f->changes;
    enum pl_tri value = changes != 0 && changes >> PL_GUARD_COUNT == 0 ? PL_TRUE : PL_FALSE;
    bool narrows = e->f->narrows && value == PL_TRUE;
    for (unsigned g = 0; g < PL_GUARD_COUNT; g++) {
        if ((changes >> g & 1) == 0)
            continue;
        value = pl_both(value, guard_value(e, (enum pl_guard)g));
        narrows = narrows && pl_guard_of(e->p, (enum pl_guard)g).by != 0;
    }
    if (narrows)
        value = either(value, guard_value(e, PL_GUARD_NARROW));
    return value;
}

/* By the entry of `profiles`; or without it, where the owners let a release key go on by itself. */
static enum pl_tri promotion_value(const struct eval *e, enum pl_basis *out)
{
    if (e->f->vault_profile)
        return guard_value(e, PL_GUARD_VAULT_PROFILES);
    const enum pl_tri guard = guard_value(e, PL_GUARD_PROFILES);
    const enum pl_tri by = (e->is & e->p->life.release.by) != 0 ? PL_TRUE : PL_FALSE;
    const enum pl_tri release = pl_both(by, e->f->released);
    if (e->trace)
        e->trace->release = release;
    *out = guard != PL_TRUE && release == PL_TRUE ? PL_BASIS_RELEASE : PL_BASIS_GUARD;
    return either(guard, release);
}

/* The policy of a key that arrives has a salt that its source chose, so the other owners could not
 * have approved it beforehand. They approved the transfer. */
static enum pl_tri birth_value(const struct eval *e)
{
    const uint64_t owners = e->p->group[PL_GROUP_OWNER];
    if (e->f->received && (e->is & owners) != 0 && e->p->owner_quorum > 1)
        return PL_TRUE;
    return by_value(e, owners, e->f->consent & owners);
}

static enum pl_tri transfer_value(const struct eval *e)
{
    const bool own = e->p->guard[PL_GUARD_TRANSFER].as && !e->f->beyond_transfer;
    return guard_value(e, own ? PL_GUARD_TRANSFER : PL_GUARD_VAULT_PROFILES);
}

/* What allows, beside the rules of `operations`. */
static enum pl_tri basis_value(const struct eval *e, enum pl_basis *out)
{
    static const enum pl_guard ruled_by[PL_RULED_COUNT] = {

        [PL_RULED_THAW] = PL_GUARD_THAW,
        [PL_RULED_NARROW] = PL_GUARD_NARROW,
        [PL_RULED_LIFECYCLE] = PL_GUARD_LIFECYCLE_ACTS,
    };
    enum pl_ruled ruled = pl_op_row(e->f->op)->ruled;
    *out = ruled == PL_RULED_BIRTH ? PL_BASIS_CONSENT : PL_BASIS_GUARD;
    if (ruled == PL_RULED_BIRTH)
        return birth_value(e);
    const enum pl_guard adds = e->f->vault_profile ? PL_GUARD_VAULT_PROFILES : PL_GUARD_PROFILES;
    if (e->f->op == PL_OP_RETIRE && pl_guard_of(e->p, adds).by == 0)
        return PL_FALSE; /* nobody could add it again */
    if (e->f->op == PL_OP_READ_POLICY) {
        const uint64_t readers = pl_policy_readers(e->p);
        return value_of((e->is & readers) != 0, (e->f->maybe & readers) != 0);
    }
    if (e->f->op == PL_OP_KEEP) {
        *out = PL_BASIS_NOTHING;
        return pl_keep_implied(e->p, e->f);
    }
    if (ruled == PL_RULED_PROFILES)
        return promotion_value(e, out);
    if (ruled == PL_RULED_CHANGED)
        return changes_value(e);
    if (ruled == PL_RULED_STAGING)
        return value_of((e->is & e->p->staging) != 0, (e->f->maybe & e->p->staging) != 0);
    if (ruled == PL_RULED_VAULT_PROFILES)
        return transfer_value(e);
    if (ruled_by[ruled] != PL_GUARD_NONE)
        return guard_value(e, ruled_by[ruled]);
    *out = PL_BASIS_NOTHING;
    return PL_FALSE;
}

/* ---- The decision --------------------------------------------------------------------------- */

/* What rules and the basis add up to. */
struct sum {
    enum pl_tri allowed, denied;
    const struct rule *allow, *deny; /* the first that is true; the first that is not false */
    const struct pl_quota *full;     /* a quota by key that is not open */
    uint64_t through;                /* principals through which a rule allows */
};

static void add_rule(const struct eval *e, struct sum *s, const struct rule *r, enum pl_tri value)
{
    if (r->deny) {
        s->denied = either(s->denied, value);
        s->deny = s->deny || value == PL_FALSE ? s->deny : r;
    } else {
        s->allowed = either(s->allowed, value);
        s->allow = s->allow || value != PL_TRUE ? s->allow : r;
        s->through |= value == PL_TRUE ? e->is & r->to & e->room : 0;
    }
}

static struct pl_decision decide(const struct sum *s, enum pl_basis basis)
{
    struct pl_decision d = {.value = pl_both(s->allowed, negate(s->denied))};
    d.verdict = d.value == PL_TRUE ? PL_ALLOW : PL_DENY;
    const bool full = s->full && s->allowed != PL_TRUE;
    const struct rule *r = s->deny || full ? s->deny : s->allow;
    d.basis = r                       ? PL_BASIS_RULE
              : full                  ? PL_BASIS_QUOTA
              : s->allowed == PL_TRUE ? basis
                                      : PL_BASIS_NOTHING;
    d.rule = r ? r->id : full ? s->full->id : NULL;
    d.charged = d.verdict == PL_ALLOW ? s->through : 0;
    return d;
}

uint64_t pl_facts_is(const struct pl_facts *f)
{
    bool reads = f->op == PL_OP_DESCRIBE || f->op == PL_OP_READ_POLICY;
    return f->is | (reads ? f->bare : 0);
}

bool pl_facts_exceed_role(const struct pl_facts *f)
{
    const uint64_t always = PL_OP_BIT(PL_OP_DESCRIBE) | PL_OP_BIT(PL_OP_LIST) |
                            PL_OP_BIT(PL_OP_READ_POLICY) | PL_OP_BIT(PL_OP_REPLICATE) |
                            PL_OP_BIT(PL_OP_ACTIVATE);
    const uint64_t receiving = PL_OP_BIT(PL_OP_CREATE) | PL_OP_BIT(PL_OP_RECEIVE);
    const uint64_t restoring =
        PL_OP_BIT(PL_OP_HAND_OVER) | PL_OP_BIT(PL_OP_ROTATE) | PL_OP_BIT(PL_OP_UPDATE_POLICY);
    const uint64_t allowed = always | (f->received ? receiving : 0) | (f->restores ? restoring : 0);
    return f->maintainer && (f->beyond_transfer || !(allowed & PL_OP_BIT(f->op)));
}

static struct pl_decision evaluate(struct eval e)
{
    const struct pl_policy *p = e.p;
    const struct pl_facts *f = e.f;
    struct pl_trace *trace = e.trace;
    e.now = f->now;
    if (e.now.earliest_s < 0)
        e.now.earliest_s = 0; /* nobody asks before 1970 */
    if (e.now.earliest_s > e.now.latest_s)
        e.now = (struct pl_interval){0, INT64_MAX};
    if (trace)
        *trace = (struct pl_trace){.asked = 0};
    enum pl_basis basis;
    enum pl_tri given = basis_value(&e, &basis);
    struct sum s = {.allowed = given, .denied = PL_FALSE, .full = ask_quotas(&e)};
    for (unsigned i = 0; i < p->rules; i++) {
        if ((p->rule[i].ops & PL_OP_BIT(f->op)) != 0)
            add_rule(&e, &s, &p->rule[i], rule_value(&e, i));
    }
    if (pl_facts_exceed_role(f))
        s = (struct sum){.allowed = PL_FALSE, .denied = PL_FALSE};
    if (trace) {
        trace->basis = given;
        trace->allowed = s.allowed;
        trace->denied = s.denied;
    }
    return decide(&s, basis);
}

struct pl_decision pl_policy_evaluate(const struct pl_policy *p, const struct pl_facts *f,
                                      struct pl_trace *trace)
{
    return evaluate((struct eval){.p = p, .f = f, .trace = trace, .is = pl_facts_is(f)});
}

bool pl_policy_is_approvable(const struct pl_policy *p, const struct pl_facts *f, uint64_t view)
{
    uint64_t teams = 0;
    for (unsigned i = 0; f->admins && i < p->principals; i++)
        teams |= (uint64_t)(p->principal[i].kind == PL_KIND_TEAM) << i;
    const struct eval e = {
        .p = p, .f = f, .is = pl_facts_is(f) | (teams & view), .all_approve = true};
    return evaluate(e).verdict == PL_ALLOW;
}
