/* Primitives that only the locksmith needs, from libsodium and OpenSSL. They are kept out of
 * core/crypto so that the vault does not link them. */
#ifndef PL_LOCKSMITH_PRIMITIVES_H
#define PL_LOCKSMITH_PRIMITIVES_H

#include "base/base.h"

/* Hashes of the concatenation of n parts. */
void pl_ls_sha256(uint8_t out[static 32], const struct pl_span *parts, size_t n);
void pl_ls_sha512(uint8_t out[static 64], const struct pl_span *parts, size_t n);
/* For OpenPGP v4 fingerprints only. */
PL_CHECKED pl_err pl_ls_sha1(uint8_t out[static 20], struct pl_span in);
void pl_ls_hmac_sha512(uint8_t out[static 64], struct pl_span key, struct pl_span message);
PL_CHECKED pl_err pl_ls_pbkdf2_sha512(uint8_t out[static 64], struct pl_span password,
                                      struct pl_span salt, int rounds);
bool pl_ls_ed25519_verifies(const uint8_t public_key[static 32], struct pl_span message,
                            const uint8_t signature[static 64]);
/* RFC 7748. pl_ls_x25519 returns KEY_FORMAT if the shared secret would be all zeros. */
PL_CHECKED pl_err pl_ls_x25519_public(uint8_t out[static 32], const uint8_t secret[static 32]);
PL_CHECKED pl_err pl_ls_x25519(uint8_t out[static 32], const uint8_t secret[static 32],
                               const uint8_t peer[static 32]);

#endif
