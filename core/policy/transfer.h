/* What a policy says about moving its key to another vault, and what it becomes there. */
#ifndef PL_POLICY_TRANSFER_H
#define PL_POLICY_TRANSFER_H

#include "policy/policy.h"

/* The `app` of a staged document that proposes a member of `vault_profiles`. No app can have this
 * name. Promoting it is ruled by `mutability.vault_profiles`. */
#define PL_STAGED_VAULT "@vault"
bool pl_staged_is_vault(struct pl_span document); /* canonical */

/* The entry of `mutability` that governs replicate and hand_over in a policy's text: `transfer`, or
 * else `vault_profiles`. Empty if neither is listed. */
struct pl_span pl_policy_transfer_entry(struct pl_span policy);

/* PL_OK if the claims satisfy one of the policy's vault profiles. Otherwise TRANSFER_PROFILE, or an
 * error of class AGAIN when the time does not decide. `roster` may be NULL. */
PL_CHECKED pl_err pl_policy_accepts_vault(const struct pl_policy *p, const struct pl_roster *roster,
                                          const struct pl_claims *claims, struct pl_interval now);

/* Appends the policy's text with this salt and, unless `owner` is NULL, with owner_sha256 as the
 * key of that member of principals.owner. POLICY_NAME if there is no such owner of kind `key`. */
PL_CHECKED pl_err pl_policy_relocate(struct pl_wr *out, const struct pl_policy *p,
                                     const uint8_t salt[static PL_SALT_BYTES], const char *owner,
                                     const uint8_t owner_sha256[static 32]);

/* The digest of what all members of a threshold key have in common: the policy with zeros for its
 * salt and, unless `owner` is NULL, for that owner's key. */
PL_CHECKED pl_err pl_policy_shared_sha256(struct pl_crypto *c, uint8_t out[static 32],
                                          const struct pl_policy *p, const char *owner);

#endif
