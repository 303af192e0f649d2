/* HPKE (RFC 9180), single-shot in base mode, with HKDF-SHA256, AES-256-GCM and one of two KEMs. The
 * caller supplies all entropy. No secret stays on the stack or in the context.
 *
 * A recipient publishes a signed X25519 key and, if pl_has_post_quantum(), an independent hybrid
 * one. The sender picks with pl_hpke_choose(), and sends the KEM's number with the ciphertext. */
#ifndef PL_CRYPTO_HPKE_H
#define PL_CRYPTO_HPKE_H

#include "crypto/lattice.h"

/* Formats contain these numbers. */
enum pl_hpke_kem {
    PL_HPKE_X25519 = 0, /* DHKEM(X25519, HKDF-SHA256) */
    /* MLKEM768-X25519 of draft-ietf-hpke-pq, which is X-Wing. Every function returns
     * NO_POST_QUANTUM for it unless pl_has_post_quantum(). */
    PL_HPKE_HYBRID = 1,
};

enum {
    PL_HPKE_SEED_BYTES = 32,
    PL_HPKE_PRIV_BYTES = 32,
    PL_HPKE_ENTROPY_BYTES = 64,
    PL_HPKE_HYBRID_PUB_BYTES = PL_ML_KEM_PUB_BYTES + PL_X25519_BYTES,
    PL_HPKE_OVERHEAD_MAX = PL_ML_KEM_CIPHERTEXT_BYTES + PL_X25519_BYTES + PL_GCM_TAG_BYTES,
};

struct pl_hpke_public {
    enum pl_hpke_kem kem;
    uint8_t key[PL_HPKE_HYBRID_PUB_BYTES]; /* X25519: the first 32 */
};

struct pl_hpke_private {
    enum pl_hpke_kem kem;
    uint8_t key[PL_HPKE_PRIV_BYTES];
};

/* What sender and recipient must agree on. */
struct pl_hpke_binding {
    struct pl_span info, aad;
};

/* How much longer a sealed text is than its plaintext. */
static inline size_t pl_hpke_overhead(enum pl_hpke_kem kem)
{
    return kem == PL_HPKE_HYBRID ? PL_HPKE_OVERHEAD_MAX : PL_X25519_BYTES + PL_GCM_TAG_BYTES;
}

/* For X25519 this is DeriveKeyPair (section 7.1.3); a hybrid private key is the seed itself. Never
 * use one seed for both. */
PL_CHECKED pl_err pl_hpke_keypair(struct pl_crypto *c, struct pl_hpke_private *out_priv,
                                  struct pl_hpke_public *out_pub, enum pl_hpke_kem kem,
                                  const uint8_t seed[static PL_HPKE_SEED_BYTES]);

/* Marks an X25519 key to say that its owner also has a hybrid one. This sets the bit that X25519
 * ignores (RFC 7748 section 5), so that a format without room for a new member still shows a sender
 * that the hybrid key was withheld. Sealing to a marked key works as before. */
static inline void pl_hpke_mark(uint8_t key[static PL_X25519_BYTES]) { key[31] |= 0x80; }
static inline bool pl_hpke_is_marked(const uint8_t key[static PL_X25519_BYTES])
{
    return key[31] & 0x80;
}

/* The hybrid key if there is one and this process can use it, and otherwise the X25519 key.
 * `hybrid` is empty or has PL_HPKE_HYBRID_PUB_BYTES. */
void pl_hpke_choose(struct pl_crypto *c, struct pl_hpke_public *out,
                    const uint8_t x25519[static PL_X25519_BYTES], struct pl_span hybrid);

/* Writes enc || ciphertext || tag: plain.n + pl_hpke_overhead() bytes. `entropy` must be fresh and
 * secret. KEY_VALUE when the recipient's key is malformed or has small order. */
PL_CHECKED pl_err pl_hpke_seal(struct pl_crypto *c, uint8_t *out,
                               const struct pl_hpke_public *recipient,
                               const uint8_t entropy[static PL_HPKE_ENTROPY_BYTES],
                               const struct pl_hpke_binding *binding, struct pl_span plain);

/* Opens what pl_hpke_seal() wrote, into sealed.n - pl_hpke_overhead() bytes that do not overlap it.
 * HPKE_OPEN when it is too short, was altered, or was sealed to another key or binding; `out` then
 * holds no plaintext. */
PL_CHECKED pl_err pl_hpke_open(struct pl_crypto *c, uint8_t *out,
                               const struct pl_hpke_private *priv,
                               const struct pl_hpke_binding *binding, struct pl_span sealed);

#endif
