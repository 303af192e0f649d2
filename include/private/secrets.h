/* What the commands of administrators and auditors need to know about a team's KV secrets. */
#ifndef PL_PRIVATE_SECRETS_H
#define PL_PRIVATE_SECRETS_H

#include "private/inventory.h"
#include "private/kv.h"

/* `record` is as in struct pl_audit_entry. */
typedef void pl_secret_path_callback(void *arg, const char *record, const char *path);
/* Reports each secret of the new format that some vault has now, possibly more than once. The
 * caller must be a member. Blocks. TEAM_FOLDER, DENIED, RECORD_*. */
pl_err pl_secret_paths(struct pl_hsm *hsm, pl_secret_path_callback *each, void *arg);

/* Whether the mount of this path has secrets, settings or a key. */
pl_err pl_kv_mount_exists(bool *out, struct pl_kv *kv, const char *path);

/* Whether the caller is one of the team's administrators. */
bool pl_kv_caller_is_administrator(const struct pl_kv *kv);

/* The name of the next mount that has secrets in the old format, or nothing after the last. *cursor
 * is 0 at first. The name borrows from the inventory. */
struct pl_bytes pl_inventory_old_mount(const struct pl_health *inventory, size_t *cursor);

#endif
