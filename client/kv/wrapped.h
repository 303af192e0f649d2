/* New mounts, whose values are encrypted in guarded records (client/records/guarded/guarded.h).
 *
 * A value's *box* is a vec of its wrapped data key, followed by its ciphertext. The box lies in the
 * path's record, or is cut into further records, its parts. Those are announced as kv.h describes,
 * unless the path's record is still plain. */
#ifndef PL_CLIENT_KV_WRAPPED_H
#define PL_CLIENT_KV_WRAPPED_H

#include "client/kv/kv.h"
#include "vault/records/kv_lock.h"

enum { PL_KV_INLINE_BYTES = 32 * 1024, PL_KV_PART_BYTES = 64 * 1024, PL_KV_WRAPPED_MAX = 8192 };
enum { PL_KV_PREFIX_SIZE = PL_HSM_NAME_MAX - 16 };

/* ---- writer.c -------------------------------------------------------------------------------- */

/* The handle's caller under an approved policy. */
struct pl_kv_writer {
    struct pl_kv *kv;
    struct pl_writer as;
    const struct pl_kv_policy *policy;
    char key_prefix[PL_KV_PREFIX_SIZE];
};
/* Replaces *out, which is zeroed at first. A malformed policy is reported when it is used. */
void pl_kv_policy_read(struct pl_kv_policy *out, const struct pl_hsm *hsm, struct pl_span given);
void pl_kv_policy_free(struct pl_kv_policy *p);
PL_CHECKED pl_err pl_kv_require_readable(const struct pl_kv *kv); /* CALL_ARGUMENT */
/* Whether the roster approves the handle's policy under this name. */
bool pl_kv_has_policy(const struct pl_kv *kv, const char *name);
/* TEAM_CONSENT unless the roster approves the policy, which must outlive *out. */
PL_CHECKED pl_err pl_kv_writer_open(struct pl_kv_writer *out, struct pl_kv *kv,
                                    const struct pl_kv_policy *policy);
/* RECORD_WRITER unless the caller may write. POLICY_UNUSABLE if the policy has terms that would
 * mean something else for one key than they do for each value. */
PL_CHECKED pl_err pl_kv_writer_check(const struct pl_kv_writer *w);

struct pl_kv_update {
    /* Changes the newest entry. It may be called several times, and its last call counts. */
    pl_err (*step)(void *arg, struct pl_kv_entry *entry);
    void *arg;
    struct pl_meanwhile meanwhile;
};
/* Writes the entry as a guarded record, at most once, and removes the parts that it has lost. */
PL_CHECKED pl_err pl_kv_update(const struct pl_kv_writer *w, struct pl_kv_entry *entry,
                               struct pl_kv_update update);
/* pl_kv_find_policy() for a change that adds no value. The mount's own policy will do for that. */
PL_CHECKED pl_err pl_kv_find_edit_policy(struct pl_hsm_result **out, struct pl_kv *kv,
                                         const char *path);
/* Writes one part, or removes it if `bytes` is empty. */
PL_CHECKED pl_err pl_kv_part_write(const struct pl_kv_writer *w, struct pl_kv_entry *entry,
                                   const char *name, struct pl_span bytes);
/* The same for all parts of a box. */
PL_CHECKED pl_err pl_kv_parts_write(const struct pl_kv_writer *w, struct pl_kv_entry *entry,
                                    const struct pl_sealed *s, struct pl_span box);

/* ---- key.c ----------------------------------------------------------------------------------- */

/* A restore can lose a mount or a key. From then on this changes with each roster, and what was
 * cached under another value is read again. */
uint64_t pl_kv_era(const struct pl_anchor *anchor);
/* What the names of a policy's keys begin with. It includes four bytes of the policy's digest. */
void pl_kv_key_prefix(char out[static PL_KV_PREFIX_SIZE], const char *policy,
                      const uint8_t *digest);
/* Opens the key, or takes it from the cache. ANCHOR_KEY unless the vaults have generated it as a KV
 * key, and its name has the prefix for that policy's digest and this name; NAME_UNKNOWN. The caller
 * closes *out. */
PL_CHECKED pl_err pl_kv_key_open(struct pl_hsm_key **out, struct pl_kv *kv, struct pl_span name,
                                 const char *policy);
/* The same for new values: the key must be that of exactly the writer's policy. */
PL_CHECKED pl_err pl_kv_key_open_own(struct pl_hsm_key **out, const struct pl_kv_writer *w,
                                     const char *name);
/* The writer's first key with a number above that of `after`, which may be NULL. It is created if
 * there is none. */
PL_CHECKED pl_err pl_kv_key_find(struct pl_hsm_key **out, const struct pl_kv_writer *w,
                                 const struct pl_hsm_key *after);
/* Whether a new key would have as many members or replicas. */
bool pl_kv_key_suits(const struct pl_hsm_key *key, const struct pl_kv_writer *w);
/* Removes a key from the cache, or with NULL all of them. */
void pl_kv_key_forget(struct pl_kv *kv, const struct pl_hsm_key *key);

/* ---- box.c ----------------------------------------------------------------------------------- */

/* A value on its way into a box. */
struct pl_kv_boxing {
    struct pl_kv_slot slot; /* the caller sets its id; it borrows from the rest and the key */
    uint8_t lock[PL_KV_LOCK_BYTES], pass[PL_KV_PASS_BYTES];
    struct pl_wr box, ciphertext;
    struct pl_waiter waiter;
    pl_err started; /* NULL unless the vaults are being asked */
};
/* Encrypts the value, and asks the vaults to wrap its data key. */
PL_CHECKED pl_err pl_kv_box_start(struct pl_kv_boxing *b, const struct pl_kv_entry *entry,
                                  struct pl_hsm_key *key, struct pl_span value);
/* Waits for them, and completes the slot for a box that lies in the entry. */
PL_CHECKED pl_err pl_kv_box_finish(struct pl_kv_boxing *b);
void pl_kv_box_use_parts(struct pl_kv_boxing *b); /* changes the slot accordingly */
void pl_kv_boxing_free(struct pl_kv_boxing *b);
/* The call that unwraps a slot's data key. It borrows from this struct and from the box. */
struct pl_kv_unwrap {
    struct pl_hsm_call call;
    struct pl_hsm_options options;
    uint8_t context[PL_KV_CONTEXT_WITH_PASS];
};
/* The whole box must be in the slot. RECORD_ALTERED. */
PL_CHECKED pl_err pl_kv_unwrap_of(struct pl_kv_unwrap *out, const struct pl_kv_entry *entry,
                                  const struct pl_kv_slot *slot);
/* Appends the value of a slot under the policy with this name. NAME_UNKNOWN if a part is gone;
 * TEAM_ROLE if the vaults want the quorum's approval. */
PL_CHECKED pl_err pl_kv_unbox(struct pl_wr *out, const struct pl_kv_entry *entry,
                              const struct pl_kv_slot *slot, const char *policy);

/* Caches the wrapped data key of the entry's highest version, if that is this slot. With NULL, it
 * removes the entry's. */
void pl_kv_remember(const struct pl_kv_entry *entry, const struct pl_kv_slot *slot);
/* Reads the entry, and meanwhile unwraps the cached data key, unless it is of another version. */
PL_CHECKED pl_err pl_kv_read_unwrapping(struct pl_kv_entry *entry, uint32_t version);
/* The data key from that read if it is this slot's, or else NULL. */
const struct pl_hsm_result *pl_kv_data_key(const struct pl_kv_entry *entry,
                                           const struct pl_kv_slot *slot);

/* ---- apart.c --------------------------------------------------------------------------------- */

/* The name of the caller's KV policy as an agent. NULL if the caller is no agent, or if the handle
 * has another policy. */
const char *pl_kv_agents_policy(const struct pl_kv *kv);
/* Whether `other` is the policy of other agents than `own`, which is from the function above. */
bool pl_kv_policies_are_apart(const char *own, const char *other);
/* Whether the caller has settings of its own for a mount whose settings have the policy `owner`. */
bool pl_kv_has_own_settings(const struct pl_kv *kv, const char *owner);
/* The same, and if so writes their path. `mount` ends in a slash. */
bool pl_kv_own_settings(char out[static PL_KV_PATH_MAX + 1], const struct pl_kv *kv,
                        const char *mount, const char *owner);

/* ---- beside.c -------------------------------------------------------------------------------- */

struct pl_kv_shared_read {
    struct pl_kv_entry *entry; /* NULL after a failure; other threads read it too */
    struct pl_failure failure;
    /* The rest is private. */
    struct pl_kv_shared_read *next;
    const char *path;
    pthread_cond_t changed;
    _Atomic unsigned references;
    bool running, done;
};
/* Returns the outcome of a pl_kv_read() that began after this call, or NULL without memory. */
struct pl_kv_shared_read *pl_kv_read_shared(struct pl_kv *kv, const char *path);
void pl_kv_shared_read_put(struct pl_kv_shared_read *r); /* NULL is allowed */

/* ---- mount.c --------------------------------------------------------------------------------- */

/* What the record of the path MOUNT/ says. */
struct pl_kv_mount {
    enum pl_kv_state state;
    char policy[PL_POLICY_NAME + 1], key[PL_HSM_NAME_MAX + 1];
};
/* pl_kv_entry_open() for the mount of this path. */
PL_CHECKED pl_err pl_kv_mount_entry(struct pl_kv_entry **out, struct pl_kv *kv, const char *path);
/* Caches what an entry says about its mount, if it is a mount's. */
void pl_kv_mount_note(struct pl_kv *kv, const struct pl_kv_entry *entry);
/* The mount of a path, if it was read at most age_ms ago. Otherwise *out is that of an old one. */
bool pl_kv_mount_recall(struct pl_kv_mount *out, struct pl_kv *kv, const char *path,
                        int64_t age_ms);
/* A path without a slash is in no mount, and counts as migrating. */
PL_CHECKED pl_err pl_kv_mount_read(struct pl_kv_mount *out, struct pl_kv *kv, const char *path);
/* Makes a plain entry of a new mount look unused, or fails with CALL_ARGUMENT where that would hide
 * a secret: an earlier release may have written it, or another policy's writer may have declared
 * the mount new. */
PL_CHECKED pl_err pl_kv_mount_discard_plain(const struct pl_kv_mount *mount, struct pl_kv_entry *e);
/* The key under which this writer puts the mount's new values. The caller closes *out. */
PL_CHECKED pl_err pl_kv_mount_key(struct pl_hsm_key **out, const struct pl_kv_writer *w,
                                  const struct pl_kv_mount *mount);
/* Records the key and the writer's policy. The state never goes back. */
PL_CHECKED pl_err pl_kv_mount_write(const struct pl_kv_writer *w, const char *path,
                                    enum pl_kv_state state, const struct pl_hsm_key *key);
/* Makes a mount new that has no state and no secrets. */
PL_CHECKED pl_err pl_kv_mount_create(struct pl_kv_mount *out, const struct pl_kv_writer *w,
                                     const char *path);
void pl_kv_mounts_free(struct pl_kv *kv);

/* ---- convert.c, tidy.c ----------------------------------------------------------------------- */

/* A converted value keeps so many bytes of its id, by which its writer can recognise it. */
enum { PL_KV_KEPT_ID_BYTES = PL_KV_ID_BYTES / 2 };
/* Makes a path's record guarded, with all its values under the key's newest known version. */
PL_CHECKED pl_err pl_kv_convert(bool *out_changed, const struct pl_kv_writer *w,
                                struct pl_hsm_key *key, const char *path);
/* Deletes the former shares of a guarded entry that has been read, and removes them and abandoned
 * announcements from it. */
PL_CHECKED pl_err pl_kv_tidy_entry(const struct pl_kv_writer *w, struct pl_kv_entry *entry);

#endif
