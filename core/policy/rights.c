#include "policy/rights.h"
#include "policy/internal.h"

size_t pl_policy_rules(const struct pl_policy *p) { return p->rules; }

struct pl_rule_info pl_policy_rule(const struct pl_policy *p, size_t i)
{
    PL_ASSERT(i < p->rules);
    const struct rule *r = &p->rule[i];
    return (struct pl_rule_info){r->id, r->deny, r->when < r->end, r->ops, r->to};
}

uint64_t pl_policy_never(const struct pl_policy *p)
{
    uint64_t ops = 0;
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++)
        ops |= r->deny && r->when == r->end ? r->ops : 0;
    return ops;
}

uint64_t pl_policy_approved_ops(const struct pl_policy *p)
{
    uint64_t ops = 0;
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++)
        for (unsigned i = r->when; i < r->end; i++)
            if (pl_node(p, i)->kind == PL_COND_APPROVALS || pl_node(p, i)->kind == PL_COND_STEP_UP)
                ops |= r->ops;
    return ops;
}

uint64_t pl_policy_counted_ops(const struct pl_policy *p)
{
    uint64_t ops = 0;
    for (size_t i = 0; i < pl_policy_quotas(p); i++)
        ops |= pl_policy_quota(p, i)->ops;
    return ops;
}

uint64_t pl_policy_guard_by(const struct pl_policy *p, enum pl_guard g)
{
    return pl_guard_of(p, g).by;
}

bool pl_policy_guard_is_joint(const struct pl_policy *p, enum pl_guard g, uint64_t who)
{
    const struct guard guard = pl_guard_of(p, g);
    bool joint = (who & p->group[PL_GROUP_OWNER]) && p->owner_quorum > 1;
    for (unsigned i = 0; i < pl_demands(p); i++)
        joint |= pl_demand(p, &guard, i) != NULL;
    return joint;
}

uint64_t pl_policy_approvers(const struct pl_policy *p)
{
    uint64_t who = 0;
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++)
        who |= p->guard[g].approvals.of;
    for (const struct node *n = p->node; n < p->node + p->nodes; n++)
        who |= n->kind == PL_COND_APPROVALS ? n->approvals.of : 0;
    return who;
}

void pl_describe_condition(struct pl_wr *w, const struct pl_policy *p, size_t i)
{
    PL_ASSERT(pl_policy_rule(p, i).conditional);
    pl_render_condition(w, p, p->rule[i].when, false);
}

const char *pl_guard_word(enum pl_guard guard) { return pl_guards[guard].word; }
