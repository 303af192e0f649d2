/* Customers: owners of split secrets who are no members of the team that runs the vaults, and do
 * not trust it. docs/guides/customers.md describes them. */
#ifndef PL_PRIVATE_CUSTOMERS_H
#define PL_PRIVATE_CUSTOMERS_H

#include "pleiad/inventory.h"
#include "pleiad/team.h"

#define PL_REPLY_CUSTOMER "customer" /* the role in a reply, and in the summary of an inventory */

/* ---- The operator ---------------------------------------------------------------------------- */

/* An invitation that names these addresses, or without any those of the vaults. TEAM_CHANGE, with
 * the cause, unless every vault answers and could serve a customer. */
pl_err pl_customer_invite(const struct pl_team *team, const char *const *endpoint, size_t n,
                          struct pl_hsm_result **out);
/* Both change the draft of the next roster. TEAM_CHANGE, with the cause. */
pl_err pl_team_admit_customer(struct pl_team *team, const char *name, const uint8_t key_sha256[32]);
pl_err pl_team_remove_customer(struct pl_team *team, const char *name);

struct pl_listed_customer {
    char name[32];
    uint8_t key_sha256[32];
};
/* False after the last customer of the roster in force. */
bool pl_team_customer(const struct pl_team *team, size_t i, struct pl_listed_customer *out);

/* Whether the item belongs to a customer of the caller's team. */
bool pl_inventory_is_customers(const struct pl_key_health *item);

struct pl_shares_left {
    bool loses_share; /* the change takes one that no successor can get; otherwise all is zero */
    unsigned shares;  /* that the secret keeps, or that can be rebuilt */
    unsigned needed;
};
/* What a change of the vaults does to a customer's secret that can still be read. */
struct pl_shares_left pl_inventory_shares_left(const struct pl_key_health *item,
                                               const struct pl_vaults_change *change);

/* ---- The customer ---------------------------------------------------------------------------- */

bool pl_is_customer_invitation(struct pl_bytes text);
bool pl_customer_is_folder(const char *folder); /* NULL is allowed */
bool pl_is_customer_anchor(struct pl_bytes text);
bool pl_anchor_is_customers(const struct pl_anchor *anchor); /* NULL is allowed */
/* CUSTOMER_KIND under a customer's anchor, whose disks have no passphrases. pl_luks_detail() has
 * the cause. */
pl_err pl_luks_check_passphrases(const struct pl_anchor *anchor);

/* Makes the folder a customer's, with a new key that accepts the invitation's vault builds. It
 * first verifies those builds and the vaults. A folder that has joined this team already keeps its
 * key and its anchor. *out is the reply, which asks for `name`. */
pl_err pl_customer_join(const char *folder, struct pl_bytes invitation, const char *name,
                        struct pl_hsm_result **out);

/* What all policies of the folder have, as a JSON object with the members `customer` and
 * `vault_profiles`. */
pl_err pl_customer_policy_parts(const char *folder, struct pl_hsm_result **out);
/* Checks a policy of that folder as a vault would. Its owner may still have zeros for a key.
 * POLICY_WEAK, with the cause. */
pl_err pl_customer_check_policy(const char *folder, struct pl_bytes policy, const char *owner_name);

#endif
