#include "client/shares/resharer.h"
#include "policy/rights.h"

static bool may_export(const struct pl_policy *p, const struct pl_roster *roster,
                       const struct pl_roster_member *member)
{
    uint64_t principals = pl_member_principals(p, roster, member), ops = 0;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *named = pl_policy_principal(p, i);
        if (named->kind == PL_KIND_KEY && pl_roster_by_key(roster, named->spki_sha256) == member)
            principals |= UINT64_C(1) << i;
    }
    for (size_t i = 0; i < pl_policy_rules(p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(p, i);
        if (!rule.deny && (rule.to & principals))
            ops |= rule.ops;
    }
    return (ops & ~pl_policy_never(p) & PL_OP_BIT(PL_OP_EXPORT)) != 0;
}

const char *pl_find_resharer(const struct pl_policy *p, const struct pl_roster *roster,
                             const char *maker)
{
    const struct pl_roster_member *first = pl_roster_named(roster, pl_span_str(maker));
    if (first && may_export(p, roster, first))
        return first->name;
    for (size_t i = 0; i < roster->m.members.n; i++)
        if (roster->member[i].admin_bit && may_export(p, roster, &roster->member[i]))
            return roster->member[i].name;
    return NULL;
}
