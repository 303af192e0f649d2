/* The authenticated ciphers of threshold keys. Sealing writes in.n + PL_AEAD_TAG_BYTES bytes, and
 * opening in.n - PL_AEAD_TAG_BYTES. Opening returns DECRYPT, and leaves no plaintext, unless the
 * input is authentic. Input and output must not overlap. */
#ifndef PL_CRYPTO_AEAD_H
#define PL_CRYPTO_AEAD_H

#include "crypto/crypto.h"

enum { PL_AEAD_TAG_BYTES = 16, PL_XCHACHA_SECRET_BYTES = 56, PL_SIV_KEY_BYTES = 64 };

/* XChaCha20-Poly1305 without associated data. `secret` is the key followed by the nonce, and must
 * seal only one plaintext. */
void pl_xchacha_seal(uint8_t *out, const uint8_t secret[static PL_XCHACHA_SECRET_BYTES],
                     struct pl_span in);
PL_CHECKED pl_err pl_xchacha_open(uint8_t *out,
                                  const uint8_t secret[static PL_XCHACHA_SECRET_BYTES],
                                  struct pl_span in);

/* Secret. A key that OpenSSL has set up, which takes longer than to seal a short message. It is
 * NULL on failure. Freeing wipes it, and allows NULL. */
struct pl_siv_schedule *pl_siv_schedule_new(struct pl_crypto *c,
                                            const uint8_t key[static PL_SIV_KEY_BYTES]);
void pl_siv_schedule_free(struct pl_siv_schedule *schedule);

struct pl_siv_key {
    const uint8_t *bytes;                   /* PL_SIV_KEY_BYTES */
    const struct pl_siv_schedule *schedule; /* of the same key, or NULL */
};

/* AES-256-SIV (RFC 5297), which is deterministic, with one string of associated data. Neither that
 * string nor the plaintext may be empty. The tag precedes the ciphertext. */
PL_CHECKED pl_err pl_siv_seal(struct pl_crypto *c, uint8_t *out, struct pl_siv_key key,
                              struct pl_span aad, struct pl_span in);
PL_CHECKED pl_err pl_siv_open(struct pl_crypto *c, uint8_t *out, struct pl_siv_key key,
                              struct pl_span aad, struct pl_span in);

#endif
