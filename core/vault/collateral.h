/* What a vault remembers of the vendors' collateral, so that a restart cannot bring back older
 * collateral or hide a revocation. The items are opaque here; platform/trust/trust.h defines them.
 * All functions need the vault's mutex. */
#ifndef PL_VAULT_COLLATERAL_H
#define PL_VAULT_COLLATERAL_H

#include "vault/vault.h"

enum { PL_COLLATERAL_ITEM_MAX = 480 * 1024, PL_COLLATERAL_ITEMS = 512 };

struct pl_logged_collateral {
    struct pl_logged_collateral *next; /* a later one */
    uint64_t index;                    /* of the entry that added it */
    size_t n;
    uint8_t bytes[];
};

/* The oldest item, or NULL. An item is valid until it is dropped. */
const struct pl_logged_collateral *pl_vault_collateral(const struct pl_vault *v);
/* Logs an item, unless the vault has it. TRUST_FULL beyond the limits above, and the log's errors.
 */
PL_CHECKED pl_err pl_vault_add_collateral(struct pl_vault *v, const struct pl_log *log,
                                          struct pl_span item, struct pl_interval now);
PL_CHECKED pl_err pl_vault_drop_collateral(struct pl_vault *v, const struct pl_log *log,
                                           uint64_t index, struct pl_interval now);

/* For replay and snapshots: adds the item of this entry, or drops it if `item` is empty. */
PL_CHECKED pl_err pl_vault_load_collateral(struct pl_vault *v, uint64_t index, struct pl_span item);
void pl_vault_free_collateral(struct pl_vault *v);

#endif
