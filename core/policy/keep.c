/* `keep` under a policy that has no allow rule for it, as none had before it was an operation.
 *
 * A kept child starts with its parent's policy, but has its own counters, state and replicas, and
 * its policy changes separately. Whoever may derive may keep a child only where that evades no
 * limit on the parent.
 */
#include "policy/internal.h"

#include <string.h>

bool pl_policy_grants_keep(const struct pl_policy *p)
{
    for (unsigned i = 0; i < p->rules; i++)
        if (!p->rule[i].deny && (p->rule[i].ops & PL_OP_BIT(PL_OP_KEEP)) != 0)
            return true;
    return false;
}

/* Without anybody's approval or confirmation, and quotas aside. */
static bool allows_alone(const struct pl_policy *p, const struct pl_facts *f, enum pl_op op,
                         enum pl_guard changed)
{
    struct pl_facts alone = *f;
    alone.op = op;
    alone.changes = UINT32_C(1) << changed;
    alone.narrows = false;
    alone.approvals = alone.steps = 0;
    memset(alone.room_is, 0xff, sizeof(alone.room_is));
    return pl_policy_evaluate(p, &alone, NULL).verdict == PL_ALLOW;
}

const char *pl_keep_evades(const struct pl_policy *p, const struct pl_facts *f)
{
    const uint64_t freezers = pl_guard_of(p, PL_GUARD_NARROW).by & ~p->group[PL_GROUP_OWNER];
    if (p->life.sealed)
        return "its seal";
    if (p->quotas > 0)
        return "its quotas";
    /* Where `derive` needs them too, the approver reads that the child is kept. */
    if ((p->strictest > 0 || p->steps > 0) && allows_alone(p, f, PL_OP_DERIVE, PL_GUARD_NONE))
        return "its approvals";
    if (p->life.replicas > 1 && !allows_alone(p, f, PL_OP_UPDATE_POLICY, PL_GUARD_LIFECYCLE))
        return "its limit on replicas";
    if (freezers && !allows_alone(p, f, PL_OP_UPDATE_POLICY, PL_GUARD_MUTABILITY))
        return "those who may freeze it";
    return NULL;
}

enum pl_tri pl_keep_implied(const struct pl_policy *p, const struct pl_facts *f)
{
    if (pl_policy_grants_keep(p) || pl_keep_evades(p, f))
        return PL_FALSE;
    struct pl_facts derive = *f;
    derive.op = PL_OP_DERIVE;
    return pl_policy_evaluate(p, &derive, NULL).value;
}

uint32_t pl_keep_guards(const struct pl_policy *was, const struct pl_policy *is)
{
    if (pl_policy_grants_keep(was) || !pl_policy_grants_keep(is))
        return 0;
    return (uint32_t)(was->quotas > 0) << PL_GUARD_QUOTAS | (uint32_t)(was->life.replicas > 1)
                                                                << PL_GUARD_LIFECYCLE;
}
