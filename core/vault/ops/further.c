/* Uses that need a second operation of the policy. The rules, approvals and quotas of both apply.
 */
#include "vault/ops/ops.h"

enum pl_op pl_further_op(const struct pl_turn *t)
{
    for (size_t i = 0; t->call.op == PL_OP_UNWRAP && i < t->use.items; i++)
        if (pl_use_scheme(&t->use.item[i]) == PL_SCHEME_PKCS1)
            return PL_OP_UNWRAP_PKCS1;
    return t->call.op == PL_OP_DERIVE && t->use.item->has_keep ? PL_OP_KEEP : PL_OP_NONE;
}

pl_err pl_check_further(struct pl_turn *t)
{
    const struct pl_decision own = t->decision;
    const enum pl_op own_op = t->facts.op;
    if (t->further == PL_OP_NONE)
        return PL_OK;
    t->facts.op = t->further;
    t->decision = pl_policy_evaluate(t->policy->policy, &t->facts, &t->trace);
    PL_REQUIRE(t->decision.verdict == PL_ALLOW, DENIED);
    t->facts.op = own_op;
    if (!t->decision.rule)
        t->decision = own;
    t->decision.charged |= own.charged;
    return PL_OK;
}
