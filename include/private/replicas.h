/* Keeping a typed key in several vaults. The conventions of pleiad/sdk.h apply.
 *
 * A key is created with replicas through pl_hsm_key_spec.replicas. Calls on it then fail over by
 * themselves, and pl_hsm_rotate() and pl_admin_change() act on every replica.
 * private/repair.h replaces lost replicas, and catches up those that missed a change. */
#ifndef PL_PRIVATE_REPLICAS_H
#define PL_PRIVATE_REPLICAS_H

#include "private/key.h"

struct pl_replicate_order {
    /* How many vaults are to hold the key, at most PL_HSM_REPLICAS_MAX. By default: as many as now
     * with `replace`, enough to include `to`, and otherwise the policy's lifecycle.replicas. */
    size_t replicas;
    /* Vaults are named by 8 or more hex digits of their ids. */
    const char *to; /* the vault for the new replica; default: any place of the pl_hsm */
    /* A replica to take out of the descriptor. It is frozen if its vault answers, and
     * DESCRIPTOR.removed-ID describes it until it is deleted, which pl_hsm_repair() does. */
    const char *replace;
    /* First raise the policy's lifecycle.replicas if necessary, and add to its vault_profiles those
     * of the anchor that it lacks. */
    bool update_policy;
    const struct pl_bytes *approval; /* signed files of pl_hsm_key_replicate_request() */
    size_t approvals;
    int64_t life_s; /* pl_hsm_key_replicate_request(): as in struct pl_approval_order */
};

/* Copies a typed key to further vaults and rewrites its descriptor; handles that are open keep the
 * old one. Replicas that missed a rotation get their versions. Blocks. The caller must be the
 * owner, and be allowed to describe the key and read its policy. `order` and `out` may be NULL;
 * *out is the key, opened from the new descriptor.
 *
 * After an interruption, the same call or pl_hsm_repair() finishes the work.
 * Errors: REPLICA_FEW, REPLICA_LAGS, REPLICA_DIFFERS, TRANSFER_*, DESCRIPTOR_BUSY, NET_*, and the
 * vault's refusal. */
[[nodiscard]] pl_err pl_hsm_key_replicate(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                          const char *name_or_path,
                                          const struct pl_replicate_order *order);

/* Makes the file that approvers sign if mutability.vault_profiles demands approvals. It is valid
 * for one copy, from the first replica that answers to order->to. Blocks, and changes nothing. */
[[nodiscard]] pl_err pl_hsm_key_replicate_request(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                                  const char *name_or_path,
                                                  const struct pl_replicate_order *order);

/* The number of vaults in the key's descriptor. */
size_t pl_hsm_key_replicas(const struct pl_hsm_key *key);
/* The vault of replica i, valid until the key is closed; NULL when i is out of range. Calls prefer
 * the replicas in this order. */
const struct pl_place *pl_hsm_key_replica(const struct pl_hsm_key *key, size_t i);

#endif
