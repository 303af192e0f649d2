/* Primitives from OpenSSL 3.0 and libsodium, fetched once and kept in a context.
 *
 * The only folder that includes their headers (platform/tls, for libssl, stands beside it). A
 * context belongs to one thread. Nothing here draws entropy except the nonces of ECDSA and ML-DSA
 * (OpenSSL's own, hedged): keys are made from bytes the caller brings. Errors: CRYPTO_FAILED when a
 * library refuses for reasons of its own, the named code where the input decides. Outputs are zero
 * or untouched on error.
 */
#ifndef PL_CRYPTO_CRYPTO_H
#define PL_CRYPTO_CRYPTO_H

#include "base/base.h"

enum {
    PL_SHA1_BYTES = 20,
    PL_SHA256_BYTES = 32,
    PL_SHA384_BYTES = 48,
    PL_SHA512_BYTES = 64,
    PL_AES_KEY_BYTES = 32,
    PL_GCM_IV_BYTES = 12,
    PL_GCM_TAG_BYTES = 16,
    PL_P256_PRIV_BYTES = 32,
    PL_P256_PUB_BYTES = 64,  /* X || Y, big endian, without the 0x04 */
    PL_P256_SIG_BYTES = 64,  /* r || s, big endian */
    PL_P256_SPKI_BYTES = 91, /* DER SubjectPublicKeyInfo, RFC 5480, uncompressed point */
    PL_P256_SEED_BYTES = 48, /* entropy for one key: FIPS 186-5 A.2.1 */
    PL_ED25519_SEED_BYTES = 32,
    PL_ED25519_PUB_BYTES = 32,
    PL_ED25519_SIG_BYTES = 64,
    PL_ED25519_SPKI_BYTES = 44, /* RFC 8410 */
};

struct pl_crypto; /* one thread's fetched algorithms and kept contexts */

/* NULL out on error (CRYPTO_INIT, NO_MEMORY). */
PL_CHECKED pl_err pl_crypto_new(struct pl_crypto **out);
void pl_crypto_free(struct pl_crypto *c); /* NULL allowed */
static inline void pl_crypto_cleanup(struct pl_crypto **c) { pl_crypto_free(*c); }

/* Keeps OpenSSL from freeing its tables when the process exits. For the main() of a short-lived
 * program, before any other call; a library must leave this choice to its host. */
void pl_crypto_skip_exit_cleanup(void);

/* Zeroes the 16 KiB of stack below the caller, where the libraries leave copies of keys. */
void pl_crypto_clear_stack(void);

/* Hashes over the concatenation of n parts. */
PL_CHECKED pl_err pl_sha256(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                            const struct pl_span *parts, size_t n);
PL_CHECKED pl_err pl_sha384(struct pl_crypto *c, uint8_t out[static PL_SHA384_BYTES],
                            const struct pl_span *parts, size_t n);
PL_CHECKED pl_err pl_sha512(struct pl_crypto *c, uint8_t out[static PL_SHA512_BYTES],
                            const struct pl_span *parts, size_t n);
PL_CHECKED pl_err pl_sha256_one(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                struct pl_span in);

/* SHA-1 is broken. It is here only to replay the SHA-1 bank of a TPM's event log, and for OpenPGP's
 * fingerprints. */
PL_CHECKED pl_err pl_insecure_sha1(struct pl_crypto *c, uint8_t out[static PL_SHA1_BYTES],
                                   const struct pl_span *parts, size_t n);

/* The SHA-2 hash that has `bytes` bytes: 32, 48 or 64. */
PL_CHECKED pl_err pl_sha2(struct pl_crypto *c, uint8_t *out, size_t bytes, struct pl_span in);
/* The same for data that arrives in pieces. Call pl_hash_final() once. */
struct pl_hash;
PL_CHECKED pl_err pl_sha2_new(struct pl_hash **out, size_t bytes);
PL_CHECKED pl_err pl_hash_update(struct pl_hash *h, struct pl_span data);
PL_CHECKED pl_err pl_hash_final(struct pl_hash *h, uint8_t out[static PL_SHA512_BYTES]);
void pl_hash_free(struct pl_hash *h); /* NULL allowed */
/* pl_sha2() for a caller that has no context. */
PL_CHECKED pl_err pl_sha2_once(uint8_t out[static PL_SHA512_BYTES], size_t bytes,
                               struct pl_span in);

/* HMAC-SHA-256 (RFC 2104) over the concatenation of n parts. */
PL_CHECKED pl_err pl_hmac(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                          struct pl_span key, const struct pl_span *parts, size_t n);

/* HKDF-SHA-256 (RFC 5869); out_n at most 255 * 32. */
PL_CHECKED pl_err pl_hkdf(struct pl_crypto *c, uint8_t *out, size_t out_n, struct pl_span ikm,
                          struct pl_span salt, struct pl_span info);

/* AES-256-GCM (SP 800-38D), 96-bit IV; the 128-bit tag follows the ciphertext.
 * Seal: out holds in.n + PL_GCM_TAG_BYTES bytes. Open: in is ciphertext and tag, out holds the
 * bytes without the tag; DECRYPT when the tag does not match or is not all there, and then out is
 * wiped. out may be in.p. */
PL_CHECKED pl_err pl_gcm_seal(struct pl_crypto *c, uint8_t *out,
                              const uint8_t key[static PL_AES_KEY_BYTES],
                              const uint8_t iv[static PL_GCM_IV_BYTES], struct pl_span aad,
                              struct pl_span in);
PL_CHECKED pl_err pl_gcm_open(struct pl_crypto *c, uint8_t *out,
                              const uint8_t key[static PL_AES_KEY_BYTES],
                              const uint8_t iv[static PL_GCM_IV_BYTES], struct pl_span aad,
                              struct pl_span in);

/* The same with an IV of 1 to 128 bytes, and AAD that is the concatenation of two parts. */
struct pl_gcm_params {
    const uint8_t *key; /* PL_AES_KEY_BYTES */
    struct pl_span iv, aad[2];
};
PL_CHECKED pl_err pl_gcm_encrypt(struct pl_crypto *c, uint8_t *out, const struct pl_gcm_params *p,
                                 struct pl_span in);
PL_CHECKED pl_err pl_gcm_decrypt(struct pl_crypto *c, uint8_t *out, const struct pl_gcm_params *p,
                                 struct pl_span in);

/* One block of AES-256 (FIPS 197), enciphered, or deciphered when `back`: a permutation of 16
 * bytes, under which equal blocks come out equal. For texts there is GCM. */
enum { PL_AES_BLOCK_BYTES = 16 };
PL_CHECKED pl_err pl_aes_block(struct pl_crypto *c, uint8_t out[static PL_AES_BLOCK_BYTES],
                               const uint8_t key[static PL_AES_KEY_BYTES],
                               const uint8_t in[static PL_AES_BLOCK_BYTES], bool back);

/* P-256. A private key from entropy (extra random bits), its public key, signatures over a
 * 32-byte SHA-256 digest. sign verifies its own result before returning it. */
PL_CHECKED pl_err pl_p256_make(struct pl_crypto *c, uint8_t out_priv[static PL_P256_PRIV_BYTES],
                               uint8_t out_pub[static PL_P256_PUB_BYTES],
                               const uint8_t seed[static PL_P256_SEED_BYTES]);
PL_CHECKED pl_err pl_p256_public(struct pl_crypto *c, uint8_t out_pub[static PL_P256_PUB_BYTES],
                                 const uint8_t priv[static PL_P256_PRIV_BYTES]);
PL_CHECKED pl_err pl_p256_sign(struct pl_crypto *c, uint8_t out[static PL_P256_SIG_BYTES],
                               const uint8_t priv[static PL_P256_PRIV_BYTES],
                               const uint8_t digest[static PL_SHA256_BYTES]);
/* The same, for a caller that has the public key. SIGNATURE if that is another key's. */
PL_CHECKED pl_err pl_p256_sign_as(struct pl_crypto *c, uint8_t out[static PL_P256_SIG_BYTES],
                                  const uint8_t priv[static PL_P256_PRIV_BYTES],
                                  const uint8_t pub[static PL_P256_PUB_BYTES],
                                  const uint8_t digest[static PL_SHA256_BYTES]);
/* KEY_FORMAT when the point is not on the curve, SIGNATURE when it does not verify. */
PL_CHECKED pl_err pl_p256_verify(struct pl_crypto *c, const uint8_t pub[static PL_P256_PUB_BYTES],
                                 const uint8_t digest[static PL_SHA256_BYTES],
                                 const uint8_t sig[static PL_P256_SIG_BYTES]);
/* ECDSA-Sig-Value (RFC 3279) to r || s and back; DER when not strict. out holds up to 72 bytes. */
PL_CHECKED pl_err pl_p256_sig_from_der(uint8_t out[static PL_P256_SIG_BYTES], struct pl_span der);
void pl_p256_sig_to_der(struct pl_wr *w, const uint8_t sig[static PL_P256_SIG_BYTES]);

/* P-384, in the forms that P-256 has. KEY_VALUE for a scalar out of range or a point that is not on
 * the curve, SIGNATURE when a signature does not verify. */
enum {
    PL_P384_PRIV_BYTES = 48,
    PL_P384_PUB_BYTES = 96,
    PL_P384_SIG_BYTES = 96,
    PL_P384_SEED_BYTES = 64,
    PL_P384_SPKI_BYTES = 120,
};
PL_CHECKED pl_err pl_p384_private(struct pl_crypto *c, uint8_t out[static PL_P384_PRIV_BYTES],
                                  const uint8_t seed[static PL_P384_SEED_BYTES]);
PL_CHECKED pl_err pl_p384_public(struct pl_crypto *c, uint8_t out[static PL_P384_PUB_BYTES],
                                 const uint8_t priv[static PL_P384_PRIV_BYTES]);
PL_CHECKED pl_err pl_p384_check_point(struct pl_crypto *c,
                                      const uint8_t pub[static PL_P384_PUB_BYTES]);
PL_CHECKED pl_err pl_p384_sign_digest(struct pl_crypto *c, uint8_t out[static PL_P384_SIG_BYTES],
                                      const uint8_t priv[static PL_P384_PRIV_BYTES],
                                      const uint8_t digest[static PL_SHA384_BYTES]);
PL_CHECKED pl_err pl_p384_verify(struct pl_crypto *c, const uint8_t pub[static PL_P384_PUB_BYTES],
                                 const uint8_t digest[static PL_SHA384_BYTES],
                                 const uint8_t sig[static PL_P384_SIG_BYTES]);

/* For simulated hardware, whose private key is its seed. The SubjectPublicKeyInfo is the prefix and
 * X || Y. */
#define PL_P384_SPKI_PREFIX                                                                        \
    "\x30\x76\x30\x10\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x05\x2b\x81\x04\x00\x22\x03\x62\x00" \
    "\x04"
PL_CHECKED pl_err pl_p384_spki(struct pl_crypto *c, uint8_t out[static PL_P384_SPKI_BYTES],
                               const uint8_t seed[static PL_P384_SEED_BYTES]);
PL_CHECKED pl_err pl_p384_sign(struct pl_crypto *c, uint8_t out[static PL_P384_SIG_BYTES],
                               const uint8_t seed[static PL_P384_SEED_BYTES],
                               struct pl_span message);

/* Key agreement. AGREE_PEER when the peer's point is not on the curve or has a small order. */
enum { PL_X25519_BYTES = 32 };
PL_CHECKED pl_err pl_x25519_public(uint8_t out[static PL_X25519_BYTES],
                                   const uint8_t priv[static PL_X25519_BYTES]);
PL_CHECKED pl_err pl_x25519(uint8_t out[static PL_X25519_BYTES],
                            const uint8_t priv[static PL_X25519_BYTES],
                            const uint8_t peer[static PL_X25519_BYTES]);
/* The scalar's size selects P-256 or P-384. `peer` is X || Y, and `out` gets the shared X. */
PL_CHECKED pl_err pl_ecdh(struct pl_crypto *c, uint8_t *out, struct pl_span priv,
                          const uint8_t *peer);

/* Ed25519 (RFC 8032) by libsodium. */
PL_CHECKED pl_err pl_ed25519_public(uint8_t out_pub[static PL_ED25519_PUB_BYTES],
                                    const uint8_t seed[static PL_ED25519_SEED_BYTES]);
PL_CHECKED pl_err pl_ed25519_sign(uint8_t out[static PL_ED25519_SIG_BYTES],
                                  const uint8_t seed[static PL_ED25519_SEED_BYTES],
                                  struct pl_span message);
PL_CHECKED pl_err pl_ed25519_verify(const uint8_t pub[static PL_ED25519_PUB_BYTES],
                                    struct pl_span message,
                                    const uint8_t sig[static PL_ED25519_SIG_BYTES]);

/* Public keys as the world names them: DER SubjectPublicKeyInfo. */
enum pl_pub_type { PL_PUB_NONE = 0, PL_PUB_P256, PL_PUB_ED25519 };
struct pl_pub {
    enum pl_pub_type type;
    uint8_t raw[PL_P256_PUB_BYTES]; /* Ed25519: the first 32 */
};
enum { PL_SPKI_MAX = PL_P256_SPKI_BYTES };
/* KEY_FORMAT unless it is exactly one of the two encodings (uncompressed points only). */
PL_CHECKED pl_err pl_pub_from_spki(struct pl_pub *out, struct pl_span spki);
size_t pl_pub_to_spki(uint8_t out[static PL_SPKI_MAX], const struct pl_pub *pub); /* its length */
/* Over the message itself: P-256 hashes it with SHA-256 first (ES256), Ed25519 is EdDSA. */
PL_CHECKED pl_err pl_pub_verify(struct pl_crypto *c, const struct pl_pub *pub,
                                struct pl_span message, const uint8_t sig[static 64]);

/* ECDSA signatures on any curve up to P-384: r || s of n bytes, to and from strict DER (error:
 * DER). */
enum { PL_ECDSA_DER_MAX = 104 };
PL_CHECKED pl_err pl_ecdsa_from_der(uint8_t *out, size_t n, struct pl_span der);
void pl_ecdsa_to_der(struct pl_wr *w, struct pl_span sig);

/* Signatures by keys that are not Pleiad's own: certificates of TEE vendors and other projects. */
enum pl_sig_alg {
    PL_SIG_NONE = 0,
    PL_SIG_ECDSA_SHA256,
    PL_SIG_ECDSA_SHA384,
    PL_SIG_ECDSA_SHA512,
    PL_SIG_RSA_SHA256, /* PKCS#1 v1.5 */
    PL_SIG_RSA_SHA384,
    PL_SIG_RSA_SHA512,
    PL_SIG_PSS_SHA256, /* MGF1 with the same hash, salt as long as it */
    PL_SIG_PSS_SHA384,
    PL_SIG_PSS_SHA512,
    PL_SIG_ED25519,
    PL_SIG_RSA_SHA1, /* broken: only where something else covers the same bytes */
};
/* Does this SubjectPublicKeyInfo say RSA, Ed25519, or P-256, P-384 or P-521 by name? No other may
 * reach OpenSSL: to decode a point on a curve of its sender's choice takes a third of a second. */
bool pl_spki_known(struct pl_span spki);
/* Over the message; sig as certificates carry it (ECDSA: DER). KEY_FORMAT unless spki is a key of
 * that algorithm on P-256, P-384 or P-521, or RSA of 2048 to 8192 bits; SIGNATURE otherwise. */
PL_CHECKED pl_err pl_spki_verify(struct pl_crypto *c, struct pl_span spki, enum pl_sig_alg alg,
                                 struct pl_span message, struct pl_span sig);

/* RSA keys as JWK (RFC 7518 6.3.1) and COSE (RFC 8230) carry them: big-endian n and e without
 * leading zero bytes. pl_rsa_spki appends the one DER SubjectPublicKeyInfo (RFC 3279) of the key,
 * in PL_RSA_SPKI_MAX bytes of room. KEY_FORMAT unless n is odd with 2048 to 4096 bits and e is odd
 * and in [65537, 2^32) (FIPS 186-5 A.1.1; smaller ones made forgeries easy more than once). */
enum { PL_RSA_BYTES_MAX = 512, PL_RSA_SPKI_MAX = 560 };
PL_CHECKED pl_err pl_rsa_spki(struct pl_wr *out, struct pl_span n, struct pl_span e);

/* A private key of either type, in the caller's (secret) memory. */
struct pl_priv {
    enum pl_pub_type type;
    uint8_t raw[32]; /* P-256: scalar; Ed25519: seed */
};
PL_CHECKED pl_err pl_priv_public(struct pl_crypto *c, struct pl_pub *out,
                                 const struct pl_priv *priv);
PL_CHECKED pl_err pl_priv_sign(struct pl_crypto *c, uint8_t out[static 64],
                               const struct pl_priv *priv, struct pl_span message);
/* PKCS#8 (RFC 5958), unencrypted: what an owner's key file holds. KEY_FORMAT otherwise. */
PL_CHECKED pl_err pl_priv_from_pkcs8(struct pl_crypto *c, struct pl_priv *out, struct pl_span der);
void pl_priv_to_pkcs8(struct pl_wr *w, const struct pl_priv *priv);

#endif
