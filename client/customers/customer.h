/* Customers inside the library. private/customers.h describes them. */
#ifndef PL_CLIENT_CUSTOMERS_CUSTOMER_H
#define PL_CLIENT_CUSTOMERS_CUSTOMER_H

#include "client/base/common.h"
#include "client/internal.h"
#include "private/customers.h"

#define PL_CUSTOMER_ANCHOR_TYP "\"pleiad-anchor-4\""
#define PL_CUSTOMER_INVITATION_TYP "pleiad-customer-invitation-1"
#define PL_CUSTOMER_FILE       "/customer.json" /* the anchor, which makes a folder a customer's */

/* ---- acceptance.c ---------------------------------------------------------------------------- */

/* Whether each build of `announced` is among `accepted`, on the same terms. Both are objects of
 * named profiles. */
bool pl_builds_cover(struct pl_span accepted, struct pl_span announced);
/* Appends the proof by which this key accepts such an object. */
PL_CHECKED pl_err pl_acceptance_sign(struct pl_wr *out, struct pl_crypto *c,
                                     const struct pl_priv *key, const uint8_t team[static 32],
                                     struct pl_span builds);
/* Appends a customer's policy with this acceptance in place of its own. */
PL_CHECKED pl_err pl_policy_with_acceptance(struct pl_wr *out, struct pl_span policy,
                                            struct pl_span proof, struct pl_span builds);

/* ---- collateral.c ---------------------------------------------------------------------------- */

/* As pl_vault_list_obtain(), with the collateral that the sources and the roster's vaults serve. */
struct pl_list_terms;
PL_CHECKED pl_err pl_customer_obtain(struct pl_anchor *a, struct pl_app *app,
                                     const struct pl_list_terms *terms);

/* ---- folder.c -------------------------------------------------------------------------------- */

enum { PL_CUSTOMER_ANCHOR_BYTES = 64 * 1024 };

struct pl_stored_anchor {
    struct pl_wr text;
    struct pl_parsed memory;
    struct pl_api_customer_anchor m;
};

PL_CHECKED pl_err pl_stored_anchor_read(struct pl_stored_anchor *out, const char *folder);
void pl_stored_anchor_free(struct pl_stored_anchor *s);
/* Appends the folder's anchor, which refuses a threshold below `k` unless that is 0. */
PL_CHECKED pl_err pl_customer_anchor_text(struct pl_wr *out, const char *folder, unsigned k);
/* The operator's rosters, as the folder has saved them. */
struct pl_vault_list;
PL_CHECKED pl_err pl_customer_folder_list(struct pl_vault_list **out, struct pl_crypto *c,
                                          const char *folder);

/* ---- policy.c -------------------------------------------------------------------------------- */

/* Appends the object of named profiles by which a customer accepts the builds of this roster. */
PL_CHECKED pl_err pl_customer_builds(struct pl_wr *out, const struct pl_roster *roster);
/* TEAM_CHANGE, with the cause, if such builds would let the operator read a secret. */
PL_CHECKED pl_err pl_customer_check_vault_builds(struct pl_crypto *c, struct pl_span builds);
/* Appends the policy under which only the customer can read a secret. */
PL_CHECKED pl_err pl_customer_default_policy(struct pl_wr *out, const struct pl_anchor *a);

/* As pl_customer_check_policy(). */
PL_CHECKED pl_err pl_customer_check_template(struct pl_crypto *c,
                                             const struct pl_api_customer_anchor *anchor,
                                             struct pl_span template, const char *owner_name);

/* These come before any share is sent, and pass what concerns no customer. The app has the cause.
 * The first refuses what a customer cannot have. The second refuses a verified grant unless its
 * policy is a customer's exactly if the anchor is, and is then a sound one for the same team. */
PL_CHECKED pl_err pl_customer_check_split(struct pl_app *app, const struct pl_split_order *o,
                                          bool unlinkable);
PL_CHECKED pl_err pl_customer_check_grant(struct pl_app *app, const struct pl_anchor *a,
                                          const struct pl_grant_file *grant);

/* ---- recovery.c ------------------------------------------------------------------------------ */

/* The public half of the recovery key in this file. */
PL_CHECKED pl_err pl_recovery_key_public(uint8_t out[static 32], const char *path);
/* Writes a new one, which is encrypted unless the passphrase is empty. */
PL_CHECKED pl_err pl_recovery_key_create(uint8_t out_public[static 32], const char *path,
                                         struct pl_span passphrase);
/* Appends the secret of this descriptor, encrypted to the anchor's recovery key. */
PL_CHECKED pl_err pl_recovery_copy_seal(struct pl_wr *out, struct pl_crypto *c,
                                        const struct pl_anchor *a,
                                        const struct pl_api_descriptor *m, struct pl_span secret);
PL_CHECKED pl_err pl_recovery_copy_open(struct pl_secret *out, const struct pl_descriptor *d,
                                        const char *key_file);

/* ---- served.c -------------------------------------------------------------------------------- */

enum { PL_SERVED_BYTES = 16 * (PL_NET_RESPONSE_MAX + PL_RATLS_MAX) };

/* Verifies a vault's collateral under the app's roots, and adds it to both. */
PL_CHECKED pl_err pl_served_keep(struct pl_anchor *a, struct pl_app *app, struct pl_served served);

#endif
