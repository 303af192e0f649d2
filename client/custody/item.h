/* Whether a descriptor stands for an item, or only for some of its copies. A restriction through
 * the first kind leaves a numbered hold, and one through the second must not. */
#ifndef PL_CLIENT_CUSTODY_ITEM_H
#define PL_CLIENT_CUSTODY_ITEM_H

#include "client/internal.h"

/* Whether this is the item's own file in a folder's store. `path` may be NULL. */
bool pl_is_stored_item(const char *path, const struct pl_descriptor *d);
bool pl_is_whole_item(const char *path, const struct pl_recover_order *key);

#endif
