/* What Pleiad's programs need of a pl_hsm and its keys beyond pleiad/sdk.h, whose conventions
 * apply. */
#ifndef PL_PRIVATE_KEY_H
#define PL_PRIVATE_KEY_H

#include "private/app.h"

/* ---- Results --------------------------------------------------------------------------------- */

/* The number of items in a list; 0 for any other result. */
size_t pl_hsm_result_count(const struct pl_hsm_result *r);

/* ---- The constellation ----------------------------------------------------------------------- */

struct pl_signing_key;

/* pl_hsm_open() that authenticates as the owner with this key instead of the folder's; see
 * private/signer.h. The key must outlive the pl_hsm. With NULL it equals pl_hsm_open(). */
[[nodiscard]] pl_err pl_hsm_open_as(struct pl_hsm **out, const struct pl_hsm_config *config,
                                    const struct pl_signing_key *owner);

/* Whether the anchor was measured input of this process. */
bool pl_hsm_anchor_measured(const struct pl_hsm *hsm);
/* Whether it proves to vaults that it runs in a TEE. */
bool pl_hsm_attested(const struct pl_hsm *hsm);

/* ---- A team's records ------------------------------------------------------------------------
 *
 * A team's vaults keep the files of each named key, and keys/ in a member's folder is a cache of
 * them. With any other anchor or folder, these functions contact no vault. All of them block. */

/* pl_hsm_folder_find() in the pl_hsm's folder, which first fetches a key that it lacks. */
[[nodiscard]] pl_err pl_hsm_key_find(char out[PL_HSM_PATH_SIZE], bool *out_named,
                                     struct pl_hsm *hsm, const char *name_or_path);
/* The descriptor that it finds, or without a folder the one in the name's record: for pl_recover().
 * Call pl_hsm_sync() first if an earlier one no longer works. */
[[nodiscard]] pl_err pl_hsm_descriptor(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                       const char *name_or_path);
/* Fetches the record of this name, or with NULL every record that has changed, and uploads files
 * that have changed in the folder. After one success with NULL, it looks for those only by name.
 * DESCRIPTOR_BUSY if both sides of `name` have changed; the folder then has the record's files, and
 * its own as FILE.kept-DIGEST. RECORD_*. */
[[nodiscard]] pl_err pl_hsm_sync(struct pl_hsm *hsm, const char *name);
/* The same for the key whose descriptor is, or would be, FOLDER/keys/NAME.key. */
[[nodiscard]] pl_err pl_descriptor_sync(struct pl_app *app, const struct pl_anchor *anchor,
                                        const char *path);
/* Frees the name of a key that is deleted or destroyed. STATE if a vault still serves it. */
[[nodiscard]] pl_err pl_hsm_key_forget(struct pl_hsm *hsm, const char *name);

/* ---- The constellation's folder; these functions contact no vault ---------------------------- */

/* The names of the folder's keys, split keys included, in ascending order: one item each. The
 * values of private/kv.h are left out. */
[[nodiscard]] pl_err pl_hsm_folder_list(struct pl_hsm_result **out, const char *folder);
/* The descriptor of an existing key: keys/NAME.key in the folder, or else the file `name_or_path`.
 * *out_named tells which. `folder` may be NULL. NAME_UNKNOWN when there is neither. */
[[nodiscard]] pl_err pl_hsm_folder_find(char out[PL_HSM_PATH_SIZE], bool *out_named,
                                        const char *folder, const char *name_or_path);
/* The path for the descriptor of a new key; creates the directory keys/. NAME_FORM, NAME_TAKEN. */
[[nodiscard]] pl_err pl_hsm_folder_new_key(char out[PL_HSM_PATH_SIZE], const char *folder,
                                           const char *name);
/* The path of a key's file keys/NAME.SUFFIX, which need not exist. The suffix is "key" for the
 * descriptor, or "crt", "id", "labels" or "transit" for the agent's files. With NULL for both name
 * and suffix, the path is that of keys/. NAME_FORM; CALL_ARGUMENT for an unknown suffix. */
[[nodiscard]] pl_err pl_hsm_folder_file(char out[PL_HSM_PATH_SIZE], const char *folder,
                                        const char *name, const char *suffix);
/* Renames those files of a deleted key to FILE.deleted-TIME, and returns the descriptor's new path.
 * In a team, pl_hsm_key_forget() then frees the name. */
[[nodiscard]] pl_err pl_hsm_folder_archive(char out[PL_HSM_PATH_SIZE], const char *folder,
                                           const char *name);
/* The anchor of the folder's owner, as `pleiad identity anchor` prints it. */
[[nodiscard]] pl_err pl_hsm_folder_anchor(struct pl_anchor **out, struct pl_app *app,
                                          const char *folder);
/* That anchor as text, which is malloc'ed. Of `terms`, only k and the profiles are used; without
 * profiles it has the folder's. */
[[nodiscard]] pl_err pl_hsm_folder_anchor_make(char **out_json, struct pl_app *app,
                                               const char *folder,
                                               const struct pl_anchor_order *terms);
/* The folder's vaults: those of its signed vault list. The file `vaults` overrides their addresses,
 * and adds the vaults that are not signed yet, unless the list names a successor for them.
 * FILE_MISSING with neither file, DEV_LIST, VAULT_LIST_FORM. */
[[nodiscard]] pl_err pl_hsm_folder_vaults(struct pl_place out[PL_VAULTS_MAX], size_t *out_n,
                                          const char *folder);
/* Copies the public files of the pl_hsm's folder to the folder `to`: descriptors, vaults, profiles,
 * roots and collateral, and the owner's public key as owner.pub. A program without the owner's key
 * can use the copy as its `folder`. `to` must be missing, empty or an earlier copy, which is
 * brought up to date but loses no descriptor (FILE_EXISTS otherwise). */
[[nodiscard]] pl_err pl_hsm_folder_export(struct pl_hsm *hsm, const char *to);
/* The key type that a descriptor claims, without verification: "raw_share" for a split key, NULL
 * when it is malformed. The text is static. */
const char *pl_hsm_descriptor_type(const void *descriptor, size_t n);

/* ---- Keys ------------------------------------------------------------------------------------ */

/* Opens a key by its name in the folder, or else by the path of its descriptor, and verifies the
 * descriptor against the anchor. No vault is contacted. Calls follow the key when that file is
 * rewritten with other replicas. Errors: NAME_UNKNOWN, DESCRIPTOR_KIND for a split key,
 * DESCRIPTOR_FORM, ANCHOR_*. */
[[nodiscard]] pl_err pl_hsm_key_open(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                     const char *name_or_path);
/* The key's name, valid until the key is closed. */
const char *pl_hsm_key_name(const struct pl_hsm_key *key);
/* The newest version that this handle has seen in a result, or has been told of; 0: none. A call
 * that names no version never signs, wraps or computes a MAC with an older one: it goes to another
 * replica, and fails with REPLICA_LAGS if all of them lag. */
uint32_t pl_hsm_key_newest_version(const struct pl_hsm_key *key);
/* Raises that version. Pass only one that the key certainly has. */
void pl_hsm_key_saw_version(struct pl_hsm_key *key, uint32_t version);

/* Generates a key in a vault, writes its descriptor and opens it. Blocks. An interrupted call
 * leaves DESCRIPTOR.pending, which the next call for that name completes or discards. If the key
 * exists but lacks some of spec.replicas, the same call adds them. Errors: NAME_FORM, NAME_TAKEN,
 * POLICY_*, GRANT_FILE, REPLICA_FEW, FILE_*, NET_*, and the vault's refusal. */
[[nodiscard]] pl_err pl_hsm_key_create(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                       const struct pl_hsm_key_spec *spec);

/* pl_grant_make() for keys of this type, which their creator passes as spec.grant. */
[[nodiscard]] pl_err pl_hsm_grant_make(char **out_json, struct pl_app *app,
                                       const struct pl_grant_spec *spec, const char *type);

/* ---- Operations ------------------------------------------------------------------------------ */

/* Starts a batch as pl_hsm_batch() describes it; `done` is called as by pl_hsm_start(). */
[[nodiscard]] pl_err pl_hsm_batch_start(struct pl_hsm_key *key, const struct pl_hsm_call *calls,
                                        size_t n, pl_hsm_done *done, void *arg);

/* The functions below are pl_hsm_run() or pl_hsm_start() for one operation each. `options` may be
 * NULL. */

/* Encrypts under options.context. The result is the blob. */
[[nodiscard]] pl_err pl_hsm_wrap(struct pl_hsm_key *key, const void *plaintext, size_t n,
                                 const struct pl_hsm_options *options, struct pl_hsm_result **out);
[[nodiscard]] pl_err pl_hsm_wrap_start(struct pl_hsm_key *key, const void *plaintext, size_t n,
                                       const struct pl_hsm_options *options, pl_hsm_done *done,
                                       void *arg);
/* Decrypts a blob that was made under options.context. The result is the plaintext. */
[[nodiscard]] pl_err pl_hsm_unwrap_start(struct pl_hsm_key *key, const void *blob, size_t n,
                                         const struct pl_hsm_options *options, pl_hsm_done *done,
                                         void *arg);
/* Computes the Diffie-Hellman secret with a peer's public key in the form of PL_HSM_RAW. The result
 * has 32 bytes, or 48 for P-384; pass it through a key derivation function. AGREE_PEER. */
[[nodiscard]] pl_err pl_hsm_agree(struct pl_hsm_key *key, const void *peer, size_t n,
                                  const struct pl_hsm_options *options, struct pl_hsm_result **out);
/* Adds a key version, which new signatures, blobs and tags then use. The result has its number.
 * REPLICA_LAGS when some replicas have it and others do not, unless most have it and a team's
 * record names the rest. If a replica that answers has missed a rotation that failed in this way,
 * the call finishes that one instead, and the result's bytes are PL_HSM_CAUGHT_UP. While a replica
 * is silent, only the owner can add a version; others get REPLICA_LAGS. */
#define PL_HSM_CAUGHT_UP "caught up"
[[nodiscard]] pl_err pl_hsm_rotate(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                                   struct pl_hsm_result **out);
/* Returns the key's state, policy version, versions and public keys as JSON. The result's version
 * is the newest one. */
[[nodiscard]] pl_err pl_hsm_describe(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                                     struct pl_hsm_result **out);

/* ---- State and approvals --------------------------------------------------------------------- */

enum pl_hsm_change {
    PL_HSM_FREEZE = 1,
    PL_HSM_UNFREEZE,
    PL_HSM_DELETE,
    PL_HSM_RESTORE,
    PL_HSM_DESTROY,
};

/* ---- Formats --------------------------------------------------------------------------------- */

/* Ends the input and returns the call that pl_hsm_message_finish() will make, for
 * pl_hsm_approval_request(). It borrows from the message. */
[[nodiscard]] pl_err pl_hsm_message_call(struct pl_hsm_message *m, struct pl_hsm_call *out);

#endif
