/* What the command line needs to know of the data owners' keys in an inventory. */
#ifndef PL_PRIVATE_OWNERS_H
#define PL_PRIVATE_OWNERS_H

#include "private/inventory.h"

/* Records which vaults have these keys, so that a later inventory misses them if those vaults are
 * down or gone. It does nothing unless the record has changed and the caller is an administrator
 * or a maintainer. Blocks. NAME_TAKEN, RECORD_*. */
pl_err pl_inventory_remember_owners(const struct pl_health *h, struct pl_hsm *hsm);

/* Counts the keys that some vault shows, either those that need sealed vaults or the others. */
size_t pl_inventory_count_owned(const struct pl_health *h, bool sealed);

#endif
