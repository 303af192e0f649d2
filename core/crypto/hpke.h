/* HPKE (RFC 9180), single-shot in base mode, with DHKEM(X25519, HKDF-SHA256), HKDF-SHA256 and
 * AES-256-GCM. The caller supplies all entropy. No secret stays on the stack or in the context. */
#ifndef PL_CRYPTO_HPKE_H
#define PL_CRYPTO_HPKE_H

#include "crypto/crypto.h"

enum {
    PL_HPKE_SEED_BYTES = 32,
    PL_HPKE_PRIV_BYTES = 32,
    PL_HPKE_PUB_BYTES = 32,
    PL_HPKE_OVERHEAD = PL_HPKE_PUB_BYTES + PL_GCM_TAG_BYTES,
};

/* What sender and recipient must agree on. */
struct pl_hpke_binding {
    struct pl_span info, aad;
};

/* DeriveKeyPair (section 7.1.3). */
PL_CHECKED pl_err pl_hpke_keypair(struct pl_crypto *c, uint8_t out_priv[static PL_HPKE_PRIV_BYTES],
                                  uint8_t out_pub[static PL_HPKE_PUB_BYTES],
                                  const uint8_t seed[static PL_HPKE_SEED_BYTES]);

/* Writes enc || ciphertext || tag: plain.n + PL_HPKE_OVERHEAD bytes. `seed` makes the ephemeral
 * key and must be fresh and secret. KEY_VALUE when the recipient's key has small order. */
PL_CHECKED pl_err pl_hpke_seal(struct pl_crypto *c, uint8_t *out,
                               const uint8_t recipient[static PL_HPKE_PUB_BYTES],
                               const uint8_t seed[static PL_HPKE_SEED_BYTES],
                               const struct pl_hpke_binding *binding, struct pl_span plain);

/* Opens what pl_hpke_seal() wrote, into sealed.n - PL_HPKE_OVERHEAD bytes. HPKE_OPEN when it is too
 * short, was altered, or was sealed to another key or binding; `out` then holds no plaintext. */
PL_CHECKED pl_err pl_hpke_open(struct pl_crypto *c, uint8_t *out,
                               const uint8_t priv[static PL_HPKE_PRIV_BYTES],
                               const struct pl_hpke_binding *binding, struct pl_span sealed);

#endif
