/* The upgrade gate: what promoting a staged profile makes of a policy, and what retiring one does.
 *
 * A staged document (`staged` in api.def) names an app of the policy and a profile for it. To
 * promote it adds the profile to `profiles` and its name to that app's list, and alters nothing
 * else; to retire takes both away, from every principal but those whom a guard needs and those to
 * whom nobody could give it again. The vault computes the new policy itself,
 * so that whoever agrees to a staged document agrees to that and to no more. */
#ifndef PL_POLICY_STAGED_H
#define PL_POLICY_STAGED_H

#include "policy/policy.h"

enum { PL_STAGED_BYTES = 4096 /* the document, canonical */ };

/* document: canonical. POLICY_NAME no such app, POLICY_TWICE another profile has that name,
 * POLICY_SAME it was promoted before, JSON_* no staged document, and what pl_policy_load says of
 * the result. why may be NULL. */
PL_CHECKED pl_err pl_policy_promote(struct pl_policy **out, struct pl_crypto *c,
                                    const struct pl_policy *was, struct pl_span document,
                                    struct pl_refusal *why);
/* Is it another build, and no more: does the profile differ in measured values alone from one that
 * the app has? document: canonical. */
bool pl_policy_next_build(const struct pl_policy *was, struct pl_span document);
/* Whether the profile of a staged document has an all-zero measurement, which pl_policy_check_new()
 * refuses. False for a profile that does not load. */
bool pl_staged_is_placeholder(struct pl_crypto *c, struct pl_span document);
/* Whether `name` is a member of `profiles` or of `vault_profiles`. */
bool pl_policy_has_profile(const struct pl_policy *p, const char *name);
/* Whether `name` is a member of `vault_profiles`. A member of `profiles` with that name comes
 * first. */
bool pl_policy_retires_vault_profile(const struct pl_policy *was, const char *name);
/* Removes a profile of either kind. POLICY_NAME when there is no such profile, or a rule or a
 * principal who keeps it names it. why may be NULL. */
PL_CHECKED pl_err pl_policy_retire(struct pl_policy **out, struct pl_crypto *c,
                                   const struct pl_policy *was, const char *name,
                                   struct pl_refusal *why);

#endif
