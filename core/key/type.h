/* Key types: one table of functions for each line of key/type.def.
 *
 * One version of a key is a secret and, for asymmetric types, public bytes:
 *
 *   type         secret                  public                    pl_type_import() takes
 *   aes256_gcm   key (32)                -                         32 bytes
 *   ed25519      seed || public (64)     RFC 8032 point (32)       the 32-byte seed
 *   p256         scalar (32)             X || Y (64)               the 32-byte big-endian scalar
 *   p384         scalar (48)             X || Y (96)               the 48-byte big-endian scalar
 *   secp256k1    scalar (32)             X || Y (64)               the 32-byte big-endian scalar
 *   rsa*         RSAPrivateKey (DER)     n || e (4)                the RSAPrivateKey of RFC 8017
 *   ml_dsa_65    seed (32)               FIPS 204 key (1952)       the 32-byte seed
 *   x25519       scalar (32)             RFC 7748 point (32)       the 32 bytes
 *   p*_ecdh      as p256 and p384
 *   hmac_sha256  key (1 to 256)          -                         1 to 256 bytes
 *   bip32_seed   scalar || node (73)     X || Y || node (105)      a seed of 16 to 64 bytes, or a
 *                                                                  serialized xprv (78 bytes)
 *
 * A BIP-32 node is chain code (32), depth (1), parent fingerprint (4) and child number (4), so the
 * public bytes of a bip32_seed reveal as much as its xpub. For the other signing types,
 * pl_type_import() also takes a DER SubjectPublicKeyInfo: the secret is then empty and the key only
 * verifies. raw_share and wrapped_blob have no functions: the vault stores their bytes as given.
 *
 * Nothing here does I/O or decides who may do what. Every function returns KEY_TYPE_OP when the
 * type lacks the operation, and leaves no secret in its outputs on error. Objects belong to the
 * thread that owns their pl_crypto.
 */
#ifndef PL_KEY_TYPE_H
#define PL_KEY_TYPE_H

#include "crypto/crypto.h"
#include "key/key.h"

enum {
    PL_KEY_ENTROPY_BYTES = 64, /* for pl_type_generate(); must not be used for anything else */
    PL_KEY_ID_BYTES = 32,
    PL_SIGN_ENTROPY_BYTES = 32,
    PL_MAC_BYTES = 32,
    PL_MAC_BYTES_MIN = 16,
    PL_BLOB_OVERHEAD = 36, /* "PLW" 0x01, be32 version, IV (12); after the ciphertext, tag (16) */
    PL_RAW_IV_MAX = 128,
    PL_PATH_DEPTH_MAX = 16, /* components of one path */
    PL_PATH_TEXT_MAX = 1 + 12 * PL_PATH_DEPTH_MAX,
    PL_XPUB_SIZE = 112, /* 111 characters and a NUL */
};

/* A new key version. Keep it in locked memory and wipe it after use. */
struct pl_key_material {
    const struct pl_type_row *row; /* set before the type's generate() or import() is called */
    uint8_t secret[PL_KEY_SECRET_MAX], pub[PL_KEY_PUBLIC_MAX];
    size_t secret_n, pub_n;
};

/* A key version that is open for any number of operations. Keep it in locked memory: it caches
 * values derived from the secret. Its fields are private to core/key. */
struct pl_open_key {
    const struct pl_type_row *row;
    const struct pl_type_functions *functions;
    struct pl_crypto *crypto;
    struct pl_span secret, pub;
    struct pl_p256_signer *p256;
    struct pl_rsa *rsa;
    struct pl_ml_dsa *ml_dsa;
    alignas(16) uint8_t cache[512];
};

struct pl_sign_input {
    struct pl_span data; /* the message, or its digest */
    bool is_digest;      /* ed25519 and ml_dsa_65 refuse a digest */
    enum pl_scheme scheme;
    struct pl_span path; /* bip32_seed only, such as m/44'/0'/0'/0/1; empty means m */
    /* Signing only. PL_SIGN_ENTROPY_BYTES that hedge a secp256k1 nonce (BIP-340: aux_rand), or NULL
     * for a deterministic one. One value may serve a whole batch. OpenSSL hedges P-256 itself. */
    const uint8_t *entropy;
    bool fault_check; /* signing only: verify the signature before returning it */
    /* Signing with PSS only. Without a length, the salt is as long as the digest. */
    bool has_salt_length;
    size_t salt_length;
};

/* What a blob is bound to, besides the key. */
struct pl_blob_binding {
    const uint8_t *key_id; /* PL_KEY_ID_BYTES */
    uint32_t version;      /* of the open key */
    struct pl_span context;
};

/* For public-key encryption. */
struct pl_encrypt_input {
    struct pl_span data, label;
    enum pl_scheme scheme;
};

/* The functions of one type; NULL where the type lacks the operation. Test them for NULL, but call
 * the pl_type_*() functions below, which have the same contracts and also clear the stack. */
struct pl_type_functions {
    pl_err (*generate)(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy);
    pl_err (*import)(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw);
    pl_err (*export)(struct pl_open_key *k, struct pl_wr *out);
    pl_err (*sign)(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in);
    pl_err (*verify)(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig);
    pl_err (*wrap)(struct pl_open_key *k, uint8_t *out, const struct pl_blob_binding *binding,
                   const uint8_t *iv, struct pl_span plain);
    pl_err (*unwrap)(struct pl_open_key *k, uint8_t *out, const struct pl_blob_binding *binding,
                     struct pl_span blob);
    pl_err (*wrap_raw)(struct pl_open_key *k, uint8_t *out, struct pl_span iv, struct pl_span aad,
                       struct pl_span plain);
    pl_err (*unwrap_raw)(struct pl_open_key *k, uint8_t *out, struct pl_span iv, struct pl_span aad,
                         struct pl_span sealed);
    pl_err (*encrypt)(struct pl_open_key *k, struct pl_wr *out, const struct pl_encrypt_input *in);
    pl_err (*decrypt)(struct pl_open_key *k, struct pl_wr *out, const struct pl_encrypt_input *in);
    pl_err (*mac)(struct pl_open_key *k, uint8_t *out, struct pl_span message);
    pl_err (*mac_verify)(struct pl_open_key *k, struct pl_span message, struct pl_span tag);
    pl_err (*derive)(struct pl_open_key *k, struct pl_key_material *out, struct pl_span path,
                     enum pl_key_type as);
    pl_err (*agree)(struct pl_open_key *k, uint8_t *out, const uint8_t *peer); /* public bytes */
    pl_err (*xpub)(struct pl_open_key *k, char *out, struct pl_span path);
    void (*close)(struct pl_open_key *k); /* releases what a library holds, if anything */
};

/* Never NULL: an unknown type has no functions. */
const struct pl_type_functions *pl_type_functions(enum pl_key_type type);
/* NO_POST_QUANTUM if this process cannot generate, import or use a key of this type. It can still
 * open and export one. */
PL_CHECKED pl_err pl_type_available(struct pl_crypto *c, enum pl_key_type type);

/* ---- New key versions ----------------------------------------------------------------------- */

/* The key is a function of the entropy alone, and that function must never change: replicas rely on
 * it. For a type whose row says `slow`, this may take seconds. */
PL_CHECKED pl_err pl_type_generate(struct pl_crypto *c, struct pl_key_material *out,
                                   enum pl_key_type type,
                                   const uint8_t entropy[static PL_KEY_ENTROPY_BYTES]);
/* KEY_SIZE for a length that the type does not take, KEY_VALUE for a scalar out of range, a point
 * that is not on the curve or a malformed xprv. */
PL_CHECKED pl_err pl_type_import(struct pl_crypto *c, struct pl_key_material *out,
                                 enum pl_key_type type, struct pl_span raw);

/* ---- Using a key version -------------------------------------------------------------------- */

/* Borrows `secret` and `pub`, which one of the functions here produced, until pl_type_close(). Does
 * no work yet. `secret` may be empty: what needs it then fails with KEY_PUBLIC_ONLY. */
void pl_type_open(struct pl_open_key *k, struct pl_crypto *c, enum pl_key_type type,
                  struct pl_span secret, struct pl_span pub);
/* Wipes *k, the libraries' copies of the key, and the stack below the caller: call it from the
 * function that called the operations, or from one of its callers. A zeroed *k is allowed. */
void pl_type_close(struct pl_open_key *k);

/* Appends what pl_type_import() takes to make this version again: at most row->raw_max bytes.
 * A bip32_seed gives its serialized xprv, since the seed is not kept. */
PL_CHECKED pl_err pl_type_export(struct pl_open_key *k, struct pl_wr *out);

/* A signature has pl_signature_bytes(): r || s, or as RFC 8032, RFC 8017 and BIP-340 define it.
 * Errors of both: SIGN_SCHEME, DIGEST_SIZE, KEY_PATH (malformed, or given to another type).
 * secp256k1 ECDSA signatures have a low S, and verification accepts no others. Verification
 * returns SIGNATURE_SIZE or SIGNATURE, and needs the secret only for a hardened path. */
PL_CHECKED pl_err pl_type_sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in);
PL_CHECKED pl_err pl_type_verify(struct pl_open_key *k, const struct pl_sign_input *in,
                                 struct pl_span sig);

/* Writes a blob of plain.n + PL_BLOB_OVERHEAD bytes. The caller never repeats an IV for a key. */
PL_CHECKED pl_err pl_type_wrap(struct pl_open_key *k, uint8_t *out,
                               const struct pl_blob_binding *binding,
                               const uint8_t iv[static PL_GCM_IV_BYTES], struct pl_span plain);
/* The key version that a blob names, not yet authenticated. BLOB_FORMAT if it is not a blob; after
 * success blob.n is at least PL_BLOB_OVERHEAD. */
PL_CHECKED pl_err pl_blob_version(uint32_t *out, struct pl_span blob);
/* Writes blob.n - PL_BLOB_OVERHEAD bytes. BLOB_FORMAT, or BLOB_CONTEXT when the blob was altered
 * or made under another key, version or context. */
PL_CHECKED pl_err pl_type_unwrap(struct pl_open_key *k, uint8_t *out,
                                 const struct pl_blob_binding *binding, struct pl_span blob);

/* Plain AES-256-GCM under the key itself: `sealed` is the ciphertext and a 16-byte tag. Blobs use
 * a subkey, so these two can neither open nor forge one. Both return IV_SIZE unless the IV has
 * 1 to PL_RAW_IV_MAX bytes. Unwrapping returns
 * BLOB_FORMAT when the tag is incomplete, and BLOB_CONTEXT when it does not match. */
PL_CHECKED pl_err pl_type_wrap_raw(struct pl_open_key *k, uint8_t *out, struct pl_span iv,
                                   struct pl_span aad, struct pl_span plain);
PL_CHECKED pl_err pl_type_unwrap_raw(struct pl_open_key *k, uint8_t *out, struct pl_span iv,
                                     struct pl_span aad, struct pl_span sealed);

/* RSA-OAEP. Both need room for row->signature_n bytes, and return SIGN_SCHEME for another scheme.
 * Encrypting needs no secret, and returns USE_TOO_LONG. Decrypting returns BLOB_FORMAT for a wrong
 * length, and BLOB_CONTEXT for every other fault of the ciphertext. It also takes PL_SCHEME_PKCS1,
 * without a label, for which a wrong padding is no error; see pl_rsa_decrypt_pkcs1(). */
PL_CHECKED pl_err pl_type_encrypt(struct pl_open_key *k, struct pl_wr *out,
                                  const struct pl_encrypt_input *in);
PL_CHECKED pl_err pl_type_decrypt(struct pl_open_key *k, struct pl_wr *out,
                                  const struct pl_encrypt_input *in);

PL_CHECKED pl_err pl_type_mac(struct pl_open_key *k, uint8_t out[static PL_MAC_BYTES],
                              struct pl_span message);
/* Compares in constant time. MAC_SIZE unless the tag has PL_MAC_BYTES_MIN to PL_MAC_BYTES bytes;
 * MAC_MISMATCH when it is not a prefix of the message's tag. */
PL_CHECKED pl_err pl_type_mac_verify(struct pl_open_key *k, struct pl_span message,
                                     struct pl_span tag);

/* Writes the shared secret, of row->raw_max bytes. `peer` is a key as pl_public_to_raw() writes it.
 * AGREE_PEER when it is malformed, is not on the curve or has a small order. */
PL_CHECKED pl_err pl_type_agree(struct pl_open_key *k, uint8_t *out, struct pl_span peer);

/* A path starts with m, which is the open key at whatever depth it has; ', h or H marks a hardened
 * component. Both functions return KEY_PATH for a malformed path or a depth beyond 255.
 * pl_type_derive() makes the child as PL_KEY_BIP32_SEED or PL_KEY_SECP256K1 (else KEY_TYPE_OP).
 * pl_type_xpub() writes its mainnet xpub, and needs the secret only for a hardened path. */
PL_CHECKED pl_err pl_type_derive(struct pl_open_key *k, struct pl_key_material *out,
                                 struct pl_span path, enum pl_key_type as);
PL_CHECKED pl_err pl_type_xpub(struct pl_open_key *k, char out[static PL_XPUB_SIZE],
                               struct pl_span path);

#endif
