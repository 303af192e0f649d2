/* The mounts of private/kv.h, whose conventions apply. A mount is the first segment of a
 * path. An old mount has a split key for each value. In a new one, a value is encrypted in its
 * path's record, under a key of the approved policy, and only that policy's clients can change it.
 */
#ifndef PL_PRIVATE_MOUNTS_H
#define PL_PRIVATE_MOUNTS_H

#include "private/kv.h"

/* ---- Saving round trips ---------------------------------------------------------------------- */

/* pl_kv_read() for a caller who will ask for this version's value, or with 0 for the highest. If
 * the handle has seen that value, the vaults unwrap its key at the same time, and log that. */
[[nodiscard]] pl_err pl_kv_read_for(struct pl_kv_entry **out, struct pl_kv *kv, const char *path,
                                    uint32_t version);
/* Changes a path atomically; `value` may be empty. After an error other than that of `edit`, the
 * change may have been made.
 *
 * Values that the edit has dropped are destroyed. If that fails at some vault, the call succeeds
 * and leaves a pl_hsm_detail(). pl_hsm_repair() destroys those, and what an interrupted call has
 * left.
 *
 * It also reads the path `beside`, such as that of a mount's settings, unless that is NULL. An
 * agent gets its own settings there if the mount's belong to an agent that shares no keys with it.
 */
[[nodiscard]] pl_err pl_kv_change_beside(struct pl_kv *kv, const char *path, struct pl_bytes value,
                                         pl_kv_edit *edit, void *arg, const char *beside);
/* For the edit of such a change: the entry of that path, or else NULL. Concurrent changes share it,
 * so pass it only to pl_kv_metadata(). */
const struct pl_kv_entry *pl_kv_beside(const struct pl_kv_entry *entry);
/* Whether others than the writers of the handle's policy control that entry: it has another policy,
 * or it still has the old format while this edit adds a value in the new one. */
bool pl_kv_beside_is_foreign(const struct pl_kv_entry *entry);

/* ---- Maintenance ----------------------------------------------------------------------------- */

/* Whether a name, which may be NULL, is reserved for the keys of new mounts. */
bool pl_kv_is_key_name(const char *name);
/* An approved policy under which the caller can write this path: the only one that
 * `pleiad policy new kv` gives for the caller or one of their groups, unless the mount has another.
 * It also refuses if the caller's secrets may have another policy, except for the path MOUNT/,
 * which stands for a migration. RECORD_WRITER, TEAM_CONSENT. */
[[nodiscard]] pl_err pl_kv_find_policy(struct pl_hsm_result **out, struct pl_kv *kv,
                                       const char *path);

struct pl_kv_migration {
    const char *mount;
    /* Hears of each path that needed a change. `error` is success if it got that change; otherwise
     * the path is skipped, and pl_hsm_detail() says more. May be NULL. */
    void (*report)(void *arg, const char *path, pl_err error);
    void (*progress)(void *arg, uint64_t done, uint64_t total); /* in paths; may be NULL */
    void *arg;
};

/* Makes a mount new, and puts all its values under the newest version of its key. Others may use
 * the mount meanwhile, and an interrupted call can be repeated. The result has the key's name and
 * that version. Errors: KEYS_SOME if a path was skipped, STATE until a backup has the key,
 * TEAM_CONSENT, POLICY_UNUSABLE, RECORD_*, SECRETS_FULL. */
[[nodiscard]] pl_err pl_kv_migrate(struct pl_hsm_result **out, struct pl_kv *kv,
                                   const struct pl_kv_migration *order);
/* Frees the room of removed paths and interrupted writes in new mounts, as far as the handle's
 * policy lets the caller write them. The vaults keep a removal for 37 days unless room is short. A
 * writer should call it every few minutes. */
[[nodiscard]] pl_err pl_kv_tidy(struct pl_kv *kv);

#endif
