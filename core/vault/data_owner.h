/* A data owner's key, whose policy is its owner's grant (policy/data_owner.h). A vault has such a
 * key only if it has verified the grant, and has either generated the key, received it from a vault
 * that the grant accepts, or restored it where the grant accepts that. A request that names the
 * grant's key id therefore never reaches material that somebody has planted. */
#ifndef PL_VAULT_DATA_OWNER_H
#define PL_VAULT_DATA_OWNER_H

#include "policy/data_owner.h"
#include "vault/internal.h"

/* NULL for any other key. */
static inline const struct pl_data_owner *pl_record_grant(const struct record *r)
{
    return r ? pl_policy_data_owner(r->policy->policy) : NULL;
}

/* Whether such a key has this operation, without a new grant. */
bool pl_owned_has_op(const struct record *r, enum pl_op op);
/* Whether the operation bypasses the table of states, because the grant decides the state: a new
 * grant, the confirmation of a restore, and the copying of a frozen key. False for other keys. */
bool pl_owned_keeps_state(const struct record *r, enum pl_op op);
/* Why the key cannot be used now. */
const char *pl_owned_explain_state(const struct record *r);

/* For a create, in the place of pl_team_consent(): adds the owner's consent, and charges the key to
 * its application. */
PL_CHECKED pl_err pl_owned_consent(struct pl_turn *t, const struct pl_env *env,
                                   const struct pl_api_create *m);
/* For the parcel of a data owner's key or a customer's share: the caller may transfer it, and a
 * vault that the policy accepts has vouched for it. */
PL_CHECKED pl_err pl_check_attested_parcel(struct pl_turn *t, const struct pl_env *env,
                                           const struct pl_api_create *m);
/* Checks the other vault of a transfer, at the source and at the target. TRANSFER_PROFILE. */
PL_CHECKED pl_err pl_owned_check_peer(struct pl_turn *t, const struct pl_env *env,
                                      const struct pl_claims *peer);

/* Under the mutex. Remembers a deletion beyond the key's destruction. Room was reserved. */
void pl_owned_spend(struct pl_vault *v, const struct record *r);
/* Whether an entry of v->spent that ends then is such a deletion. */
bool pl_owned_is_deletion(int64_t ends_s);
/* Under the mutex. GRANT_OUTDATED if a grant from before that deletion is relayed by its key id. */
PL_CHECKED pl_err pl_owned_check_destroyed(const struct pl_vault *v, struct pl_turn *t);

/* These five keep and use v->owned, under the mutex. */
PL_CHECKED pl_err pl_owned_reserve(struct pl_vault *v, const struct record *r);
void pl_owned_remember(struct pl_vault *v, const struct record *r);
void pl_owned_forget(struct pl_vault *v, const struct record *r);
/* A caller without a descriptor names a slot's second half as the handle. This replaces it. */
void pl_owned_resolve(const struct pl_vault *v, struct pl_call *call);
/* GRANT_OUTDATED for a key that was deleted. An application also gets GRANT_USED for a second key
 * from one grant, and VAULT_FULL if the vault remembers too many deletions. */
PL_CHECKED pl_err pl_owned_check_new(const struct pl_vault *v, struct pl_turn *t);

/* Whether the request is an update_policy that brings a grant, which anybody may do. */
bool pl_turn_relays_grant(const struct pl_turn *t);
PL_CHECKED pl_err pl_prepare_relayed(struct pl_turn *t, const struct pl_env *env,
                                     struct pl_span grant);
PL_CHECKED pl_err pl_decide_relayed(struct pl_turn *t);

/* Adds the member `data_owner` to the item of such a key. It borrows from `room`. */
PL_CHECKED pl_err pl_owned_list(struct pl_api_key_item *item, struct pl_api_owned_item *room,
                                struct pl_crypto *c, const struct record *r);

#endif
