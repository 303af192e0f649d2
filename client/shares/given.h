/* A secret that a team's quorum has given to an application; see docs/review/protocols/given.md.
 *
 * Its policy admits the application's list of builds as a principal whose name is a digest of the
 * secret's stored name (store/app_names.h). Only the quorum can add a principal, so that *mark*
 * shows that the quorum has agreed to these shares under this name. */
#ifndef PL_CLIENT_SHARES_GIVEN_H
#define PL_CLIENT_SHARES_GIVEN_H

#include "client/hsm/hsm.h"
#include "client/shares/recover.h"
#include "policy/policy.h"

enum pl_given_mark { PL_GIVEN_UNMARKED = 0, PL_GIVEN_THIS, PL_GIVEN_OTHER };

/* Appends the policy of the given secret with this stored name. */
PL_CHECKED pl_err pl_given_policy(struct pl_wr *out, const struct pl_anchor *anchor,
                                  const char *stored);
/* Whether the policy is exactly that one, apart from its salt. `r` may be NULL. */
bool pl_given_is_standard(struct pl_crypto *c, const struct pl_roster *r, const struct pl_policy *p,
                          const char *stored);
/* Whether the policy is that of the given secret with this stored name, or that of another one. */
enum pl_given_mark pl_given_mark(struct pl_crypto *c, const struct pl_policy *p,
                                 const char *stored);
/* The same for the mark that a change of policy adds. `next` may be NULL. */
enum pl_given_mark pl_given_mark_added(struct pl_crypto *c, const struct pl_policy *was,
                                       const struct pl_policy *next, const char *stored);
/* Asks the holders whether the descriptor is that of the given secret with this stored name. It
 * succeeds if as many confirm that as it takes to recover the secret. RECORD_OTHER_KEY, or the
 * error of a vault. A reader must not use the shares of the others, which *out_unconfirmed lists
 * unless it is NULL. */
PL_CHECKED pl_err pl_given_check(struct pl_exclusions *out_unconfirmed, struct pl_hsm *hsm,
                                 const char *stored, struct pl_span descriptor);

#endif
