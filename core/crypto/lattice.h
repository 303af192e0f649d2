/* ML-DSA-65 (FIPS 204) and ML-KEM-768 (FIPS 203), which OpenSSL has from version 3.5. They are
 * looked up at run time, and without them every function returns NO_POST_QUANTUM. A private key is
 * its seed. */
#ifndef PL_CRYPTO_LATTICE_H
#define PL_CRYPTO_LATTICE_H

#include "crypto/crypto.h"

enum {
    PL_ML_DSA_SEED_BYTES = 32,
    PL_ML_DSA_PUB_BYTES = 1952,
    PL_ML_DSA_SIG_BYTES = 3309,
    PL_ML_KEM_SEED_BYTES = 64,
    PL_ML_KEM_PUB_BYTES = 1184,
    PL_ML_KEM_CIPHERTEXT_BYTES = 1088,
    PL_ML_KEM_SECRET_BYTES = 32,
};

bool pl_has_post_quantum(struct pl_crypto *c);

struct pl_ml_dsa; /* an expanded private key, in OpenSSL's memory */
PL_CHECKED pl_err pl_ml_dsa_open(struct pl_crypto *c, struct pl_ml_dsa **out,
                                 const uint8_t seed[static PL_ML_DSA_SEED_BYTES]);
void pl_ml_dsa_close(struct pl_ml_dsa *key); /* wipes it; NULL allowed */
PL_CHECKED pl_err pl_ml_dsa_public(struct pl_ml_dsa *key, uint8_t out[static PL_ML_DSA_PUB_BYTES]);
/* Pure ML-DSA with an empty context, hedged by OpenSSL. Verification returns SIGNATURE. */
PL_CHECKED pl_err pl_ml_dsa_sign(struct pl_ml_dsa *key, uint8_t out[static PL_ML_DSA_SIG_BYTES],
                                 struct pl_span message);
PL_CHECKED pl_err pl_ml_dsa_verify(struct pl_crypto *c,
                                   const uint8_t pub[static PL_ML_DSA_PUB_BYTES],
                                   struct pl_span message,
                                   const uint8_t sig[static PL_ML_DSA_SIG_BYTES]);

PL_CHECKED pl_err pl_ml_kem_public(struct pl_crypto *c, uint8_t out[static PL_ML_KEM_PUB_BYTES],
                                   const uint8_t seed[static PL_ML_KEM_SEED_BYTES]);
/* `entropy` must be fresh and secret. KEY_VALUE for a malformed public key. */
PL_CHECKED pl_err pl_ml_kem_encapsulate(struct pl_crypto *c,
                                        uint8_t out_secret[static PL_ML_KEM_SECRET_BYTES],
                                        uint8_t out[static PL_ML_KEM_CIPHERTEXT_BYTES],
                                        const uint8_t pub[static PL_ML_KEM_PUB_BYTES],
                                        const uint8_t entropy[static PL_ML_KEM_SECRET_BYTES]);
/* An altered ciphertext gives another secret, not an error. */
PL_CHECKED pl_err pl_ml_kem_decapsulate(struct pl_crypto *c,
                                        uint8_t out_secret[static PL_ML_KEM_SECRET_BYTES],
                                        const uint8_t seed[static PL_ML_KEM_SEED_BYTES],
                                        const uint8_t in[static PL_ML_KEM_CIPHERTEXT_BYTES]);

#endif
