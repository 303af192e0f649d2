/* Why a request was denied, in the 64 bits that its log entry has for that. Zero: not recorded. */
#ifndef PL_POLICY_DENIAL_H
#define PL_POLICY_DENIAL_H

#include "policy/policy.h"

enum pl_denial_cause {
#define PL_DENIAL(name, bit, text) PL_DENIAL_##name = (bit),
#include "policy/denial.def"
#undef PL_DENIAL
};
#define PL_DENIAL_BIT(name) (UINT64_C(1) << PL_DENIAL_##name)
/* The causes without the numbers of approvals, which cannot be merged across requests. */
#define PL_DENIAL_CAUSES UINT64_C(0xffffffff)

/* What these facts leave unmet. If several rules could have allowed the request, it has the causes
 * of all. Zero if the policy allows it. */
uint64_t pl_policy_denial(const struct pl_policy *p, const struct pl_facts *f);
/* Why a caller is no principal. `attested`: their connection has evidence. */
uint64_t pl_policy_denial_of_caller(const struct pl_policy *p, const struct pl_facts *f,
                                    bool attested);

enum { PL_DENIAL_TEXT = 1024 };
/* The causes in words, separated by semicolons. */
void pl_denial_text(char out[static PL_DENIAL_TEXT], uint64_t denial);

/* The size of the set of approvals that a denial records; 0 if it records none. */
unsigned pl_denial_approvals_needed(uint64_t denial);

#endif
