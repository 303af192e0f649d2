/* Many operations with one key. Unlike pl_ed25519_sign() and pl_p256_sign(), the signatures
 * neither recompute the public key nor verify their result. */
#ifndef PL_CRYPTO_SIGNER_H
#define PL_CRYPTO_SIGNER_H

#include "crypto/crypto.h"

/* `pair` is seed || public key. Signing with any other public half reveals the private key. */
enum { PL_ED25519_PAIR_BYTES = PL_ED25519_SEED_BYTES + PL_ED25519_PUB_BYTES };
PL_CHECKED pl_err pl_ed25519_pair_sign(uint8_t out[static PL_ED25519_SIG_BYTES],
                                       const uint8_t pair[static PL_ED25519_PAIR_BYTES],
                                       struct pl_span message);
/* True for the canonical encoding of a point of prime order. */
bool pl_ed25519_on_curve(const uint8_t pub[static PL_ED25519_PUB_BYTES]);

/* OpenSSL's copy of a private key, until pl_p256_signer_free() wipes it. */
struct pl_p256_signer;
/* KEY_FORMAT when the scalar is out of range. */
PL_CHECKED pl_err pl_p256_signer_new(struct pl_crypto *c, struct pl_p256_signer **out,
                                     const uint8_t priv[static PL_P256_PRIV_BYTES]);
PL_CHECKED pl_err pl_p256_signer_sign(struct pl_p256_signer *signer,
                                      uint8_t out[static PL_P256_SIG_BYTES],
                                      const uint8_t digest[static PL_SHA256_BYTES]);
void pl_p256_signer_free(struct pl_crypto *c, struct pl_p256_signer *signer); /* NULL allowed */
bool pl_p256_on_curve(struct pl_crypto *c, const uint8_t pub[static PL_P256_PUB_BYTES]);

/* An HMAC-SHA-256 key whose two pads are hashed already, which halves the cost of a short message.
 * It is as secret as the key. pl_hmac_with() gives the result of pl_hmac(). */
struct pl_hmac_key {
    uint8_t inner[112], outer[112];
};
PL_CHECKED pl_err pl_hmac_prepare(struct pl_hmac_key *out, struct pl_span key);
PL_CHECKED pl_err pl_hmac_with(const struct pl_hmac_key *key, uint8_t out[static PL_SHA256_BYTES],
                               const struct pl_span *parts, size_t n);

/* Until pl_gcm_release() or the next pl_gcm_hold(), pl_gcm_encrypt() and pl_gcm_decrypt() keep
 * OpenSSL's schedule of the key at this address between calls. Its bytes must not change. */
void pl_gcm_hold(struct pl_crypto *c, const uint8_t *key);
void pl_gcm_release(struct pl_crypto *c); /* wipes the schedule */

#endif
