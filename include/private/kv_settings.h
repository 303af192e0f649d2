/* Which settings of a mount apply to a secret, and which secrets an agent may see. */
#ifndef PL_PRIVATE_KV_SETTINGS_H
#define PL_PRIVATE_KV_SETTINGS_H

#include "private/kv.h"

/* Whether others than the writers of this stored secret control the settings: the secret has a
 * policy, and the settings have another or none. Unlike pl_kv_beside_is_foreign(), it needs neither
 * a new value nor a handle with a policy. */
bool pl_kv_settings_are_foreign(const struct pl_kv_entry *settings,
                                const struct pl_kv_entry *secret);
/* pl_kv_read() of the caller's settings for a mount, whose path ends in a slash. Agents with keys
 * of their own do not share those, so the entry may have another path. */
pl_err pl_kv_settings_read(struct pl_kv_entry **out, struct pl_kv *kv, const char *mount);
const char *pl_kv_entry_path(const struct pl_kv_entry *entry);
/* In an edit: whether the entry beside it is the caller's own settings for another agent's mount.
 */
bool pl_kv_beside_is_own(const struct pl_kv_entry *entry);
/* DENIED if the entry is the secret of another agent, whose key the caller may not use. */
pl_err pl_kv_require_visible(const struct pl_kv_entry *entry);

#endif
