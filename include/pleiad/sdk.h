/* libpleiad: keys and secrets in Pleiad's vaults. The Go, Rust and Python bindings call these same
 * functions. libpleiad(3) introduces them, and pleiad/luks.h adds encrypted disks.
 *
 *     struct pl_hsm *hsm;
 *     struct pl_hsm_key *key = NULL;
 *     struct pl_hsm_result *signature = NULL;
 *     const struct pl_hsm_call call = {.op = PL_HSM_SIGN, .data = {"hello", 5}};
 *     pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = ".pleiad", .as_owner = true));
 *     if (pl_ok(e))
 *         e = pl_hsm_key_get(&key, hsm, "release");
 *     if (pl_ok(e))
 *         e = pl_hsm_run(key, &call, &signature);
 *
 * Threads. A pl_hsm and its keys may be used from any number of threads at once. Each pl_hsm has
 * one I/O thread, which keeps attested connections to the vaults, multiplexes calls over them and
 * runs completion callbacks. A pl_hsm must not be used in a forked child.
 *
 * Maintenance. When a vault is gone, or has an unknown build or configuration, a pl_hsm obtains the
 * vault list or reads its folder again in a short-lived thread, at most twice a second, and repeats
 * the calls that no replica could serve. An anchor that pins its vaults never changes.
 *
 * Errors. Outputs are NULL or zero on error. pl_error_name() identifies the error, and
 * pl_hsm_detail() adds the file, vault or reason. When the vaults refuse, the error is a vault's
 * own, such as DENIED.
 *
 * Arguments are copied before a function returns, also by the asynchronous ones. Structs that the
 * caller fills start with their size, so that later versions can add members: initialise them with
 * the macro beside each. A member that is left zero has its default. */
#ifndef PLEIAD_SDK_H
#define PLEIAD_SDK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PL_API         __attribute__((visibility("default")))
#define PL_API_CHECKED __attribute__((visibility("default"), warn_unused_result))

enum {
    PL_ID_BYTES = 32,             /* bytes of a vault's id */
    PL_VAULTS_MAX = 64,           /* vaults of one constellation */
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

struct pl_bytes {
    const void *p;
    size_t n;
};

/* ---- Errors ---------------------------------------------------------------------------------- */

/* An error stays valid for ever and is never freed. Success is not NULL: test it with pl_ok(). */
struct pl_site;
typedef const struct pl_site *pl_err;

PL_API bool pl_ok(pl_err e);                 /* false for NULL */
PL_API const char *pl_error_name(pl_err e);  /* "SHARE_FEW": stable, for programs */
PL_API const char *pl_error_class(pl_err e); /* "PEER", "DENIED", "INVALID", ... */
/* Joins an error and its detail, such as pl_hsm_detail(), into one message: the specific cause,
 * then one remedy. `detail` may be NULL. The result is valid until this thread's next such call. */
PL_API const char *pl_error_message(pl_err e, const char *detail);
/* The detail of the last pl_hsm_* function that failed in this thread; "" when there is none. */
PL_API const char *pl_hsm_detail(void);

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
/* Item i of a list, owned by the list; NULL when i is out of range. */
PL_API const struct pl_hsm_result *pl_hsm_result_item(const struct pl_hsm_result *r, size_t i);
/* Wipes and frees a result and its items. NULL is allowed. */
PL_API void pl_hsm_result_free(struct pl_hsm_result *r);

/* ---- The constellation ----------------------------------------------------------------------- */

/* A root of attestation beside the vendors' keys that are compiled in. */
struct pl_root_file {
    const char *path;  /* certificate, PEM or DER */
    const char *label; /* a-z 0-9 - . _ */
    const char *tee;   /* "sgx" */
    bool development;  /* of simulated hardware: evidence under it is named "sim-sgx" */
};

struct pl_app_config {
    /* Back end of the TEE this process runs in, by name; NULL: the first that is here, or none.
     * With `must_attest` none is an error, not a caller without evidence. */
    const char *tee;
    bool must_attest;
    bool no_tee; /* do not look for one: for an owner's own computer */
    /* Folder; without it no evidence verifies. It is read again at the start of a call when a file
     * in it was written; what is older than it was before, or does not verify, is not taken. */
    const char *collateral;
    const struct pl_root_file *root;
    size_t roots;
    /* A P-256 or Ed25519 key for all channels, named as libpleiad(3) describes. Vaults can tell
     * by it that they serve the same client; NULL: a fresh one for each. A certificate behind it in
     * its file is shown on all channels: tokens are bound to it. */
    const char *client_key;
    /* File of the owner's root key, P-256: at each vault the channel's key is the owner's there,
     * which is derived for it. Not with client_key. */
    const char *owner_key;
    /* File of tokens of OpenID Connect issuers, one a line: with what is asked of a vault goes the
     * one that names its id, else the first that is bound to no certificate. Only to vaults that
     * satisfied the anchor. */
    const char *token;
};

/* A vault and its address. */
struct pl_place {
    uint8_t vault_id[PL_ID_BYTES];
    char endpoint[256]; /* host:port */
};

struct pl_hsm;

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
    /* For a program that knows which vaults are down; may be NULL. It applies to calls that ask
     * several vaults, and not to operations on typed keys, which fail over by themselves. */
    pl_give_up_callback *give_up;
    void *give_up_arg;
    /* Such calls go on without a vault that has been silent for this long, or for four times as
     * long as it usually takes to connect. 0: for their deadline. */
    unsigned patience_ms;
    /* How many secrets may be split or recovered at a time, up to 64. Each takes its
     * own connections and 260 KiB of locked memory. 0: one, which other calls may wait for. */
    unsigned parallel_values;
};
#define PL_HSM_CONFIG(...)                                                                         \
    ((struct pl_hsm_config){.size = sizeof(struct pl_hsm_config), __VA_ARGS__})

/* Opens the TEE, reads the anchor and starts the I/O thread. Any
 * thread may call it; libpleiad(3) says why it should come early. Errors: DEV_NONE,
 * HOME_OTHERS, ANCHOR_*, FILE_*, CALL_ARGUMENT, and those of the TEE. */
PL_API_CHECKED pl_err pl_hsm_open(struct pl_hsm **out, const struct pl_hsm_config *config);
/* Completes every pending call with NET_CANCELLED, stops the thread and frees everything. No other
 * thread may still use it, and it must not be called from a callback. NULL is allowed. */
PL_API void pl_hsm_close(struct pl_hsm *hsm);

/* ---- Keys ------------------------------------------------------------------------------------ */

struct pl_hsm_key;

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
    bool exportable;        /* allow PL_HSM_EXPORT; this cannot be changed later */
    bool fault_check;       /* the vault verifies each signature before it returns it */
    bool auto_migrate;      /* accept a policy that lets new builds in without the owner */
    /* How many vaults are to hold the key. Only for the owner and pl_hsm_key_add(). The default
     * is 3, or the number in the folder's roster or its file `replicas`; it is 1 with `vault`, and
     * never more than the policy allows.
     * A policy without lifecycle.replicas gets this number, and one without vault_profiles gets
     * those of the anchor. */
    size_t replicas;
    /* Makes a threshold key, which this many of its members can use; see pleiad-threshold(7). With
     * 1 the key is whole. The default for ed25519, x25519 and aes256_gcm is 2, or the number in the
     * folder's roster or its file `threshold`, unless `exportable`, `replicas` or `vault` is set.
     */
    size_t threshold;
    size_t members; /* default: usually threshold + 2; see pleiad-threshold(7) */
    size_t vendors; /* the members run on TEEs of at least so many vendors */
    /* How many versions the key had in the system that it comes from, at most 1024. Only the
     * descriptor records this, for programs that continue that system's numbering. */
    size_t prior_versions;
    /* The default policy of an RSA key also allows `unwrap_pkcs1`. It has no effect with
     * `policy` or `grant`. */
    bool unwrap_pkcs1;
};
#define PL_HSM_KEY_SPEC(...)                                                                       \
    ((struct pl_hsm_key_spec){.size = sizeof(struct pl_hsm_key_spec), __VA_ARGS__})

/* Generates a key in the vaults, writes its descriptor and opens it. Blocks. An interrupted call
 * leaves DESCRIPTOR.pending, which the next call for that name completes or discards. If the key
 * exists but lacks some of spec.replicas, the same call adds them.
 *
 * An application may have older keys without records, so for such a caller it reads the metadata of
 * each key that the vaults list to it. The error is NAME_TAKEN if one has this name, which means
 * that its descriptor is missing. A key whose vaults do not answer is not found. Other errors:
 * NAME_FORM, POLICY_*, GRANT_FILE, REPLICA_FEW, FILE_*, NET_*, and the vault's refusal. */
PL_API_CHECKED pl_err pl_hsm_key_add(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                     const struct pl_hsm_key_spec *spec);
/* Opens a key and verifies its descriptor against the anchor. Text with a "/" is the descriptor's
 * path. Anything else is a name, and never refers to a file in the working directory. Calls follow
 * the key when its descriptor is rewritten with other replicas. Errors: NAME_FORM, NAME_UNKNOWN,
 * DESCRIPTOR_KIND for a split secret, DESCRIPTOR_FORM, ANCHOR_*. */
PL_API_CHECKED pl_err pl_hsm_key_get(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                     const char *name_or_path);
/* Opens a key from the bytes of its descriptor. A descriptor is untrusted input: pass the name that
 * the key must have (ANCHOR_KEY otherwise), or NULL to accept any key that the anchor covers. */
PL_API_CHECKED pl_err pl_hsm_key_load(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                      const void *descriptor, size_t n, const char *name);
/* Opens a data owner's key, or with an empty descriptor creates it with all its replicas, unless
 * the vaults that it asks have it already. Store pl_hsm_key_descriptor(), and give it from then on.
 *
 * `grant` is the owner's newest. It decides whose key this is, so receive it
 * from that user over a connection that ends in the TEE. The descriptor need not be trusted. The
 * key's requests go only to vaults that the grant accepts. Opening contacts no vault; the action
 * "grant.apply" gives them a new grant.
 *
 * Errors: GRANT_OWNER, SIGNATURE, GRANT_OTHER; when creating also GRANT_TEMPLATE, GRANT_PROFILE,
 * GRANT_VAULT, STATEMENT_EXPIRED, OWNER_KEYS, and a vault's error if too few can take the key. */
PL_API_CHECKED pl_err pl_hsm_owner_key(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                       struct pl_bytes grant, struct pl_bytes descriptor);
/* Asks the key's vaults whether one member can have planted it for the users of `policy`, which is
 * given as in a pl_hsm_key_spec. It succeeds if one of that policy's apps or clients created the
 * key under it, if the quorum created the key or has given it an approved policy, or if the key
 * predates the team's upgrade. Otherwise it returns DENIED, or the error of vaults that cannot be
 * reached. It checks nothing unless the team is upgraded. */
PL_API_CHECKED pl_err pl_hsm_key_check_provenance(struct pl_hsm_key *key, struct pl_bytes policy);
/* Releases the handle; calls that are in flight still complete. NULL is allowed. */
PL_API void pl_hsm_key_close(struct pl_hsm_key *key);
/* The key's type, such as "ed25519", valid until the key is closed. */
PL_API const char *pl_hsm_key_type(const struct pl_hsm_key *key);
/* The key's descriptor, which holds no secret, valid until the key is closed. */
PL_API const void *pl_hsm_key_descriptor(const struct pl_hsm_key *key, size_t *out_n);

/* ---- Operations ------------------------------------------------------------------------------ */

enum pl_hsm_op {
    PL_HSM_SIGN = 1,   /* data -> r || s, or as RFC 8032 and BIP-340 define a signature */
    PL_HSM_VERIFY,     /* data, proof (a signature) -> nothing */
    PL_HSM_WRAP,       /* data -> a blob that names its key version */
    PL_HSM_UNWRAP,     /* data (a blob) -> the plaintext */
    PL_HSM_MAC,        /* data -> 32 bytes */
    PL_HSM_MAC_VERIFY, /* data, proof (a tag) -> nothing */
    PL_HSM_DERIVE,     /* options.path -> the extended public key, as text */
    PL_HSM_ROTATE,     /* -> the new version; libpleiad(3) has the cases with replicas */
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
    /* pl_hsm_approval_request(): the reason and the file's name that approvers are shown. */
    const char *reason, *file_name;
    /* rotate: generate material that is independent of the earlier versions. No earlier backup has
     * the result. A threshold key needs every member for it. */
    bool fresh;
    /* sign with PSS: the salt's length in bytes, if has_salt_length is set; default: the digest's
     * length. */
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

/* Performs 1 to PL_HSM_BATCH_MAX calls of one operation, other than rotate, export and
 * describe, in one request of at most 256 KiB. The result has one item for each call, with its own
 * error. The approvals and the deadline are those in the options of the first call. A threshold
 * RSA key refuses more than one signature with BATCH_SLOW; start several calls instead. */
PL_API_CHECKED pl_err pl_hsm_batch(struct pl_hsm_key *key, const struct pl_hsm_call *calls,
                                   size_t n, struct pl_hsm_result **out);

/* Performs PL_HSM_VERIFY or PL_HSM_MAC_VERIFY with each usable key version, newest first, until one
 * matches; the result has its number. With options.version or approvals it equals pl_hsm_run(). */
PL_API_CHECKED pl_err pl_hsm_verify_any(struct pl_hsm_key *key, const struct pl_hsm_call *call,
                                        struct pl_hsm_result **out);

/* Stores the result of a call as a new key in the same vault, instead of returning it. Blocks.
 * PL_HSM_DERIVE makes a child of type "secp256k1" or "bip32_seed", which inherits the parent's
 * policy and flags; the caller must be the owner. PL_HSM_UNWRAP makes a "wrapped_blob", which is
 * unwrapped without data and needs the permission of both keys. Errors: as pl_hsm_key_add(). */
PL_API_CHECKED pl_err pl_hsm_key_keep(struct pl_hsm_key **out, struct pl_hsm_key *parent,
                                      const struct pl_hsm_call *call,
                                      const struct pl_hsm_key_spec *spec);

/* Makes the file that approvers sign (`pleiad approval sign`) for exactly this call, or for this
 * batch when n is above 1. Blocks; the caller must be allowed to read the key's policy. requester:
 * the 32-byte SPKI hash of the client key that will make the call, or NULL for this pl_hsm's own.
 * life_s: how long it is valid; 0 means five minutes, and an hour is the most. The result is the
 * file's text. Except for a rotation it names one replica, the first that answers, so that it can
 * be used only once. */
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
/* Ends the input, and signs, or verifies as pl_hsm_verify_any() does. Blocks. The result of signing
 * is the signature in the message's format. `out` may be NULL. Errors: those of pl_hsm_run(), and
 * SIGNATURE_SIGNER. */
PL_API_CHECKED pl_err pl_hsm_message_finish(struct pl_hsm_message *m, struct pl_hsm_result **out);
/* Frees a message. NULL is allowed. */
PL_API void pl_hsm_message_free(struct pl_hsm_message *m);

/* ---- Split secrets --------------------------------------------------------------------------- */

struct pl_hsm_secret_spec {
    size_t size;
    const char *name;       /* as in struct pl_hsm_key_spec, and so are the next three */
    struct pl_bytes policy; /* a sole owner's entry is principals.owner.me */
    struct pl_bytes grant;  /* on a team: a policy that the team has approved */
    const char *descriptor;
    size_t threshold; /* how many shares recover it; default: the anchor's minimum, or 2 */
    /* How many vaults must take a share. By default threshold + 2 are asked if so many are listed,
     * and threshold + 1 suffice. */
    size_t shares;
    size_t vendors; /* the shares are on TEEs of at least so many vendors */
};
#define PL_HSM_SECRET_SPEC(...)                                                                    \
    ((struct pl_hsm_secret_spec){.size = sizeof(struct pl_hsm_secret_spec), __VA_ARGS__})

/* Splits a secret of 1 byte to 64 KiB over the vaults, and writes its descriptor. An interrupted
 * call for that name is discarded, unless it had stored its secret (NAME_TAKEN). Errors: NAME_FORM,
 * NAME_TAKEN, SECRET_*, SHARE_PARAMS, POLICY_*, SPLIT_FEW, FILE_*, and a vault's refusal.
 *
 * An application must keep the descriptor. The vaults do not know a secret's name, so without that
 * file this call creates a second secret. */
PL_API_CHECKED pl_err pl_hsm_secret_create(struct pl_hsm *hsm,
                                           const struct pl_hsm_secret_spec *spec,
                                           struct pl_bytes secret);

struct pl_hsm_secret_options {
    size_t size;
    /* The descriptor's bytes, which need not be trusted. By default they come from the folder or
     * from the team's record. */
    struct pl_bytes descriptor;
    unsigned deadline_ms;            /* of the requests for shares */
    const struct pl_bytes *approval; /* signed requests for the operation "export" */
    size_t approvals;
    const uint8_t *bound; /* the 32 bytes that the secret was bound to when it was split, if any */
};
#define PL_HSM_SECRET_OPTIONS(...)                                                                 \
    ((struct pl_hsm_secret_options){.size = sizeof(struct pl_hsm_secret_options), __VA_ARGS__})

/* Recovers the secret with this name. The result has its bytes, in ordinary memory that
 * pl_hsm_result_free() wipes. `options` may be NULL. Errors: NAME_UNKNOWN, ANCHOR_KEY for the
 * descriptor of another secret, ANCHOR_BOUND, DESCRIPTOR_*, RECOVER_FEW, and a vault's refusal. */
PL_API_CHECKED pl_err pl_hsm_secret_recover(struct pl_hsm *hsm, const char *name,
                                            const struct pl_hsm_secret_options *options,
                                            struct pl_hsm_result **out);

/* Reads a secret that the team's quorum has given to an application with `pleiad key split
 * --application`. `name` is APPLICATION/NAME. It needs only the anchor, keeps no file, and returns
 * the present value each time, as pl_hsm_secret_recover() returns its result. `deadline_ms` is that
 * of the requests for shares, or 0.
 *
 * Errors: NAME_FORM, NAME_UNKNOWN, RECORD_FEW, RECOVER_FEW, a vault's refusal, and RECORD_OTHER_KEY
 * for a secret that the quorum has not given, such as one that the application has created. */
PL_API_CHECKED pl_err pl_hsm_secret_given(struct pl_hsm *hsm, const char *name,
                                          unsigned deadline_ms, struct pl_hsm_result **out);

/* ---- Management ------------------------------------------------------------------------------ */

/* Performs an action, such as "vault.list", "profile.promote" or "audit.read"; libpleiad-sdk(3)
 * lists them. `arguments` is a JSON object, or empty. The result is a JSON object, to which later
 * versions may add members. Its strings come from other parties: show them as text.
 *
 * An unknown action (CALL_ARGUMENT) or argument (JSON_UNKNOWN) is refused before anything is sent.
 * KEYS_SOME means that only some vaults made a change; the same call then does what is left. */
PL_API_CHECKED pl_err pl_hsm_manage(struct pl_hsm *hsm, const char *action,
                                    struct pl_bytes arguments, struct pl_hsm_result **out);

#ifdef __cplusplus
}
#endif

#endif
