/* Noticing cheaply that a team's vaults have changed, for a service that maintains them.
 * The conventions of pleiad/sdk.h apply. */
#ifndef PL_PRIVATE_CHANGES_H
#define PL_PRIVATE_CHANGES_H

#include "private/key.h"

struct pl_vault_changes {
    uint8_t vault_id[PL_ID_BYTES];
    uint64_t starts; /* how often it has started; 0: it does not serve, and the rest is unknown */
    /* The size of its log after its last hold or change of a key that backups take, and after its
     * last change of any key or record. */
    uint64_t material, changed;
};

struct pl_changes {
    uint64_t serial; /* of the roster */
    bool maintains;  /* the caller is a maintainer or an administrator */
    bool awaiting_restore;
    size_t vaults;
    struct pl_vault_changes vault[PL_VAULTS_MAX];
};

/* Follows the roster, and asks each of its vaults one question that is not logged. Blocks. It fails
 * with TEAM_MEMBER unless `hsm` is a member's, and with a vault's error if none answers. */
[[nodiscard]] pl_err pl_hsm_changes(struct pl_changes *out, struct pl_hsm *hsm);

/* Restricting a team's disk takes an inventory, to find its other generations. Between these calls,
 * the restrictions that this thread makes through `hsm` share one. They count as complete only if
 * pl_restrictions_end() succeeds. That blocks, and fails with KEYS_SOME if a reshare may have
 * happened meanwhile. The calls do not nest. */
void pl_restrictions_begin(const struct pl_hsm *hsm);
[[nodiscard]] pl_err pl_restrictions_end(struct pl_hsm *hsm);

/* For each vault of a struct pl_changes: its `changed`, but without the writes of KV secrets. */
struct pl_key_changes {
    uint64_t changed[PL_VAULTS_MAX];
};
/* pl_hsm_changes() with that addition. */
pl_err pl_hsm_key_changes(struct pl_changes *out, struct pl_key_changes *out_keys,
                          struct pl_hsm *hsm);

#endif
