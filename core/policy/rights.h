/* Who has which right under a policy, for programs that show or edit them. Sets of principals and
 * of operations are as in policy.h. */
#ifndef PL_POLICY_RIGHTS_H
#define PL_POLICY_RIGHTS_H

#include "policy/team/roster.h"

struct pl_rule_info {
    const char *id; /* borrowed from the policy */
    bool deny, conditional;
    uint64_t ops, to;
};
size_t pl_policy_rules(const struct pl_policy *p);
/* In the order of the document. */
struct pl_rule_info pl_policy_rule(const struct pl_policy *p, size_t i);
/* The operations that a rule denies without a condition. */
uint64_t pl_policy_never(const struct pl_policy *p);
/* The operations that some rule allows with approvals or a step-up, which a use spends. */
uint64_t pl_policy_approved_ops(const struct pl_policy *p);
/* The operations that some quota counts. */
uint64_t pl_policy_counted_ops(const struct pl_policy *p);

/* Whom an entry of `mutability`, or its default, names under `by`. */
uint64_t pl_policy_guard_by(const struct pl_policy *p, enum pl_guard g);
/* Whether these principals, who are among those, need others to agree or approve. */
bool pl_policy_guard_is_joint(const struct pl_policy *p, enum pl_guard g, uint64_t who);
/* Whose approval counts for any rule or entry. */
uint64_t pl_policy_approvers(const struct pl_policy *p);
/* The members and groups among the principals that this member of the roster is. */
uint64_t pl_member_principals(const struct pl_policy *p, const struct pl_roster *r,
                              const struct pl_roster_member *who);

/* For readers who lack the policy: these say who a team's principals are. `roster` may be NULL. */
void pl_describe_who(struct pl_wr *w, const struct pl_policy *p, uint64_t who,
                     const struct pl_roster *roster);
void pl_describe_guard(struct pl_wr *w, const struct pl_policy *p, enum pl_guard g,
                       const struct pl_roster *roster);
/* The condition of rule i, which must have one. */
void pl_describe_condition(struct pl_wr *w, const struct pl_policy *p, size_t i);
/* The name of a guard in `mutability`. */
const char *pl_guard_word(enum pl_guard guard);

#endif
