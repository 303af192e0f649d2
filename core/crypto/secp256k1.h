/* secp256k1 by libsecp256k1: ECDSA, BIP-340, and the primitives of BIP-32.
 *
 * The library's context is created on first use and holds no key. Scalars are 32 big-endian bytes,
 * points X || Y, signatures 64 bytes. KEY_VALUE means a scalar out of range or an invalid point.
 * These functions leave secrets on the stack: the caller ends with pl_crypto_clear_stack(). */
#ifndef PL_CRYPTO_SECP256K1_H
#define PL_CRYPTO_SECP256K1_H

#include "crypto/crypto.h"

enum {
    PL_SECP256K1_PRIV_BYTES = 32,
    PL_SECP256K1_PUB_BYTES = 64,
    PL_BIP340_PAIR_BYTES = 96,
    PL_HASH160_BYTES = 20,
};

PL_CHECKED pl_err pl_secp256k1_public(struct pl_crypto *c, uint8_t out[static 64],
                                      const uint8_t priv[static 32]);
bool pl_secp256k1_on_curve(const uint8_t pub[static 64]);

/* ECDSA with an RFC 6979 nonce, hedged by 32 bytes of `entropy` unless that is NULL. S is always
 * low; verification returns SIGNATURE for a high one. */
PL_CHECKED pl_err pl_secp256k1_sign(struct pl_crypto *c, uint8_t out[static 64],
                                    const uint8_t priv[static 32], const uint8_t digest[static 32],
                                    const uint8_t *entropy);
PL_CHECKED pl_err pl_secp256k1_verify(const uint8_t pub[static 64], const uint8_t digest[static 32],
                                      const uint8_t sig[static 64]);

/* The same, followed by the recovery id, 0 to 3, which selects the public key among those that fit
 * the signature (SEC 1 section 4.1.6). */
PL_CHECKED pl_err pl_secp256k1_sign_recoverable(struct pl_crypto *c, uint8_t out[static 65],
                                                const uint8_t priv[static 32],
                                                const uint8_t digest[static 32],
                                                const uint8_t *entropy);
PL_CHECKED pl_err pl_secp256k1_verify_recoverable(const uint8_t pub[static 64],
                                                  const uint8_t digest[static 32],
                                                  const uint8_t sig[static 65]);

/* BIP-340 over a message of any length. The pair is secret; `aux` is 32 bytes, or NULL for zeros.
 */
PL_CHECKED pl_err pl_bip340_pair(struct pl_crypto *c, uint8_t out[static PL_BIP340_PAIR_BYTES],
                                 const uint8_t priv[static 32]);
PL_CHECKED pl_err pl_bip340_sign(struct pl_crypto *c, uint8_t out[static 64],
                                 const uint8_t pair[static PL_BIP340_PAIR_BYTES],
                                 struct pl_span message, const uint8_t *aux);
PL_CHECKED pl_err pl_bip340_verify(const uint8_t x[static 32], struct pl_span message,
                                   const uint8_t sig[static 64]);

/* priv += tweak and pub += tweak * G. KEY_VALUE when the tweak or the result is invalid. */
PL_CHECKED pl_err pl_secp256k1_add_private(uint8_t priv[static 32], const uint8_t tweak[static 32]);
PL_CHECKED pl_err pl_secp256k1_add_public(uint8_t pub[static 64], const uint8_t tweak[static 32]);

PL_CHECKED pl_err pl_hmac_sha512(uint8_t out[static PL_SHA512_BYTES], struct pl_span key,
                                 struct pl_span message);
/* RIPEMD-160 of SHA-256. */
PL_CHECKED pl_err pl_hash160(struct pl_crypto *c, uint8_t out[static PL_HASH160_BYTES],
                             struct pl_span in);

#endif
