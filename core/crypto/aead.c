#include "crypto/aead.h"
#include "crypto/internal.h"

#include <sodium.h>
#include <string.h>

enum { NONCE_AT = crypto_aead_xchacha20poly1305_ietf_KEYBYTES };

void pl_xchacha_seal(uint8_t *out, const uint8_t secret[static PL_XCHACHA_SECRET_BYTES],
                     struct pl_span in)
{
    crypto_aead_xchacha20poly1305_ietf_encrypt(out, NULL, in.p, in.n, NULL, 0, NULL,
                                               secret + NONCE_AT, secret);
}

pl_err pl_xchacha_open(uint8_t *out, const uint8_t secret[static PL_XCHACHA_SECRET_BYTES],
                       struct pl_span in)
{
    PL_REQUIRE(crypto_aead_xchacha20poly1305_ietf_decrypt(out, NULL, NULL, in.p, in.n, NULL, 0,
                                                          secret + NONCE_AT, secret) == 0,
               DECRYPT);
    return PL_OK;
}

static bool siv_set_key(struct pl_crypto *c, EVP_CIPHER_CTX *ctx, struct pl_siv_key key, bool seals)
{
    if (key.schedule) /* a context serves only one message */
        return EVP_CIPHER_CTX_copy(ctx, (const EVP_CIPHER_CTX *)key.schedule) == 1 &&
               (seals || EVP_CipherInit_ex2(ctx, NULL, NULL, NULL, 0, NULL) == 1);
    if (!c->siv)
        c->siv = EVP_CIPHER_fetch(NULL, "AES-256-SIV", NULL);
    return c->siv && EVP_CipherInit_ex2(ctx, c->siv, key.bytes, NULL, seals, NULL) == 1;
}

struct pl_siv_schedule *pl_siv_schedule_new(struct pl_crypto *c,
                                            const uint8_t key[static PL_SIV_KEY_BYTES])
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    if (ctx && siv_set_key(c, ctx, (struct pl_siv_key){.bytes = key}, true))
        return (struct pl_siv_schedule *)ctx;
    EVP_CIPHER_CTX_free(ctx);
    return NULL;
}

void pl_siv_schedule_free(struct pl_siv_schedule *schedule)
{
    EVP_CIPHER_CTX_free((EVP_CIPHER_CTX *)schedule);
}

/* Returns NULL on failure. A `tag` selects decryption. */
static EVP_CIPHER_CTX *siv_start(struct pl_crypto *c, struct pl_siv_key key, uint8_t *tag,
                                 struct pl_span aad)
{
    int n;
    /* Some releases of OpenSSL 3.0 do not authenticate an empty string (CVE-2023-2975). */
    PL_ASSERT(aad.n > 0 && aad.n <= INT32_MAX);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    const bool ok =
        ctx && siv_set_key(c, ctx, key, !tag) &&
        (!tag || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, PL_AEAD_TAG_BYTES, tag) == 1) &&
        EVP_CipherUpdate(ctx, NULL, &n, aad.p, (int)aad.n) == 1;
    if (ok)
        return ctx;
    EVP_CIPHER_CTX_free(ctx);
    return NULL;
}

static bool siv_run(EVP_CIPHER_CTX *ctx, uint8_t *out, struct pl_span in)
{
    int n;
    PL_ASSERT(in.n > 0 && in.n <= INT32_MAX);
    return EVP_CipherUpdate(ctx, out, &n, in.p, (int)in.n) == 1 &&
           EVP_CipherFinal_ex(ctx, out + in.n, &n) == 1;
}

pl_err pl_siv_seal(struct pl_crypto *c, uint8_t *out, struct pl_siv_key key, struct pl_span aad,
                   struct pl_span in)
{
    EVP_CIPHER_CTX *ctx = siv_start(c, key, NULL, aad);
    const bool ok = ctx && siv_run(ctx, out + PL_AEAD_TAG_BYTES, in) &&
                    EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, PL_AEAD_TAG_BYTES, out) == 1;
    EVP_CIPHER_CTX_free(ctx);
    PL_REQUIRE(ok, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_siv_open(struct pl_crypto *c, uint8_t *out, struct pl_siv_key key, struct pl_span aad,
                   struct pl_span in)
{
    uint8_t tag[PL_AEAD_TAG_BYTES];
    PL_REQUIRE(in.n > sizeof(tag), DECRYPT);
    const struct pl_span ciphertext = pl_span_sub(in, sizeof(tag), in.n - sizeof(tag));
    memcpy(tag, in.p, sizeof(tag));
    EVP_CIPHER_CTX *ctx = siv_start(c, key, tag, aad);
    PL_REQUIRE(ctx, CRYPTO_FAILED);
    const bool authentic = siv_run(ctx, out, ciphertext);
    EVP_CIPHER_CTX_free(ctx);
    if (authentic)
        return PL_OK;
    pl_wipe(out, ciphertext.n);
    ERR_clear_error();
    return PL_FAIL(DECRYPT);
}
