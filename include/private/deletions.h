/* A key that is deleted and whose name is freed, as by the agent. A team that takes holds keeps its
 * files in a memo, so that any administrator can still restore it. */
#ifndef PL_PRIVATE_DELETIONS_H
#define PL_PRIVATE_DELETIONS_H

#include "private/admin.h"
#include "private/inventory.h"

/* Follows a restored key's name in those of the keys that hold its older versions. */
#define TRANSIT_OLDER_INFIX ".vault-v"
/* Stands between a deleted key's name and 8 digits of its id, if another key has that name. */
#define PL_DELETED_INFIX ".deleted-"

/* Deletes every copy that is not deleted yet, and then writes the memo. It fails if it misses a
 * copy, and may be repeated. The key keeps its name until pl_hsm_key_forget(). */
pl_err pl_hsm_key_delete_all(struct pl_hsm_key *key);
/* The descriptor of the deleted key that `pleiad status` lists under this name; empty if none. It
 * borrows from the inventory. */
struct pl_bytes pl_inventory_deleted(const struct pl_health *inventory, const char *name);
enum { PL_DELETED_NAME_SIZE = 2 * PL_HSM_NAME_MAX };
/* The descriptor of the next memo, and its key's name as NAME.deleted-ID; empty after the last one.
 * *cursor is NULL at first. */
struct pl_bytes pl_inventory_next_deleted(char out_name[static PL_DELETED_NAME_SIZE],
                                          const struct pl_health *inventory, const void **cursor);
/* Appends the names of the deleted keys that have versions from Vault of the key `name`, with a
 * comma before each unless *out is empty. `transit` is the folder's file NAME.transit, or empty; it
 * counts only if the key has no memo. */
struct pl_wr;
pl_err pl_inventory_deleted_versions(struct pl_wr *out, struct pl_health *h, const char *name,
                                     struct pl_bytes transit);
/* `name` is the one that `pleiad key restore` takes, and lasts as long as the inventory.
 * `is_avoidable`: the key could be restored without the leaving vaults that do not answer. */
typedef void pl_unrestorable_callback(void *arg, const char *name, bool is_avoidable);
/* Names each deleted key that can be restored now, but perhaps not once these n vaults have left.
 */
void pl_inventory_each_unrestorable(struct pl_health *h, const struct pl_place *leaving, size_t n,
                                    pl_unrestorable_callback *found, void *arg);
/* After a restore: gives the key of a memo its name and its files back. Any other key needs
 * nothing. If another key has that name now, it tracks this one as NAME.deleted-ID and returns
 * NAME_TAKEN. */
pl_err pl_hsm_regain_name(bool *out_named, struct pl_hsm *hsm, const struct pl_admin *restored);

#endif
