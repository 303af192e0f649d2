/* Whether a change of policy leaves the right `audit` as wide as it was. */
#include "policy/change.h"
#include "policy/internal.h"

#include <string.h>

struct versions {
    const struct pl_policy *was, *is;
};

static bool has_audit(uint64_t ops) { return (ops & PL_OP_BIT(PL_OP_AUDIT)) != 0; }

/* ---- Principals ------------------------------------------------------------------------------ */

static struct pl_span principal_text(const struct pl_policy *p, const struct pl_principal *who)
{
    const struct pl_span groups = pl_json_member(pl_policy_text(p), "principals");
    return pl_json_member(pl_json_member(groups, pl_group_word(who->group)), who->name);
}

static bool keeps_profiles(struct versions p, uint32_t was, uint32_t is)
{
    uint32_t kept = 0;
    for (unsigned i = 0; i < p.was->profiles; i++)
        for (unsigned k = 0; (was >> i & 1) && k < p.is->profiles; k++)
            if ((is >> k & 1) && memcmp(p.was->profile[i].sha256, p.is->profile[k].sha256,
                                        sizeof(p.is->profile[k].sha256)) == 0)
                kept |= UINT32_C(1) << i;
    return kept == was;
}

/* Whether the new principal matches every caller whom the old one matched. */
static bool includes(struct versions p, const struct pl_principal *was,
                     const struct pl_principal *is)
{
    if (was->kind != is->kind)
        return false;
    return was->kind == PL_KIND_TEE
               ? keeps_profiles(p, was->profiles, is->profiles)
               : pl_span_eq(principal_text(p.was, was), principal_text(p.is, is));
}

static bool keeps_principals(struct versions p, uint64_t was, uint64_t is)
{
    for (; was; was &= was - 1) {
        const struct pl_principal *who = &p.was->principal[__builtin_ctzll(was)];
        uint64_t left = is;
        while (left && !includes(p, who, &p.is->principal[__builtin_ctzll(left)]))
            left &= left - 1;
        if (!left)
            return false;
    }
    return true;
}

/* ---- Conditions ------------------------------------------------------------------------------ */

static struct pl_span condition_text(const struct pl_policy *p, unsigned rule)
{
    struct pl_json j;
    struct pl_span text = {0};
    pl_json_init(&j, pl_json_member(pl_policy_text(p), "operations"));
    pl_json_array(&j);
    for (unsigned i = 0; i <= rule; i++)
        PL_ASSERT(pl_json_item(&j) && pl_json_raw(&j, &text));
    return pl_json_member(text, "when");
}

static uint64_t principals_of(const struct node *n)
{
    if (n->kind == PL_COND_APPROVALS)
        return n->approvals.of;
    return n->kind == PL_COND_ROLE || n->kind == PL_COND_STEP_UP ? n->of : 0;
}

static bool keeps_references(struct versions p, const struct node *was, const struct node *is)
{
    return was->kind == PL_COND_ATTESTED
               ? keeps_profiles(p, UINT32_C(1) << was->arg, UINT32_C(1) << is->arg)
               : keeps_principals(p, principals_of(was), principals_of(is));
}

/* Under `not` or in a deny, a further principal takes the right away, so both directions count. */
static bool has_same_condition(struct versions p, unsigned was, unsigned is)
{
    const struct rule *a = &p.was->rule[was], *b = &p.is->rule[is];
    bool same = pl_span_eq(condition_text(p.was, was), condition_text(p.is, is));
    for (unsigned i = 0; same && a->when + i < a->end; i++) {
        const struct node *x = pl_node(p.was, a->when + i), *y = pl_node(p.is, b->when + i);
        same = keeps_references(p, x, y) && keeps_references((struct versions){p.is, p.was}, y, x);
    }
    return same;
}

/* ---- Rules and quotas ------------------------------------------------------------------------ */

static uint64_t allowed_any(const struct pl_policy *p, uint64_t ops)
{
    uint64_t who = 0;
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++)
        who |= !r->deny && (r->ops & ops) ? r->to : 0;
    return who;
}

/* The apps and clients that use the key, provided that others oversee them. */
static uint64_t overseen_users(const struct pl_policy *p)
{
    const uint64_t overseers = p->group[PL_GROUP_MANAGERS] | p->group[PL_GROUP_AUDITORS];
    uint64_t uses = 0;
    if (!(allowed_any(p, PL_OP_BIT(PL_OP_AUDIT)) & overseers))
        return 0;
    for (enum pl_op op = PL_OP_NONE; op < PL_OP_COUNT; op++)
        uses |= pl_op_row(op)->event == PL_EVENT_USE ? PL_OP_BIT(op) : 0;
    return allowed_any(p, uses) & (p->group[PL_GROUP_APPS] | p->group[PL_GROUP_CLIENTS]);
}

static bool keeps_allowing(struct versions p, unsigned rule)
{
    uint64_t allowed = 0;
    for (unsigned i = 0; i < p.is->rules; i++) {
        const struct rule *r = &p.is->rule[i];
        if (!r->deny && has_audit(r->ops) && (r->when == r->end || has_same_condition(p, rule, i)))
            allowed |= r->to;
    }
    return keeps_principals(p, p.was->rule[rule].to & ~overseen_users(p.was), allowed);
}

static bool denied_before(struct versions p, unsigned rule)
{
    for (unsigned i = 0; i < p.was->rules; i++)
        if (p.was->rule[i].deny && has_audit(p.was->rule[i].ops) && has_same_condition(p, i, rule))
            return true;
    return false;
}

/* A further operation would use up the same room. */
static bool limited_before(const struct pl_policy *was, const struct pl_quota *q)
{
    for (const struct pl_quota *old = was->quota; old < was->quota + was->quotas; old++)
        if ((q->ops & ~old->ops) == 0 && q->max >= old->max && q->per_s == old->per_s &&
            q->by_principal == old->by_principal)
            return true;
    return false;
}

bool pl_policy_keeps_audit(const struct pl_policy *was, const struct pl_policy *is)
{
    const struct versions p = {was, is};
    for (unsigned i = 0; i < was->rules; i++)
        if (!was->rule[i].deny && has_audit(was->rule[i].ops) && !keeps_allowing(p, i))
            return false;
    for (unsigned i = 0; i < is->rules; i++)
        if (is->rule[i].deny && has_audit(is->rule[i].ops) && !denied_before(p, i))
            return false;
    for (unsigned i = 0; i < is->quotas; i++)
        if (has_audit(is->quota[i].ops) && !limited_before(was, &is->quota[i]))
            return false;
    return true;
}
