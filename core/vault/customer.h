/* What a vault requires of a customer's shares; see policy/customer.h. The rebuild is in
 * vault/rebuild/. */
#ifndef PL_VAULT_CUSTOMER_H
#define PL_VAULT_CUSTOMER_H

#include "policy/customer.h"
#include "vault/internal.h"

/* Whether the vault's team is the policy's, and still lists that customer. False for NULL. */
bool pl_customer_is_admitted(const struct pl_turn *t, const struct pl_customer *customer);
/* Whether a customer of the team is the caller, or has signed the grant of a creation. */
bool pl_customer_asks(const struct pl_turn *t);
PL_CHECKED pl_err pl_customer_refuse_unlisted(struct pl_turn *t);

/* For a creation under a customer's policy. The owner's consent is that of their request or grant,
 * or of their acceptance if the share is rebuilt. */
PL_CHECKED pl_err pl_customer_consent(struct pl_turn *t, const struct pl_env *env,
                                      const struct pl_api_create *m);
/* For any policy that is to replace the key's. It must be the same customer's, or also nobody's. */
PL_CHECKED pl_err pl_customer_check_next(struct pl_turn *t, const struct pl_env *env,
                                         const struct pl_policy *next);
/* Under the mutex: refuses what no policy can allow for a customer's share. */
PL_CHECKED pl_err pl_customer_check_request(const struct pl_vault *v, struct pl_turn *t);

#endif
