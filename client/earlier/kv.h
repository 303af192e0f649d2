/* KV secrets in the old format. Such a secret has a plain record, and each of its values is a split
 * key for every 64 KiB. They are read and converted, but none is written any more. `entry` is the
 * name of the record that lists the value. */
#ifndef PL_CLIENT_EARLIER_KV_H
#define PL_CLIENT_EARLIER_KV_H

#include "client/records/kinds/kv_entry.h"
#include "private/kv.h"

/* ---- kv_values.c ----------------------------------------------------------------------------- */

/* Appends the value. NAME_UNKNOWN if it has been discarded. */
PL_CHECKED pl_err pl_unseal(struct pl_wr *out, struct pl_hsm *hsm, const char *entry,
                            const struct pl_sealed *s);
/* RECORD_WRITER unless the value's shares have a policy that the team has approved under this name.
 */
PL_CHECKED pl_err pl_sealed_check_policy(const struct pl_kv_entry *entry, const struct pl_sealed *s,
                                         const char *policy);
/* Deletes as much as exists of it. The vaults destroy the shares seven days later. */
PL_CHECKED pl_err pl_sealed_discard(struct pl_hsm *hsm, const char *entry,
                                    const struct pl_sealed *s);

/* ---- kv_mounts.c ----------------------------------------------------------------------------- */

/* For a mount without a state: CALL_ARGUMENT, with the advice to migrate, if it has plain records.
 */
PL_CHECKED pl_err pl_kv_refuse_old_mount(struct pl_kv *kv, const char *path);
/* Edits a plain record during a migration, and discards the values that the edit drops. That is how
 * a secret or a version goes that cannot be converted. RECORD_GUARDED if no plain record is left.
 */
PL_CHECKED pl_err pl_kv_prune(struct pl_warning *out, struct pl_kv_entry *entry, pl_kv_edit *edit,
                              void *arg);

#endif
