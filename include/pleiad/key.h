/* libpleiad: typed keys, which are generated in a vault and used there.
 *
 *     struct pl_hsm *hsm;
 *     struct pl_hsm_key *key = NULL;
 *     struct pl_hsm_result *signature = NULL;
 *     pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = ".pleiad", .as_owner = true));
 *     if (pl_ok(e))
 *         e = pl_hsm_key_open(&key, hsm, "release");
 *     if (pl_ok(e))
 *         e = pl_hsm_sign(key, "hello", 5, NULL, &signature);
 *
 * Threads. A pl_hsm and its keys may be used from any number of threads at once. Each pl_hsm has
 * one I/O thread, which keeps attested connections to the vaults, multiplexes calls over them and
 * runs completion callbacks. A pl_hsm must not be used in a forked child.
 *
 * Maintenance. When a vault is gone, or has an unknown build or configuration, a pl_hsm obtains the
 * vault list or reads its folder again in a short-lived thread, at most twice a second, and repeats
 * the calls that no replica could serve. An anchor that pins its vaults never changes.
 *
 * Errors. Outputs are NULL or zero on error. pl_error_name() and pl_error_text() describe the
 * error; pl_hsm_detail() adds the file, vault or reason.
 *
 * Arguments are copied before a function returns, also by the asynchronous ones. Structs that the
 * caller fills start with their size, so that later versions can add members: initialise them with
 * the macro beside each. A member that is left zero has its default. */
#ifndef PLEIAD_KEY_H
#define PLEIAD_KEY_H

#include <pleiad/pleiad.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    PL_HSM_BATCH_MAX = 256,       /* operations in one batch; 32 for RSA and ML-DSA */
    PL_HSM_DATA_MAX = 128 * 1024, /* bytes of one message or blob */
    PL_HSM_WRAP_MAX = 64 * 1024,  /* bytes of one plaintext */
    PL_HSM_CONTEXT_MAX = 4096,    /* bytes of a blob's context */
    PL_HSM_IV_MAX = 128,          /* bytes of options.iv */
    PL_HSM_PATH_SIZE = 4096,      /* a file's path with its NUL */
    PL_HSM_PENDING_MAX = 65536,   /* calls of one pl_hsm that have not completed */
    PL_HSM_NAME_MAX = 128,        /* bytes of a key's name */
    PL_HSM_REPLICAS_MAX = 16,     /* vaults that hold one typed key */
};

/* ---- Results --------------------------------------------------------------------------------- */

/* What a call returned: bytes, or a list of further results. The caller frees it. */
struct pl_hsm_result;

/* The outcome of an asynchronous call or of one item of a batch. */
PL_API pl_err pl_hsm_result_error(const struct pl_hsm_result *r);
/* What is known beyond the error: the vault and its explanation. "" when there is nothing. */
PL_API const char *pl_hsm_result_detail(const struct pl_hsm_result *r);
/* The bytes of the result, followed by a NUL that *out_n does not count. out_n may be NULL. They
 * stay valid until the result is freed. */
PL_API const void *pl_hsm_result_bytes(const struct pl_hsm_result *r, size_t *out_n);
/* The key version that was used or created; 0 where none applies. */
PL_API uint32_t pl_hsm_result_version(const struct pl_hsm_result *r);
/* The number of items in a list; 0 for any other result. */
PL_API size_t pl_hsm_result_count(const struct pl_hsm_result *r);
/* Item i of a list, owned by the list; NULL when i is out of range. */
PL_API const struct pl_hsm_result *pl_hsm_result_item(const struct pl_hsm_result *r, size_t i);
/* Wipes and frees a result and its items. NULL is allowed. */
PL_API void pl_hsm_result_free(struct pl_hsm_result *r);

/* The detail of the last pl_hsm_* function that failed in this thread; "" when there is none. */
PL_API const char *pl_hsm_detail(void);

/* ---- The constellation ----------------------------------------------------------------------- */

struct pl_hsm;
struct pl_signing_key;

/* Returns true to stop waiting for a vault, which then fails with NET_DEADLINE or with the error of
 * its refused connection; a change that was sent may still take effect there. It is called in the
 * caller's thread, before the vault is contacted (waited_ms is 0) and then at least every 100 ms.
 * It must not call into the pl_hsm. vault->vault_id is zero if the call names only an endpoint. */
typedef bool pl_give_up_callback(void *arg, const struct pl_place *vault, unsigned waited_ms);

struct pl_hsm_config {
    size_t size;
    /* The constellation's folder, as `pleiad dev up` writes it. It supplies the list of vaults, the
     * named keys, the development root if it has one, and the defaults below. It must belong to
     * this user and be writable by nobody else. NULL: none; keys are then opened by descriptor. */
    const char *folder;
    /* The file of the anchor. When the TEE measured a file with this base name, the measured bytes
     * are used. NULL: the anchor of the folder's owner. */
    const char *anchor;
    bool measured_anchor; /* refuse an anchor that is not measured input */
    /* Authenticate with the folder's owner key and without evidence. Otherwise the caller is who
     * `app` says: its TEE, its client key, its tokens. */
    bool as_owner;
    const struct pl_app_config *app; /* NULL: all defaults */
    /* Vaults for new keys and newer endpoints for existing ones; none: the folder's list. */
    const struct pl_place *place;
    size_t places;
    unsigned connections; /* to one vault at most, opened as load requires; 1 to 64, default 4 */
    unsigned deadline_ms; /* of a call, connecting included; default 15000 */
    /* Authenticate as the owner with this key instead of the folder's; see pleiad/signer.h. It must
     * outlive the pl_hsm. */
    const struct pl_signing_key *owner;
    /* For a program that knows which vaults are down; may be NULL. It applies to calls that ask
     * several vaults, and not to operations on typed keys, which fail over by themselves. */
    pl_give_up_callback *give_up;
    void *give_up_arg;
    /* Such calls go on without a vault that has been silent for this long, or for four times as
     * long as it usually takes to connect. 0: for their deadline. See pl_hsm_unreachable(). */
    unsigned patience_ms;
    /* How many values of pleiad/kv.h may be split or recovered at a time, up to 64. Each takes its
     * own connections and 260 KiB of locked memory. 0: one, which other calls may wait for. */
    unsigned parallel_values;
};
#define PL_HSM_CONFIG(...)                                                                         \
    ((struct pl_hsm_config){.size = sizeof(struct pl_hsm_config), __VA_ARGS__})

/* Opens the TEE, reads the anchor and starts the I/O thread; no vault is contacted yet. Any
 * thread may call it; libpleiad-sdk(3) says why it should come early. Errors: DEV_NONE,
 * HOME_OTHERS, ANCHOR_*, FILE_*, CALL_ARGUMENT, and those of pl_app_open(). */
PL_API_CHECKED pl_err pl_hsm_open(struct pl_hsm **out, const struct pl_hsm_config *config);
/* Completes every pending call with NET_CANCELLED, stops the thread and frees everything. No other
 * thread may still use it, and it must not be called from a callback. NULL is allowed. */
PL_API void pl_hsm_close(struct pl_hsm *hsm);
/* Whether the anchor was measured input of this process. */
PL_API bool pl_hsm_anchor_measured(const struct pl_hsm *hsm);
/* Whether it proves to vaults that it runs in a TEE. */
PL_API bool pl_hsm_attested(const struct pl_hsm *hsm);

/* ---- A team's records ------------------------------------------------------------------------
 *
 * A team's vaults keep the files of each named key, and keys/ in a member's folder is a cache of
 * them. With any other anchor or folder, these functions contact no vault. All of them block. */

/* pl_hsm_folder_find() in the pl_hsm's folder, which first fetches a key that it lacks. */
PL_API_CHECKED pl_err pl_hsm_key_find(char out[PL_HSM_PATH_SIZE], bool *out_named,
                                      struct pl_hsm *hsm, const char *name_or_path);
/* The descriptor that it finds, or without a folder the one in the name's record: for pl_recover().
 * Call pl_hsm_sync() first if an earlier one no longer works. */
PL_API_CHECKED pl_err pl_hsm_descriptor(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                        const char *name_or_path);
/* Fetches the record of this name, or with NULL every record that has changed, and uploads files
 * that have changed in the folder. After one success with NULL, it looks for those only by name.
 * DESCRIPTOR_BUSY if both sides of `name` have changed; the folder then has the record's files, and
 * its own as FILE.kept-DIGEST. RECORD_*. */
PL_API_CHECKED pl_err pl_hsm_sync(struct pl_hsm *hsm, const char *name);
/* The same for the key whose descriptor is, or would be, FOLDER/keys/NAME.key. */
PL_API_CHECKED pl_err pl_descriptor_sync(struct pl_app *app, const struct pl_anchor *anchor,
                                         const char *path);
/* Frees the name of a key that is deleted or destroyed. STATE if a vault still serves it. */
PL_API_CHECKED pl_err pl_hsm_key_forget(struct pl_hsm *hsm, const char *name);

/* ---- The constellation's folder; these functions contact no vault ---------------------------- */

/* The names of the folder's keys, split keys included, in ascending order: one item each. The
 * values of pleiad/kv.h are left out. */
PL_API_CHECKED pl_err pl_hsm_folder_list(struct pl_hsm_result **out, const char *folder);
/* The descriptor of an existing key: keys/NAME.key in the folder, or else the file `name_or_path`.
 * *out_named tells which. `folder` may be NULL. NAME_UNKNOWN when there is neither. */
PL_API_CHECKED pl_err pl_hsm_folder_find(char out[PL_HSM_PATH_SIZE], bool *out_named,
                                         const char *folder, const char *name_or_path);
/* The path for the descriptor of a new key; creates the directory keys/. NAME_FORM, NAME_TAKEN. */
PL_API_CHECKED pl_err pl_hsm_folder_new_key(char out[PL_HSM_PATH_SIZE], const char *folder,
                                            const char *name);
/* The path of a key's file keys/NAME.SUFFIX, which need not exist. The suffix is "key" for the
 * descriptor, or "crt", "id", "labels" or "transit" for the agent's files. With NULL for both name
 * and suffix, the path is that of keys/. NAME_FORM; CALL_ARGUMENT for an unknown suffix. */
PL_API_CHECKED pl_err pl_hsm_folder_file(char out[PL_HSM_PATH_SIZE], const char *folder,
                                         const char *name, const char *suffix);
/* Renames those files of a deleted key to FILE.deleted-TIME, and returns the descriptor's new path.
 * In a team, pl_hsm_key_forget() then frees the name. */
PL_API_CHECKED pl_err pl_hsm_folder_archive(char out[PL_HSM_PATH_SIZE], const char *folder,
                                            const char *name);
/* pl_app_open() with the folder's development root, custom roots (roots/TEE/LABEL.pem) and
 * collateral, if it has them and `cfg` names no roots of its own. */
PL_API_CHECKED pl_err pl_hsm_folder_app(struct pl_app **out, const struct pl_app_config *cfg,
                                        const char *folder);
/* The anchor of the folder's owner, as `pleiad identity anchor` prints it. */
PL_API_CHECKED pl_err pl_hsm_folder_anchor(struct pl_anchor **out, struct pl_app *app,
                                           const char *folder);
/* That anchor as text, which is malloc'ed. Of `terms`, only k and the profiles are used; without
 * profiles it has the folder's. */
PL_API_CHECKED pl_err pl_hsm_folder_anchor_make(char **out_json, struct pl_app *app,
                                                const char *folder,
                                                const struct pl_anchor_order *terms);
/* The folder's vaults: those of its signed vault list. The file `vaults` overrides their addresses,
 * and adds the vaults that are not signed yet, unless the list names a successor for them.
 * FILE_MISSING with neither file, DEV_LIST, VAULT_LIST_FORM. */
PL_API_CHECKED pl_err pl_hsm_folder_vaults(struct pl_place out[PL_VAULTS_MAX], size_t *out_n,
                                           const char *folder);
/* Copies the public files of the pl_hsm's folder to the folder `to`: descriptors, vaults, profiles,
 * roots and collateral, and the owner's public key as owner.pub. A program without the owner's key
 * can use the copy as its `folder`. `to` must be missing, empty or an earlier copy, which is
 * brought up to date but loses no descriptor (FILE_EXISTS otherwise). */
PL_API_CHECKED pl_err pl_hsm_folder_export(struct pl_hsm *hsm, const char *to);
/* The key type that a descriptor claims, without verification: "raw_share" for a split key, NULL
 * when it is malformed. The text is static. */
PL_API const char *pl_hsm_descriptor_type(const void *descriptor, size_t n);

/* ---- Keys ------------------------------------------------------------------------------------ */

struct pl_hsm_key;

/* Opens a key by its name in the folder, or else by the path of its descriptor, and verifies the
 * descriptor against the anchor. No vault is contacted. Calls follow the key when that file is
 * rewritten with other replicas. Errors: NAME_UNKNOWN, DESCRIPTOR_KIND for a split key,
 * DESCRIPTOR_FORM, ANCHOR_*. */
PL_API_CHECKED pl_err pl_hsm_key_open(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                      const char *name_or_path);
/* Opens a key from the bytes of its descriptor. A descriptor is untrusted input: pass the name that
 * the key must have (ANCHOR_KEY otherwise), or NULL to accept any key that the anchor covers. */
PL_API_CHECKED pl_err pl_hsm_key_load(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                      const void *descriptor, size_t n, const char *name);
/* Releases the handle; calls that are in flight still complete. NULL is allowed. */
PL_API void pl_hsm_key_close(struct pl_hsm_key *key);
/* Asks the key's vaults whether one member can have planted it for the users of `policy`, which is
 * given as in a pl_hsm_key_spec. It succeeds if one of that policy's apps or clients created the
 * key under it, if the quorum created the key or has changed its policy, or if the key predates the
 * team's upgrade. Otherwise it returns DENIED, or the error of vaults that cannot be reached. It
 * checks nothing unless an upgraded team has approved `policy`. */
PL_API_CHECKED pl_err pl_hsm_key_check_provenance(struct pl_hsm_key *key, struct pl_bytes policy);
/* The key's name, valid until the key is closed. */
PL_API const char *pl_hsm_key_name(const struct pl_hsm_key *key);
/* The key's type, such as "ed25519", valid until the key is closed. */
PL_API const char *pl_hsm_key_type(const struct pl_hsm_key *key);
/* The key's descriptor, which holds no secret, valid until the key is closed. */
PL_API const void *pl_hsm_key_descriptor(const struct pl_hsm_key *key, size_t *out_n);
/* The newest version that this handle has seen in a result, or has been told of; 0: none. A call
 * that names no version never signs, wraps or computes a MAC with an older one: it goes to another
 * replica, and fails with REPLICA_LAGS if all of them lag. */
PL_API uint32_t pl_hsm_key_newest_version(const struct pl_hsm_key *key);
/* Raises that version. Pass only one that the key certainly has. */
PL_API void pl_hsm_key_saw_version(struct pl_hsm_key *key, uint32_t version);

struct pl_hsm_key_spec {
    size_t size;
    const char *name; /* 1 to 128 of A-Z a-z 0-9 . _ -, starting with a letter or digit */
    /* "ed25519", "p256", "p384", "secp256k1", "rsa2048", "rsa3072", "rsa4096", "ml_dsa_65",
     * "x25519", "p256_ecdh", "p384_ecdh", "aes256_gcm", "aes256_gcm_caller_iv", "hmac_sha256" or
     * "bip32_seed". */
    const char *type;
    /* A policy in which principals.owner.OWNER_NAME is replaced by the owner's key at the vault.
     * Empty: the owner may do everything, and nobody else anything. */
    struct pl_bytes policy;
    const char *owner_name; /* default "me" */
    struct pl_bytes grant;  /* the owner's grant, for a caller that is not the owner */
    const char *descriptor; /* the file to write; default: keys/NAME.key in the folder */
    const char *vault;      /* a prefix of the vault's id in hex; default: any that answers */
    bool exportable;        /* allow pl_hsm_export(); this cannot be changed later */
    bool fault_check;       /* the vault verifies each signature before it returns it */
    bool auto_migrate;      /* as in struct pl_grant_spec */
    /* How many vaults are to hold the key. Only for the owner and pl_hsm_key_create(). The default
     * is the number in the folder's file `replicas`; it is 1 without that file, with `vault`, and
     * with a policy that does not allow as many.
     * A policy without lifecycle.replicas gets this number, and one without vault_profiles gets
     * those of the anchor. See pleiad/replicas.h. */
    size_t replicas;
    /* Makes an ed25519 or aes256_gcm key a threshold key, which this many of its members can use;
     * see pleiad/threshold.h. With 1 the key is whole. The default is the number in the folder's
     * file `threshold` or in its roster, unless `exportable`, `replicas` or `vault` is set. */
    size_t threshold;
    size_t members; /* default: usually threshold + 2; see libpleiad-threshold(3) */
    size_t vendors; /* the members run on TEEs of at least so many vendors */
    /* How many versions the key had in the system that it comes from, at most 1024. Only the
     * descriptor records this, for programs that continue that system's numbering. */
    size_t prior_versions;
    /* The default policy of an RSA key also allows `unwrap_pkcs1`, which vaults of release 0.3.0
     * refuse. It has no effect with `policy` or `grant`. */
    bool unwrap_pkcs1;
};
#define PL_HSM_KEY_SPEC(...)                                                                       \
    ((struct pl_hsm_key_spec){.size = sizeof(struct pl_hsm_key_spec), __VA_ARGS__})

/* Generates a key in a vault, writes its descriptor and opens it. Blocks. An interrupted call
 * leaves DESCRIPTOR.pending, which the next call for that name completes or discards. If the key
 * exists but lacks some of spec.replicas, the same call adds them. Errors: NAME_FORM, NAME_TAKEN,
 * POLICY_*, GRANT_FILE, REPLICA_FEW, FILE_*, NET_*, and the vault's refusal. */
PL_API_CHECKED pl_err pl_hsm_key_create(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                        const struct pl_hsm_key_spec *spec);

/* pl_grant_make() for keys of this type, which their creator passes as spec.grant. */
PL_API_CHECKED pl_err pl_hsm_grant_make(char **out_json, struct pl_app *app,
                                        const struct pl_grant_spec *spec, const char *type);

/* ---- Operations ------------------------------------------------------------------------------ */

enum pl_hsm_op {
    PL_HSM_SIGN = 1,   /* data -> r || s, or as RFC 8032 and BIP-340 define a signature */
    PL_HSM_VERIFY,     /* data, proof (a signature) -> nothing */
    PL_HSM_WRAP,       /* data -> a blob that names its key version */
    PL_HSM_UNWRAP,     /* data (a blob) -> the plaintext */
    PL_HSM_MAC,        /* data -> 32 bytes */
    PL_HSM_MAC_VERIFY, /* data, proof (a tag) -> nothing */
    PL_HSM_DERIVE,     /* options.path -> the extended public key, as text */
    PL_HSM_ROTATE,     /* -> the newest version */
    PL_HSM_EXPORT,     /* -> the private key's raw bytes */
    PL_HSM_DESCRIBE,   /* -> JSON, the schema `key` of docs/openapi.json */
    PL_HSM_AGREE,      /* data (the peer's public key, as PL_HSM_RAW) -> the shared secret */
};

struct pl_hsm_options {
    size_t size;
    uint32_t version;        /* the key version to use; default: the newest */
    bool digest;             /* sign and verify with ECDSA or RSA: data is the digest */
    bool bip340;             /* sign and verify with secp256k1: Schnorr instead of ECDSA */
    const char *path;        /* bip32_seed: a derivation path, such as m/44'/0'/0' */
    struct pl_bytes context; /* wrap and unwrap: authenticated, and not stored in the blob */
    /* wrap and unwrap: plain AES-256-GCM instead of a blob. Wrapping returns the 12-byte IV that
     * the vault chose, the ciphertext and the tag; unwrapping takes the same, and `version`. */
    bool plain_gcm;
    uint32_t min_version; /* rotate: add no version, but retire those below this one */
    /* Signed approval files for exactly this call. They name the client key of this pl_hsm. */
    const struct pl_bytes *approval;
    size_t approvals;
    unsigned deadline_ms; /* default: that of the pl_hsm */
    /* RSA signatures: "pkcs1_sha256", the default, or "pss_sha256", also with sha384 and sha512.
     * RSA wrap and unwrap: "oaep_sha256", the default, also with sha1, sha384 and sha512; `context`
     * is the label. secp256k1: "ecdsa_recoverable", which appends the recovery id, or "bip340".
     * RSA unwrap also takes "pkcs1" with a `version`, if the policy allows `unwrap_pkcs1`; a wrong
     * ciphertext then gives pseudorandom bytes, not an error. */
    const char *scheme;
    /* PL_HSM_JOSE: name the key version in "kid", by its thumbprint (RFC 7638). To sign this way
     * needs the `describe` permission, unless the handle knows options.version already. */
    bool key_id;
    /* With plain_gcm: the IV, which is then no part of the ciphertext. Only a key of type
     * "aes256_gcm_caller_iv" wraps under it, and the caller must never repeat one. */
    struct pl_bytes iv;
    /* pl_hsm_approval_request(): as for pl_approval_set_claims() in pleiad/approval.h. */
    const char *reason, *file_name;
    /* rotate: generate material that is independent of the earlier versions. For a threshold key
     * this needs every member, and no earlier backup has the result. Replicas cannot do it. */
    bool fresh;
    /* sign with PSS: the salt's length in bytes, if has_salt_length is set; default: the digest's
     * length. A vault of release 0.5.0 or earlier refuses any other length with JSON_UNKNOWN. */
    size_t salt_length;
    bool has_salt_length;
};
#define PL_HSM_OPTIONS(...)                                                                        \
    ((struct pl_hsm_options){.size = sizeof(struct pl_hsm_options), __VA_ARGS__})

/* One operation with its inputs. This struct is final: new parameters go into the options. */
struct pl_hsm_call {
    enum pl_hsm_op op;
    struct pl_bytes data, proof;
    const struct pl_hsm_options *options; /* NULL: all defaults */
};

/* Receives the result of an asynchronous call, which it must free. It runs once, in the I/O thread,
 * and delays every other call while it runs. It may start further asynchronous calls; a blocking
 * call fails there with CALL_BLOCKING. */
typedef void pl_hsm_done(void *arg, struct pl_hsm_result *result);

/* Performs an operation and waits for it. It goes to the key's first replica that is available, and
 * moves on when that vault is down, is locked, lacks the key version or is silent for a second. A
 * refusal is final. The calls of a busy key without quotas are spread over the replicas that agree
 * with the first. A call with approvals goes only to the replica that they name. `out` may be
 * NULL. Errors: CALL_ARGUMENT, INPUT_SIZE, CALL_QUEUE, NET_*, a vault that does not satisfy the
 * anchor, or the vault's refusal, such as DENIED or SIGNATURE. */
PL_API_CHECKED pl_err pl_hsm_run(struct pl_hsm_key *key, const struct pl_hsm_call *call,
                                 struct pl_hsm_result **out);
/* Starts an operation. `done` is called exactly once if this returns success, and else never. A key
 * with several replicas cannot be rotated this way (CALL_ARGUMENT). */
PL_API_CHECKED pl_err pl_hsm_start(struct pl_hsm_key *key, const struct pl_hsm_call *call,
                                   pl_hsm_done *done, void *arg);

/* Performs PL_HSM_VERIFY or PL_HSM_MAC_VERIFY with each usable key version, newest first, until one
 * matches; the result has its number. With options.version or approvals it equals pl_hsm_run(). */
PL_API_CHECKED pl_err pl_hsm_verify_any(struct pl_hsm_key *key, const struct pl_hsm_call *call,
                                        struct pl_hsm_result **out);

/* Stores the result of a call as a new key in the same vault, instead of returning it. Blocks.
 * PL_HSM_DERIVE makes a child of type "secp256k1" or "bip32_seed", which inherits the parent's
 * policy and flags; the caller must be the owner. PL_HSM_UNWRAP makes a "wrapped_blob", which is
 * unwrapped without data and needs the permission of both keys. Errors: as pl_hsm_key_create(). */
PL_API_CHECKED pl_err pl_hsm_key_keep(struct pl_hsm_key **out, struct pl_hsm_key *parent,
                                      const struct pl_hsm_call *call,
                                      const struct pl_hsm_key_spec *spec);

/* Performs 1 to PL_HSM_BATCH_MAX calls of one operation, other than rotate, export and
 * describe, in one request of at most 256 KiB. The result has one item for each call, with its own
 * error. The approvals and the deadline are those in the options of the first call. */
PL_API_CHECKED pl_err pl_hsm_batch(struct pl_hsm_key *key, const struct pl_hsm_call *calls,
                                   size_t n, struct pl_hsm_result **out);
/* Starts a batch as pl_hsm_batch() describes it; `done` is called as by pl_hsm_start(). */
PL_API_CHECKED pl_err pl_hsm_batch_start(struct pl_hsm_key *key, const struct pl_hsm_call *calls,
                                         size_t n, pl_hsm_done *done, void *arg);

/* The functions below are pl_hsm_run() and pl_hsm_start() for one operation each. `options` may be
 * NULL. */

/* Signs a message, or with options.digest its digest. The result is the raw signature, which has
 * 64 bytes, 96 for p384, 3309 for ml_dsa_65, or as many as an RSA modulus. */
PL_API_CHECKED pl_err pl_hsm_sign(struct pl_hsm_key *key, const void *message, size_t n,
                                  const struct pl_hsm_options *options, struct pl_hsm_result **out);
PL_API_CHECKED pl_err pl_hsm_sign_start(struct pl_hsm_key *key, const void *message, size_t n,
                                        const struct pl_hsm_options *options, pl_hsm_done *done,
                                        void *arg);
/* Has the vault verify a raw signature. SIGNATURE when it does not match. */
PL_API_CHECKED pl_err pl_hsm_verify(struct pl_hsm_key *key, struct pl_bytes message,
                                    struct pl_bytes signature,
                                    const struct pl_hsm_options *options);
PL_API_CHECKED pl_err pl_hsm_verify_start(struct pl_hsm_key *key, struct pl_bytes message,
                                          struct pl_bytes signature,
                                          const struct pl_hsm_options *options, pl_hsm_done *done,
                                          void *arg);
/* Encrypts under options.context. The result is the blob. */
PL_API_CHECKED pl_err pl_hsm_wrap(struct pl_hsm_key *key, const void *plaintext, size_t n,
                                  const struct pl_hsm_options *options, struct pl_hsm_result **out);
PL_API_CHECKED pl_err pl_hsm_wrap_start(struct pl_hsm_key *key, const void *plaintext, size_t n,
                                        const struct pl_hsm_options *options, pl_hsm_done *done,
                                        void *arg);
/* Decrypts a blob that was made under options.context. The result is the plaintext. */
PL_API_CHECKED pl_err pl_hsm_unwrap(struct pl_hsm_key *key, const void *blob, size_t n,
                                    const struct pl_hsm_options *options,
                                    struct pl_hsm_result **out);
PL_API_CHECKED pl_err pl_hsm_unwrap_start(struct pl_hsm_key *key, const void *blob, size_t n,
                                          const struct pl_hsm_options *options, pl_hsm_done *done,
                                          void *arg);
/* Computes HMAC-SHA-256. The result is the 32-byte tag. */
PL_API_CHECKED pl_err pl_hsm_mac(struct pl_hsm_key *key, const void *message, size_t n,
                                 const struct pl_hsm_options *options, struct pl_hsm_result **out);
PL_API_CHECKED pl_err pl_hsm_mac_start(struct pl_hsm_key *key, const void *message, size_t n,
                                       const struct pl_hsm_options *options, pl_hsm_done *done,
                                       void *arg);
/* Has the vault verify a tag of 16 to 32 bytes. MAC_MISMATCH when it does not match. */
PL_API_CHECKED pl_err pl_hsm_mac_verify(struct pl_hsm_key *key, struct pl_bytes message,
                                        struct pl_bytes tag, const struct pl_hsm_options *options);
PL_API_CHECKED pl_err pl_hsm_mac_verify_start(struct pl_hsm_key *key, struct pl_bytes message,
                                              struct pl_bytes tag,
                                              const struct pl_hsm_options *options,
                                              pl_hsm_done *done, void *arg);
/* Computes the Diffie-Hellman secret with a peer's public key in the form of PL_HSM_RAW. The result
 * has 32 bytes, or 48 for P-384; pass it through a key derivation function. AGREE_PEER. */
PL_API_CHECKED pl_err pl_hsm_agree(struct pl_hsm_key *key, const void *peer, size_t n,
                                   const struct pl_hsm_options *options,
                                   struct pl_hsm_result **out);
/* Derives the BIP-32 node at `path`. The result is its xpub. */
PL_API_CHECKED pl_err pl_hsm_derive(struct pl_hsm_key *key, const char *path,
                                    const struct pl_hsm_options *options,
                                    struct pl_hsm_result **out);
PL_API_CHECKED pl_err pl_hsm_derive_start(struct pl_hsm_key *key, const char *path,
                                          const struct pl_hsm_options *options, pl_hsm_done *done,
                                          void *arg);
/* Adds a key version, which new signatures, blobs and tags then use. The result has its number.
 * REPLICA_LAGS when some replicas have it and others do not, unless most have it and a team's
 * record names the rest. If a replica that answers has missed a rotation that failed in this way,
 * the call finishes that one instead, and the result's bytes are PL_HSM_CAUGHT_UP. While a replica
 * is silent, only the owner can add a version; others get REPLICA_LAGS. */
#define PL_HSM_CAUGHT_UP "caught up"
PL_API_CHECKED pl_err pl_hsm_rotate(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                                    struct pl_hsm_result **out);
/* Returns the raw private bytes of a key that was created exportable. */
PL_API_CHECKED pl_err pl_hsm_export(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                                    struct pl_hsm_result **out);
/* Returns the key's state, policy version, versions and public keys as JSON. The result's version
 * is the newest one. */
PL_API_CHECKED pl_err pl_hsm_describe(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                                      struct pl_hsm_result **out);

/* ---- State and approvals --------------------------------------------------------------------- */

enum pl_hsm_change {
    PL_HSM_FREEZE = 1,
    PL_HSM_UNFREEZE,
    PL_HSM_DELETE,
    PL_HSM_RESTORE,
    PL_HSM_DESTROY,
};
/* Changes the key's state at each of its vaults, as pl_keys_freeze() and its relatives do. Blocks.
 * Only the approvals and the deadline of `options` apply. The owner's change is recorded beside the
 * descriptor's file, and pl_hsm_repair() finishes it at vaults that missed it. */
PL_API_CHECKED pl_err pl_hsm_key_change(struct pl_hsm_key *key, enum pl_hsm_change change,
                                        const struct pl_hsm_options *options);

/* Makes the file that approvers sign (`pleiad approval sign`) for exactly this call, or for this
 * batch when n is above 1. Blocks; the caller must be allowed to read the key's policy. requester:
 * the 32-byte SPKI hash of the client key that will make the call, or NULL for this pl_hsm's own.
 * life_s: as in struct pl_approval_order. The result is the file's text. Except for a rotation it
 * names one replica, the first that answers, so that it can be used only once. */
PL_API_CHECKED pl_err pl_hsm_approval_request(struct pl_hsm_key *key,
                                              const struct pl_hsm_call *calls, size_t n,
                                              const uint8_t *requester, int64_t life_s,
                                              struct pl_hsm_result **out);

/* ---- Formats --------------------------------------------------------------------------------- */

enum pl_hsm_format {
    PL_HSM_RAW = 0,  /* key: Ed25519 or ML-DSA bytes, 0x04 || X || Y, or RSAPublicKey */
    PL_HSM_DER,      /* key: SubjectPublicKeyInfo (RFC 5280). Signature: as in a certificate */
    PL_HSM_PEM,      /* key only: PUBLIC KEY (RFC 7468) */
    PL_HSM_SSH,      /* key: a line of authorized_keys. Signature: OpenSSH's armored SSHSIG */
    PL_HSM_SSH_WIRE, /* the key or signature blob of RFC 4253 section 6.6, as ssh-agent sends it */
    PL_HSM_JOSE,     /* key: JWK (RFC 7517). Signature: compact JWS (RFC 7515) with its payload */
    PL_HSM_JWKS,     /* key only: a JWK set of every version that is not retired, each with "kid" */
};

/* The public key of options.version, by default the newest. Blocks, and needs the `describe`
 * permission, unless the handle knows the requested version already. Errors: DESCRIPTOR_KIND for a
 * symmetric key; FORMAT_TYPE, since SSH defines no secp256k1 keys. */
PL_API_CHECKED pl_err pl_hsm_public_key(struct pl_hsm_key *key, enum pl_hsm_format format,
                                        const struct pl_hsm_options *options,
                                        struct pl_hsm_result **out);

/* Converts a raw signature of this key to PL_HSM_RAW, PL_HSM_DER or PL_HSM_SSH_WIRE. */
PL_API_CHECKED pl_err pl_hsm_signature_encode(const struct pl_hsm_key *key,
                                              enum pl_hsm_format format, struct pl_bytes signature,
                                              struct pl_hsm_result **out);

/* A message that is fed in pieces and then signed or verified in one of the formats. With
 * PL_HSM_SSH, and with ECDSA or RSA in any format but PL_HSM_JOSE, it is hashed here, in constant
 * memory, and may have any size. Otherwise the vault needs all of it, up to PL_HSM_DATA_MAX bytes.
 * One thread at a time may use it. */
struct pl_hsm_message;

/* Begins a message. name_space: the SSHSIG namespace, such as "file"; NULL for the other formats.
 * signature: NULL to sign the message, or else the signature that it is to be verified against.
 * The key and what `options` points to must outlive the message. Errors: DESCRIPTOR_KIND,
 * FORMAT_TYPE, CALL_ARGUMENT, SIGNATURE_FORM, SIGNATURE_NAMESPACE. */
PL_API_CHECKED pl_err pl_hsm_message_new(struct pl_hsm_message **out, struct pl_hsm_key *key,
                                         enum pl_hsm_format format, const char *name_space,
                                         const struct pl_bytes *signature,
                                         const struct pl_hsm_options *options);
/* Appends n bytes. INPUT_SIZE as soon as a message that is not hashed here is too large. */
PL_API_CHECKED pl_err pl_hsm_message_update(struct pl_hsm_message *m, const void *data, size_t n);
/* Ends the input and returns the call that pl_hsm_message_finish() will make, for
 * pl_hsm_approval_request(). It borrows from the message. */
PL_API_CHECKED pl_err pl_hsm_message_call(struct pl_hsm_message *m, struct pl_hsm_call *out);
/* Ends the input, and signs, or verifies as pl_hsm_verify_any() does. Blocks. The result of signing
 * is the signature in the message's format. `out` may be NULL. Errors: those of pl_hsm_run(), and
 * SIGNATURE_SIGNER. */
PL_API_CHECKED pl_err pl_hsm_message_finish(struct pl_hsm_message *m, struct pl_hsm_result **out);
/* Frees a message. NULL is allowed. */
PL_API void pl_hsm_message_free(struct pl_hsm_message *m);

#ifdef __cplusplus
}
#endif

#endif
