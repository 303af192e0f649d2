/* The copies of a data owner's key. Such a key has no record and no wanted state: the copy with the
 * highest serial says how all should be. In a set of vaults, bit i stands for place[i]. */
#ifndef PL_CLIENT_CUSTODY_DATA_OWNER_H
#define PL_CLIENT_CUSTODY_DATA_OWNER_H

#include "client/hsm/data_owner.h"
#include "client/hsm/round.h"

/* The listed vaults with their import offers, which serve for any number of keys and threads. */
struct pl_owned_vaults {
    struct pl_hsm *hsm;
    const struct pl_policy *grant;
    const struct pl_place *place;
    size_t places;
    uint64_t ready;         /* those that have made an offer */
    struct pl_round offers; /* has the errors of the others */
};
/* Asks only the vaults that `grant` accepts, or with NULL all. Free *out in any case. */
PL_CHECKED pl_err pl_owned_vaults_ask(struct pl_owned_vaults *out, struct pl_hsm *hsm,
                                      const struct pl_policy *grant);
void pl_owned_vaults_free(struct pl_owned_vaults *v);
/* The first failure among these vaults, explained; success if there is none. */
PL_CHECKED pl_err pl_owned_first_error(const struct pl_round *r, uint64_t vaults);

/* Removes up to n vaults from *untried, and returns them. The key's id decides their order, which
 * spreads the keys. Creations and repairs that overlap therefore choose the same vaults. */
uint64_t pl_owned_take_vaults(uint64_t *untried, const struct pl_owned_vaults *v,
                              const struct pl_owned_key *key, size_t n);
/* Copies the key from `source` to `targets`, all of which are ready, and adds each target that then
 * has it to *holders. The error is that of the first one that has not, explained; TRANSFER_PROFILE
 * means that the owner has not agreed to its build, or that it has another configuration. */
PL_CHECKED pl_err pl_owned_copy(uint64_t *holders, const struct pl_owned_vaults *v,
                                const struct pl_owned_key *key, size_t source, uint64_t targets);

/* Relays v->grant, and sets the handle of the key with key->id and its ready holders. There are
 * none if it does not exist. Fails if a copy has a newer grant, if there are several keys, or if
 * silent vaults could have what is left of it. A handle that is already set is that of a key which
 * the caller has just generated. */
PL_CHECKED pl_err pl_owned_find(uint64_t *out_holders, const struct pl_owned_vaults *v,
                                struct pl_owned_key *key, size_t replicas);

/* GRANT_OUTDATED if one of `vaults` has destroyed the key for a grant after `serial`. Also fails if
 * one is silent. */
PL_CHECKED pl_err pl_owned_check_undeleted(const struct pl_owned_vaults *v, uint64_t vaults,
                                           const struct pl_owned_key *key, uint64_t serial);

/* pl_data_grant_apply() for this key, and for any other with its id. */
PL_CHECKED pl_err pl_owned_relay(size_t *out_copies, struct pl_hsm *hsm,
                                 const struct pl_owned_key *key, struct pl_span grant);

#endif
