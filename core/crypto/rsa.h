/* RSA (RFC 8017): signatures, OAEP and PKCS#1 v1.5 decryption. There is no raw operation.
 * Numbers are big endian, and a private key is the DER of a two-prime RSAPrivateKey. */
#ifndef PL_CRYPTO_RSA_H
#define PL_CRYPTO_RSA_H

#include "crypto/crypto.h"

/* ---- Private keys (rsa_key.c) --------------------------------------------------------------- */

struct pl_rsa_numbers {
    struct pl_span n, e, d, p, q;
};

/* Borrows the numbers from a private key, without checking them. False if it is malformed. */
bool pl_rsa_numbers_read(struct pl_rsa_numbers *out, struct pl_span der);
/* Appends the private key with these numbers. KEY_VALUE unless n is pq and d inverts e; p and q are
 * not tested for primality. */
PL_CHECKED pl_err pl_rsa_numbers_write(struct pl_wr *out, const struct pl_rsa_numbers *numbers);

/* Appends a private key of `bits` bits, a multiple of 512, with e = 65537. It takes seconds.
 *
 * The key follows from the seed by this definition, which no library version can affect. Block j of
 * candidate i is
 *
 *     HMAC-SHA-256(seed, "pleiad rsa prime 1" || be32 bits || be32 i || be32 j)
 *
 * with i and j counted from 0. A candidate is bits / 512 blocks, with its two highest bits and its
 * lowest bit set. p is the first candidate that is prime and not 1 modulo e. q is the next such one
 * for which |p - q| has more than bits / 2 - 99 bits. d is the inverse of e modulo lcm(p-1, q-1).
 * Candidates are independent, as in FIPS 186-5 A.1.3, so the time spent on the rejected ones
 * reveals nothing about the key. */
PL_CHECKED pl_err pl_rsa_generate(struct pl_crypto *c, struct pl_wr *out, unsigned bits,
                                  struct pl_span seed);

/* ---- Operations (rsa.c) --------------------------------------------------------------------- */

/* OpenSSL's copy of a key, until pl_rsa_free() wipes it. `der` may be empty for a public key. */
struct pl_rsa;
PL_CHECKED pl_err pl_rsa_new(struct pl_rsa **out, struct pl_span n, struct pl_span e,
                             struct pl_span der);
void pl_rsa_free(struct pl_rsa *key); /* NULL allowed */

/* The digest's size selects SHA-256, SHA-384 or SHA-512, and a signature is as long as the modulus.
 * PSS uses MGF1 with the same hash. It signs with a salt of salt_n bytes, which must fit, and
 * verifies a salt of any length. Verification returns SIGNATURE. */
PL_CHECKED pl_err pl_rsa_sign(struct pl_crypto *c, struct pl_rsa *key, uint8_t *out,
                              struct pl_span digest, bool pss, size_t salt_n);
PL_CHECKED pl_err pl_rsa_verify(struct pl_crypto *c, struct pl_rsa *key, const uint8_t *sig,
                                struct pl_span digest, bool pss);

/* The encodings of a digest for a modulus of exactly 8 * size bits (RFC 8017, 9.2 and 9.1.1). The
 * salt has at most size - digest.n - 2 bytes. */
PL_CHECKED pl_err pl_rsa_encode_pkcs1(uint8_t *out, size_t size, struct pl_span digest);
PL_CHECKED pl_err pl_rsa_encode_pss(struct pl_crypto *c, uint8_t *out, size_t size,
                                    struct pl_span digest, struct pl_span salt);

struct pl_oaep {
    size_t digest_n; /* selects SHA-1 or SHA-2, also for MGF1 */
    struct pl_span label;
};
/* Both need as much room in `out` as the modulus takes. Encrypting returns USE_TOO_LONG. Decrypting
 * returns DECRYPT, and does not reveal which check failed. */
PL_CHECKED pl_err pl_rsa_encrypt(struct pl_crypto *c, struct pl_rsa *key, struct pl_wr *out,
                                 struct pl_oaep oaep, struct pl_span in);
PL_CHECKED pl_err pl_rsa_decrypt(struct pl_crypto *c, struct pl_rsa *key, struct pl_wr *out,
                                 struct pl_oaep oaep, struct pl_span in);

/* ---- PKCS#1 v1.5 decryption (rsa_pkcs1.c) --------------------------------------------------- */

/* Decrypts with the implicit rejection of draft-irtf-cfrg-rsa-guidance. If the padding is wrong,
 * the result is a pseudorandom message that depends only on the key and the ciphertext, and neither
 * the return value nor the time shows that. `out` needs as much room as the modulus takes. DECRYPT
 * if the ciphertext has another length than the modulus, or is not less than it. */
PL_CHECKED pl_err pl_rsa_decrypt_pkcs1(struct pl_crypto *c, struct pl_rsa *key, struct pl_wr *out,
                                       struct pl_span in);

#endif
