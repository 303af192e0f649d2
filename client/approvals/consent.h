/* What a data owner decides, in words that need no knowledge of policies. The functions take only
 * policies with `data_owner`. NO_MEMORY. */
#ifndef PL_CLIENT_APPROVALS_CONSENT_H
#define PL_CLIENT_APPROVALS_CONSENT_H

#include "policy/policy.h"

/* These two append sentences, each after a space. The first says which builds get the key. The
 * second says what `is` changes; both of its policies must have the same terms and owner. */
PL_CHECKED pl_err pl_consent_say_access(struct pl_wr *out, const struct pl_policy *p);
PL_CHECKED pl_err pl_consent_say_change(struct pl_wr *out, const struct pl_policy *was,
                                        const struct pl_policy *is);
/* Whether `is` changes the builds of the vaults, and also something else. */
bool pl_consent_has_two_questions(const struct pl_policy *was, const struct pl_policy *is);
/* Appends the sentence that says who else could read the data, or that nobody could. */
PL_CHECKED pl_err pl_consent_say_readers(struct pl_wr *out, const struct pl_policy *p);

#endif
