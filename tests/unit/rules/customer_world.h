/* Five sealed vaults in memory that answer whole requests, and two customers of their team. */
#ifndef PL_TESTS_CUSTOMER_WORLD_H
#define PL_TESTS_CUSTOMER_WORLD_H

#include "vault/customer.h"

#include "team_world.h"

#define BANK   OUTSIDER
#define CLINIC OTHER_OUTSIDER

#define BY_OWNER "{'by':['owner/*']}"
#define OWNERS_FIELDS \
    "'principals.owner':" BY_OWNER ",'principals.auditors':" BY_OWNER ",'profiles':" BY_OWNER \
    ",'vault_profiles':" BY_OWNER ",'operations':" BY_OWNER ",'lifecycle':" BY_OWNER ",'mutability':" BY_OWNER

/* `$` stands for the owner's key, and `%` for the acceptance. */
extern const char customer_policy[];
const char *policy_signed_by(enum person signer, enum person owner, const char *text);
/* BANK's policy with one change, and with BANK's acceptance of the result. */
const char *banks_policy(const char *was, const char *is);
const char *hex_of(enum person who);

extern struct pl_vault *vault_at[VAULTS];
extern struct pl_claims claims_at[VAULTS]; /* what each vault's certificate proves */
extern struct pl_span import_offer_at[VAULTS];
extern const struct pl_claims *apps_build; /* the evidence that APP presents, or NULL */
extern struct pl_span answer;              /* to the last request */

void start_vaults(void);
void admit(const char *key, const char *other_key);
/* `path` follows "/v1/keys". The request has If-Match: 1. */
pl_err request_at(enum vault_name to, enum person who, const char *method, const char *path,
                  struct pl_span body);
/* Whether the last refusal contains these words. */
bool refusal_says(const char *words);

#endif
