/* The policy of a customer's secret, which has the field `customer`.
 *
 * That field names the team that runs the vaults, and has the *acceptance*: the owner's signature
 * over that team and the policy's `vault_profiles`. The acceptance thus travels with every share.
 *
 * Loading a policy checks neither the signature nor the rules below. A vault checks both before it
 * stores a new or changed policy. See docs/review/protocols/customers.md. */
#ifndef PL_POLICY_CUSTOMER_H
#define PL_POLICY_CUSTOMER_H

#include "api/api.h"
#include "policy/policy.h"

#define PL_ACCEPTANCE_TYP "pleiad-acceptance-1"

struct pl_customer {
    uint8_t key[32]; /* the SPKI hash of the policy's only owner */
    uint8_t team[32];
};

/* NULL for any other policy. It borrows from p. */
const struct pl_customer *pl_policy_customer(const struct pl_policy *p);
/* Either may be NULL, and then equals only NULL. */
bool pl_same_customer(const struct pl_customer *a, const struct pl_customer *b);

/* What a customer's descriptor has in place of each owner's certificate. It is not signed. */
struct pl_customer_mark {
    char text[sizeof("{\"customer\":\"\"}") + 64];
};
struct pl_customer_mark pl_customer_mark(const uint8_t key[static 32]);

/* What the owner signs to accept these vault profiles, which are a canonical object. */
struct pl_acceptance {
    char text[256];
};
PL_CHECKED pl_err pl_acceptance_of(struct pl_acceptance *out, struct pl_crypto *c,
                                   const uint8_t team[static 32], struct pl_span vault_profiles);
/* Verifies the fields `customer` and `vault_profiles` of a canonical object, such as a policy. */
PL_CHECKED pl_err pl_acceptance_verify(struct pl_crypto *c, const struct pl_customer *customer,
                                       struct pl_span text);

/* These take only a customer's policy, and fail with POLICY_WEAK and a cause in *why. */

/* Whether the owner has signed its vault profiles for its team. */
PL_CHECKED pl_err pl_customer_check_acceptance(struct pl_crypto *c, const struct pl_policy *p,
                                               struct pl_refusal *why);
/* Whether each of its profiles pins a build that hides its memory from the operator. */
PL_CHECKED pl_err pl_customer_check_builds(const struct pl_policy *p, struct pl_refusal *why);
/* Checks its builds, and that it keeps the secret from the team while it lets the team rebuild
 * shares. A template without its owner's key can pass. */
PL_CHECKED pl_err pl_customer_check_terms(const struct pl_policy *p, struct pl_refusal *why);
/* Checks both its terms and its acceptance. */
PL_CHECKED pl_err pl_customer_check(struct pl_crypto *c, const struct pl_policy *p,
                                    struct pl_refusal *why);

/* Whether the team has admitted the customer with this key. `r` may be NULL. *out_name, unless it
 * is NULL, borrows from the roster. */
bool pl_roster_customer(struct pl_span *out_name, const struct pl_roster *r,
                        const uint8_t key[static 32]);

/* An iterator over the `customers` of an annex. */
struct pl_customers {
    struct pl_json list;
    struct pl_span name;
    uint8_t key[32];
};
/* `list` may be empty. */
void pl_customers_begin(struct pl_customers *each, struct pl_span list);
/* Sets `name` and `key`. False at the end, or at an entry that is malformed. */
bool pl_customers_next(struct pl_customers *each);

#endif
