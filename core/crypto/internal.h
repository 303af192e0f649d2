/* Shared inside core/crypto only. */
#ifndef PL_CRYPTO_INTERNAL_H
#define PL_CRYPTO_INTERNAL_H

/* EC_KEY and ECDSA_do_* open a P-256 key nearly twice as fast as EVP_PKEY_fromdata (docs/
 * DEPENDENCIES.md), and SHA256_* hash short inputs faster than EVP; OpenSSL 3.0 marks them
 * deprecated, and this folder alone may use them. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "crypto/crypto.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>

enum { PL_KEPT_KEYS = 16, PL_KEPT_BLINDINGS = 8 };

struct pl_crypto {
    EVP_MD *sha256, *sha384, *sha512;
    EVP_CIPHER *gcm, *block;
    EC_GROUP *group, *p384; /* P-256 and P-384, once they have been used */
    EVP_MD_CTX *md;
    EVP_CIPHER_CTX *cipher;
    const uint8_t *held_key; /* see pl_gcm_hold() */
    bool has_held_key;       /* `cipher` is set up with it */
    BN_CTX *bn;
    /* The public keys that pl_spki_verify used last: decoding one costs several RSA signatures. */
    struct pl_kept_key {
        uint8_t spki_sha256[PL_SHA256_BYTES];
        enum pl_sig_alg alg;
        EVP_PKEY_CTX *verify;
    } kept[PL_KEPT_KEYS];
    unsigned next_kept;
    /* For the RSA keys that signed last. A blinding factor is random and depends only on the public
     * key, and making one costs half a signature. */
    struct pl_kept_blinding {
        BIGNUM *n, *e;
        BN_BLINDING *factor;
    } blindings[PL_KEPT_BLINDINGS];
    unsigned next_blinding;
    struct pl_verified *verified;  /* NULL until pl_crypto_remember_in */
    struct pl_crypto *remembering; /* NULL until pl_crypto_remembering */
    struct pl_verified *own_verified; /* the set of that context */
    EC_KEY *spare_signer;          /* has the group but no private key; saves copying the group */
    /* Set on first use, so that only programs that use libsecp256k1 link and start it. */
    struct secp256k1_context_struct *secp256k1;
    void (*secp256k1_free)(struct secp256k1_context_struct *);
    bool secp256k1_blinded;
    EVP_CIPHER *siv;                       /* NULL until it is used */
    struct pl_kept_point *points;          /* NULL until pl_point_base_kept */
    bool post_quantum_known, post_quantum; /* see pl_has_post_quantum */
};

static inline void pl_kept_blinding_free(struct pl_kept_blinding *kept)
{
    BN_free(kept->n);
    BN_free(kept->e);
    BN_BLINDING_free(kept->factor);
    *kept = (struct pl_kept_blinding){0};
}

/* Every input of a verification. With PL_SIG_NONE it is pl_p256_verify()'s, of a digest. */
struct pl_signed {
    enum pl_sig_alg alg;
    struct pl_span key, message, sig;
};
/* Calls `verify`, unless the context remembers that these inputs have passed (verified.h). */
PL_CHECKED pl_err pl_verify_once(struct pl_crypto *c, const struct pl_signed *s,
                                 pl_err (*verify)(struct pl_crypto *c, const struct pl_signed *s));

/* NULL without memory. */
const EC_GROUP *pl_p256_group(struct pl_crypto *c);
const EC_GROUP *pl_p384_group(struct pl_crypto *c);

#endif
