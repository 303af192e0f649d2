/* libpleiad: noticing cheaply that a team's vaults have changed, for a service that maintains them.
 * The conventions of pleiad/key.h apply. */
#ifndef PLEIAD_CHANGES_H
#define PLEIAD_CHANGES_H

#include "key.h"

#ifdef __cplusplus
extern "C" {
#endif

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
PL_API_CHECKED pl_err pl_hsm_changes(struct pl_changes *out, struct pl_hsm *hsm);

/* Restricting a team's disk takes an inventory, to find its other generations. Between these calls,
 * the restrictions that this thread makes through `hsm` share one. They count as complete only if
 * pl_restrictions_end() succeeds. That blocks, and fails with KEYS_SOME if a reshare may have
 * happened meanwhile. The calls do not nest. */
PL_API void pl_restrictions_begin(const struct pl_hsm *hsm);
PL_API_CHECKED pl_err pl_restrictions_end(struct pl_hsm *hsm);

#ifdef __cplusplus
}
#endif

#endif
