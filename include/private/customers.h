/* Customers: owners of split secrets who are no members of the team that runs the vaults, and do
 * not trust it. docs/guides/customers.md describes them. */
#ifndef PL_PRIVATE_CUSTOMERS_H
#define PL_PRIVATE_CUSTOMERS_H

#include "private/inventory.h"
#include "private/team.h"

#define PL_REPLY_CUSTOMER "customer" /* the role in a reply, and in the summary of an inventory */
/* The start of the name of the file in which a customer's folder keeps a deleted disk's descriptor.
 * The rest is NAME-ID.key. */
#define PL_CUSTOMER_DELETED "deleted-"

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
bool pl_team_has_customers(const struct pl_team *team);
/* False after the last customer of the roster in force. */
bool pl_team_customer(const struct pl_team *team, size_t i, struct pl_listed_customer *out);

/* Whether the item belongs to a customer of the caller's team. */
bool pl_inventory_is_customers(const struct pl_key_health *item);

struct pl_shares_left {
    bool loses_share; /* the change takes one that no successor can get */
    bool
        stops; /* too few accepted vaults will be left to confirm the roster to a booting machine */
    unsigned shares; /* that the secret keeps, or that the new vaults can get */
    unsigned needed;
};
/* What a change of the vaults does to a customer's secret that can still be read. The team will
 * then have so many `vaults`. */
struct pl_shares_left pl_inventory_shares_left(const struct pl_key_health *item,
                                               const struct pl_vaults_change *change,
                                               size_t vaults);

/* ---- The customer ---------------------------------------------------------------------------- */

bool pl_is_customer_invitation(struct pl_bytes text);
bool pl_customer_is_folder(const char *folder); /* NULL is allowed */
bool pl_is_customer_anchor(struct pl_bytes text);
bool pl_anchor_is_customers(const struct pl_anchor *anchor); /* NULL is allowed */
/* CUSTOMER_KIND under a customer's anchor, whose disks have no passphrases. pl_luks_detail() has
 * the cause. */
pl_err pl_luks_check_passphrases(const struct pl_anchor *anchor);

struct pl_customer_order {
    const char *name;     /* that the reply asks for; NULL: no reply is made */
    const char *recovery; /* the recovery key's file, which is written unless it exists; or NULL */
    struct pl_bytes passphrase; /* of the new keys; empty: they are not encrypted */
};
/* Makes the folder a customer's, with a new key that accepts the invitation's vault builds. It
 * first verifies those builds and the vaults. A folder that has joined this team already keeps its
 * key, and its anchor gets the invitation's addresses. *out is the reply, or NULL. */
pl_err pl_customer_join(const char *folder, struct pl_bytes invitation,
                        const struct pl_customer_order *order, struct pl_hsm_result **out);

/* What all policies of the folder have, as a JSON object with the members `customer` and
 * `vault_profiles`. */
pl_err pl_customer_policy_parts(const char *folder, struct pl_hsm_result **out);
/* Checks a policy of that folder as a vault would. Its owner may still have zeros for a key.
 * POLICY_WEAK, with the cause. */
pl_err pl_customer_check_policy(const char *folder, struct pl_bytes policy, const char *owner_name);
/* Checks it in the same way, and gives it the folder's latest acceptance. */
struct pl_wr;
pl_err pl_customer_renew_policy(struct pl_wr *policy, const char *folder, const char *owner_name);

/* ---- A new vault build. `hsm` is that of a customer's folder, opened as the owner. ----------- */

/* The builds of the operator's newest roster, as an object of named profiles. TEAM_CHANGE, with the
 * cause, if they would let the operator read a secret. */
pl_err pl_customer_announced(struct pl_hsm_result **out, struct pl_hsm *hsm);
/* Whether each of those builds is accepted already, or is in one of these n profiles. */
bool pl_customer_expects(const struct pl_hsm *hsm, const char *builds,
                         const struct pl_bytes *profile, size_t n);
/* Whether the folder has accepted each measurement of this profile. */
bool pl_customer_has_accepted(const struct pl_hsm *hsm, struct pl_bytes profile);
/* Signs them, and stores that acceptance in the folder's anchor. Handles that are open keep the
 * earlier one. */
pl_err pl_customer_accept(struct pl_hsm *hsm, const char *builds);
/* Plans to give a secret's policy the folder's acceptance; see private/policy.h. */
struct pl_admin;
pl_err pl_admin_plan_acceptance(struct pl_admin *admin);

/* ---- The recovery key ------------------------------------------------------------------------ */

bool pl_customer_has_recovery_key(const char *folder);
bool pl_inventory_has_recovery_copy(const struct pl_key_health *item);
/* Whether too few shares are left, so that only its recovery copy can bring the secret back. */
bool pl_inventory_is_dormant(const struct pl_key_health *item);

/* Decrypts a descriptor's recovery copy with the key in this file, and asks no vault. Unless
 * *out_confirmed, the folder does not know that descriptor, and anybody may have written it. */
pl_err pl_customer_open_copy(struct pl_secret *out, bool *out_confirmed, const char *folder,
                             struct pl_bytes descriptor, const char *key_file);

struct pl_revival {
    struct pl_bytes descriptor;
    struct pl_bytes policy; /* empty: the secret's last one */
    bool accepts_policy;    /* even if it is not known to be the last one */
    const char *key_file;
    const char *out; /* the file of the new descriptor, which is replaced */
    unsigned k, n;   /* 0: as before */
};
struct pl_revived {
    bool is_frozen;
    char difference[320]; /* between an accepted policy and the last one; empty: none */
};
/* Splits a dormant secret again from its recovery copy, in the last state that the folder knows, or
 * else frozen. ANCHOR_OWNER unless its descriptor is confirmed. STATE unless it is dormant, or if
 * it was deleted. CALL_ARGUMENT, with the difference, for a policy that is not accepted. */
pl_err pl_customer_revive(struct pl_revived *out, struct pl_hsm *hsm, const struct pl_revival *r,
                          struct pl_report *report);

#endif
