#include "integrations/locksmith/primitives.h"

#include <openssl/evp.h>
#include <sodium.h>

void pl_ls_sha256(uint8_t out[static 32], const struct pl_span *parts, size_t n)
{
    crypto_hash_sha256_state state;
    crypto_hash_sha256_init(&state);
    for (size_t i = 0; i < n; i++)
        crypto_hash_sha256_update(&state, parts[i].p, parts[i].n);
    crypto_hash_sha256_final(&state, out);
}

void pl_ls_sha512(uint8_t out[static 64], const struct pl_span *parts, size_t n)
{
    crypto_hash_sha512_state state;
    crypto_hash_sha512_init(&state);
    for (size_t i = 0; i < n; i++)
        crypto_hash_sha512_update(&state, parts[i].p, parts[i].n);
    crypto_hash_sha512_final(&state, out);
}

pl_err pl_ls_sha1(uint8_t out[static 20], struct pl_span in)
{
    PL_REQUIRE(EVP_Digest(in.p, in.n, out, NULL, EVP_sha1(), NULL) == 1, CRYPTO_FAILED);
    return PL_OK;
}

void pl_ls_hmac_sha512(uint8_t out[static 64], struct pl_span key, struct pl_span message)
{
    crypto_auth_hmacsha512_state state;
    crypto_auth_hmacsha512_init(&state, key.p, key.n);
    crypto_auth_hmacsha512_update(&state, message.p, message.n);
    crypto_auth_hmacsha512_final(&state, out);
    pl_wipe(&state, sizeof(state));
}

pl_err pl_ls_pbkdf2_sha512(uint8_t out[static 64], struct pl_span password, struct pl_span salt,
                           int rounds)
{
    PL_REQUIRE(PKCS5_PBKDF2_HMAC((const char *)password.p, (int)password.n, salt.p, (int)salt.n,
                                 rounds, EVP_sha512(), 64, out) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_ls_x25519_public(uint8_t out[static 32], const uint8_t secret[static 32])
{
    PL_REQUIRE(sodium_init() >= 0 && crypto_scalarmult_base(out, secret) == 0, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_ls_x25519(uint8_t out[static 32], const uint8_t secret[static 32],
                    const uint8_t peer[static 32])
{
    PL_REQUIRE(sodium_init() >= 0, CRYPTO_FAILED);
    PL_REQUIRE(crypto_scalarmult(out, secret, peer) == 0, KEY_FORMAT);
    return PL_OK;
}

bool pl_ls_ed25519_verifies(const uint8_t public_key[static 32], struct pl_span message,
                            const uint8_t signature[static 64])
{
    return crypto_sign_verify_detached(signature, message.p, message.n, public_key) == 0;
}
