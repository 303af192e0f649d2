/* OpenPGP certificates and messages, through librnp. Inputs and outputs are binary unless a
 * function says otherwise. Only one thread of a process may use these functions. */
#ifndef PL_LOCKSMITH_PGP_H
#define PL_LOCKSMITH_PGP_H

#include "integrations/locksmith/packets.h"

enum { PL_PGP_KEYS_MAX = 64, PL_PGP_NAME_MAX = 128, PL_PGP_FILE_NAME_MAX = 256 };

struct rnp_ffi_st;

/* A primary key or a subkey. */
struct pl_pgp_key {
    struct pl_pgp_key_id id;
    char fingerprint[PL_PGP_FINGERPRINT_TEXT];
    char grip[PL_PGP_FINGERPRINT_TEXT]; /* a hash of the key material alone */
    bool signs, encrypts, revoked;
    int64_t valid_until_s; /* 0 without a valid self-signature, INT64_MAX without expiry */
};

/* The key id in upper-case hex, which is the end of the fingerprint. */
static inline const char *pl_pgp_key_id_text(const struct pl_pgp_key *key)
{
    return key->fingerprint + (size_t)2 * (PL_PGP_FINGERPRINT_BYTES - PL_PGP_KEY_ID_BYTES);
}

/* One certificate, in a key store of its own. Its fields are read-only. */
struct pl_pgp_cert {
    struct rnp_ffi_st *store;
    char user_id[PL_PGP_NAME_MAX]; /* printable */
    size_t unsupported_subkeys;    /* they are not among the keys */
    size_t keys;
    struct pl_pgp_key key[PL_PGP_KEYS_MAX]; /* the primary key comes first */
};

/* pl_pgp_prune for what librnp can read. The functions below apply it to every certificate. */
PL_CHECKED pl_err pl_pgp_cert_prune(struct pl_wr *out, size_t *out_unsupported,
                                    struct pl_span cert);
/* Loads one certificate or unprotected secret key into a zeroed *cert. Called again with another
 * copy of the same certificate, it merges new self-signatures, subkeys and revocations. Free *cert
 * after an error too. */
PL_CHECKED pl_err pl_pgp_cert_load(struct pl_pgp_cert *cert, struct pl_span bytes);
void pl_pgp_cert_free(struct pl_pgp_cert *cert);
/* True if key i and the primary key are bound, unrevoked and unexpired at now_s. */
bool pl_pgp_key_valid(const struct pl_pgp_cert *cert, size_t i, int64_t now_s);

/* Appends an armor with LF line ends. `type` is "message" or "public key". `headers` is empty, or
 * header lines that each end in LF. */
PL_CHECKED pl_err pl_pgp_armor(struct pl_wr *out, struct pl_span bytes, const char *type,
                               struct pl_span headers);

struct pl_pgp_encryption {
    struct pl_span recipients; /* certificates; each of their valid encryption keys is used */
    int64_t now_s;             /* 0: accept expired keys */
    struct pl_span signer;     /* an unprotected secret key; empty: do not sign */
    const char *file_name;     /* of the literal packet; NULL: none */
};
/* Appends an uncompressed SEIPDv1 message under AES-256. */
PL_CHECKED pl_err pl_pgp_encrypt(struct pl_wr *out, const struct pl_pgp_encryption *how,
                                 struct pl_span plaintext);
/* What a message says about its plaintext. */
struct pl_pgp_file {
    char name[PL_PGP_FILE_NAME_MAX];
    uint32_t modified_s;
};
/* Decrypts with a secret key, also as a hidden recipient, and ignores signatures. PGP_DECRYPT if
 * the message is for another key, lacks integrity protection, is damaged, or overflows `out`
 * (out->bad is then set). Discard `out` after an error. */
PL_CHECKED pl_err pl_pgp_decrypt(struct pl_wr *out, struct pl_pgp_file *out_file,
                                 const struct pl_pgp_cert *key, struct pl_span message);

/* Verifies a detached signature with key i, regardless of the present time and of the unhashed
 * issuer. HOLDER_SIGNATURE if it does not verify. */
PL_CHECKED pl_err pl_pgp_verify_detached(const struct pl_pgp_cert *cert, size_t i,
                                         struct pl_span data, struct pl_span signature);
/* Appends the content of a message signed by `signer`, whose validity is judged at the time of
 * the signature. Discard `out` after an error. */
PL_CHECKED pl_err pl_pgp_verify_inline(struct pl_wr *out, struct pl_span signer,
                                       struct pl_span message);

#endif
